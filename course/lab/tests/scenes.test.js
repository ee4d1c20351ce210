// Every page of the course, in a browser.
import assert from "node:assert/strict";
import { test } from "node:test";

import { runsOf } from "../native.js";
import { lettered, named } from "../src/frame.js";
import { asked, choose, click, flaws, guard, open, openMore, page, pages, text, until } from "./browser.js";
import { sample, shard } from "./size.js";

guard();

/** Checks that the last frame shows the messages, decisions and violations that a scene states. */
async function showsFacts({ facts, generic, messages, view }, names, runs) {
  const pictures = await page
    .locator(".view")
    .evaluateAll((all) =>
      all.map((it) => ({
        text: it.textContent,
        red: it.querySelector(".violation") && it.querySelector(".broken"),
        sent: [...it.querySelectorAll("[data-transfer][role=button]")].map((one) =>
          one.ariaLabel.replace(/, [^:]*/, ""),
        ),
      })),
    );
  for (const whole of facts) {
    const index = Number(whole.startsWith("beside: "));
    const [shown, fact] = [
      pictures[index],
      lettered(named(whole.replace("beside: ", ""), names), runs[index].timeline),
    ];
    const [, from, message, to] = /^(\w+) sends (.*) to (\w+)$/.exec(fact) ?? [];
    if (message && messages?.length !== 0 && !view.tree)
      assert.ok(
        shown.sent.some((it) => it.includes(`${from} to ${to}: ${message}`)),
        fact,
      );
    const [, value] = /^\w+ decides (.*)/.exec(fact) ?? [];
    if (value && !generic) assert.ok(shown.text.includes(`decides${value}`), fact);
    const [, broken] = /^(\S+) is violated/.exec(fact) ?? [];
    if (broken) assert.ok(shown.red && shown.text.includes(broken), fact);
  }
}

/** Makes the first change that the model of the run allows. */
async function changeOneThing() {
  const targets = page.locator(".view").first().locator("[data-process][role=button]");
  await targets.last().click();
  await openMore();
  for (const entry of ["pauses", "a bit of its state flips"]) {
    if ((await page.locator("#menu").getByText(entry, { exact: true }).count()) && !(await choose(entry))) return;
  }
  await page.keyboard.press("Escape");
  await page.locator(".view [data-transfer][role=button]").first().click();
  assert.equal(await choose("is delayed", { takes: 3 }), undefined);
}

for (const { hash, scene, chapter } of sample(shard(pages), 10)) {
  test(hash, async () => {
    await open(hash);
    assert.deepEqual(await page.evaluate(flaws, 15.95), []);
    if (!scene?.run) return;
    await showsFacts(scene, chapter.names, runsOf(scene));
    await changeOneThing();
    const [{ script: before = [], ...question }, { script: after, ...changed }] = [
      runsOf(scene)[0].asked.question,
      await asked(),
    ];
    assert.deepEqual(changed, question);
    assert.notDeepEqual(after, before);
    if (!scene.challenge) return;
    // The reason of a page is about its own check, and a flipped bit has widened that.
    await click("Undo");
    const { verdict, reason } = scene.challenge;
    await page.locator(`[name=guess][value=${verdict}]`).click();
    await page.locator(".ask .main").click();
    await until(".status", /You (were|predicted)|No answer|Nothing was/);
    const status = await text(".status");
    assert.ok(status.includes(`${reason}You were right`) && status.includes(`Details${verdict}`), status);
    assert.equal(
      await page.locator(".view :is(.violation, .excused, .reached)").count(),
      Number(verdict === "violated"),
    );
  });
}
