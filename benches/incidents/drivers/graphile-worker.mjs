// Graphile Worker's schema, client and worker.

import { setTimeout as sleep } from "node:timers/promises";
import { addJobs, load, main, runJob, workUntilStopped } from "./kit.mjs";

const { Logger, makeWorkerUtils, run, runMigrations, runOnce } = load("graphile-worker");
const { Pool } = load("pg");

const logger = new Logger(() => (level, message) => level === "error" && console.error(message));

/** Runs all due jobs at an interval, without LISTEN. */
async function poll(options, seconds) {
  const pgPool = new Pool({ max: 4, idleTimeoutMillis: 0 });
  workUntilStopped(() => pgPool.end());
  for (;;) {
    await Promise.all([runOnce({ ...options, pgPool }), sleep(seconds * 1000)]);
  }
}

await main({
  install: () => runMigrations({ logger }),

  async produce() {
    const utils = await makeWorkerUtils({ logger, maxPoolSize: 1 });
    await addJobs((job) =>
      utils.addJob(job.kind, job, {
        queueName: job.key ?? undefined,
        runAt: job.delay ? new Date(Date.now() + job.delay * 1000) : undefined,
        maxAttempts: job.retry ? undefined : 1,
      }),
    );
  },

  async work(worker) {
    const taskList = Object.fromEntries(worker.kinds.map((kind) => [kind, runJob]));
    const options = { logger, taskList, concurrency: worker.concurrency, noHandleSignals: true };
    if (worker.poll) return poll(options, worker.poll);
    // The library's default pool. It would end its own before the last job's end is recorded, and leave that job locked.
    const pgPool = new Pool({ max: 10 });
    pgPool.on("error", console.error);
    pgPool.on("connect", (client) => client.on("error", console.error));
    const runner = await run({ ...options, pgPool, crontab: "", ...(worker.fallback && { pollInterval: worker.fallback * 1000 }) });
    // stop() doesn't wait until the end of the last job is recorded.
    workUntilStopped(() => runner.stop().then(() => sleep(1000)));
    await runner.promise;
  },
});
