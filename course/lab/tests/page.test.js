// The parts of the page: links, menus, rules, keys and files.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";

import { chapters, json } from "../native.js";
import {
  addressOf,
  asked,
  change,
  choose,
  click,
  flaws,
  guard,
  open,
  page,
  pages,
  ready,
  seek,
  slide,
  text,
  until,
} from "./browser.js";
import { sample, seeds, slow } from "./size.js";

guard();

const press = async (...keys) => {
  for (const key of keys) await page.keyboard.press(key);
};

test("the first screen has a card for each chapter", async () => {
  await open("");
  await page
    .locator("#cards svg")
    .nth(chapters.length - 1)
    .waitFor({ state: "attached" });
  await page.locator("#cards a").nth(2).click();
  await until("#title", chapters[2].title);
});

test("the first screen has a run that moves, and a dare that can be won", async () => {
  await page.emulateMedia({ reducedMotion: "no-preference" });
  await open("");
  const first = await page.locator("#moving:has(svg)").innerHTML();
  await page.waitForFunction((it) => document.querySelector("#moving").innerHTML !== it, first);
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.getByText("Take the dare").click();
  await change(/^L2 to L1/, "is a lie: retreat");
  await until(".status", /^You did it/);
  assert.doesNotMatch(await text(".view"), /assumes|needs n/);
  await page.getByRole("link", { name: /^Go on with chapter 10/ }).click();
  await until("#title", "Three are too few");
});

test("the keys lead through the slides to their end", async () => {
  const last = chapters.slice(-seeds(2, chapters.length).length);
  const slides = pages.filter((it) => !it.exercise && last.includes(it.chapter));
  await open(slides[0].hash, await addressOf("--slides"));
  for (const { scene, chapter } of slides) {
    await page.waitForFunction(
      (it) => document.querySelector(".told")?.textContent === it,
      scene?.text ?? chapter.homework,
    );
    await press("PageDown");
  }
  await page.locator("#cards").waitFor();
});

test("a link fills the form, and a change is in the link", async () => {
  await open("#run+om+-n+4+-f+1+--inputs+attack+--lie+p3@2:p1=retreat");
  assert.equal(await page.inputValue("#inputs"), "attack");
  await change("p3 to p1, round 2: retreat (lie)", "Remove: lie p3@2:p1=retreat");
  assert.equal(new URL(page.url()).hash, "#run+om+-n+4+-f+1+--inputs+attack");
  await click("Check");
  await until(".status", /^proved/);
  await page.fill("#n", "3");
  await click("Check");
  await until(".status", /^violated.*n = 3/);
  await until(".view", "ic2 is violated");
});

test("a link that cannot be read is refused", async () => {
  for (const hash of [
    "#chapter=none",
    "#chapter=raft&scene=x",
    "#chapter=raft&page=1",
    "#run+om+--none",
    "#run+%E0",
    "#exercise=none",
    "#run+flood-set+-n+40",
  ]) {
    await open(hash);
    assert.match(await text(".status.bad"), /cannot be shown|No answer/);
  }
});

test("the two blocks of a lying leader stay in sight", async () => {
  await open("#chapter=simplex&scene=4");
  assert.match(await text(".view"), /blocksgenesisA: .*blocksgenesisB: /);
});

test("an inconclusive run does not look like a good one", async () => {
  await open("#run+ben-or-common-coin+--require+termination");
  assert.match(await text(".view"), /open: termination/);
  assert.doesNotMatch(await text(".view"), /✓/);
});

test("an endless run is drawn in part, and judged whole", async () => {
  await open("#run+paxos-duel");
  assert.match(await text(".view"), /Only the beginning.*termination is violated/);
});

test("a change that the model forbids is refused, and the run stays", async () => {
  await open("#run+paxos+--inputs+0,-,-+--delay+5ms+--slow+0");
  await assert.rejects(change("p1", "pauses", { for: 0 }), /Not possible here/);
  assert.equal(await page.locator(".changed").count(), 0);
});

test("a second crash raises f, stops Paxos, and has a link and a title", async () => {
  await open("#chapter=paxos&scene=2");
  await change("p1", "crashes");
  for (let visit = 0; visit < 2; visit += 1) {
    assert.match(await text(".note"), /^This run has f = 2, where the page has f = 1/);
    assert.match(await text(".view"), /termination.*paxos needs n > 2f/);
    assert.doesNotMatch(await text(".view"), /decides/);
    assert.match(await page.title(), /^crash p1.*15\. Paxos, page 3/);
    await open(new URL(page.url()).hash);
  }
  await click("Undo");
  assert.doesNotMatch(page.url(), /answer/);
});

test("a fault of another kind replaces that of the page", async () => {
  await open("#chapter=paxos&scene=2");
  await change(/^p0 to p1.*accept/, "is not sent");
  assert.match(await text(".note"), /takes the place of the earlier fault \(crash p0@17ms\)/);
});

test("Paxos is not blamed if its only proposer crashes", async () => {
  await open("#chapter=paxos");
  await change("p0", "crashes");
  assert.match(await text(".view"), /termination.*No correct process has an input/);
  assert.equal(await page.locator(".violation").count(), 0);
});

// Each of these once had a reason that was false of its run.
test("a reason is true of the run, and does not excuse a changed rule", async () => {
  const delays = "+--delay+5ms+--slow+0";
  for (const [run, reason] of [
    [`paxos+--inputs+-,0,-+--mutant+never-retries${delays}`, undefined],
    [`two-phase-commit+--inputs+1,1,0+--mutant+majority-commits${delays}`, undefined],
    [`sequencer+-f+1+--inputs+-,0,1+--mutant+one-place${delays}`, undefined],
    [`b-multicast+-f+1+--inputs+-,0,1+--require+total-order${delays}`, "b-multicast never claims it"],
    [`sequencer+-f+1+--inputs+-,0,1+--message+p0>p1%230=lost${delays}`, "no message is lost"],
    [`sequencer+-f+1+--inputs+-,0,1+--crash+p0@3ms${delays}`, "no process fails"],
    ["heartbeat+-n+2+--message+p0>p1%231=25ms+--timing+asynchronous+--until+22ms" + delays, "a known bound"],
    [`paxos+--inputs+0,-,-+--partition+p1|p0,p2@15ms..${delays}`, "every partition heals"],
    ["heartbeat+-n+2+--message+p0>p1%231=100ms,100ms+--until+22ms" + delays, "a known bound"],
  ]) {
    await open(`#run+${run}`);
    assert.equal(await page.locator(reason ? ".excused" : ".violation").count(), 1, run);
    if (reason) assert.ok((await text(".view")).includes(reason), await text(".view"));
  }
});

test("a moved threshold and a raised f are not hidden by the bounds of the chapter", async () => {
  await open("#chapter=chance&scene=3");
  const slider = page.getByRole("slider", { name: "propose" });
  await slide(slider, 1, async () => Number(await slider.inputValue()));
  await until(".threshold", "at least 1");
  await click("Break it");
  await until(".status", /^violated/);
  await open("#chapter=chance");
  await page.getByRole("slider", { name: "decide" }).fill("3");
  await until(".threshold", "at least 3");
  await click("Break it");
  await until(".status", /^violated.*termination/);
  assert.ok(page.url().length < 600, page.url());
  await open("#chapter=paxos&scene=2");
  await change("p1", "crashes");
  await click("Break it");
  await until(".status", /^violated.*f = 2/);
});

test("a crash is removed with its restart", async () => {
  await open("#chapter=paxos&scene=5");
  await change("p1", "Remove: crash p1@17ms");
  assert.doesNotMatch(page.url(), /restart/);
});

test("a crash after the end of a run comes at its start", async () => {
  await open("#chapter=wait-for-n");
  await change("p1", "crashes");
  assert.match(await text(".view"), /undecided/);
});

// The bounds of this page were made for another error, and proved this one.
test("a known error breaks on the page of another", async () => {
  await open("#chapter=paxos&scene=12");
  await click(/^2a/);
  await choose("Instead: takes the value of the smallest ballot reported");
  await page.getByLabel("it breaks").click();
  await click("Break it");
  await until(".status", /^violated.*You were right/);
});

// Nobody learns the first value, so the run keeps agreement. The page was once green.
test("a run that chooses two values is red", async () => {
  await open("#chapter=paxos&scene=4");
  await click(/^2a/);
  await choose("Instead: asks all to accept its own value, whatever was reported");
  await until(".view", "✗ one-value-chosen is violated");
  assert.equal(await page.locator(".view .bad.violation").count(), 1);
  assert.match(await text(".view"), /Chosen at 15 ms:0 in ballot 1\.0.*Chosen at 45 ms:1 in ballot 1\.2/);
});

test("the moment at which a value is chosen is drawn, before anybody knows it", async () => {
  await open("#chapter=paxos&scene=2");
  assert.match(
    await text(".view"),
    /Chosen at 15 ms:0 in ballot 1\.0\.p0, p1 have accepted it, but nobody has decided/,
  );
  await click("Space-time");
  assert.match(await text(".view"), /0is chosen/);
  await seek(10);
  assert.match(await text(".view"), /No value is chosen yet/);
});

// This page once answered the right prediction with a proof of safety, and "You predicted otherwise".
test("the page on the duel of Paxos shows that termination breaks", async () => {
  await open("#chapter=paxos&scene=6");
  assert.match(await text(".target"), /termination\?$/);
  await page.getByLabel("it breaks").click();
  await click("Break it");
  await until(".status", /^violated.*termination.*You were right/);
  assert.match(await text(".view"), /No value is chosen yet.*waits and coins are random/);
});

// The proposers of this page once timed out on themselves, and needed no rival for that.
test("the duel of Paxos ends if one proposer crashes", async () => {
  await open("#chapter=paxos&scene=7&answer=--crash+p1@23ms+--until+100ms");
  assert.match(await text(".view"), /Chosen at/);
  const alone = "--inputs+0,-,-+--delay+5ms+--set+learn=all+--set+patience=16000+--choices+first";
  await open(`#run+paxos+${alone}`);
  assert.match(await text(".view"), /Chosen at 15 ms:0 in ballot 1\.0/);
});

test("a prediction is not graded if the proof leaves a requirement open", slow, async () => {
  await open("#chapter=chance&scene=3");
  await page.getByLabel("it holds").click();
  await click("Break it");
  await until(".status", /tested: /);
  assert.doesNotMatch(await text(".status"), /You were right|You predicted/);
});

test("the answer is about the requirement that the page asks about", async () => {
  await open("#chapter=chance&scene=9");
  await page.getByLabel("decide", { exact: true }).fill("3");
  await until(".threshold", "at least 3");
  assert.equal(await text(".target"), "With n = 3 and f = 1, can a run violate agreement?");
  await click("Break it");
  await until(".status", /^proved[^]*agreement/);
});

test("Raft without its vote restriction loses a committed entry", async () => {
  await open("#chapter=raft&scene=1");
  await click(/^5.2 vote/);
  await choose("Instead: votes without comparing the candidate's log with its own");
  await click("Break it");
  await until(".view", /(leader-completeness|log-agreement) is violated/);
  await open(new URL(page.url()).hash);
  assert.match(await text(".view"), /(leader-completeness|log-agreement) is violated/);
});

test("Ben-Or is proved with a crash, and never decides without its coin", async () => {
  await open("#run+ben-or+-n+3+-f+1+--require+agreement");
  await click("Break it");
  await until(".status", /✓ proved: agreement[^]*crash faults/);
  await open("#chapter=chance&scene=3");
  await click(/^3c/);
  await choose("Instead: keeps its own value, and tosses no coin");
  await until(".view", "✗ termination is violated");
});

test("a changed run that is too high is made smaller, so that all of it is in sight", async () => {
  await open("#chapter=raft&scene=3");
  await change("p1", "crashes");
  await until(".view", "✓ holds");
  assert.deepEqual(await page.evaluate(flaws, 9.5), []);
});

test("a crash beside a traitor has no horns", async () => {
  await open("#run+phase-king+-n+9+-f+2+--traitor+p0=equivocate");
  await change("p4", "crashes");
  assert.match(await text(".view"), /p4crashed/);
});

test("a scene shows the rules that it needs, and the others on request", async () => {
  await open("#chapter=paxos&scene=4");
  assert.deepEqual(await page.locator(".rules li:visible b").allTextContents(), ["1b", "2a", "2b"]);
  assert.deepEqual(await page.locator(".rules .lit b").allTextContents(), ["2a"]);
  await click("7 more rules");
  assert.equal(await page.locator(".rules li:visible").count(), 10);
});

test("the solutions of the exercises show what their texts say", async () => {
  await open("#exercise=flp");
  await click("Show the solution");
  await until(".status", "nobody has decided");
  assert.doesNotMatch(await text(".view"), /decides/);
  assert.match(await text(".view"), /No value is chosen yet/);
  await open("#exercise=raft");
  await click("Show the solution");
  await until(".view", /slot 1: read.*linearizability is violated/);
});

test("a message is lost by keyboard", async () => {
  await open("#chapter=two-armies");
  await page.getByRole("button", { name: /ack 2/ }).focus();
  await press("Enter");
  await page.locator("#menu:popover-open").waitFor();
  await press("Tab", "Enter");
  await until(".view", "agreement is violated");
});

const PAXOS = "#run+paxos+--inputs+0,-,-+--delay+5ms+--slow+0";
const BRACHA = "#run+bracha+-n+4+--delay+5ms+--slow+0";
const RUN = "This run…";
/** For each kind of event: a run, what is clicked in it at 5 ms or in round 1, and the entry. */
const EVENTS = {
  traitor: ["#run+om", "p1", "is a traitor"],
  faulty: ["#run+om", "p1", "counts as faulty"],
  omit: ["#run+om", /^p0 to p1/, "is not sent"],
  "omit-receive": ["#run+om", /^p0 to p1/, "is not received"],
  flip: ["#run+om", /^p0 to p1/, "a bit of it flips"],
  twin: [`${BRACHA}+--traitor+p1`, "p1", "is a traitor that acts as two copies"],
  lie: [BRACHA, "p1", "sends a lie of its own"],
  crash: [PAXOS, "p1", "crashes"],
  restart: [`${PAXOS}+--crash+p1@1ms`, "p1", "restarts"],
  partition: [PAXOS, "p1", "is cut off"],
  pause: [PAXOS, "p1", "pauses"],
  "clock-step": [PAXOS, "p1", "its clock jumps"],
  "clock-drift": [PAXOS, "p1", "its clock runs fast"],
  deliver: [PAXOS, /^p0 to p1/, "arrives twice"],
  request: [PAXOS, "p1", "gets a request"],
  input: [PAXOS, "p0", "gets its input, and others none"],
  "no-input": [PAXOS, RUN, "has no inputs"],
  choices: [PAXOS, "p1", "its random choice has another result"],
  "first-choices": [PAXOS, RUN, "makes its choices"],
  coin: ["#run+mmr+--delay+5ms+--slow+0", RUN, "fixes its common coin, if it has one"],
  timeout: [PAXOS, "p1", "timer retry fires"],
  delay: [PAXOS, RUN, "has other delays"],
  "delay-bound": [PAXOS, RUN, "assumes a bound on delays"],
  slow: [PAXOS, RUN, "has slow messages"],
  loss: [PAXOS, RUN, "loses messages"],
  duplicate: [PAXOS, RUN, "duplicates messages"],
  "crash-loss": [PAXOS, RUN, "loses messages in a crash"],
  gst: [PAXOS, RUN, "becomes timely (GST)"],
  cycle: [`${PAXOS}+--until+20ms`, RUN, "repeats for ever"],
  until: [PAXOS, RUN, "ends"],
};
const [declared] = /^export type Event = .*/m.exec(readFileSync(new URL("../src/types.d.ts", import.meta.url), "utf8"));

for (const [, kind] of sample(declared.matchAll(/"([a-z-]+)"/g), 3)) {
  test(`the mouse adds the event ${kind}`, async () => {
    const [hash, target, entry] = EVENTS[kind];
    await open(hash);
    const ofKind = async () => (await asked()).script?.filter((it) => it === kind || it[kind] !== undefined) ?? [];
    const before = await ofKind();
    await seek(hash.includes("5ms") ? 5 : 1);
    await click(target);
    assert.equal(await choose(entry), undefined);
    assert.notDeepEqual(await ofKind(), before);
  });
}

for (const { name } of sample(json("list").protocols, 3)) {
  test(`${name} is drawn in both views`, async () => {
    await open(`#run+${name}`);
    assert.doesNotMatch(await page.locator(".view").innerHTML(), /NaN|undefined|Infinity/);
    await click("Space-time");
    assert.doesNotMatch(await page.locator(".view").innerHTML(), /NaN|undefined|Infinity/);
  });
}

test("no label covers another in the space-time view", async () => {
  for (const hash of ["#run+phase-king", "#run+raft-core+-n+5"]) {
    await open(hash);
    await click("Space-time");
    const boxes = await page
      .locator("[data-transfer][role=button]:not(:has-text('…')) text")
      .evaluateAll((all) => all.map((it) => it.getBoundingClientRect().toJSON()));
    // The lines of one label touch each other.
    const overlap = (a, b) => a.left < b.right && b.left < a.right && Math.abs(a.top - b.top) < a.height / 2;
    assert.ok(boxes.length > 0);
    assert.deepEqual(
      boxes.filter((a) => boxes.some((b) => a !== b && overlap(a, b))),
      [],
    );
  }
});

test("a proof says whether it has bounds", async () => {
  await open("#run+flood-set");
  await click("Break it");
  await until(".status", /^proved.*n = 3/);
  assert.doesNotMatch(await page.locator(".status").innerText(), /only (up to|for)/);
  await open("#check+paxos+-n+3+--inputs+0,-,-+--timing+asynchronous+--max-timeouts+0+--max-crashes+1");
  assert.match(await page.locator(".status").innerText(), /^proved[^]*only for: the inputs 0,-,-/);
});

test("the rule that fires is lit, and a run plays to its end", async () => {
  await page.emulateMedia({ reducedMotion: "no-preference" });
  await open("#chapter=phase-king&scene=1");
  await until(".play", "Play");
  assert.deepEqual(await page.locator(".rules .lit b").allTextContents(), ["5"]);
  await seek(1);
  assert.deepEqual(await page.locator(".rules .lit b").allTextContents(), ["1", "2"]);
  await page.emulateMedia({ reducedMotion: "reduce" });
});

test("a rule is switched off, and a threshold is moved", async () => {
  await open("#chapter=phase-king&scene=1");
  await click(/^5 If/);
  await choose("Switch it off");
  await click("Break it");
  await until(".status", /^violated.*without-5/);
  await click(/^5 If/);
  await choose("Restore all rules");
  for (const [votes, answer] of [
    [5, /^violated[^]*keep=5/],
    [4, /^proved[^]*keep=4/],
  ]) {
    const slider = page.getByRole("slider", { name: "keep" });
    await slide(slider, votes, async () => Number(await slider.inputValue()));
    await until(".threshold", `at least ${votes}`);
    await click("Break it");
    await until(".status", answer);
  }
});

// A search once left out the script, and with it the faults that the script had added to the model.
test("a search has the faults of the run on the screen", async () => {
  await open("#chapter=flipped-bits&scene=1");
  await click("Break it");
  await until(".status", /^violated[^]*flip/);
  assert.match(await text(".view"), /a bit has flipped.*ic\d is violated/);
  await open("#run+flood-set+-n+3+-f+1+--inputs+1,1,1");
  await change("p0 to p1, round 1: 1", "is a lie: 0");
  await click("Break it");
  await until(".status", /^violated[^]*byzantine/);
  await page.fill("#n", "4");
  await page.fill("#inputs", "");
  await click("Check");
  await until(".status", /^violated.*n = 4[^]*byzantine/);
});

test("a proof does not speak for a run beyond its bounds, or for a question about other rules", async () => {
  await open("#chapter=wait-for-n&scene=6");
  await click(/^relay/);
  await choose("Restore all rules");
  assert.equal(await page.locator(".altered").count(), 1);
  await open("#chapter=phase-king&scene=7");
  const slider = page.getByRole("slider", { name: "keep" });
  await slide(slider, 4, async () => Number(await slider.inputValue()));
  await until(".threshold", "at least 4");
  await change("p2", "a bit of its state flips");
  await until(".view", "agreement is violated");
  await click("Break it");
  await until(".status", /^violated.*agreement/);
  assert.match(await text(".view"), /assumes that no bit flips/);

  // A check may miss a run that a sweep has found.
  await open("#sweep+ben-or+-n+5+-f+2+--set+decide=2+--require+agreement+--seed+1086+--runs+1");
  await until(".view", "agreement is violated");
  await click("Break it");
  await until(".status", /^violated: agreement/);
});

// The page once asked its own question, which has no such fault, and answered "Proved. You predicted otherwise".
test("the question of a page is asked with the faults that the student has added", async () => {
  await open("#chapter=paxos&scene=14&answer=--crash+p1@25001us/1");
  await page.getByLabel("it breaks").click();
  await click("Break it");
  await until(".status", /^violated.*agreement.*You were right/);
  assert.match(await text(".view"), /its disk has lost/);

  await open("#chapter=paxos&scene=14");
  await change("p1", "is a traitor that acts as two copies");
  await click("Break it");
  await until(".status", /Details/);
  assert.match(await text(".status"), /byzantine/);
});

// Two proposals are the right threshold for n = 3, so the usual search proved this wrong Ben-Or.
test("a moved threshold is not carried over to another group", async () => {
  await open("#run+ben-or+-n+5+-f+2+--set+decide=2");
  await click("Break it");
  await until(".status", /Details/);
  assert.doesNotMatch(await text(".status"), /^proved|n = 3/);
});

// The inputs of this page were chosen for another threshold, and with them this one was proved.
test("the inputs of a page do not hide the effect of another threshold", async () => {
  await open("#chapter=chance&scene=9&answer=--set+decide=2+--set+propose=1");
  await click("Break it");
  await until(".status", /^violated/);
});

test("a threshold does not silently replace a bug", async () => {
  await open("#run+phase-king+-n+5+-f+1+--mutant+bare-majority");
  await page.getByRole("slider", { name: "keep" }).fill("4");
  await until(".threshold", "at least 4");
  assert.doesNotMatch(await text(".rules"), /Changed:/);

  await open("#run+phase-king+-n+5+-f+1+--mutant+bare-majority+--set+keep=4");
  assert.match(await text(".rules"), /unless a threshold below replaces that/);
  await click("Break it");
  await until(".status", /takes the place of the bug's own/);
});

test("a student's own question is not asked with the bounds of the page", async () => {
  await open("#chapter=paxos&scene=11");
  await click("Ask more…");
  await page.getByLabel("first", { exact: true }).selectOption("accepted contains the value 1");
  await page.getByLabel("and later there").click();
  await page.getByLabel("then", { exact: true }).selectOption("accepted contains the value 0");
  await click("Apply");
  await until(".status", "Yes, it can:");
});

test("a number of processes belongs to the first condition alone", async () => {
  await open("#chapter=phase-king&scene=3");
  await click("Can this happen?");
  await page.getByLabel("at", { exact: true }).selectOption({ label: "three processes" });
  await page.getByLabel("and at any process").click();
  await page.getByLabel("also", { exact: true }).selectOption("x contains the value 1");
  await click("Apply");
  await until(".view", "at 3 processes, x contains the value 0, and at some process, x contains the value 1");
});

// The counterexample of a large group is a timed run, whose model no search in rounds accepts.
test("a counterexample from random runs can be attacked again", async () => {
  await open("#run+phase-king+-n+7+-f+1+--set+keep=4+--delay+5ms");
  await click("Break it");
  await until(".status", /^violated/);
});

test("the run that shows a bug is no answer about the correct rules", slow, async () => {
  await open("#chapter=chance&scene=8");
  await click(/^3c/);
  await choose("Restore all rules");
  await click("Break it");
  await until(".status", /^(proved|no-violation)/);
});

test("a tally shows the votes and the threshold of the changed rule", async () => {
  const election = "--inputs+-,-,-,-+--timing+asynchronous+--max-timeouts+2+--max-crashes+0";
  const duel = "--set+start=all+--set+learn=all+--inputs+0,1,0+--seed+4036+--runs+1";
  for (const [hash, tally] of [
    [
      `#check+raft-core+-n+4+-f+0+--mutant+counts-twice+--require+election-safety+${election}`,
      /votes, with duplicates/,
    ],
    [`#sweep+paxos+-n+3+-f+1+--mutant+mixed-ballots+--require+agreement+${duel}`, /accepted, in any ballot, by/],
  ]) {
    await open(hash);
    assert.match(await text(".status"), /^violated/);
    assert.match(await text(".view"), tally);
    assert.doesNotMatch(await text(".status"), /stricter timing/);
  }
});

test("a known counterexample is offered if the check of the screen finds none", slow, async () => {
  await open("#run+raft-core+-n+3+-f+1+--mutant+counts-twice");
  await click("Break it");
  await until(".status", /Details/);
  await click("Show a known run with n = 4 and f = 0 that violates election-safety");
  await until(".status", /^violated/);
  assert.match(await text(".view"), /votes, with duplicates/);
  assert.doesNotMatch(await text(".status"), /stricter timing/);
});

test("the votes of a traitor are not counted, and the picture says so", async () => {
  await open("#chapter=paxos&scene=2&answer=-f+2+--twin+p1");
  await until(".view", /No value is chosen yet, if the votes of traitors are not counted/);
});

test("a disk that is never read again is no excuse, but too large an f is", async () => {
  await open("#chapter=raft&scene=4&answer=--crash+p1@28001us/1");
  assert.doesNotMatch(await text(".view"), /a disk keeps/);

  await open("#run+ben-or+-n+3+-f+2");
  await click("Break it");
  await until(".view", /is violated.*ben-or needs n > 2f/);
});

test("a process that omits is marked, since nothing is required of it", async () => {
  await open("#run+om+-n+3+-f+1");
  await change("p1 to p2, round 2: attack", "is not received");
  assert.match(await text(".view"), /p2faulty/);
});

test("a student asks whether something can happen", async () => {
  await open("#chapter=phase-king");
  await click("Can this happen?");
  await page.getByLabel("and later there").click();
  await page.getByLabel("then", { exact: true }).selectOption("x contains the value 1");
  await click("Apply");
  await until(".status", "Yes, it can:");
  await until(".view", "what was asked: x contains the value 0 then x contains the value 1");
  assert.doesNotMatch(await page.locator(".status").innerText(), /violated/);
});

test("a search can be stopped, and the next one answers", async () => {
  await open("#run+raft");
  await click("Break it");
  await click("Stop");
  await open("#check+om+-n+4");
  assert.match(await text(".status"), /^proved/);
});

test("a published bug is shown as published and as repaired", async () => {
  for (const [link, verdict] of [
    [/as published/, /^violated/],
    [/as repaired/, /^proved/],
  ]) {
    await open("#examples");
    await page.getByText(/^CRAQ, a read/).click();
    await page.getByRole("link", { name: link }).first().click();
    await until(".status", verdict);
  }
});

test("a picture is saved", async () => {
  await open("#chapter=paxos&scene=1");
  await click(RUN);
  const [download] = await Promise.all([page.waitForEvent("download"), choose("Save the picture")]);
  assert.match(readFileSync(await download.path(), "utf8"), /^<svg[^]*decides/);
});

for (const colorScheme of ["light", "dark"]) {
  for (const hash of sample(
    [
      "#chapters",
      "#run+om",
      "#exercise=three-generals",
      "#chapter=phase-king",
      "#chapter=summary",
      "#chapter=dead-or-slow&scene=2",
    ],
    1,
  )) {
    test(`${hash} is accessible, ${colorScheme}`, async () => {
      await page.emulateMedia({ colorScheme });
      await open(hash);
      await ready();
      await page.evaluate(readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
      const { violations } = await page.evaluate(() => globalThis.axe.run());
      assert.deepEqual(
        violations.map((one) => `${one.id}: ${one.nodes.map((it) => it.target)}`),
        [],
      );
    });
  }
}
