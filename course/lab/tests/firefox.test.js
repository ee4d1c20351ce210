// The served page in Firefox, which FIREFOX may name. Playwright drives only its own build of that browser.
import assert from "node:assert/strict";
import { after, test } from "node:test";

import { launch } from "puppeteer-core";

import { chapters, serve } from "../native.js";

const browser = await launch({ browser: "firefox", executablePath: process.env.FIREFOX ?? "/usr/bin/firefox-esr" });
after(() => browser.close());
const [page, { url }, errors] = [await browser.newPage(), await serve(), []];
await page.setViewport({ width: 1280, height: 720 });
page.setDefaultTimeout(120_000);
page.on("pageerror", (error) => errors.push(error.message));

const until = (selector, words) =>
  page.waitForFunction((it, text) => document.querySelector(it)?.textContent.includes(text), {}, selector, words);
const click = (selector) => page.locator(selector).click();

/** Opens a page, and waits until its run has played to the end. */
async function open(hash) {
  await page.goto("about:blank");
  await page.goto(url + hash);
  await page.waitForSelector("#page[aria-busy=false]");
  await page.waitForFunction(() => document.querySelector(".play")?.textContent !== "Pause");
}

test("the first screen has its run and its cards", async () => {
  await open("");
  await page.waitForFunction(
    (count) => document.querySelectorAll("#course svg").length === count,
    {},
    chapters.length + 1,
  );
  assert.deepEqual(errors, []);
});

test("a process is crashed, and the link keeps that", async () => {
  await open("#chapter=paxos&scene=2");
  await click('.view [role=button][data-process="1"]');
  await click("#menu button::-p-text(crashes)");
  await until(".view", "Not promised here");
  await open(await page.evaluate(() => location.hash));
  await until(".widened", "f is now 2");
  assert.deepEqual(errors, []);
});

test("a rule is switched off, and the checker breaks the protocol", async () => {
  await open("#chapter=phase-king&scene=4");
  await click(".rules .lit button");
  await click("#menu button::-p-text(Switch it off)");
  await until(".rules", "Switched off");
  await click("button::-p-text(Break it)");
  await until(".status", "violated");
  assert.deepEqual(errors, []);
});
