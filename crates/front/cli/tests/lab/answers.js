// Checks that the lab's WebAssembly and the native program give the same output for the same
// calls.
//
//     node crates/front/cli/tests/lab/answers.js target/debug/quorate
//
// If they differ, rebuild the WebAssembly with `cargo xtask lab`, and commit it. A change that
// alters no output needs no rebuild. When you fix a wrong verdict, add its question to SEARCHES.
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";

import { start } from "../../../course/src/lab/engine.js";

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

const program = process.argv[2];
if (!program) throw new Error("name the native program: node answers.js target/debug/quorate");
const engine = await start(readFileSync(new URL("../../../course/src/lab/quorate.wasm.gz", import.meta.url)));

function native(words, input) {
  const { stdout, error } = spawnSync(program, words, { input, encoding: "utf8", maxBuffer: 1 << 28 });
  if (error) throw error;
  return JSON.parse(stdout);
}

const call = (request) => native(["lab", "--calls"], JSON.stringify(request));
const listed = (key, ...words) => native([...words, "--format", "json"])[key].map((one) => one.name);
const ask = (question) => ({ ask: { question } });

// Ignore time, thread counts and memory use in the comparison.
const comparable = (answer) => JSON.stringify(answer).replace(/"(seconds|threads|\w*bytes\w*)":[-+.\de]+/g, "");

const questions = [
  ...SEARCHES.flatMap((line) => [{ read: [line] }, ask(call({ read: [line] }).question)]),
  ...listed("protocols", "list").flatMap((protocol) => [
    { explain: protocol },
    ask({ method: "run", protocol }),
    ask({ method: "sweep", protocol, runs: 3 }),
  ]),
  ...listed("scenarios", "list", "--scenarios").map((protocol) => ask({ method: "run", protocol })),
  ...listed("exercises", "exercise").map((name) => ({ exercise: { name } })),
];

let wrong = 0;
for (const request of questions) {
  const [question, answer] = [JSON.stringify(request), call(request)];
  if (answer.error) throw new Error(`${question}: ${answer.error}`);
  const [expected, found] = [answer, await engine.call(request)].map(comparable);
  if (found === expected) continue;
  wrong += 1;
  let at = 0;
  while (found[at] === expected[at]) at += 1;
  const around = (text) => text.slice(Math.max(0, at - 60), at + 60);
  console.log(`${question}\n  native:  ${around(expected)}\n  browser: ${around(found)}`);
}
console.log(`the lab's program: ${questions.length - wrong} of ${questions.length} answers are the same`);
if (wrong > 0) console.log("build it again: cargo xtask lab");
process.exitCode = wrong > 0 ? 1 : 0;
