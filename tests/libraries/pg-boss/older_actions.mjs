// pg-boss 9 to 12.18: cases that compare pgwake's actions with the library's own. See ../actions.rs.

import { column, createQueue, IS_9, NO_MAINTENANCE, serve, shown, start } from "./driver.mjs";
import { isBefore, main, rows, runJob, until } from "./kit.mjs";

const boss = await start(NO_MAINTENANCE);
const HOUR = 3600;
const UNIQUE_VIOLATION = "23505";
const DEAD = "dead";
const [STARTED_ON, START_AFTER] = [column("started_on"), column("start_after")];
const [KEEP_UNTIL, COMPLETED_ON] = [column("keep_until"), column("completed_on")];

// Expires leases, and clears out old jobs.
async function maintain() {
  if (IS_9) return boss.expire().then(() => boss.archive());
  return isBefore("11") ? boss.maintain() : boss.supervise();
}

// A job is known by the id that pgwake shows. These are the arguments that name it in a call.
const parts = (job) => job.split("/");
const uuid = (job) => parts(job).at(-1);

const queue = (name, options) => createQueue(boss, name, options);
const change = (job, set) => rows(`update pgboss.job set ${set} where id = $1`, [uuid(job)]);

// A dead letter has only the data of its job, so the data names the job.
async function waiting(name, { breaks = false, ...options } = {}) {
  const job = shown(name, await boss.send(name, { breaks }, { retryLimit: 2, ...options }));
  await change(job, `data = data || '{"job": "${job}"}'`);
  const earlier = (time) => `${time} = ${time} - interval '10 minutes'`;
  await change(job, [START_AFTER, KEEP_UNTIL].map(earlier).join());
  return job;
}

async function active(name, options) {
  const job = await waiting(name, options);
  await boss.fetch(name);
  return job;
}

async function expired(name, options) {
  const job = await active(name, options);
  await change(job, `${STARTED_ON} = ${STARTED_ON} - interval '1 hour'`);
  return job;
}

// With retries left, the job waits for its retry.
async function failed(name, options) {
  const job = await active(name, { retryLimit: 0, ...options });
  await boss.fail(...parts(job), new Error("it does not work"));
  return job;
}

async function cancelled(name, options) {
  const job = await waiting(name, options);
  await boss.cancel(...parts(job));
  return job;
}

// Makes cases for one action of pgwake, and the library's call that it's compared with.
const cases = (action, call, differs) => (name, job, runs, more) => ({
  name: `${action}: ${name}`,
  pgwake: [action, job],
  library: call ? [{ call, job, refused: more?.code === 1 }] : [],
  differs,
  ...more,
  runs: { [job]: runs, ...more?.runs },
});

const KEPT = { [`job.${KEEP_UNTIL}`]: "pgwake moves it along with the due time, so that the job isn't cleared out" };
const MOVED = { ...KEPT, [`job.${START_AFTER}`]: "the library keeps the old due time; the job is due either way" };

// The job is retried, or it ends.
const release = cases("release", "maintain", IS_9 ? {} : KEPT);
const end = cases("release", "maintain", {});
const copy = (job, runs) => ({ [`copy of ${job}`]: runs });

// The delay is partly random. A limit takes the chance out of it, and so does a first retry that adds 1 to 2 s.
async function backoff() {
  const options = { retryLimit: 5, retryDelay: HOUR, retryBackoff: true };
  if (!isBefore("11")) options.retryDelayMax = 3 * HOUR;
  const job = await expired(await queue("backoff"), options);
  if (isBefore("11") || !isBefore("12.6")) await change(job, `${column("retry_count")} = 2`);
  const random = isBefore("11") && { [`job.${START_AFTER}`]: "this release has no limit for the delay" };
  return release("back-off", job, 0, { differs: { ...(!IS_9 && KEPT), ...random } });
}

async function releases() {
  const live = await active(await queue("live"));
  return [
    release("retries left", await expired(await queue("left")), 1),
    release("it fails until no retry is left", await expired(await queue("again"), { breaks: true }), 2),
    end("no retries left", await expired(await queue("last"), { retryLimit: 0 }), 0, { says: "no retries" }),
    release("retry delay", await expired(await queue("delay"), { retryDelay: HOUR }), 0, { says: "retry delay" }),
    await backoff(),
    cases("release", "fail")("live lease", live, 1, {
      pgwake: ["release", "--live", live],
      differs: { ...(!IS_9 && KEPT), "job.output": "the caller of fail chooses it" },
    }),
  ];
}

// The times in the data of a job for onComplete depend on when each side ran, so only their types are compared.
const HIDE_TIMES = `
  create function hide_times() returns trigger language plpgsql as $$ begin
    new.data = new.data || jsonb_build_object(
      'startedOn', jsonb_typeof(new.data -> 'startedOn'), 'completedOn', jsonb_typeof(new.data -> 'completedOn'));
    return new;
  end $$;
  create trigger hide_times before insert on pgboss.job for each row when (new.data ? 'request')
  execute function hide_times()`;

async function completions() {
  await rows(HIDE_TIMES);
  const last = await expired("reported", { retryLimit: 0, onComplete: true });
  const first = await expired("unreported", { onComplete: true });
  return [
    end("onComplete", last, 0, { runs: copy(last, 1) }),
    release("onComplete, only after the retry", first, 1, { runs: copy(first, 1) }),
  ];
}

async function deadLetters() {
  const deadLetter = await queue(DEAD, { retryLimit: 7, retryDelay: 5, expireInSeconds: 77 });
  const options = { retryLimit: 0, priority: 3, singletonKey: "k", retryDelay: 9 };
  const letter = await expired(await queue("letter", { deadLetter }), options);
  const noLetter = await expired(await queue("no-letter", { deadLetter }));
  const all = [
    end("dead letter", letter, 0, { says: "dead-letter", runs: copy(letter, 1) }),
    release("no dead letter yet", noLetter, 1, { runs: copy(noLetter, 0) }),
  ];
  // The maintenance of the first releases fails on such a job.
  if (isBefore("10.1.6")) return all;
  const stately = await queue("stately", { policy: "stately", deadLetter });
  await failed(stately, { singletonKey: "k", retryLimit: 1, retryDelay: HOUR });
  const second = await expired(stately, { singletonKey: "k" });
  return [...all, end("its key is taken", second, 0, { says: "singleton key", runs: copy(second, 1) })];
}

async function heartbeats() {
  const silent = await active(await queue("silent", { heartbeatSeconds: 10 }));
  await change(silent, "heartbeat_on = heartbeat_on - interval '1 minute'");
  return [release("no heartbeat", silent, 1)];
}

async function retries() {
  const resume = cases("retry", "resume", MOVED);
  const single = await queue("single", { policy: "short" });
  const replaced = await cancelled(single, { singletonKey: "k" });
  await waiting(single, { singletonKey: "k", startAfter: HOUR });
  const all = [
    resume("cancelled", await cancelled(await queue("cancelled"), { breaks: true }), 3),
    resume("cancelled, and due later", await cancelled(await queue("later"), { startAfter: HOUR }), 0, { differs: {} }),
    resume("cancelled, and its key is taken", replaced, 0, { code: 1, says: "key", differs: {} }),
  ];
  if (IS_9) {
    const timedOut = await expired("timed-out", { retryLimit: 0 });
    await boss.expire();
    return [...all, resume("failed", await failed("once", { breaks: true }), 1), resume("expired", timedOut, 1)];
  }
  if (!boss.retry) return all;
  const stale = { [`job.${COMPLETED_ON}`]: "the library leaves it set, and may then clear out the waiting job" };
  const retry = cases("retry", "retry", { ...MOVED, ...stale });
  return [...all, retry("one more attempt", await failed(await queue("once"), { breaks: true }), 1)];
}

async function others() {
  const giveUp = cases("give-up", "cancel", {});
  const name = await queue("waiting");
  const retrying = await failed(await queue("unwanted"), { retryLimit: 1, retryDelay: HOUR });
  const refused = { code: 1, says: "no such operation" };
  return [
    giveUp("ready", await waiting(name), 0),
    giveUp("scheduled, with a key", await waiting(name, { startAfter: HOUR, singletonKey: "k" }), 0),
    giveUp("waits for a retry", retrying, 0),
    cases("run-now", null, {})("scheduled", await waiting(name, { startAfter: HOUR }), 0, refused),
  ];
}

const operations = {
  maintain,
  fail: (job) => boss.fail(...parts(job), { message: "by hand" }),
  retry: (job) => boss.retry(...parts(job)),
  resume: (job) => boss.resume(...parts(job)),
  cancel: (job) => boss.cancel(...parts(job)),
};

async function handle({ name, data }) {
  const original = data.request?.data.job ?? (name === DEAD && data.job);
  await runJob({ id: original ? `copy of ${original}` : data.job });
  if (data.breaks) throw "it does not work";
}

await main({
  async arrange() {
    const groups = [retries, releases, IS_9 ? completions : deadLetters, others];
    if (!isBefore("12.12")) groups.push(heartbeats);
    const all = [];
    for (const group of groups) all.push(...(await group()));
    const maintenance = "the library's maintenance keeps its counts and times there";
    const job = `coalesce('copy of ' || (t.data #>> '{request,data,job}'),
                          case when t.name = '${DEAD}' then 'copy of ' else '' end || (t.data ->> 'job'))`;
    return {
      cases: all,
      owners: { job: { job, order: `t.${column("created_on")}` } },
      differs: {
        "job.id": "a dead letter or a job for onComplete gets a random id; other jobs are matched by theirs",
        "queue.*": maintenance,
        "version.*": maintenance,
      },
    };
  },
  async operate(calls) {
    for (const { call, job, refused } of calls) {
      try {
        await operations[call](job);
      } catch (e) {
        if (!refused || e.code !== UNIQUE_VIOLATION) throw e;
      }
    }
  },
  async drain() {
    // The clean-up comes first, as it may at any time.
    await maintain();
    const names = IS_9 ? ["*"] : (await boss.getQueues()).map(({ name }) => name);
    for (const name of names) await serve(boss, name, { pollingIntervalSeconds: 0.5 }, handle);
    const due = `select from pgboss.job where state <= 'active' and ${START_AFTER} <= now()`;
    await until("no job is due", async () => (await rows(due)).length === 0);
  },
});
