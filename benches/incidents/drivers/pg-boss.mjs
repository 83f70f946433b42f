// pg-boss's schema, client and worker. Each kind of job has its own queue. Workers poll, as by default.

import { addJobs, load, main, runJob, workUntilStopped } from "./kit.mjs";

const { PgBoss } = load("pg-boss");

const POLICIES = {
  mail: "standard",
  invoice: "standard",
  report: "standard",
  sync: "singleton",
  ledger: "key_strict_fifo",
};
const RETRIES = { retryLimit: 10, retryDelay: 2, retryBackoff: true };

async function start(options = {}) {
  const { PGHOST: host, PGUSER: user, PGDATABASE: database } = process.env;
  const boss = new PgBoss({ host, user, database, ...options });
  boss.on("error", (error) => console.error(error.message));
  await boss.start();
  return boss;
}

const startClient = () => start({ supervise: false, schedule: false, max: 1 });

function workOptions({ poll, batches, concurrency }) {
  if (poll) return { pollingIntervalSeconds: poll, batchSize: 500 };
  if (batches) return { pollingIntervalSeconds: 1, batchSize: concurrency };
  // Each of its workers claims one job every 2 s, so two of them make one job a second.
  return { localConcurrency: 2 * concurrency };
}

await main({
  async install() {
    const boss = await start({ supervise: false, schedule: false });
    for (const [name, policy] of Object.entries(POLICIES)) {
      await boss.createQueue(name, { policy, ...RETRIES });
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
    await addJobs((job) =>
      boss.send(job.kind, job, {
        ...(job.delay && { startAfter: job.delay }),
        ...(job.key && { singletonKey: job.key }),
        ...(!job.retry && { retryLimit: 0 }),
        // In pg-boss, the job sets the time after which it's rescued.
        ...(job.crash && { expireInSeconds: 3, retryDelay: 0, retryBackoff: false, retryLimit: 25 }),
      }),
    );
  },

  async work(worker) {
    const quickRescue = { superviseIntervalSeconds: 1, monitorIntervalSeconds: 1 };
    const boss = await start(worker.rescue ? quickRescue : {});
    for (const kind of worker.kinds) {
      const isRare = !(kind in POLICIES);
      if (isRare) await boss.createQueue(kind, RETRIES);
      await boss.work(kind, workOptions(isRare ? { concurrency: 1 } : worker), async (jobs) => {
        await Promise.all(jobs.map((job) => runJob(job.data)));
      });
    }
    workUntilStopped(() => boss.stop());
  },
});
