// Every entry of every menu of the story pages gives a run.
import assert from "node:assert/strict";
import { test } from "node:test";

import { guard, open, page, pages } from "./browser.js";
import { draw, sample, seeds, shard } from "./size.js";

guard();

/** Takes each entry of the menu of a process, a message or the run, and undoes it. It runs in the browser. */
async function takeEachEntry([selector, index]) {
  const $ = (it) => document.querySelector(it);
  const until = async (isDone) => {
    while (!isDone()) await new Promise((resolve) => setTimeout(resolve, 2));
  };
  const entries = async (withMore) => {
    const target = document.querySelectorAll(selector)[index];
    target.dispatchEvent(new MouseEvent("click", { bubbles: true }));
    await until(() => $("#menu:popover-open"));
    if (withMore) {
      $("#menu [aria-busy]").open = true;
      await until(() => $("#menu [aria-busy=false]"));
    }
    const all = [...document.querySelectorAll("#menu button")].map((button) => ({
      button,
      label: (button.form?.previousSibling ?? button).textContent,
      isMore: !!button.closest("[aria-busy]"),
    }));
    return all.filter((it) => !["Save the picture", "Copy its link"].includes(it.label));
  };
  const results = [];
  const offered = await entries(true);
  $("#menu").hidePopover();
  for (const { label, isMore } of offered) {
    (await entries(isMore)).find((it) => it.label === label).button.click();
    await until(() => $("#menu:not(:popover-open), #menu [role=alert]"));
    const [refusal, isChanged] = [$("#menu:popover-open [role=alert]")?.textContent, !!$(".changed")];
    results.push({ label, refusal, isChanged, text: $(".player").textContent });
    $("#menu").hidePopover();
    [...document.querySelectorAll(".controls button")].find((it) => it.textContent === "Undo").click();
  }
  return results;
}

const story = pages.filter(({ chapter, scene }) => chapter.scenes.includes(scene) && scene.run);
const [seed] = seeds(1, 1);

for (const { hash } of sample(shard(story), 3)) {
  test(`each entry on ${hash} gives a run`, async () => {
    await open(hash);
    for (const selector of ["[data-process][role=button]", "[data-transfer][role=button]", ".controls > :last-child"]) {
      const count = await page.locator(selector).count();
      if (count === 0) continue;
      const index = draw([...Array(count).keys()], seed, hash + selector);
      for (const { label, refusal, isChanged, text } of await page.evaluate(takeEachEntry, [selector, index])) {
        assert.deepEqual([label, refusal, isChanged], [label, undefined, true]);
        assert.doesNotMatch(text, /undefined|NaN|\s--?[a-z]+\s/, label);
      }
    }
  });

  // A crash was once refused on 51 of 81 pages.
  test(`each process on ${hash} that is up can crash`, async () => {
    await open(hash);
    for (const target of await page.locator(".view").first().locator("[data-process][role=button]").all()) {
      await target.click();
      await page.locator("#menu:popover-open").waitFor();
      const labels = await page.locator("#menu > :is(button, details)").allTextContents();
      assert.match(labels.join("\n"), /^(crashes$|Remove: crash|restarts)/m, await target.textContent());
      await page.keyboard.press("Escape");
    }
  });
}
