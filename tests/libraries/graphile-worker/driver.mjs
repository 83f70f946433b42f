// Graphile Worker's schema, client and worker, from 0.15 on.

import { setTimeout as sleep } from "node:timers/promises";
import { Logger, makeWorkerUtils, run, runMigrations, runOnce } from "graphile-worker";
import pg from "pg";
import { addJobs, isBefore, main, rows, runJob, workUntilStopped } from "./kit.mjs";

export const PREFIX = isBefore("0.16") ? "" : "_private_";
export const JOBS = `graphile_worker.${PREFIX}jobs`;

const logger = new Logger(() => (level, message) => level === "error" && console.error(message));
export const options = { logger, noHandleSignals: true };

export const install = () => runMigrations(options);

async function produce() {
  const utils = await makeWorkerUtils({ ...options, maxPoolSize: 1 });
  return addJobs(async (job) => {
    const added = await utils.addJob(job.kind, job, {
      queueName: job.key ?? undefined,
      runAt: job.delay ? new Date(Date.now() + job.delay * 1000) : undefined,
      maxAttempts: job.attempts ?? undefined,
    });
    return added.id;
  });
}

/** Runs all due jobs at an interval, without LISTEN. */
async function poll(settings, seconds) {
  const pgPool = new pg.Pool({ max: 4, idleTimeoutMillis: 0 });
  workUntilStopped(() => pgPool.end());
  for (;;) {
    await Promise.all([runOnce({ ...settings, pgPool }), sleep(seconds * 1000)]);
  }
}

async function work(worker) {
  const taskList = Object.fromEntries(worker.kinds.map((kind) => [kind, runJob]));
  const settings = { ...options, taskList, concurrency: worker.concurrency };
  if (worker.poll) return poll(settings, worker.poll);
  // The library's default pool. It would end its own before the last job's end is recorded, and leave that job locked.
  const pgPool = new pg.Pool({ max: 10 });
  pgPool.on("error", console.error);
  pgPool.on("connect", (client) => client.on("error", console.error));
  const fallback = worker.fallback && { pollInterval: worker.fallback * 1000 };
  const runner = await run({ ...settings, pgPool, crontab: "", ...fallback });
  // stop() doesn't wait until the end of the last job is recorded.
  workUntilStopped(() => runner.stop().then(() => sleep(1000)));
  await runner.promise;
}

/** The library has no counts, so this counts rows by its conditions. */
async function counts() {
  const [own] = await rows(
    `select count(*) filter (where is_available and run_at <= now())::int as ready,
            count(*) filter (where is_available and run_at > now())::int as scheduled,
            count(*) filter (where locked_at is not null)::int as running,
            count(*) filter (where locked_at is null and attempts >= max_attempts)::int as failed
     from ${JOBS}`,
  );
  return own;
}

if (import.meta.main) await main({ install, produce, work, counts });
