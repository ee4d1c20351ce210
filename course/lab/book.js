// Writes the course into docs/course, with the pictures of the lab: node course/lab/book.js
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { call, chapters, runsOf } from "./native.js";
import { named } from "./src/frame.js";
import { graph } from "./src/graph.js";
import { file, lastFrame, taughtUpTo } from "./src/picture.js";

export const folder = new URL("../../docs/course/", import.meta.url);

const code = (...lines) => ["```text", ...lines, "```"].join("\n");
const command = (question) => `quorate ${question.method ?? "check"} ${call({ read: [question] }).answer}`;
const table = ([head, ...rows]) =>
  [head, head.map(() => "-"), ...rows].map((row) => `| ${row.join(" | ")} |`).join("\n");
const markdown = (...parts) => `${parts.flat(2).filter(Boolean).join("\n\n")}\n`;

/** Returns the names and texts of a chapter's files. */
function filesOf({ name, number, title, question, names, run, scenes, proof, exercises, experiments, homework }) {
  const pictures = new Map();
  const scene = (it) => {
    if (it.table.length > 0) return [it.text, table(it.table)];
    const svg = file(it.graph ? graph(it.graph) : lastFrame(it, runsOf(it), names, taughtUpTo(chapters, it)), title);
    if (!pictures.has(svg)) pictures.set(svg, `${name}-${pictures.size + 1}.svg`);
    return [
      it.text,
      `![${it.graph ? "This step of the proof" : `This run of ${it.run.protocol}`}](${pictures.get(svg)})`,
    ];
  };
  const [{ algorithm }] = runsOf({ run });
  const text = markdown(
    `# ${number}. ${title}`,
    question,
    scenes.map(scene),
    `## The rules of \`${algorithm.name}\``,
    table([["rule", algorithm.source], ...algorithm.rules]),
    "## Why",
    proof.steps.map(scene),
    proof.evidence.map(({ command, verdict, scope }) => [
      code(`$ quorate ${command}`, verdict),
      scope && `That result holds ${scope}.`,
    ]),
    exercises.length + experiments.length > 0 && "## Try it",
    exercises.map((it) => [named(call({ pose: { name: it } }).task.text, names), code(`quorate exercise ${it}`)]),
    experiments.map((it) => [it.text, code(command(runsOf(it)[0].check))]),
    homework && ["## Homework", homework],
  );
  return [[`${name}.md`, text], ...[...pictures].map((it) => it.reverse())];
}

/** Returns the text of each file by its name. */
export function book() {
  const index = markdown(
    "# A first course on agreement",
    "`quorate lab` shows the same chapters in motion, and lets you change the runs and the rules.",
    `[In the lab](../how-to/teach-a-course.md#in-the-lab) says what you can click. The lab does not save your progress.
The address names the page and your changes, so bookmark it to go on later.`,
    `The course assumes that you can read pseudocode and follow a proof by induction or by contradiction. Chapter 14 also needs
elementary probability. You need to know nothing about distributed systems, and you write no code.`,
    `As an estimate, allow 15 to 30 minutes for a chapter with its exercises, and an hour each for Paxos and Raft. The homework
comes on top. For a short unit on crashes, take chapters 1, 2, 5, 7, 15 and 16. For one on traitors, take 4, 7, 10, 11 and 13.`,
    chapters.map((it) => `${it.number}. [${it.title}](${it.name}.md): ${it.question}`).join("\n"),
  );
  const answers = chapters
    .filter((it) => it.homework)
    .map((it) => [`## ${it.number}. ${it.title}`, `> ${it.homework}`, it.answer]);
  return new Map([
    ["README.md", index],
    ["answers.md", markdown("# Answers to the homework", answers)],
    ...chapters.flatMap(filesOf),
  ]);
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const files = book();
  rmSync(folder, { recursive: true });
  mkdirSync(folder);
  for (const [name, text] of files) writeFileSync(new URL(name, folder), text);
}
