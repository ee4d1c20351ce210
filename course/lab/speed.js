// Times the first picture, a click and "Break it", with the page's thread slowed four times.
// The page is the static one if QUORATE_LAB_WASM is set.
// An earlier page may be named, as `quorate lab --out` wrote it.
import { pathToFileURL } from "node:url";

import { chapters } from "./native.js";
import { address, browser, open, openMore, page } from "./tests/browser.js";

const slow = async (tab) =>
  (await tab.context().newCDPSession(tab)).send("Emulation.setCPUThrottlingRate", { rate: 4 });
const quantile = (all, share) => Math.round(all.toSorted((a, b) => a - b)[Math.floor(share * (all.length - 1))]);

/** Returns the milliseconds until a frame with a picture has been drawn. */
async function firstPicture(url) {
  const tab = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  await slow(tab);
  await tab.addInitScript(function look() {
    requestAnimationFrame(() => {
      if (!document.querySelector("#course svg")) return look();
      scheduler.postTask(() => (globalThis.seen = performance.now()), { priority: "user-blocking" });
    });
  });
  await tab.goto(url);
  const ms = await (await tab.waitForFunction(() => globalThis.seen)).jsonValue();
  await tab.close();
  return ms;
}

/** Presses a button, and returns the milliseconds until a frame shows one of these. It runs in the browser. */
const timeOf = (button, awaited) =>
  new Promise((resolve) => {
    const began = performance.now();
    const look = () =>
      document.querySelector(awaited)
        ? setTimeout(() => resolve(performance.now() - began))
        : requestAnimationFrame(look);
    button.click();
    look();
  });

/** Returns the milliseconds from a change of the run to its picture. */
async function click(url, hash) {
  await open(hash, url);
  await page.locator(".view [data-process][role=button]").last().click();
  await openMore();
  await page
    .getByText(/^(pauses|a bit of its state flips)$/)
    .first()
    .click();
  return page.locator("#menu [open] > form > .main").evaluate(timeOf, ".changed, #menu [role=alert]");
}

/** Returns the milliseconds from a click on a process to its menu. */
async function menu(url, hash) {
  await open(hash, url);
  const process = page.locator(".view [data-process][role=button]").last();
  await process.evaluate((it) => (it.click = () => it.dispatchEvent(new MouseEvent("click", { bubbles: true }))) && 0);
  return process.evaluate(timeOf, "#menu:popover-open");
}

/** Returns the milliseconds from "Break it" to its answer. */
async function breakIt(url, hash) {
  await open(hash, url);
  return page.getByRole("button", { name: "Break it" }).evaluate(timeOf, ".status strong, .status.bad");
}

const urls = [address, ...process.argv.slice(2).map((it) => pathToFileURL(it).href)];

/** Measures each page in turn for each of the inputs, and prints the quantiles. */
async function report(what, inputs, measure) {
  const times = urls.map(() => []);
  for (const input of inputs) for (const [at, url] of urls.entries()) times[at].push(await measure(url, input));
  const line = (all) => `${[0.5, 0.9, 1].map((it) => quantile(all, it)).join(", ")} ms`;
  console.log(`${what}, median, ninth decile and most of ${inputs.length}: ${times.map(line).join("; earlier ")}`);
}

// The first page of each chapter that has rules, and that all pages have.
const hashes = [];
for (const { name } of chapters.filter(({ scenes: [it] }) => it.run && !it.generic)) {
  let isEverywhere = true;
  for (const url of urls) {
    await open(`#chapter=${name}`, url);
    isEverywhere &&= (await page.locator(".view").count()) > 0;
  }
  if (isEverywhere) hashes.push(`#chapter=${name}`);
}
await report("the first picture", Array(9).fill(), firstPicture);
await slow(page);
await report("a menu", hashes, menu);
await report("a click", hashes, click);
await report('"Break it"', hashes, breakIt);
await browser.close();
