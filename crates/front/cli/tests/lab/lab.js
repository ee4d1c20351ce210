// End-to-end tests of the lab in headless Chromium.
//
// `node crates/front/cli/tests/lab/lab.js` installs the packages in package-lock.json, writes
// the page with `quorate lab --out`, and opens it from disk, offline. It tests the program named by
// QUORATE, or else the newest build, and reports a skip if it cannot run. If SHOTS names a folder,
// it saves a screenshot there after each step.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

import { fromHash } from "../../../course/src/lab/link.js";

function skip(why) {
  console.log(`skipped: the lab in a browser: ${why}`);
  process.exit(0);
}

function onPath(...names) {
  const folders = (process.env.PATH ?? "").split(delimiter);
  return folders.flatMap((folder) => names.map((name) => join(folder, name))).find(existsSync);
}

// Returns the path of the newest build of the program.
function built() {
  const root = fileURLToPath(new URL("../../../../../", import.meta.url));
  const folder = process.env.CARGO_TARGET_DIR ?? join(root, "target");
  const all = ["release", "debug"].map((profile) => join(folder, profile, "quorate"));
  const found = all.filter(existsSync);
  return found.sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)[0];
}

const browsers = ["chromium", "chromium-browser", "google-chrome"];
const executablePath = process.env.CHROMIUM ?? onPath(...browsers);
if (!executablePath) skip("there is no chromium");
const program = process.env.QUORATE ?? built();
if (!program) skip("quorate is not built");
const here = fileURLToPath(new URL(".", import.meta.url));
if (!existsSync(join(here, "node_modules", "playwright-core"))) {
  const installed = spawnSync("npm", ["ci", "--no-audit", "--no-fund"], { cwd: here });
  if (installed.status !== 0) skip(`npm ci failed: ${installed.stderr ?? installed.error}`);
}
const { chromium } = await import("playwright-core");

const folder = mkdtempSync(join(tmpdir(), "quorate-lab-"));
const started = [];
process.on("exit", () => {
  started.forEach((one) => one.kill("SIGINT"));
  rmSync(folder, { recursive: true, force: true });
});

// Runs the program, and returns its standard output.
function quorate(...words) {
  const { status, stdout, stderr } = spawnSync(program, words, { encoding: "utf8" });
  assert.equal(status, 0, `quorate ${words.join(" ")}: ${stderr}`);
  return stdout;
}

// Starts the program, and resolves to the first match of `wanted` in its output.
function start(words, wanted) {
  const child = spawn(program, words, { stdio: ["ignore", "pipe", "inherit"] });
  started.push(child);
  return new Promise((resolve, reject) => {
    let said = "";
    child.stdout.on("data", (bytes) => {
      said += bytes;
      const found = wanted.exec(said);
      if (found) resolve(found[0]);
    });
    child.on("close", () => reject(new Error(`quorate ${words.join(" ")} has ended: ${said}`)));
  });
}

const file = join(folder, "lab.html");
quorate("lab", "--out", file);

const quiet = ["--disable-quic", "--disable-background-networking", "--disable-component-update"];
const browser = await chromium.launch({ executablePath, args: [...quiet, "--disable-sync"] });
const context = await browser.newContext({ viewport: { width: 1280, height: 720 } });
await context.setOffline(true);
const page = await context.newPage();
const errors = [];
page.on("pageerror", (error) => errors.push(error.message));
page.on("console", (message) => message.type() === "error" && errors.push(message.text()));

const text = (selector) => page.locator(selector).innerText();
const until = (selector, wanted) =>
  page.locator(selector).filter({ hasText: wanted }).first().waitFor({ timeout: 60_000 });
const press = async (...keys) => { for (const key of keys) await page.keyboard.press(key); };
const click = (name) => page.getByRole("button", { name, exact: true }).click();
// Reloads the page. Changing only the URL fragment would not reload it.
const open = async (hash = "#run+om+-n+3+-f+1") => {
  await page.goto("about:blank");
  await page.goto(`${pathToFileURL(file)}${hash}`);
  // Keys do nothing until the run is drawn.
  await page.locator("#main").waitFor({ state: hash.startsWith("#run") ? "visible" : "attached" });
};

async function saved(format) {
  const [download] = await Promise.all([
    page.waitForEvent("download"), page.selectOption("#save", format),
  ]);
  return readFileSync(await download.path());
}

async function isAccessible(on) {
  const axe = createRequire(import.meta.url).resolve("axe-core/axe.min.js");
  await on.evaluate(readFileSync(axe, "utf8"));
  const { violations } = await on.evaluate(() => globalThis.axe.run());
  const found = violations.map((one) => `${one.id}: ${one.nodes.map((it) => it.target)}`);
  assert.deepEqual(found, []);
}

const { chapters } = JSON.parse(quorate("course", "--format", "json"));
const ready = () => page.locator(".page[data-ready]").waitFor({ timeout: 60_000 });

// Returns the visible texts whose type is smaller than 14 pixels on the screen.
function smallType() {
  const all = [...document.querySelectorAll("body *")];
  const inDiagram = document.getElementById("picture").shadowRoot.querySelectorAll("text");
  const size = (node) => parseFloat(getComputedStyle(node).fontSize) * (node.getScreenCTM?.().a ?? 1);
  const hasText = (node) => [...node.childNodes].some((it) => it.nodeType === 3 && it.data.trim());
  const isSmall = (node) => hasText(node) && node.checkVisibility() && size(node) < 13.95;
  return [...all, ...inDiagram].filter(isSmall).map((node) => node.textContent);
}

const steps = {
  async "opens from disk on the course, without a network"() {
    await page.addInitScript(() => {
      const look = () => {
        if (document.querySelector("#cards svg")) globalThis.seen ??= performance.now();
      };
      new MutationObserver(look).observe(document, { childList: true, subtree: true });
    });
    await open("");
    await page.locator("#cards svg").first().waitFor();
    const seen = await page.evaluate(() => Math.round(globalThis.seen));
    console.log(`    the first picture is there after ${seen} ms`);
    assert.equal(await page.locator("#cards a").count(), chapters.length);
    await isAccessible(page);
    await page.click("#experiment");
    await until("#branches", "first run");
    assert.match(await text("#verdict"), /hold/);
  },

  async "steps by keyboard, and describes each step"() {
    await press("Home");
    assert.equal(await text("#now"), "nothing has happened yet");
    await press("j");
    assert.match(await text("#now"), /p0 is given attack/);
    await press("End");
    assert.match(await text("#count"), /^(\d+) of \1$/);
  },

  async "opens the link of a run with a lie"() {
    await open("#run+om+-n+4+-f+1+--inputs+attack+--lie+p3@2:p1=retreat");
    await until("#faults", "--lie p3@2:p1=retreat");
    assert.equal(await page.inputValue("#inputs"), "attack");
    await page.click("#faults button");
    await until("#branches", "without --lie");
    await open();
    await until("#branches", "first run");
  },

  async "finds the shortest violation, its causes and its point of no return"() {
    await page.click("#find");
    await until("#branches", "shortest violation");
    assert.match(await text("#verdict"), /ic2 is violated/);
    await until("#verdict", "Point of no return: step 6");
    await press("t");
    assert.match(await text("#now"), /lie: should say attack/);
    await press("w");
    assert.match(await text(".causes"), /lie/);
    await press("Escape");
  },

  async "changes a message, and compares the runs"() {
    await page.click("#branches button >> nth=0");
    await page.locator("#picture .event.message").last().dispatchEvent("click");
    await click("p2 lies…").catch(() => page.getByRole("button", { name: "lies…" }).click());
    await click("says retreat");
    await until("#branches", "lies: says retreat");
    assert.equal(await page.locator("#compared tbody tr").count(), 3);
    await press("v");
    await page.locator("#picture-before").waitFor();
    await press("v", "b");
    assert.match(await text("#branches [aria-pressed=true]"), /first run/);
    await press("x");
    assert.match(await text("#branches [aria-pressed=true]"), /lies/);
  },

  async "reports a fault that the program rejects"() {
    await press("Home", "j", "j", "c");
    await click("p0 is a traitor");
    await until("#menu", "Not possible here");
    await press("Escape");
  },

  async "is shared as a short link"() {
    await press("End");
    const link = page.url();
    assert.ok(link.split("#")[1].length < 300, link);
    const other = await context.newPage();
    await other.goto(link);
    await other.locator("#verdict .broken").first().waitFor();
    assert.equal(await other.locator("#now").innerText(), await text("#now"));
    await other.close();
  },

  async "is saved as pictures, tables and runs"() {
    assert.match(String(await saved("SVG")), /<svg/);
    assert.match(String(await saved("SVG for slides, 16:9")), /<svg[^>]*width="1920"/);
    assert.equal((await saved("PNG, 1920 x 1080")).subarray(1, 4).toString(), "PNG");
    assert.match(String(await saved("Mermaid")), /sequenceDiagram/);
    assert.match(String(await saved("Table, Markdown")), /^\| round \| p0/);
    assert.match(String(await saved("Table, CSV")), /^round,p0/);
    const run = join(folder, "run.jsonl");
    writeFileSync(run, await saved("Run, for quorate replay"));
    assert.match(quorate("replay", run, "-q"), /violated: /);
  },

  async "proves that there is no violation"() {
    await page.selectOption("#protocol", "phase-king");
    await until("#about", "phase-king");
    await until("#state", "mult 3");
    await page.click("#find");
    await until("#answer", "No violation exists");
  },

  async "schedules the next event by keyboard"() {
    await open("#run+paxos+--inputs+0,1,-+--timing+asynchronous");
    await until("#about", "paxos");
    await page.click("#coming summary");
    await press("Home", "n", "n", "n");
    const event = page.locator("#coming li").filter({ hasText: "timer retry of p1" }).first();
    await event.waitFor();
    await press(await event.locator("kbd").innerText());
    await until("#branches", "timer retry of p1 fires");
    assert.match(await text("#now"), /p1's timer retry fires/);
  },

  async "plays every chapter to its end"() {
    await page.emulateMedia({ reducedMotion: "reduce" });
    await open(`#chapter=${chapters[0].name}`);
    for (const { number, title, story, exercises, homework } of chapters) {
      const pages = story.length + 1 + exercises.length + (homework ? 1 : 0);
      for (let at = 0; at < pages; at += 1) {
        await until("#lesson-title", `${number}. ${title}`);
        await until(".steps", `${at + 1} of ${pages}`);
        await ready();
        assert.equal(await page.locator("#answer").isVisible(), false, await text("#answer"));
        if (at < story.length) {
          await page.locator(".ring .process").first().waitFor();
          assert.equal(await page.locator(".views .ring").count(), story[at].runs.length);
          const { y, height } = await page.locator(".steps").boundingBox();
          assert.ok(y + height <= 720, `${title}: page ${at + 1} does not fit the screen`);
        }
        assert.deepEqual(await page.evaluate(smallType), []);
        await page.locator(".steps .main").click();
      }
    }
    await page.locator("#cards").waitFor();
    await page.emulateMedia({ reducedMotion: "no-preference" });
  },

  // The link once dropped the word before each fault, so that the inputs became "undefined".
  async "keeps the question of every scene whose run is changed"() {
    const call = (request) => {
      const options = { input: JSON.stringify(request), maxBuffer: 1 << 28 };
      const answer = JSON.parse(spawnSync(program, ["lab", "--calls"], options).stdout);
      assert.equal(answer.error, undefined);
      return answer;
    };
    const question = (input) => {
      const { protocol, n, f, processes } = call({ ask: { question: call({ read: [input] }).question } });
      return { protocol, n, f, inputs: processes.map((it) => it.input) };
    };
    // A search need only accept the question here, so it gets hardly any time.
    await page.evaluate(() => {
      const post = Worker.prototype.postMessage;
      Worker.prototype.postMessage = function (message) {
        const asked = message.request?.ask?.question;
        if (asked?.method === "check") asked.budget ??= "20ms";
        post.call(this, message);
      };
    });
    const showsNewRun = async (act) => {
      await page.locator("#branches").evaluate((list) => list.replaceChildren());
      await act();
      await page.locator("#branches button, #answer.bad:visible").first().waitFor({ state: "attached" });
      assert.equal(await page.locator("#answer.bad").isVisible(), false, await text("#answer"));
    };
    for (const { name, story } of chapters) {
      for (const [scene, { runs: [asked] }] of story.entries()) {
        await page.evaluate((hash) => { location.hash = hash; }, `chapter=${name}&scene=${scene}`);
        await until(".steps", `${scene + 1} of`);
        await ready();
        await showsNewRun(() => page.getByRole("link", { name: "Change this run" }).click());
        await showsNewRun(() => click("Run"));
        assert.deepEqual(question(fromHash(new URL(page.url()).hash).words), question(asked));
        await page.click("#find");
        await page.locator("#find:enabled").waitFor({ timeout: 60_000 });
        assert.equal(await page.locator("#answer.bad").isVisible(), false, await text("#answer"));
      }
    }
  },

  async "follows a link although the old run is drawn once more"() {
    await open();
    await until("#branches", "first run");
    await page.evaluate(() => {
      location.hash = "chapter=raft";
      document.getElementById("first").click();
    });
    await until("#lesson-title", "Raft");
  },

  async "moves messages, timers and the crown"() {
    const crowned = (name) => page.locator(".process:has(.crown)").filter({ hasText: name }).waitFor();
    await open("#chapter=phase-king&scene=1");
    await page.locator(".network.moving").waitFor();
    await crowned("p0");
    await press("ArrowRight");
    await crowned("p1");
    await open("#chapter=raft&scene=1");
    await page.locator(".timer").first().waitFor();
    await until(".logs .open", "write 0");
  },

  async "checks an exercise, and keeps the answer in a link that is graded"() {
    await open();
    await press("g");
    await click("Three generals and a traitor");
    await until("#lesson", "Allowed changes: lie");
    await ready();
    await click("Check this run");
    await until(".result", "Not yet: ic2 holds");
    await page.locator("#picture .event.message").last().dispatchEvent("click");
    assert.equal(await page.locator("#menu .choices button").count(), 1);
    await page.getByRole("button", { name: "lies…" }).click();
    await click("says retreat");
    await until("#branches", "says retreat");
    const link = page.url();
    assert.match(quorate("grade", "three-generals", link), /1 of 1/);
    await open(link.slice(link.indexOf("#")));
    await ready();
    await click("Check this run");
    await until(".result", "Solved: ic2 is violated");
  },

  async "shows an erratum as published and as repaired"() {
    await open();
    await press("g");
    await click("CRAQ, a read of a version that was already discarded");
    await until("#branches", "as published");
    assert.match(await text("#verdict"), /answers is violated/);
    await click("As repaired");
    await until("#answer", "No violation exists");
    await isAccessible(page);
  },

  async "does not report an inconclusive run as holding"() {
    await open("#run+ben-or-common-coin+--require+termination");
    await until("#verdict", "termination cannot be decided here");
    assert.doesNotMatch(await text("#verdict") + await text("#branches"), /✓/);
  },

  async "hides the traitor who is to be found"() {
    await open("#exercise=four-generals-who-lies&scene=0");
    await until("#lesson", "Who could have lied?");
    assert.equal(await page.locator("#picture").isVisible(), false);
    await page.getByLabel("p0").check();
    await click("Check");
    await until(".result", "Not yet: p0 cannot have lied alone");
    await page.getByLabel("p0").uncheck();
    await page.getByLabel("p3").check();
    await click("Check");
    await until(".result", "Solved: only p3 can have lied");
  },

  async "shows the proof where an exercise cannot be solved"() {
    await open("#exercise=four-generals");
    await ready();
    await click("It is impossible");
    await until(".result", /Solved: there is no such run. proved: ic1[^]*all 21 runs/);
  },

  async "is accessible, light and dark, wide and narrow"() {
    const pages = ["#run+om", "#run+raft", "#exercise=three-generals", "#chapter=raft&scene=3",
      "#chapter=dead-or-slow&scene=2", "#chapter=paxos&scene=7"];
    for (const [index, hash] of pages.entries()) {
      await open(hash);
      if (index % 2 === 1) await page.click("#theme");
      await page.locator(hash.includes("=") ? ".page[data-ready]" : "#verdict .judged").first().waitFor();
      for (const [width, height] of [[390, 844], [1280, 720]]) {
        await page.setViewportSize({ width, height });
        assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
        await isAccessible(page);
        await page.click("#theme");
      }
    }
  },

  async "exports an exercise as a page and as a printable sheet"() {
    const [sheet, solution] = ["sheet.md", "solution.html"].map((name) => join(folder, name));
    quorate("lab", "three-generals", "--exercise", sheet, "--solution", solution);
    assert.match(readFileSync(sheet, "utf8"), /## Exercise/);
    assert.doesNotMatch(readFileSync(sheet, "utf8"), /## Solution/);
    await page.goto(String(pathToFileURL(solution)));
    await until(".result", "violated: ic2");
    const task = join(folder, "task.html");
    quorate("lab", "four-generals-who-lies", "--exercise", task);
    await page.goto(String(pathToFileURL(task)));
    await page.getByLabel("Your name").fill("Ann Lee");
    await press("Tab");
    await page.waitForURL(/student=Ann/);
    await ready();
    assert.doesNotMatch(await text("#lesson"), /solution/);
    await page.getByLabel("p3").check();
    assert.match(quorate("grade", "four-generals-who-lies", page.url()), /Ann Lee +1 of 1/);
  },

  async "is served on a local port"() {
    const online = await browser.newPage();
    await online.goto(await start(["lab"], /http:\S+/));
    await online.locator("#main").waitFor({ state: "attached" });
    await online.close();
  },
};

for (const [name, step] of Object.entries(steps)) {
  try {
    await step();
    assert.deepEqual(errors, []);
    console.log(`ok: the lab ${name}`);
  } catch (error) {
    console.log(`FAILED: the lab ${name}\n${error.stack}`);
    process.exitCode = 1;
  }
  const shots = process.env.SHOTS;
  if (shots) await page.screenshot({ path: join(shots, `${name.replace(/\W+/g, "-")}.png`) });
  if (process.exitCode) break;
}
await browser.close();
process.exit();
