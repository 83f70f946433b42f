// What the Node.js drivers share. A driver's command line is: FOLDER_OF_THE_LIBRARY COMMAND [JSON]

import { appendFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [home, command, argument] = process.argv.slice(2);

/** Loads a package from the library's folder. */
export const load = createRequire(join(home, "package.json"));

/** Tells the harness what really happened. */
function note(event, id) {
  appendFileSync(String(process.env.LEDGER), `${Date.now() / 1000} ${event} ${id}\n`);
}

export async function runJob({ id, ms, fail, crash }) {
  note("began", id);
  if (crash) process.kill(process.pid, "SIGKILL");
  await sleep(ms);
  if (Math.random() < fail) {
    note("failed", id);
    throw new Error("the mail server refused the message");
  }
  note("done", id);
}

/** Adds a job for each line of standard input. Like a web server, it outlives a failed attempt. */
export async function addJobs(add) {
  console.log("started");
  for await (const line of createInterface({ input: process.stdin })) {
    const job = JSON.parse(line);
    try {
      await add(job);
      note("added", job.id);
    } catch (error) {
      console.error(String(error));
    }
  }
}

/** Reports that the worker has started, and stops it gracefully at SIGTERM. */
export function workUntilStopped(stop) {
  process.once("SIGTERM", async () => {
    await stop();
    process.exit(0);
  });
  console.log("started");
}

export async function main(commands) {
  await commands[command](argument && JSON.parse(argument));
}
