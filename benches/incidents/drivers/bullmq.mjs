// BullMQ's schema, client and worker on PostgreSQL. Each kind of job has its own queue.

import { addJobs, load, main, runJob, workUntilStopped } from "./kit.mjs";

const { createPostgresBackend, Queue, setDefaultBackendFactory, Worker } = load("bullmq");

const KINDS = ["mail", "invoice", "report"];
const { PGHOST: host, PGPORT: port, PGUSER: user, PGDATABASE: database } = process.env;
const connection = { host, port: Number(port), user, database };

setDefaultBackendFactory(createPostgresBackend);

async function ready(queueOrWorker) {
  queueOrWorker.on("error", (error) => console.error(error.message));
  await queueOrWorker.waitUntilReady();
  return queueOrWorker;
}

await main({
  async install() {
    const queue = await ready(new Queue("mail", { connection: { ...connection, migrate: true } }));
    await queue.close();
  },

  async produce() {
    const queues = {};
    for (const kind of KINDS) queues[kind] = await ready(new Queue(kind, { connection }));
    await addJobs((job) => queues[job.kind].add(job.kind, job));
    for (const kind of KINDS) await queues[kind].close();
  },

  async work({ kinds, concurrency }) {
    const workers = [];
    for (const kind of kinds) {
      workers.push(await ready(new Worker(kind, (job) => runJob(job.data), { connection, concurrency })));
    }
    workUntilStopped(() => Promise.all(workers.map((worker) => worker.close())));
  },
});
