// The sheets for students and for teachers, which exist only as static pages.
import assert from "node:assert/strict";
import { test } from "node:test";

import { quorate } from "../native.js";
import { guard, open, page, ready, text, written } from "./browser.js";

guard();

test("a sheet hides the traitor and the solution, and its link names the student", async () => {
  await open("", written("four-generals-who-lies", "--exercise"));
  await page.getByLabel("Your name").fill("Ann Lee");
  await page.keyboard.press("Tab");
  await page.locator("input[value='Ann Lee']").waitFor();
  await ready();
  assert.doesNotMatch(await text("#page"), /solution/);
  assert.equal(await page.locator(".view :is(.lie, .traitor)").count(), 0);
  await page.getByRole("checkbox", { name: "p3", exact: true }).click();
  assert.match(quorate(["grade", "four-generals-who-lies", page.url()]), /Ann Lee +1 of 1/);
});

test("the teacher's sheet opens with the solution", async () => {
  await open("", written("three-generals", "--solution"));
  assert.match(await text(".status"), /violated: ic2/);
});
