// What the Node.js drivers share. The README here explains their commands.

import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";

const { PGHOST: host, PGPORT: port, PGUSER: user, PGDATABASE: database } = process.env;
export const server = { host, port: Number(port), user, database };

const pool = new pg.Pool();
export const rows = async (sql, params) => (await pool.query(sql, params)).rows;

/** Whether the library's release is older than this one. Without PEER_RELEASE, it's the current one. */
export const isBefore = (release) => process.env.PEER_RELEASE?.localeCompare(release, "en", { numeric: true }) < 0;

/** Tells the harness what really happened. */
function note(event, id) {
  appendFileSync(String(process.env.LEDGER), `${Date.now() / 1000} ${event} ${id}\n`);
}

export async function runJob({ id, ms = 0, fail = 0, crash = false }) {
  note("began", id);
  if (crash) process.kill(process.pid, "SIGKILL");
  await sleep(process.env.PEER_HOLD ? 3_600_000 : ms);
  if (Math.random() < fail) {
    note("failed", id);
    throw new Error("the mail server refused the message");
  }
  note("done", id);
}

/** Adds a job for each line of standard input, and returns their ids. Like a web server, it outlives a failure. */
export async function addJobs(add) {
  console.log("started");
  const ids = [];
  for await (const line of createInterface({ input: process.stdin })) {
    const job = JSON.parse(line);
    try {
      ids.push(String(await add(job)));
      note("added", job.id);
    } catch (error) {
      console.error(String(error));
    }
  }
  return ids;
}

/** Reports that the worker has started, and stops it gracefully at SIGTERM. */
export function workUntilStopped(stop) {
  process.once("SIGTERM", async () => {
    await stop();
    process.exit(0);
  });
  console.log("started");
}

export async function until(what, probe) {
  const end = Date.now() + 60_000;
  while (!(await probe())) {
    if (Date.now() > end) throw new Error(`not within 60 s: ${what}`);
    await sleep(100);
  }
}

/** Runs the command of the command line, prints its answer as one line of JSON, and exits. A worker goes on. */
export async function main(commands) {
  const [name, ...words] = process.argv.slice(2);
  const answer = await commands[name](...words.map((word) => JSON.parse(word)));
  if (name !== "work") process.stdout.write(answer ? `${JSON.stringify(answer)}\n` : "", () => process.exit(0));
}
