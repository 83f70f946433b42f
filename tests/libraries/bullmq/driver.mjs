// BullMQ's schema, client, worker and counts on PostgreSQL. Each kind of job has its own queue.

import { createPostgresBackend, Queue, setDefaultBackendFactory, Worker } from "bullmq";
import { addJobs, main, runJob, server, workUntilStopped } from "./kit.mjs";

const KINDS = ["mail", "invoice", "report"];

setDefaultBackendFactory(createPostgresBackend);

/** A job's id as pgwake shows it. */
export const shown = (job) => `${job.queueName}/${job.id}`;

async function ready(queueOrWorker) {
  queueOrWorker.on("error", (error) => console.error(error.message));
  await queueOrWorker.waitUntilReady();
  return queueOrWorker;
}

export const openQueue = (name, more) => ready(new Queue(name, { connection: { ...server, ...more } }));

const handle = (job) => runJob({ id: shown(job), ...job.data });

export const startWorker = (queue, { concurrency = 1, patient = false }, handler = handle) =>
  ready(new Worker(queue, handler, { connection: server, concurrency, skipStalledCheck: patient }));

export async function install() {
  const queue = await openQueue("mail", { migrate: true });
  await queue.close();
}

async function produce() {
  const queues = {};
  for (const kind of KINDS) queues[kind] = await openQueue(kind);
  return addJobs(async (job) => {
    const added = await queues[job.kind].add(job.kind, job, {
      ...(job.delay && { delay: job.delay * 1000 }),
      ...(job.attempts && { attempts: job.attempts }),
      // Jobs with a priority wait in a state of their own.
      ...(job.form % 2 && { priority: 5 }),
    });
    return shown(added);
  });
}

async function work(worker) {
  const workers = [];
  for (const kind of worker.kinds) workers.push(await startWorker(kind, worker));
  workUntilStopped(() => Promise.all(workers.map((each) => each.close())));
}

async function counts(kinds) {
  const all = await Promise.all(kinds.map(async (kind) => (await openQueue(kind)).getJobCounts()));
  const sum = (state) => all.reduce((total, own) => total + own[state], 0);
  return {
    ready: sum("waiting") + sum("prioritized"),
    scheduled: sum("delayed"),
    running: sum("active"),
    failed: sum("failed"),
    done: sum("completed"),
  };
}

if (import.meta.main) await main({ install, produce, work, counts });
