// pg-boss: cases that compare pgwake's actions with the library's own. See ../actions.rs.

import { createHash } from "node:crypto";
import { createQueue, NO_MAINTENANCE, serve, start } from "./driver.mjs";
import { main, rows, runJob, until } from "./kit.mjs";

let boss;
const HOUR = 3600;
const UNIQUE_VIOLATION = "23505";

// A job is known by the id that pgwake shows: QUEUE/UUID.
const parts = (job) => job.split("/");
const change = (job, set) => rows(`update pgboss.job set ${set} where name = $1 and id = $2`, parts(job));

const queue = (name, options) => createQueue(boss, name, { notify: true, ...options });

async function waiting(name, { breaks = false, ...options } = {}) {
  return `${name}/${await boss.send(name, { breaks }, options)}`;
}

async function active(name, options) {
  const job = await waiting(name, options);
  await boss.fetch(name);
  return job;
}

async function expired(name, options) {
  const job = await active(name, options);
  await change(job, "started_on = started_on - interval '1 hour'");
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

async function outlived(job) {
  await change(job, "start_after = now() - interval '3 hours', keep_until = now() - interval '2 hours'");
  return job;
}

// Makes cases for one action of pgwake, and the library's call that it's compared with.
const cases = (action, call) => (name, job, runs, more) => ({
  name: `${action}: ${name}`,
  pgwake: [action, job],
  library: [{ call, job, refused: more?.code === 1 }],
  ...more,
  runs: { [job]: runs, ...more?.runs },
});

async function releases() {
  const release = cases("release", "supervise");
  const noRetries = await expired(await queue("last"), { retryLimit: 0 });

  const deadLetter = await queue("dead", { retryLimit: 7, retentionSeconds: HOUR, expireInSeconds: 77 });
  const options = { retryLimit: 0, priority: 3, singletonKey: "k", group: { id: "g" }, retryDelay: 9 };
  const letter = await expired(await queue("letter", { deadLetter, partition: true }), options);
  const noLetter = await expired(await queue("no-letter", { deadLetter }));

  const strict = { policy: "key_strict_fifo", deadLetter, retryDelay: 3, retryBackoff: true, retryDelayMax: 99 };
  const toStrict = await queue("to-strict", { deadLetter: await queue("strict", strict) });
  const strictLetter = await expired(toStrict, { retryLimit: 0, singletonKey: "k" });
  const toShort = await queue("to-short", { deadLetter: await queue("short-letters", { policy: "short" }) });
  const shortLetter = await expired(toShort, { retryLimit: 0 });

  // The third retry would wait 2,400 s or more. The limit takes the chance out of it.
  const growing = { retryLimit: 5, retryDelay: 600, retryBackoff: true, retryDelayMax: 2000 };
  const backoff = await expired(await queue("backoff"), growing);
  await change(backoff, "retry_count = 2");

  const silent = await active(await queue("silent"), { heartbeatSeconds: 10 });
  await change(silent, "heartbeat_on = heartbeat_on - interval '1 minute'");

  const stately = await queue("stately", { policy: "stately", deadLetter });
  await failed(stately, { singletonKey: "k", retryLimit: 1, retryDelay: HOUR });
  const second = await expired(stately, { singletonKey: "k" });

  const live = await active(await queue("live"));
  return [
    release("retries left", await expired(await queue("left")), 1),
    release("it fails until no retry is left", await expired(await queue("again"), { breaks: true }), 2),
    release("no retries left", noRetries, 0, { says: "no retries" }),
    release("dead letter", letter, 0, { says: "dead-letter", runs: { [`copy of ${letter}`]: 1 } }),
    release("dead letter in a strict queue", strictLetter, 0, { runs: { [`copy of ${strictLetter}`]: 1 } }),
    release("dead letter in a short queue", shortLetter, 0, { runs: { [`copy of ${shortLetter}`]: 1 } }),
    release("no dead letter yet", noLetter, 1, { runs: { [`copy of ${noLetter}`]: 0 } }),
    release("retry delay", await expired(await queue("delay"), { retryDelay: HOUR }), 0),
    release("back-off", backoff, 0, { says: "retry delay" }),
    release("no heartbeat", silent, 1),
    release("its key is free", await expired(await queue("only", { policy: "exclusive" })), 1),
    release("its key is taken", second, 0, { says: "singleton key", runs: { [`copy of ${second}`]: 1 } }),
    release("past keep_until", await outlived(await expired(await queue("old"))), 1),
    cases("release", "fail")("live lease", live, 1, {
      pgwake: ["release", "--live", live],
      differs: { "job.output": "the caller of fail chooses it; pgwake names the person" },
    }),
  ];
}

async function retries() {
  const retry = cases("retry", "retry");
  const resume = cases("retry", "resume");
  const taken = { code: 1, says: "key" };

  const exclusive = await queue("exclusive", { policy: "exclusive" });
  const excluded = await failed(exclusive, { singletonKey: "k" });
  await waiting(exclusive, { singletonKey: "k", startAfter: HOUR });

  const short = await queue("short", { policy: "short" });
  const replaced = await cancelled(short);
  await waiting(short, { startAfter: HOUR });

  const fifo = await queue("fifo", { policy: "key_strict_fifo" });
  const bare = await failed(await queue("bare"));
  const old = await outlived(await failed(await queue("old-failed")));
  const oldCancelled = await outlived(await cancelled(await queue("old-cancelled")));

  // Before 12.40, a retry delay could move a job past its keep_until.
  const overdue = await outlived(await failed(await queue("overdue")));
  await change(overdue, "start_after = now() - interval '1 hour'");
  const kept = "the library's clean-up deletes the job before it runs; pgwake keeps it for a day";
  const differs = { "job.keep_until": kept, "job.rows": kept, runs: kept };
  return [
    retry("one more attempt", await failed(await queue("once"), { breaks: true }), 1),
    retry("by its UUID", bare, 1, { pgwake: ["retry", parts(bare)[1]] }),
    retry("strict order", await failed(fifo, { singletonKey: "k" }), 1),
    retry("its key is taken", excluded, 0, taken),
    retry("past keep_until", old, 1),
    retry("due after keep_until", overdue, 1, { differs }),
    resume("cancelled", await cancelled(await queue("cancelled"), { breaks: true }), 3),
    resume("cancelled, and due later", await cancelled(await queue("later"), { startAfter: HOUR }), 0),
    resume("cancelled, and its key is taken", replaced, 0, taken),
    resume("cancelled, and past keep_until", oldCancelled, 1),
    await retryAll(),
  ];
}

async function retryAll() {
  const names = [await queue("all-a"), await queue("all-b")];
  const jobs = [await failed(names[0]), await failed(names[1])];
  const unwanted = await cancelled(names[0]);
  for (const job of [...jobs, unwanted]) await change(job, `output = '{"message": "in bulk"}'`);
  const channel = `pgboss_${createHash("sha224").update("pgboss").digest("hex").slice(0, 24)}`;
  return {
    name: "retry: all, in two queues, but not the cancelled job",
    pgwake: ["retry", "--all", "--error", "in bulk"],
    library: jobs.map((job) => ({ call: "retry", job })),
    runs: { [jobs[0]]: 1, [jobs[1]]: 1, [unwanted]: 0 },
    wakes: names.map((payload) => ({ channel, payload })),
  };
}

async function others() {
  const giveUp = cases("give-up", "cancel");
  const runNow = cases("run-now", "update");
  const name = await queue("waiting");
  const retrying = async (to) => failed(await queue(to), { retryLimit: 1, retryDelay: HOUR });
  const flow = await boss.flow([
    { ref: "parent", name, options: { startAfter: HOUR } },
    { ref: "child", name, dependsOn: ["parent"] },
  ]);
  return [
    giveUp("ready", await waiting(name), 0),
    giveUp("scheduled, with a key", await waiting(name, { startAfter: HOUR, singletonKey: "k" }), 0),
    giveUp("waits for a retry", await retrying("unwanted"), 0),
    giveUp("waits for another job", `${name}/${flow.child}`, 0),
    runNow("scheduled", await waiting(name, { startAfter: HOUR }), 1),
    runNow("waits for a retry", await retrying("urgent"), 1),
    runNow("cancelled", await cancelled(name, { startAfter: HOUR }), 0, { code: 1, library: [] }),
  ];
}

const operations = {
  supervise: (name) => boss.supervise(name),
  update: (name, id) => boss.update(name, undefined, { id, startAfter: new Date() }),
  fail: (name, id) => boss.fail(name, id),
  retry: (name, id) => boss.retry(name, id),
  resume: (name, id) => boss.resume(name, id),
  cancel: (name, id) => boss.cancel(name, id),
};

async function handle(job) {
  await runJob({ id: job.sourceId ? `copy of ${job.sourceName}/${job.sourceId}` : `${job.name}/${job.id}` });
  if (job.data?.breaks) throw "it does not work";
}

await main({
  async arrange() {
    boss = await start(NO_MAINTENANCE);
    const maintenance = "the library's maintenance keeps its counts and times there";
    return {
      cases: [...(await releases()), ...(await retries()), ...(await others())],
      owners: {
        job: {
          job: "coalesce('copy of ' || t.source_name || '/' || t.source_id, t.name || '/' || t.id)",
          order: "t.created_on",
        },
      },
      differs: {
        "job.id": "a dead letter gets a random id; other jobs are matched by theirs",
        "queue.*": maintenance,
        "version.*": maintenance,
        "instance.*": "every process of the library registers there",
      },
    };
  },
  async operate(calls) {
    boss = await start(NO_MAINTENANCE);
    for (const { call, job, refused } of calls) {
      try {
        await operations[call](...parts(job));
      } catch (e) {
        if (!refused || e.code !== UNIQUE_VIOLATION) throw e;
      }
    }
  },
  async drain() {
    boss = await start(NO_MAINTENANCE);
    // The clean-up comes first, as it may at any time.
    await boss.supervise();
    for (const { name } of await boss.getQueues()) {
      await serve(boss, name, { includeMetadata: true, pollingIntervalSeconds: 0.5 }, handle);
    }
    const due = "select from pgboss.job where state <= 'active' and not blocked and start_after <= now()";
    await until("no job is due", async () => (await rows(due)).length === 0);
  },
});
