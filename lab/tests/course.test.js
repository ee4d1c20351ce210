// What the course must have, apart from any browser.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";

import { book, folder } from "../book.js";
import { call, chapters, runsOf } from "../native.js";
import { Frame } from "../src/frame.js";
import { momentOf } from "../src/picture.js";
import { sample } from "./size.js";

test("the book has the same course", () => {
  const files = book();
  assert.deepEqual(readdirSync(folder).sort(), [...files.keys()].sort(), "run: node lab/book.js");
  for (const [name, text] of files)
    assert.ok(readFileSync(new URL(name, folder), "utf8") === text, `${name} differs: node lab/book.js`);
});

test("each rule of each chapter's protocol fires in some scene", () => {
  // Only a single run has its rules beside it. Variants share the texts of their rules.
  const scenes = chapters
    .flatMap((it) => [...it.scenes, ...it.proof.steps])
    .filter((it) => it.run && !it.beside && !it.generic);
  const fired = scenes.flatMap((scene) => {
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

for (const { name, scenes, proof } of sample(chapters, 2)) {
  test(`"Break it" asks a valid question in each scene of ${name}`, () => {
    const checks = [...scenes, ...proof.steps].flatMap(runsOf).map((it) => JSON.stringify(it.check));
    for (const check of new Set(checks)) assert.ok(call({ ask: { ...JSON.parse(check), budget: "10ms" } }).outcome);
  });
}
