// Every exercise is solved with the mouse alone, and handed in as a link.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { quorate } from "../native.js";
import { addressOf, change, click, guard, open, page, pages, seek, text, until } from "./browser.js";
import { sample } from "./size.js";

guard();

/** The suspects to tick, or the changes: the moment, the click, the entry and its settings. */
const SOLUTIONS = {
  "reliable-multicast": [
    [0, "p0", "crashes"],
    [0, "p0 to p1, 0 ms: p0#1 = 1 (in transit)", "is lost"],
    [0, "p0 to p2, 0 ms: p0#1 = 1 (in transit)", "is lost"],
  ],
  "dead-or-slow": [[10, "p0 to p1, 10 ms: heartbeat (in transit)", "is delayed"]],
  "two-armies": [[10, /^A to B.*ack 2/, "is lost"]],
  "three-generals-who-lies": ["C", "L2"],
  "four-generals-who-lies": ["L3"],
  "f-plus-one-rounds": [
    [1, "p0", "crashes while it sends", { p1: true }],
    [2, "p1", "crashes while it sends", { p2: true }],
  ],
  "flipped-bits": [[2, "L1", "a bit of its state flips"]],
  "three-generals": [[2, "L2 to L1, round 2: attack", "is a lie: retreat"]],
  "four-generals": [],
  "equivalent-problems": [[2, "p2 to p0, round 2: p1[1]", "is a lie: p1[0]"]],
  "phase-king": [
    [3, "p1 to p3, round 3: 0", "is withheld by a traitor"],
    [4, "p1 to p3, round 4: 0", "is a lie: 1"],
  ],
  "ben-or": [
    [10, "p0", "its coin shows 0"],
    [10, "p1", "its coin shows 1"],
    [20, "p2", "its coin shows 1"],
  ],
  paxos: [
    [0, "p2", "is cut off", { for: 30 }],
    [20, "p0", "is cut off", { for: 1000 }],
    [20, "p1", "crashes, and its disk fails", { "writes lost": 2 }],
    [25, "p1", "restarts", { at: 30 }],
  ],
  flp: [
    [0, "p1", "timer retry fires", { at: 1 }],
    [0, "p0", "timer retry fires", { at: 4 }],
  ],
  raft: [[5, "p0", "pauses", { at: 50, for: 150 }]],
};

async function solve(steps) {
  for (const step of steps) {
    if (typeof step === "string") await page.getByRole("checkbox", { name: step, exact: true }).click();
    else await seek(step[0]).then(() => change(...step.slice(1)));
  }
}

async function check(button = "Check") {
  await click(button);
  await until(".status", /You did it|Not yet|Tick|No answer/);
  return text(".status");
}

for (const { hash, exercise } of sample(
  pages.filter((it) => it.exercise),
  2,
)) {
  test(`${exercise} is solved with the mouse`, async () => {
    const steps = SOLUTIONS[exercise];
    await open(hash);
    assert.match(await check(), /^(Not yet|Tick)/);
    await solve(steps);
    const button = steps.length > 0 ? "Check" : "It is impossible";
    assert.match(await check(button), /^You did it/);
    assert.match(quorate(["grade", exercise, page.url()]), /1 of 1/);
    await open(new URL(page.url()).hash);
    assert.match(await check(button), /^You did it/);
    await click("Show the solution");
    await page.locator(".status.good").waitFor({ timeout: 120_000 });
    assert.match(await check(button), /^You did it/);
  });
}

test("a teacher's own exercise can have a crash that reaches some", async () => {
  await open("", await addressOf(fileURLToPath(new URL("crash-reaches-some.toml", import.meta.url))));
  await solve([[1, "p0", "crashes while it sends", { p1: true }]]);
  assert.match(await check(), /^You did it/);
});
