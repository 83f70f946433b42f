// What the Node.js drivers share. A driver's command line is: FOLDER_OF_THE_LIBRARY COMMAND [JSON]

import { createRequire } from "node:module";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [home, command, argument] = process.argv.slice(2);

/** Loads a package from the library's folder. */
export const load = createRequire(join(home, "package.json"));

export async function runJob({ ms, fail, crash }) {
  if (crash) process.kill(process.pid, "SIGKILL");
  await sleep(ms);
  if (Math.random() < fail) throw new Error("the mail server refused the message");
}

/** Adds a job for each line of standard input. Like a web server, it outlives a failed attempt. */
export async function addJobs(add) {
  console.log("started");
  for await (const line of createInterface({ input: process.stdin })) {
    await add(JSON.parse(line)).catch((error) => console.error(error.message));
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
