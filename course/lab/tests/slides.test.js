// The slides in one file, as a program without any WebAssembly writes them.
import assert from "node:assert/strict";
import { test } from "node:test";

import { click, flaws, guard, open, page, pages, text, until, written } from "./browser.js";
import { sample } from "./size.js";

guard();

const slides = written("--slides", "--out");
await page.context().setOffline(true);

for (const { hash, scene } of sample(
  pages.filter((it) => it.scene?.run),
  5,
)) {
  test(`the slide ${hash} plays its run`, async () => {
    await open(hash, slides);
    assert.deepEqual(await page.evaluate(flaws, 15.95), []);
    assert.equal(await page.locator(".view .picture").count(), scene.beside ? 2 : 1);
  });
}

for (const { hash, scene } of sample(
  pages.filter((it) => it.scene?.challenge),
  3,
)) {
  test(`the slide ${hash} answers its question`, async () => {
    await open(hash, slides);
    await page.locator(".ask .main").click();
    await until(".status", /Details|No answer/);
    assert.ok((await text(".status")).includes(scene.challenge.reason), await text(".status"));
  });
}

test("a slide offers nothing that would need the program", async () => {
  await open("#chapter=paxos&scene=2", slides);
  await click("Space-time");
  assert.deepEqual(await page.locator("#page button:visible").allTextContents(), [
    "Play",
    "Space-time",
    "7 more rules",
  ]);
  assert.match(await text(".controls"), /To change a run, use quorate lab/);
});
