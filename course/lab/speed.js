// Times the first picture and a click, with the page's thread slowed four times.
// The page is the static one if QUORATE_LAB_WASM is set.
// An earlier page may be named, as `quorate lab --out` wrote it.
import { pathToFileURL } from "node:url";

import { address, browser, open, openMore, page, pages } from "./tests/browser.js";

const slow = async (tab) =>
  (await tab.context().newCDPSession(tab)).send("Emulation.setCPUThrottlingRate", { rate: 4 });
const quantile = (all, share) => Math.round(all.toSorted((a, b) => a - b)[Math.floor(share * (all.length - 1))]);

/** Returns the milliseconds until a frame with a card's picture has been drawn. */
async function firstPicture(url) {
  const tab = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  await slow(tab);
  await tab.addInitScript(function look() {
    requestAnimationFrame(() => {
      if (!document.querySelector("#cards svg")) return look();
      scheduler.postTask(() => (globalThis.seen = performance.now()), { priority: "user-blocking" });
    });
  });
  await tab.goto(url);
  const ms = await (await tab.waitForFunction(() => globalThis.seen)).jsonValue();
  await tab.close();
  return ms;
}

const urls = [address, ...process.argv.slice(2).map((it) => pathToFileURL(it).href)];
const times = urls.map(() => []);
for (let round = 0; round < 7; round += 1) {
  for (const [at, url] of urls.entries()) times[at].push(await firstPicture(url));
}
console.log(`the first picture, median: ${times.map((it) => `${quantile(it, 0.5)} ms`).join(", earlier ")}`);

await slow(page);
const clicks = [];
for (const { hash } of pages.filter((it) => it.chapter.scenes.includes(it.scene) && it.scene.run)) {
  await open(hash);
  await page.locator(".view [data-process][role=button]").last().click();
  await openMore();
  await page
    .getByText(/^(pauses|a bit of its state flips)$/)
    .first()
    .click();
  const ms = await page.locator("#menu [open] .main").evaluate(
    (apply) =>
      new Promise((resolve) => {
        const began = performance.now();
        const look = () => {
          if (document.querySelector("#menu [role=alert]")) resolve([]);
          else if (document.querySelector(".changed")) setTimeout(() => resolve([performance.now() - began]));
          else requestAnimationFrame(look);
        };
        apply.click();
        look();
      }),
  );
  clicks.push(...ms);
}
console.log(
  `a click in ${clicks.length} scenes, median, ninth decile and most: ${[0.5, 0.9, 1].map((it) => quantile(clicks, it)).join(", ")} ms`,
);
await browser.close();
