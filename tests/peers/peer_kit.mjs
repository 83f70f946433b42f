// What the drivers for Node share.

import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

export const URL = process.env.DATABASE_URL;
// in this process handlers of "send" never end
const HOLDS = process.env.PEER_HOLD === "1";

// Whether the library's release is older than this one. Without PEER_RELEASE, it's the current one.
export const isBefore = (release) => process.env.PEER_RELEASE?.localeCompare(release, "en", { numeric: true }) < 0;

// One line for the start or the end of a run; lines this short are appended whole.
const note = (job, what) => appendFileSync(process.env.PEER_RUNS, `${job} ${what}\n`);

// The body of the handler "send".
export async function runSend(job) {
  note(job, "start");
  if (HOLDS) await sleep(3_600_000);
  note(job, "end");
}

// Asks until the answer is true.
export async function until(what, probe, seconds = 60) {
  const end = Date.now() + seconds * 1000;
  while (Date.now() < end) {
    const answer = await probe();
    if (answer) return answer;
    await sleep(100);
  }
  throw new Error(`not within ${seconds} s: ${what}`);
}

// An answer: one line of JSON.
export const say = (answer) => process.stdout.write(`${JSON.stringify(answer)}\n`);

// Runs the command of the command line, prints what it gives, and ends.
export async function main(commands) {
  const [name, ...args] = process.argv.slice(2);
  say(await commands[name](...args));
  process.exit(0);
}
