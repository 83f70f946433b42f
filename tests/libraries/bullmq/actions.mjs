// BullMQ on PostgreSQL: cases that compare pgwake's actions with the library's own. See ../actions.rs.

import { FlowProducer } from "bullmq";
import { install, openQueue, shown, startWorker } from "./driver.mjs";
import { main, server, until } from "./kit.mjs";

await install();
const queues = {};
for (const name of ["mail", "flow", "stopped", "resumed"]) queues[name] = await openQueue(name);
const add = (options, queue = "mail") => queues[queue].add("send", {}, options);
const never = () => new Promise(() => {});
const breaks = () => Promise.reject(new Error("it does not work"));
const PATIENT = { patient: true };
const reached = (jobs, state) =>
  until(`the jobs are ${state}`, async () => {
    const found = await Promise.all(jobs.map((job) => job.getState()));
    return found.every((each) => each === state);
  });
const wakes = (payload) => [{ channel: "bullmq_jobs", payload }];

// Makes cases for one action of pgwake, and the library's call that it's compared with.
const cases = (action, call) => (name, job, runs, more) => ({
  name: `${action[0]}: ${name}`,
  pgwake: [...action, shown(job)],
  library: [{ call, queue: job.queueName, id: job.id }],
  ...more,
  runs: { [shown(job)]: runs, ...more?.runs },
});

async function retries() {
  const retry = cases(["retry"], "retry");
  const [plain, lifo] = [await add({ attempts: 2 }), await add({ lifo: true })];
  const named = await add({ jobId: "orders/17" });
  const flow = await new FlowProducer({ connection: server }).add({
    name: "parent",
    queueName: "flow",
    children: [{ name: "child", queueName: "mail" }],
  });
  const child = flow.children[0].job;
  const worker = await startWorker("mail", PATIENT, breaks);
  await reached([plain, lifo, named, child], "failed");
  await worker.close();
  return [
    retry("attempts used", plain, 1, { wakes: wakes("mail") }),
    retry("last in, first out", lifo, 1),
    retry("by a bare id with a slash", named, 1, { pgwake: ["retry", named.id] }),
    retry("a child, whose parent then runs", child, 1, { runs: { [shown(flow.job)]: 1 } }),
  ];
}

async function releases() {
  const release = cases(["release", "--live"], "release");
  const [plain, urgent] = [await add(), await add({ priority: 3 })];
  await startWorker("mail", { ...PATIENT, concurrency: 2 }, never);
  await reached([plain, urgent], "active");
  return [release("plain", plain, 1, { wakes: wakes("mail") }), release("with a priority", urgent, 1)];
}

async function others() {
  const later = await add({ delay: 3_600_000 });
  await queues.resumed.pause();
  const ofQueue = async (call, queue, runs) =>
    cases([call], call)("a queue", await add({}, queue), runs, { pgwake: [call, queue] });
  return [
    cases(["run-now"], "promote")("delayed", later, 1, { wakes: wakes("mail") }),
    cases(["give-up"])("refused", await add(), 1, { library: [], code: 1, says: "Job.remove()" }),
    await ofQueue("pause", "stopped", 0),
    { ...(await ofQueue("resume", "resumed", 1)), wakes: wakes("resumed") },
  ];
}

const operations = {
  release: async (queue, id) => (await queue.getJob(id)).moveToWait(),
  retry: async (queue, id) => (await queue.getJob(id)).retry(),
  promote: async (queue, id) => (await queue.getJob(id)).promote(),
  pause: (queue) => queue.pause(),
  resume: (queue) => queue.resume(),
};

await main({
  async arrange() {
    const jobs = { job: "t.queue || '/' || t.id", order: "t.id" };
    const events = { job: "t.queue || '/' || coalesce(t.data ->> 'jobId', '')", order: "t.id" };
    const meta = { job: "''", order: "t.queue, t.field" };
    const owners = Object.entries({ job: jobs, event: events, meta });
    return {
      cases: [...(await retries()), ...(await releases()), ...(await others())],
      // The first releases start every name with bullmq_.
      owners: Object.fromEntries(owners.flatMap(([name, owner]) => [[name, owner], [`bullmq_${name}`, owner]])),
      differs: {},
    };
  },
  async operate(calls) {
    for (const { call, queue, id } of calls) await operations[call](queues[queue], id);
  },
  // One queue after the other, so that both copies number their events alike.
  async drain() {
    for (const [name, queue] of Object.entries(queues)) {
      const worker = await startWorker(name, PATIENT);
      const left = () => queue.getJobCountByTypes("waiting", "prioritized", "active");
      await until("no job is due", async () => (await queue.isPaused()) || (await left()) === 0);
      await worker.close();
    }
  },
});
