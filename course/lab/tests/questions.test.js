// The page answers the question that it shows, and ticks only what a run has exercised.
import assert from "node:assert/strict";
import { test } from "node:test";

import { call } from "../native.js";
import { asked, change, choose, click, guard, open, page, seek, text, until } from "./browser.js";
import { slow } from "./size.js";

guard();

/** Predicts, presses "Break it", and returns what is in sight of the answer. */
async function breakIt(prediction) {
  if (prediction) await page.getByLabel(prediction).click();
  await click("Break it");
  await until(".status", /Details|No answer/);
  return page.locator(".status").innerText();
}

/** Returns the status of a requirement in the run on the screen. */
async function statusOf(requirement) {
  const { requirements } = call({ ask: await asked() });
  return requirements.find(({ name }) => name === requirement).status;
}

const ticked = async () => (await page.locator(".view text", { hasText: /^✓/ }).allTextContents()).join(" ");

test("a crash does not narrow the check to crashes", async () => {
  await open("#run+phase-king-3f+-n+3");
  await change("p2", "crashes");
  assert.match(await breakIt(), /^violated.*n = 3, f = 1/);

  await open("#run+phase-king-3f+-n+3");
  await change("p2", "crashes");
  await click("Check");
  await until(".status", /^violated.*n = 3, f = 1/);
});

test("a field that is emptied stays empty, and a proof names its faults", async () => {
  await open("#run+phase-king-3f+-n+3+--faults+crash");
  assert.match(await breakIt(), /^proved[^]*crash faults/);
  await page.fill("#options", "");
  await click("Check");
  await until(".status", /^violated/);
  assert.equal(await page.inputValue("#options"), "");
});

test("a changed rule that holds for the group on the screen is proved, and a larger group is offered", async () => {
  await open("#chapter=phase-king&scene=7");
  await click(/^4 /);
  await choose("Instead: keeps maj if mult >= n/2 + f");
  assert.match(await breakIt("it holds"), /^proved.*n = 5, f = 1.*You were right/);
  assert.equal((await asked()).n, 5);

  await click("Show a known run with n = 6 and f = 1 that violates agreement");
  await until(".status", /^violated.*n = 6, f = 1/);
  assert.equal(await text(".note"), "This run has n = 6, where the page has n = 5.");
  assert.match(await text(".target"), /^With n = 6 and f = 1/);
  await click("Undo");
  assert.equal(await text(".note"), "");
  assert.match(await text(".target"), /^With n = 5 and f = 1/);
});

test("the student's traitor replaces the page's", async () => {
  await open("#chapter=three-are-too-few");
  await change(/^C to L2/, "is a lie: retreat");
  assert.match(await text(".note"), /^Your change takes the place of the earlier fault/);
  assert.equal((await asked()).f, 1);
  assert.equal(await statusOf("ic1"), "violated");
  assert.equal(await ticked(), "");
});

test("OM(0) stays OM(0) after a lie", async () => {
  await open("#chapter=byzantine-generals&scene=3");
  await change(/^C to L1/, "is a lie: retreat");
  assert.equal(await text(".note"), "This run has f = 1, where the page has f = 0.");
  assert.equal(await text(".clock"), "round 1");
  assert.match(await breakIt("it breaks"), /^violated.*You were right/);
});

for (const hash of ["#chapter=raft&scene=1", "#chapter=raft&scene=11&step=1"]) {
  test(`Raft does not keep termination without a majority on ${hash}`, async () => {
    await open(hash);
    await change("p1", "crashes");
    assert.match(await statusOf("termination"), /^(violated|outside-assumption)$/);
    assert.match(await text(".view"), /termination is violated.*raft-core needs n > 2f/);
    assert.equal(await ticked(), "");
  });
}

test("nothing to decide is neither a violation nor a success", async () => {
  await open("#chapter=paxos&scene=1");
  await seek(0);
  await change("p0", "crashes");
  assert.equal(await statusOf("termination"), "not-exercised");
  assert.match(await text(".view"), /termination.*nothing to decide/);
  assert.equal(await page.locator(".view :is(.violation, .excused)").count(), 0);
  assert.doesNotMatch(await ticked(), /termination/);

  // Paxos terminates only under a condition, so this prediction is not wrong.
  const answer = await breakIt("it breaks");
  assert.match(answer, /^proved/);
  assert.doesNotMatch(answer, /You predicted otherwise/);
});

for (const run of ["paxos+-n+5+-f+2", "phase-king+-n+9+-f+2"]) {
  test(`${run} is proved for its own group`, async () => {
    await open(`#run+${run}`);
    const answer = await breakIt("it holds");
    assert.match(answer, /^proved.*You were right/);
    assert.doesNotMatch(answer, /n = 3/);
  });
}

test("Ben-Or without its coin breaks with three processes, and the page waits for the changed run", async () => {
  await open("#chapter=chance&scene=3");
  await click(/^3c/);
  const entry = page.locator("#menu").getByText("Instead: keeps its own value, and tosses no coin");
  // The page is looked at in the very task of the click, so that no answer can have come.
  const isWaiting = await entry.evaluate((button) => {
    button.click();
    return document.querySelector(".ask fieldset").disabled && !document.querySelector(".target b");
  });
  assert.ok(isWaiting);
  await until(".rules", "Changed:");
  assert.match(await breakIt("it breaks"), /^violated.*termination.*n = 3, f = 1.*You were right/);
});

test("a run that already violates a promise is kept", async () => {
  await open("#chapter=paxos&scene=4");
  await click(/^2a/);
  await choose(/^Instead: takes n\/2 processes/);
  const before = await asked();
  assert.match(await breakIt("it breaks"), /^violated.*n = 3, f = 1.*You were right/);
  assert.deepEqual(await asked(), before);
});

test("two decisions are not found in Paxos, and the answer says how far that goes", slow, async () => {
  await open("#chapter=paxos&scene=1");
  await click("Can this happen?");
  await page.getByLabel("first", { exact: true }).selectOption("decided contains the value 0");
  await page.getByLabel("and at any process").click();
  await page.getByLabel("also", { exact: true }).selectOption("decided contains the value 1");
  await click("Apply");
  await until(".status", /✓ (proved|tested): never decided has 0 and decided has 1[^]*crash-recovery faults/);
});

test("a failing disk lets Paxos choose two values", async () => {
  await open("#chapter=paxos&scene=1");
  await change("p1", "crashes, and its disk fails");
  assert.match(await breakIt(), /^violated.*(agreement|one-value-chosen).*n = 3, f = 1/);
  assert.match(await text(".view"), /its disk has lost/);
});
