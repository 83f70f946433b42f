// pg-boss: its own schema, client, worker and counts (getQueueStats).

import { PgBoss } from "pg-boss";
import pg from "pg";
import { main, runSend, say, until, URL } from "./peer_kit.mjs";

async function started() {
  // its maintenance would rescue, and count, behind the runner's back
  const boss = new PgBoss({ connectionString: URL, supervise: false, schedule: false });
  boss.on("error", (e) => process.stderr.write(`${e}\n`));
  await boss.start();
  return boss;
}

// As the program shows it: ids are unique within a queue.
const shown = (id) => `mail/${id}`;
const bare = (id) => id.split("/").at(-1);
const pool = new pg.Pool({ connectionString: URL });
const rows = async (sql, params) => (await pool.query(sql, params)).rows;

const worker = (boss) =>
  boss.work("mail", { batchSize: 2, pollingIntervalSeconds: 0.5 }, async (jobs) => {
    await Promise.all(
      jobs.map(async (job) => {
        if (job.data.kind === "break") throw new Error("it does not work");
        await runSend(shown(job.id));
      }),
    );
  });

const send = async (boss, n, data, options = {}) => {
  const ids = [];
  for (let i = 0; i < n; i++) ids.push(await boss.send("mail", data, options));
  return ids;
};

await main({
  async migrate() {
    const boss = await started();
    await boss.createQueue("mail", { notify: true });
    await boss.stop();
    return {};
  },
  async finish() {
    const boss = await started();
    await send(boss, 2, { kind: "send" });
    const ended = (n) => async () => {
      const left = await rows(`select 1 from pgboss.job where state < 'completed'`);
      const all = await rows(`select 1 from pgboss.job`);
      return all.length === n && left.length === 0;
    };
    await worker(boss);
    await until("the first have ended", ended(2));
    // by themselves, so that a batch fails whole
    await send(boss, 3, { kind: "break" }, { retryLimit: 0 });
    await until("the others have ended", ended(5));
    await boss.stop();
    return { done: 2, failed: 3 };
  },
  async hold() {
    const boss = await started();
    const ids = await send(boss, 2, { kind: "send" });
    await worker(boss);
    await until("both are held", async () => (await rows(`select 1 from pgboss.job where state = 'active'`)).length === 2);
    say({ holding: ids.map(shown) });
    await new Promise(() => {});
  },
  async wait() {
    const boss = await started();
    await send(boss, 5, { kind: "send" });
    await send(boss, 4, { kind: "send" }, { startAfter: 3600 });
    await boss.stop();
    return { ready: 5, scheduled: 4 };
  },
  async counts() {
    const boss = await started();
    const [stats] = await boss.getQueueStats("mail");
    const [more] = await rows(
      `select count(*) filter (where state = 'failed')::int as failed,
              count(*) filter (where state = 'completed')::int as done from pgboss.job`,
    );
    await boss.stop();
    return {
      ready: stats.readyCount,
      scheduled: stats.deferredCount,
      running: stats.activeCount,
      ...more,
    };
  },
  async work(...ids) {
    const boss = await started();
    await worker(boss);
    await until("the jobs have ended", async () => {
      const left = await rows(`select 1 from pgboss.job where id = any ($1::uuid[]) and state < 'completed'`, [ids.map(bare)]);
      return left.length === 0;
    });
    await boss.stop();
    return { ended: ids };
  },
});
