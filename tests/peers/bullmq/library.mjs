// BullMQ on PostgreSQL: what both scripts share.

import { createPostgresBackend, Queue, setDefaultBackendFactory, Worker } from "bullmq";
import { runSend, until, URL } from "./peer_kit.mjs";

setDefaultBackendFactory(createPostgresBackend);

export const connection = { connectionString: URL, migrate: true };

// The id as pgwake shows it.
export const shown = (job) => `${job.queueName}/${job.id}`;
export const send = (job) => runSend(shown(job));
export const breaks = () => Promise.reject(new Error("it does not work"));

export async function openQueue(name) {
  const queue = new Queue(name, { connection });
  await queue.waitUntilReady();
  return queue;
}

// The stalled check is off, because it would free jobs behind the test's back.
export function startWorker(queue, handler, options) {
  const worker = new Worker(queue, handler, { connection, skipStalledCheck: true, ...options });
  return worker.on("error", (e) => process.stderr.write(`${e}\n`));
}

// Waits until all jobs are in one of these states.
export const reached = (jobs, ...states) =>
  until(`the jobs are ${states.join(" or ")}`, async () => {
    const found = await Promise.all(jobs.map((job) => job.getState()));
    return found.every((state) => states.includes(state));
  });

export const ended = (jobs) => reached(jobs, "completed", "failed");
