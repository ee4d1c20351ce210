// Every page of the course fits a projector and a phone.
import assert from "node:assert/strict";
import { test } from "node:test";

import { chapters } from "../native.js";
import { flaws, guard, open, page, pages } from "./browser.js";
import { sample } from "./size.js";

guard();

for (const [width, height, least] of [
  [1920, 1080, 23.95],
  [1366, 768, 15.95],
  [390, 844, 10],
]) {
  for (const { name } of sample(chapters, 1)) {
    test(`${name} fits ${width} x ${height}`, async () => {
      await page.setViewportSize({ width, height });
      for (const { hash } of pages.filter((it) => it.chapter.name === name)) {
        await open(hash);
        assert.deepEqual([hash, await page.evaluate(flaws, least)], [hash, []]);
      }
    });
  }
}
