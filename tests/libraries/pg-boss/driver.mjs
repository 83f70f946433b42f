// pg-boss's schema, client, worker and counts, from version 9 on. Each kind of job has its own queue.
// Workers poll, as by default.

import * as library from "pg-boss";
import { addJobs, isBefore, main, rows, runJob, server, workUntilStopped } from "./kit.mjs";

const PgBoss = library.PgBoss ?? library.default;
export const IS_9 = isBefore("10");
export const NO_MAINTENANCE = IS_9 ? { noSupervisor: true, noScheduling: true } : { supervise: false, schedule: false };
const POLICIES = {
  mail: "standard",
  invoice: "standard",
  report: "standard",
  sync: "singleton",
  ledger: "key_strict_fifo",
};
const RETRIES = { retryLimit: 10, retryDelay: 2, retryBackoff: true };

/** A column's name in this release. */
export const column = (name) => (IS_9 ? name.replaceAll("_", "") : name);

/** A job's id as pgwake shows it. */
export const shown = (queue, id) => (IS_9 ? id : `${queue}/${id}`);

export async function start(options) {
  const boss = new PgBoss({ ...server, ...options });
  boss.on("error", (error) => console.error(error.message));
  await boss.start();
  return boss;
}

const startClient = () => start({ ...NO_MAINTENANCE, max: 1 });

export async function createQueue(boss, name, options = {}) {
  if (!IS_9) await boss.createQueue(name, options);
  return name;
}

/** Starts a worker that calls `handle` for each job of a batch. */
export function serve(boss, queue, options, handle) {
  if (!IS_9) return boss.work(queue, options, async (jobs) => void (await Promise.all(jobs.map(handle))));
  const { pollingIntervalSeconds = 2, batchSize = 1 } = options;
  const team = { teamSize: batchSize, teamConcurrency: batchSize };
  return boss.work(queue, { newJobCheckInterval: pollingIntervalSeconds * 1000, ...team }, handle);
}

function workOptions({ poll, batches, concurrency }) {
  if (poll) return { pollingIntervalSeconds: poll, batchSize: 500 };
  if (batches) return { pollingIntervalSeconds: 1, batchSize: concurrency };
  // Each of its workers claims one job every 2 s, so two of them make one job a second.
  return { localConcurrency: 2 * concurrency };
}

async function queueCounts(boss, queue) {
  const count = async (where) => (await rows(`select from pgboss.job where name = $1 and ${where}`, [queue])).length;
  const scheduled = await count(`${column("start_after")} > now()`);
  if (!boss.getQueueStats) {
    const { created = 0, retry = 0, active = 0, failed = 0, expired = 0 } = (await boss.countStates()).queues[queue] ?? {};
    return { ready: created + retry - scheduled, scheduled, running: active, failed: failed + expired };
  }
  // Since version 11, the library doesn't count the jobs that have ended.
  const ended = { failed: await count("state = 'failed'"), done: await count("state = 'completed'") };
  // Without this, the library may answer with counts that are an hour old.
  await rows("update pgboss.queue set monitor_on = null where name = $1", [queue]);
  const [stats] = [await boss.getQueueStats(queue)].flat();
  const waiting =
    "readyCount" in stats
      ? { ready: stats.readyCount, scheduled: stats.deferredCount }
      : { ready: stats.queuedCount - scheduled, scheduled };
  return { ...waiting, running: stats.activeCount, ...ended };
}

const commands = {
  async install({ kinds, eager }) {
    const boss = await start(NO_MAINTENANCE);
    for (const kind of kinds) {
      await createQueue(boss, kind, { policy: POLICIES[kind], ...(eager ? { notify: true } : RETRIES) });
    }
    await boss.stop();
  },

  async pause(queue) {
    const boss = await startClient();
    await boss.pauseQueue(queue);
    await boss.stop();
  },

  async resume(queue) {
    const boss = await startClient();
    await boss.resumeQueue(queue);
    await boss.stop();
  },

  async produce() {
    const boss = await startClient();
    return addJobs(async (job) => {
      const id = await boss.send(job.kind, job, {
        ...(job.delay && { startAfter: job.delay }),
        ...(job.key && { singletonKey: job.key }),
        ...(job.attempts && { retryLimit: job.attempts - 1 }),
        // In pg-boss, the job sets the time after which it's rescued.
        ...(job.crash && { expireInSeconds: 3, retryDelay: 0, retryBackoff: false, retryLimit: 25 }),
      });
      return shown(job.kind, id);
    });
  },

  async work(worker) {
    const quickRescue = { superviseIntervalSeconds: 1, monitorIntervalSeconds: 1 };
    const boss = await start({ ...(worker.rescue && quickRescue), ...(worker.patient && NO_MAINTENANCE) });
    for (const kind of worker.kinds) {
      const isRare = !(kind in POLICIES);
      if (isRare) await createQueue(boss, kind, RETRIES);
      await serve(boss, kind, workOptions(isRare ? { concurrency: 1 } : worker), (job) => runJob(job.data));
    }
    workUntilStopped(() => boss.stop());
  },

  async counts(kinds) {
    const boss = await startClient();
    const total = {};
    for (const kind of kinds) {
      for (const [state, count] of Object.entries(await queueCounts(boss, kind))) {
        total[state] = (total[state] ?? 0) + count;
      }
    }
    await boss.stop();
    return total;
  },
};

if (import.meta.main) await main(commands);
