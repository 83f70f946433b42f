// pg-boss 9 to 12.18: its own schema, client, worker and counts.

import { createQueue, column, rows, shown, started, work } from "./library.mjs";
import { main, runSend, say, until } from "./peer_kit.mjs";

const boss = await started();

const worker = () =>
  work(boss, "mail", 2, async (job) => {
    if (job.data.kind === "break") throw new Error("it does not work");
    await runSend(shown("mail", job.id));
  });

async function send(n, kind, options = {}) {
  const ids = [];
  for (let i = 0; i < n; i++) ids.push(await boss.send("mail", { kind }, options));
  return ids;
}

const count = async (where) => (await rows(`select from pgboss.job where ${where}`)).length;
const haveEnded = async () => (await count("state < 'completed'")) === 0;

// Waiting, running and failed jobs. Since version 11, the library doesn't count the failed ones.
async function ownCounts() {
  if (boss.getQueueStats) {
    const { queuedCount, activeCount } = await boss.getQueueStats("mail");
    return { waiting: queuedCount, running: activeCount, failed: await count("state = 'failed'") };
  }
  const { created, retry, active, failed, expired = 0 } = await boss.countStates();
  return { waiting: created + retry, running: active, failed: failed + expired };
}

await main({
  async migrate() {
    await createQueue(boss, "mail");
    return {};
  },
  async finish() {
    await send(2, "send");
    await worker();
    await until("the first have ended", haveEnded);
    await send(3, "break", { retryLimit: 0 });
    await until("the others have ended", haveEnded);
    return { done: 2, failed: 3 };
  },
  async hold() {
    const ids = await send(2, "send", { retryLimit: 2 });
    await worker();
    await until("both are held", async () => (await count("state = 'active'")) === 2);
    say({ holding: ids.map((id) => shown("mail", id)) });
    await new Promise(() => {});
  },
  async wait() {
    await send(5, "send");
    await send(4, "send", { startAfter: 3600 });
    return { ready: 5, scheduled: 4 };
  },
  async counts() {
    const { waiting, running, failed } = await ownCounts();
    const scheduled = await count(`${column("start_after")} > now()`);
    return { ready: waiting - scheduled, scheduled, running, failed };
  },
  async work(...jobs) {
    await worker();
    const isDue = `state <= 'active' and ${column("start_after")} <= now()`;
    await until("only the other held job is left", async () => (await count(isDue)) === 1);
    return { ended: jobs };
  },
});
