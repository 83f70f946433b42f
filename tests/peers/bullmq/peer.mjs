// BullMQ on PostgreSQL: its own migrations, client, worker and counts (getJobCounts).

import { breaks, ended, openQueue, send, shown, startWorker } from "./library.mjs";
import { main, say, until } from "./peer_kit.mjs";

const queue = await openQueue("mail");
const add = (n, name, options) =>
  queue.addBulk(Array.from({ length: n }, () => ({ name, data: {}, opts: options })));

await main({
  migrate: () => ({}),
  async finish() {
    const jobs = [...(await add(2, "send")), ...(await add(3, "break"))];
    const worker = startWorker("mail", (job) => (job.name === "break" ? breaks() : send(job)));
    await ended(jobs);
    await worker.close();
    return { done: 2, failed: 3 };
  },
  async hold() {
    const jobs = await add(2, "send");
    startWorker("mail", send, { concurrency: 2 });
    await until("both are held", async () => (await queue.getActiveCount()) === 2);
    say({ holding: jobs.map(shown) });
    await new Promise(() => {});
  },
  async wait() {
    await add(3, "send");
    await add(2, "send", { priority: 5 });
    await add(4, "send", { delay: 3_600_000 });
    return { ready: 5, scheduled: 4 };
  },
  async counts() {
    const { waiting, prioritized, delayed, active, failed, completed } = await queue.getJobCounts();
    return { ready: waiting + prioritized, scheduled: delayed, running: active, failed, done: completed };
  },
  async work(...ids) {
    const worker = startWorker("mail", send);
    await ended(await Promise.all(ids.map((id) => queue.getJob(id.split("/").at(-1)))));
    await worker.close();
    return { ended: ids };
  },
});
