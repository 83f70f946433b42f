// Graphile Worker: its own schema, client and worker. It has no counts of its own: exact counts by its predicates.

import { makeWorkerUtils, run, Logger } from "graphile-worker";
import pg from "pg";
import { isBefore, main, runSend, say, until, URL } from "./peer_kit.mjs";

const JOBS = isBefore("0.16") ? "graphile_worker.jobs" : "graphile_worker._private_jobs";
const logger = new Logger(() => (level, message) => process.stderr.write(`${level} ${message}\n`));
const utils = () => makeWorkerUtils({ connectionString: URL, logger });
const tasks = {
  send: async (_payload, helpers) => runSend(helpers.job.id),
  break: async () => {
    throw new Error("it does not work");
  },
};
const worker = () => run({ connectionString: URL, concurrency: 2, noHandleSignals: true, taskList: tasks, logger });

const pool = new pg.Pool({ connectionString: URL });
const one = async (sql, params) => (await pool.query(sql, params)).rows[0];
const add = async (u, n, task, spec) => {
  const ids = [];
  for (let i = 0; i < n; i++) ids.push((await u.addJob(task, {}, spec)).id);
  return ids;
};

await main({
  async migrate() {
    const u = await utils();
    await u.migrate();
    await u.release();
    return {};
  },
  async finish() {
    const u = await utils();
    await add(u, 2, "send");
    await add(u, 3, "break", { maxAttempts: 1 });
    const w = await worker();
    await until("the jobs have ended", async () => {
      const now = await one(
        `select count(*)::int as left, count(*) filter (where attempts >= max_attempts and locked_at is null)::int as failed
         from ${JOBS}`,
      );
      return now.left === 3 && now.failed === 3;
    });
    await w.stop();
    return { done: 2, failed: 3 };
  },
  async hold() {
    const u = await utils();
    // one is of a queue, which its worker locks, too
    const ids = [...(await add(u, 1, "send", { queueName: "mail" })), ...(await add(u, 1, "send"))];
    await worker();
    await until("both are held", async () => {
      const now = await one(`select count(*)::int as n from ${JOBS} where locked_at is not null`);
      return now.n === 2;
    });
    say({ holding: ids });
    await new Promise(() => {});
  },
  async wait() {
    const u = await utils();
    await add(u, 5, "send");
    await add(u, 4, "send", { runAt: new Date(Date.now() + 3_600_000) });
    return { ready: 5, scheduled: 4 };
  },
  async counts() {
    return one(
      `select count(*) filter (where is_available and run_at <= now())::int as ready,
              count(*) filter (where is_available and run_at > now())::int as scheduled,
              count(*) filter (where locked_at is not null)::int as running,
              count(*) filter (where locked_at is null and attempts >= max_attempts)::int as failed,
              null as done
       from ${JOBS}`,
    );
  },
  async work(...ids) {
    const w = await worker();
    await until("the jobs have ended", async () => {
      const now = await one(`select count(*)::int as left from ${JOBS} where id = any ($1::bigint[])`, [ids]);
      return now.left === 0;
    });
    await w.stop();
    return { ended: ids };
  },
});
