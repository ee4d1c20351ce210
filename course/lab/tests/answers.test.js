// The lab's WebAssembly must answer as the native program does.
//
// When you fix a wrong verdict, add its question to SEARCHES.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { call, json } from "../native.js";
import { compile, execute } from "../src/wasi.js";
import { sample } from "./size.js";

// Searches that finish without a time limit, so that their results are deterministic.
const SEARCHES = [
  "check om -n 3 -f 1",
  "check om -n 4 -f 1",
  "check sm -n 3 -f 1",
  "check flood-set -n 4 -f 2 --rounds 2",
  "check phase-king -n 4 -f 1",
  "check b-multicast -f 1",
  "check sequencer -f 1",
  "check two-generals --links lossy",
  "check paxos --mutant ignores-report",
  "check paxos -n 3 --inputs 0,-,- --timing asynchronous --max-timeouts 0 --max-crashes 1",
  "check two-phase-commit -n 3 -f 1 --faults byzantine --timing asynchronous --max-timeouts 0 --require uniform-agreement",
];

const module = await compile(readFileSync(process.env.QUORATE_LAB_WASM));
const protocols = json("list").protocols.map(({ name }) => name);

function compare(name, ...requests) {
  test(`the page answers like the program: ${name}`, () => {
    for (const request of requests) assert.deepEqual(execute(module, request), call(request));
  });
}

for (const line of sample(SEARCHES, 3)) compare(line, { read: [line] }, { ask: call({ read: [line] }).question });
for (const protocol of sample(protocols, 3))
  compare(protocol, { ask: { method: "run", protocol } }, { ask: { method: "sweep", protocol, runs: 3 } });
for (const { name: protocol } of sample(json("list", "--scenarios").scenarios, 3))
  compare(protocol, { ask: { method: "run", protocol } });
for (const { name } of sample(json("exercise").exercises, 3)) compare(`exercise ${name}`, { pose: { name } });
