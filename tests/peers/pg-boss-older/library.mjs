// pg-boss 9 to 12.18 behind one interface.

import * as library from "pg-boss";
import pg from "pg";
import { isBefore, URL } from "./peer_kit.mjs";

export const IS_9 = isBefore("10");
const PgBoss = library.PgBoss ?? library.default;

const pool = new pg.Pool({ connectionString: URL });
export const rows = async (sql, params) => (await pool.query(sql, params)).rows;

// A column's name in this release.
export const column = (name) => (IS_9 ? name.replaceAll("_", "") : name);

// A job is known by the id that pgwake shows: QUEUE/UUID, or the UUID in version 9.
export const shown = (name, id) => (IS_9 ? id : `${name}/${id}`);
export const uuid = (job) => job.split("/").at(-1);
// The arguments that name a job in a call.
export const parts = (job) => job.split("/");

// Maintenance runs only when a script asks for it.
export async function started() {
  const quiet = IS_9 ? { noSupervisor: true, noScheduling: true } : { supervise: false, schedule: false };
  const boss = new PgBoss({ connectionString: URL, ...quiet });
  boss.on("error", (e) => process.stderr.write(`${e}\n`));
  await boss.start();
  return boss;
}

export async function createQueue(boss, name, options = {}) {
  if (!IS_9) await boss.createQueue(name, options);
  return name;
}

// Expires leases, and clears out old jobs.
export async function maintain(boss) {
  if (IS_9) return boss.expire().then(() => boss.archive());
  return isBefore("11") ? boss.maintain() : boss.supervise();
}

// Starts a worker that calls `handle` for each job of a batch.
export function work(boss, name, batchSize, handle) {
  const often = IS_9 ? { newJobCheckInterval: 200 } : { pollingIntervalSeconds: 0.5 };
  if (IS_9) return boss.work(name, { ...often, teamSize: batchSize, teamConcurrency: batchSize }, handle);
  return boss.work(name, { ...often, batchSize }, async (jobs) => void (await Promise.all(jobs.map(handle))));
}
