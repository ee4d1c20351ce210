// Checks that the lab's WebAssembly and the native program give the same output for the same
// commands.
//
//     node crates/quorate/tests/lab/answers.js target/debug/quorate
//
// If they differ, rebuild the WebAssembly with `cargo xtask lab`, and commit it. A change that
// alters no output needs no rebuild. When you fix a wrong verdict, add its question to SEARCHES.
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { start } from "../../src/lab/engine.js";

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
  "prove rounds -n 3 -f 1",
  "prove traitors -n 3 -f 1",
];

const program = process.argv[2];
if (!program) throw new Error("name the native program: node answers.js target/debug/quorate");
const engine = await start(readFileSync(new URL("../../src/lab/quorate.wasm.gz", import.meta.url)));
const folder = mkdtempSync(join(tmpdir(), "quorate-answers-"));
process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
const page = join(folder, "run.html");

function native(words) {
  rmSync(page, { force: true });
  const { status, stdout, error } = spawnSync(program, words, { encoding: "utf8", maxBuffer: 1 << 28 });
  if (error) throw error;
  return { code: status, out: stdout, page: existsSync(page) ? readFileSync(page, "utf8") : undefined };
}

async function inBrowser(words) {
  const { code, out, files } = await engine.run(words, { [join(folder, "other")]: "" });
  return { code, out, page: files[page] };
}

// Ignore time, thread counts and memory use in the comparison.
const comparable = (answer) =>
  JSON.stringify({ ...answer, out: answer.out.replace(/"(seconds|threads|\w*bytes\w*)": ?[-+.\de]+/g, "") });

const json = (line) => `${line} --format json`;
const listed = (line, key) => JSON.parse(native(json(line).split(" ")).out)[key].map((one) => one.name);
const questions = [
  "run --help",
  ...["list", "list --museum", "list --scenarios", "exercise", "errata", ...SEARCHES].map(json),
  ...listed("list", "protocols").flatMap((name) => [
    `explain ${name}`,
    json(`run ${name} --html ${page}`),
    json(`sweep ${name} --runs 3`),
  ]),
  ...listed("list --scenarios", "scenarios").map((name) => json(`run ${name}`)),
  ...listed("exercise", "exercises").map((name) => json(`exercise ${name}`)),
];

let wrong = 0;
for (const question of questions) {
  const words = question.split(" ");
  const answer = native(words);
  if ([2, 3, 70].includes(answer.code)) throw new Error(`quorate ${question}: exit code ${answer.code}`);
  const [expected, found] = [answer, await inBrowser(words)].map(comparable);
  if (found === expected) continue;
  wrong += 1;
  let at = 0;
  while (found[at] === expected[at]) at += 1;
  const around = (text) => text.slice(Math.max(0, at - 60), at + 60);
  console.log(`quorate ${question}\n  native:  ${around(expected)}\n  browser: ${around(found)}`);
}
console.log(`the lab's program: ${questions.length - wrong} of ${questions.length} answers are the same`);
if (wrong > 0) console.log("build it again: cargo xtask lab");
process.exitCode = wrong > 0 ? 1 : 0;
