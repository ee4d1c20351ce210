// Opens the lab in Chromium, which CHROMIUM may name. If QUORATE_LAB_WASM is set, the page is the static one, from disk
// and offline. Otherwise it is the one that `quorate lab` serves.
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, afterEach } from "node:test";
import { pathToFileURL } from "node:url";

import { chromium } from "playwright-core";

import { call, chapters, quorate, serve } from "../native.js";
import { fromHash } from "../src/link.js";

export const folder = mkdtempSync(join(tmpdir(), "quorate-lab-"));
process.on("exit", () => rmSync(folder, { recursive: true }));

/** Writes a page with the option that ends these words, and returns its address. */
export function written(...words) {
  const file = join(mkdtempSync(join(folder, "page")), "lab.html");
  quorate(["lab", ...words, file]);
  return pathToFileURL(file).href;
}

const isStatic = "QUORATE_LAB_WASM" in process.env;

/** Returns the address of the page that `quorate lab` has with these words. */
export const addressOf = async (...words) => (isStatic ? written(...words, "--out") : (await serve(...words)).url);

const names = ["chromium", "chromium-browser", "google-chrome"];
const paths = process.env.PATH.split(delimiter).flatMap((it) => names.map((name) => join(it, name)));
export const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? paths.find(existsSync),
  args: ["--disable-quic"],
});
export const page = await browser.newPage({
  viewport: { width: 1280, height: 720 },
  reducedMotion: "reduce",
  offline: isStatic,
});

export const address = await addressOf();
export const errors = [];
page.on("pageerror", (error) => errors.push(error.stack));
page.on("console", (it) => it.type() === "error" && errors.push(it.text()));

export const ready = () =>
  page.waitForFunction(() => document.querySelector("#page[aria-busy=false]"), null, { timeout: 120_000 });

export async function open(hash, at = address) {
  await page.evaluate(() => document.getElementById("page")?.removeAttribute("aria-busy"));
  await (page.url() === at + hash ? page.reload() : page.goto(at + hash));
  await ready();
}

export const text = (selector) => page.locator(selector).first().textContent();
export const until = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor({ timeout: 120_000 });
export const click = (name) => page.getByRole("button", { name, exact: true }).first().click();

/** Clicks on a slider until it shows what is wanted. `read` returns a number that grows to the right. */
export async function slide(slider, wanted, read) {
  const { x, y, width, height } = await slider.boundingBox();
  await page.mouse.move(x + width / 2, y + height / 2);
  await page.mouse.down();
  for (let [low, high] = [0, width]; (await read()) !== wanted;) {
    if (high - low < 0.5) throw new Error(`the slider does not reach ${wanted}, but ${await read()}`);
    const middle = (low + high) / 2;
    await page.mouse.move(x + middle, y + height / 2);
    if ((await read()) < wanted) low = middle;
    else high = middle;
  }
  await page.mouse.up();
}

/** Moves the run to a round, or to a time in milliseconds. */
export const seek = (moment) =>
  slide(page.getByRole("slider", { name: "time" }), moment, async () =>
    Number(/[\d.]+/.exec(await text(".clock")) ?? 0),
  );

/** Unfolds the rest of the open menu, if it has more. */
export async function openMore() {
  await page.locator("#menu:popover-open").waitFor();
  for (const more of await page.locator("#menu [aria-busy]:not([open]) > summary").all()) await more.click();
  await page.locator("#menu [aria-busy=true]").waitFor({ state: "detached" });
}

/** Takes an entry of the open menu with the mouse. Returns why it was refused, if it was. */
export async function choose(entry, settings = {}) {
  const [menu, options] = [page.locator("#menu:popover-open"), { exact: true }];
  await menu.waitFor();
  if ((await menu.getByText(entry, options).count()) === 0) await openMore();
  await menu.getByText(entry, options).first().click();
  const form = page.locator("#menu:popover-open details[open] > form");
  for (const [name, value] of Object.entries(settings)) {
    const control = (role) => form.getByRole(role, { name, exact: true });
    if (value === true) await control("checkbox").click();
    else if (typeof value === "string") await control("combobox").selectOption(value);
    else await slide(control("slider"), value, async () => Number(await control("spinbutton").inputValue()));
  }
  if (await form.count()) await form.getByText("Apply").click();
  await page.waitForFunction(() => document.querySelector("#menu:not(:popover-open), #menu [role=alert]"), null, {
    timeout: 120_000,
  });
  return (await page.locator("#menu [role=alert]").allTextContents())[0];
}

/** Clicks on a process or a message in the picture, and takes an entry of its menu. */
export async function change(name, entry, settings) {
  await page.locator(".view").getByRole("button", { name, exact: true }).last().click();
  const refusal = await choose(entry, settings);
  if (refusal) throw new Error(`${name} ${entry}: ${refusal}`);
}

/** Every page of the course, with its link. */
export const pages = chapters.flatMap((chapter) => {
  const { name, scenes, proof, exercises, experiments, homework } = chapter;
  const groups = [
    ...scenes.map((scene) => [{ scene }]),
    proof.steps.map((scene) => ({ scene })),
    ...exercises.map((exercise) => [{ exercise }]),
    ...experiments.map((scene) => [{ scene }]),
    homework ? [{}] : [],
  ];
  return groups.flatMap((group, at) =>
    group.map((it, step) => ({ ...it, chapter, hash: `#chapter=${name}&scene=${at}&step=${step}` })),
  );
});

/** Returns the question of the run that the player shows, as its link has it. */
export async function asked() {
  await click("This run…");
  const hash = await page.locator("#menu:popover-open a").getAttribute("href");
  await page.keyboard.press("Escape");
  return call({ read: [fromHash(hash).words] }).question;
}

/** Returns what is wrong with the look of the page. It runs in the browser. */
export function flaws(least) {
  const size = (it) => parseFloat(getComputedStyle(it).fontSize) * (it.getScreenCTM?.().a ?? 1);
  const all = (selector, within = document) => [...within.querySelectorAll(selector)];
  const texts = all("header *, #page *").filter(
    (it) => [...it.childNodes].some((one) => one.data?.trim()) && it.checkVisibility(),
  );
  const found = texts.filter((it) => size(it) < least).map((it) => `small: ${it.textContent}`);
  for (const it of all("html, .view")) {
    if (it.scrollWidth > it.clientWidth || (innerWidth > 900 && it.scrollHeight > it.clientHeight + 1))
      found.push(`${it.tagName} scrolls`);
  }
  for (const picture of all("#page .picture")) {
    const { left, right } = picture.getBoundingClientRect();
    const isOutside = (it) =>
      it.textContent.trim() && (it.getBoundingClientRect().left < left || it.getBoundingClientRect().right > right + 1);
    found.push(
      ...all("text", picture)
        .filter(isOutside)
        .map((it) => `cut off: ${it.textContent}`),
    );
    const isLabelled = ({ dataset }) =>
      picture.querySelector(`[data-transfer="${dataset.transfer}"][role=button] text`);
    found.push(
      ...all("[data-transfer]", picture)
        .filter((it) => !isLabelled(it))
        .map((it) => `no content: ${it.dataset.transfer}`),
    );
  }
  return [...found, ...all("#page [role=alert]").map((it) => it.textContent)];
}

/** Fails each test in which the page has had an error, and closes the browser after the last. */
export function guard() {
  afterEach(() => assert.deepEqual(errors.splice(0), []));
  after(() => browser.close());
}
