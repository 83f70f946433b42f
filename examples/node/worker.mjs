// A worker for pgwake's jobs: node worker.mjs postgres://db-1/shop
// Its role needs: grant usage on schema pgwake, and execute on the functions claim, finish, fail and defer.
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const worker = `${hostname()}-${process.pid}`;
let stopped = false;
let wake = () => {};

// Your work goes here. A job can run twice, so pass its idempotency key on to whoever acts on it.
async function run(job) {
  console.log(job.job_type, job.payload, job.idempotency_key);
}

// Runs due jobs until there are none. Each claim is a short transaction of its own, so no job runs inside one.
async function drain(db) {
  while (!stopped) {
    const claim = "select * from pgwake.claim($1, max_jobs => 1, lease => '5 minutes')";
    const [job] = (await db.query(claim, [worker])).rows;
    if (!job) return;
    try {
      await run(job);
    } catch (error) {
      await db.query("select pgwake.fail($1, $2, $3)", [job.id, job.lease_token, String(error)]);
      continue;
    }
    await db.query("select pgwake.finish($1, $2)", [job.id, job.lease_token]);
  }
}

async function work(connectionString) {
  const db = new pg.Client({ connectionString });
  const lost = new Promise((_, reject) => db.on("error", reject));
  lost.catch(() => wake());
  db.on("notification", () => wake());
  await db.connect();
  try {
    await db.query("listen pgwake_work"); // first, so that no job is committed unnoticed between the scan and this
    while (!stopped) {
      const woken = new Promise((resolve) => (wake = resolve));
      await drain(db);
      const fallback = new AbortController(); // after 30 s it looks without a wake-up
      await Promise.race([woken, lost, sleep(30_000, null, { signal: fallback.signal }).catch(() => {})]);
      fallback.abort();
      if (!stopped) await sleep(100 + 200 * Math.random()); // one scan answers several wake-ups
    }
  } finally {
    await db.end().catch(() => {}); // also after an error, or each attempt would leave a connection behind
  }
}

process.on("SIGTERM", () => ((stopped = true), wake()));
while (!stopped) {
  await work(process.argv[2]).catch((error) => console.error(error.message));
  if (!stopped) await sleep(500 + 1500 * Math.random());
}
