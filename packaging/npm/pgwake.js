#!/usr/bin/env node
// Runs the program from the package for this system, which npm installs as an optional dependency.
"use strict";

const { spawn } = require("node:child_process");
const { constants } = require("node:os");

/** @type {NodeJS.Signals[]} */
const FORWARDED = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM"];

/**
 * @param {string} line
 * @returns {never}
 */
function fail(line) {
  console.error(`pgwake: ${line}`);
  process.exit(1);
}

/** @returns {string} */
function findProgram() {
  const name = `pgwake-${process.platform}-${process.arch}`;
  if (!["pgwake-linux-x64", "pgwake-linux-arm64", "pgwake-darwin-arm64"].includes(name)) {
    fail(`there is no package for ${process.platform} on ${process.arch}; build it with cargo, or on Windows, use WSL`);
  }
  try {
    return require.resolve(`${name}/pgwake`);
  } catch {
    fail(`the package ${name} is missing; install again without --omit=optional. On Linux, it needs glibc`);
  }
}

/**
 * Runs the program as a child, and ends as it does.
 * @param {string} program
 * @param {string[]} args
 * @returns {void}
 */
function supervise(program, args) {
  const child = spawn(program, args, { stdio: "inherit" });
  for (const signal of FORWARDED) {
    process.on(signal, () => child.kill(signal));
  }
  child.on("error", (error) => fail(`can't start ${program}: ${error.message}`));
  child.on("exit", (code, signal) => process.exit(signal ? 128 + constants.signals[signal] : code));
}

supervise(findProgram(), process.argv.slice(2));
