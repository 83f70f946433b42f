// Graphile Worker: cases that compare pgwake's actions with the library's own. See ../actions.rs.

import { makeWorkerUtils, run, runOnce } from "graphile-worker";
import { install, JOBS, options, PREFIX } from "./driver.mjs";
import { isBefore, main, rows, runJob, until } from "./kit.mjs";

const utils = await makeWorkerUtils(options);

const QUEUES = `graphile_worker.${PREFIX}job_queues`;
const WAKEUP = { channel: "jobs:insert", payload: isBefore("0.16") ? "" : "count" };
const later = () => new Date(Date.now() + 3_600_000);
const add = async (task, spec) => (await utils.addJob(task, {}, spec)).id;
const never = () => new Promise(() => {});
const breaks = () => Promise.reject(new Error("it does not work"));

// Makes cases for one action of pgwake, and the library's call that it's compared with.
const cases = (action, call) => (name, job, runs, more) => ({
  name: `${action}: ${name}`,
  pgwake: [action, job],
  library: [{ call, job }],
  ...more,
  runs: { [job]: runs, ...more?.runs },
});

// Starts a worker that keeps these jobs of a task locked.
async function lock(task, jobs) {
  await run({ ...options, concurrency: jobs.length, taskList: { [task]: never } });
  const locked = `select from ${JOBS} where id = any ($1::bigint[]) and locked_at is not null`;
  await until("the jobs are locked", async () => (await rows(locked, [jobs])).length === jobs.length);
}

const behind = async (queueName) => ({ [await add("send", { queueName })]: 1 });

async function releases() {
  const release = cases("release", "rescue");
  const stale = {
    plain: await add("stale"),
    last: await add("stale", { maxAttempts: 1 }),
    queued: await add("stale", { queueName: "mail" }),
    lastQueued: await add("stale", { queueName: "post", maxAttempts: 1 }),
    keyed: await add("stale", { jobKey: "kept" }),
    replaced: await add("stale", { jobKey: "replaced" }),
    removed: await add("stale", { jobKey: "removed" }),
  };
  await lock("stale", Object.values(stale));
  for (const table of [JOBS, QUEUES]) {
    await rows(`update ${table} set locked_at = locked_at - interval '5 hours'`);
  }
  const replacement = await add("send", { jobKey: "replaced" });
  // remove_job deletes a job whose lock is stale, so the lock is fresh for that call.
  await rows(`update ${JOBS} set locked_at = now() where id = $1`, [stale.removed]);
  await rows("select graphile_worker.remove_job('removed')");
  await rows(`update ${JOBS} set locked_at = now() - interval '5 hours' where id = $1`, [stale.removed]);

  return [
    release("attempts left", stale.plain, 1, { wakes: [WAKEUP] }),
    release("no attempts left", stale.last, 0, { says: "no attempts" }),
    release("named queue", stale.queued, 1, { runs: await behind("mail") }),
    release("named queue, no attempts left", stale.lastQueued, 0, { runs: await behind("post") }),
    release("job key", stale.keyed, 1),
    release("replaced by its job key", stale.replaced, 0, { runs: { [replacement]: 1 } }),
    release("removed by its job key", stale.removed, 0),
  ];
}

async function liveReleases() {
  if (!utils.forceUnlockWorkers) return [];
  const live = await add("live", { queueName: "live" });
  await lock("live", [live]);
  return [
    cases("release", "unlock")("live lease", live, 1, {
      pgwake: ["release", "--live", live],
      runs: await behind("live"),
      differs: { [`${PREFIX}jobs.run_at`]: "force_unlock_workers keeps it; pgwake follows the rescue" },
    }),
  ];
}

async function retries() {
  const retry = cases("retry", "retry");
  const once = { maxAttempts: 1 };
  const plain = await add("break", once);
  const named = await add("break", { ...once, queueName: "retried", jobKey: "retried" });
  const bulk = await add("bulk", once);
  await runOnce({ ...options, taskList: { break: breaks, bulk: breaks, idle: never } });
  const [unwanted, wanted] = [await add("bulk"), await add("send")];
  await utils.permanentlyFailJobs([unwanted, wanted]);
  return [
    retry("no attempts left", plain, 1),
    retry("named queue and job key", named, 1),
    retry("failed on purpose", wanted, 1),
    retry("all, but not the job that was failed on purpose", bulk, 1, {
      pgwake: ["retry", "--all", "--type", "bulk"],
      runs: { [unwanted]: 0 },
    }),
  ];
}

async function others() {
  const giveUp = cases("give-up", "fail");
  const runNow = cases("run-now", "reschedule");
  const differs = { [`${PREFIX}jobs.last_error`]: "the caller chooses it; pgwake names the person" };
  const named = (name) => ({ runAt: later(), queueName: name, jobKey: name });
  return [
    giveUp("ready", await add("send"), 0, { differs }),
    giveUp("scheduled, named queue and job key", await add("send", named("unwanted")), 0, { differs }),
    runNow("scheduled", await add("send", { runAt: later() }), 1),
    runNow("named queue and job key", await add("send", named("urgent")), 1),
  ];
}

const operations = {
  // Every worker frees stale locks from time to time. This one has no task that any job needs.
  async rescue(job) {
    const free = `select from ${JOBS} where id = $1 and locked_at is null`;
    const isFree = async () => (await rows(free, [job])).length === 1;
    if (await isFree()) return;
    const often = { minResetLockedInterval: 50, maxResetLockedInterval: 100 };
    const worker = await run({ ...options, ...often, taskList: { idle: never } });
    await until("the lock is freed", isFree);
    await worker.stop();
  },
  async unlock(job) {
    const [{ locked_by }] = await rows(`select locked_by from ${JOBS} where id = $1`, [job]);
    await utils.forceUnlockWorkers([locked_by]);
  },
  // In SQL, because rescheduleJobs takes 0 attempts for "leave them".
  retry: (job) =>
    rows("select graphile_worker.reschedule_jobs($1, run_at := now(), attempts := 0)", [[job]]),
  fail: (job) => utils.permanentlyFailJobs([job]),
  reschedule: (job) => utils.rescheduleJobs([job], { runAt: new Date() }),
};

await main({
  async arrange() {
    await install();
    return {
      cases: [...(await retries()), ...(await releases()), ...(await liveReleases()), ...(await others())],
      owners: { [`${PREFIX}jobs`]: { job: "t.id", order: "t.id" } },
      differs: isBefore("0.17") ? { [`${PREFIX}tasks.id`]: "each worker that starts uses up an id" } : {},
    };
  },
  async operate(calls) {
    for (const { call, job } of calls) await operations[call](job);
  },
  async drain() {
    const send = (_payload, helpers) => runJob({ id: helpers.job.id });
    const fail = (payload, helpers) => send(payload, helpers).then(breaks);
    const worker = await run({
      ...options,
      pollInterval: 100,
      taskList: { send, stale: send, live: send, bulk: send, break: fail },
    });
    const due = `select from ${JOBS} where locked_at is not null or is_available and run_at <= now()`;
    await until("no job is due", async () => (await rows(due)).length === 0);
    await worker.stop();
  },
});
