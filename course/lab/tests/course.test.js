// What the course must have, apart from any browser.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";

import { book, folder } from "../book.js";
import { call, chapters, runsOf } from "../native.js";
import { Frame } from "../src/frame.js";
import { momentOf } from "../src/picture.js";
import { row } from "../src/row.js";

test("the book has the same course", () => {
  const files = book();
  assert.deepEqual(readdirSync(folder).sort(), [...files.keys()].sort(), "run: node course/lab/book.js");
  for (const [name, text] of files)
    assert.ok(readFileSync(new URL(name, folder), "utf8") === text, `${name} differs: node course/lab/book.js`);
});

test("each rule of each chapter's protocol fires in some scene", () => {
  // Only a single run has its rules beside it. Variants share the texts of their rules.
  const single = chapters
    .flatMap((it) => [...it.scenes, ...it.proof.steps])
    .filter((it) => it.run && !it.beside && !it.generic);
  const fired = single.flatMap((scene) => {
    const [{ timeline, algorithm }] = runsOf(scene);
    const frame = new Frame(timeline, momentOf(scene, [timeline]), []);
    return algorithm.rules.filter(([id]) => frame.fired.has(id)).map(String);
  });
  const rules = chapters.flatMap((it) => runsOf(it)[0].algorithm.rules).map(String);
  assert.deepEqual(
    rules.filter((it) => !fired.includes(it)),
    [],
  );
});

// JavaScript once rounded the seed, so that the link to a counterexample gave another run.
test("a random lie keeps all 64 bits of its seed", () => {
  const lie = "p1@5ms:p2=#random:12016000690602014165";
  const { question } = call({ read: [["simplex", "--lie", lie]] });
  assert.ok(call({ read: [question] }).link.includes(lie));
});

const scenes = chapters.flatMap((it) => [...it.scenes, ...it.proof.steps, ...it.experiments]);

test("the rules that a scene names exist, and in a story one of them has fired", () => {
  for (const scene of scenes.filter((it) => it.rules.length > 0)) {
    const [{ timeline, algorithm }] = runsOf(scene);
    const [ids, { fired }] = [algorithm.rules.map(([id]) => id), new Frame(timeline, momentOf(scene, [timeline]), [])];
    assert.ok(
      scene.rules.every((it) => ids.includes(it)) && (scene.challenge || scene.rules.some((it) => fired.has(it))),
      scene.text,
    );
  }
});

test("each question of a page names the requirement that it attacks", () => {
  for (const { run, text } of scenes.filter((it) => it.challenge)) assert.ok(run.require, text);
});

test("a requirement is named by the scene that teaches it", () => {
  for (const { text, teaches } of scenes)
    for (const name of teaches) assert.match(text, new RegExp(name.replaceAll("-", "[- ]"), "i"));
});

// One row once had a message in transit that the other lacked.
test("a process that sees the same in two runs has the same row in both", () => {
  for (const scene of scenes.filter((it) => it["same-for"] && it.view === "processes")) {
    const [runs, focus] = [runsOf(scene), Number(scene["same-for"].slice(1))];
    const timelines = runs.map((it) => it.timeline);
    const [one, other] = runs.map(({ timeline, algorithm: { fields } }) => {
      const frame = new Frame(timeline, momentOf(scene, timelines), [], scene.generic);
      const { svg } = row(frame, frame.processes[focus], {
        width: 600,
        height: 110,
        fields,
        focus,
        messages: scene.messages,
      });
      assert.match(svg, /^<rect[^>]*class="box lit"/, scene.text);
      return svg.replace(/<[^>]*>/g, "").split("unseen:")[0];
    });
    assert.equal(one, other, scene.text);
  }
});
