// What "Break it" answers, for the rules of each page and for every change of them that the page offers.
import assert from "node:assert/strict";
import { test } from "node:test";

import { call, chapters, runsOf } from "../native.js";
import { isViolated } from "../src/statuses.js";
import { sample, shard, slow } from "./size.js";

const scenes = chapters
  .flatMap((it) => [...it.scenes, ...it.proof.steps, ...it.experiments])
  .filter((it) => it.run && !it.beside && !it.generic);
// A check on a network can take many seconds, so the short form has only the protocols in rounds.
const runs = scenes.flatMap(runsOf).filter(({ timeline }) => !slow.skip || (!timeline.timed && timeline.n <= 5));
const distinct = (all, keyOf) => [...new Map(all.map((it) => [JSON.stringify(keyOf(it)), it])).values()];
/** The length of a link that still fits a message, and that every browser takes. */
const LINK_MAX = 2000;
const hasOption = /\s--?[a-z]+(-[a-z]+)*(\s|$)/;

for (const { check } of sample(shard(distinct(runs, (it) => it.check)), 3)) {
  test(`"Break it" has an answer for ${JSON.stringify(check)}`, () => {
    const { outcome, headline, lines, details, requirements } = call({ ask: check });
    assert.match(outcome, /^(proved|violated|no-violation)$/);
    assert.ok(requirements.length > 0);
    assert.doesNotMatch([headline, ...details].join("\n"), /cut short|time was up|time budget/);
    assert.doesNotMatch([headline, ...lines, ...details].join("\n"), hasOption);
  });
}

const offered = runs.flatMap(({ check, algorithm }) =>
  algorithm.mutants.filter((it) => it.is_offered).map((it) => ({ ...check, mutant: it.id, require: undefined })),
);

// With the bounds of the page, 36 of 49 errors of Paxos and Raft were once proved. A bug that needs another group or
// other parameters may be proved for those on the screen, but then its known counterexample must be on offer.
const errors = distinct(offered, ({ protocol, mutant, n, f, set }) => [protocol, mutant, n, f, set?.keep]);
for (const check of sample(shard(errors), 6)) {
  test(`${check.protocol} with ${check.mutant} breaks, from n = ${check.n} and f = ${check.f}`, () => {
    const onScreen = call({ ask: check });
    const found = onScreen.known_bug ? call({ ask: onScreen.known_bug }) : onScreen;
    const { outcome, headline, details, run } = found;
    assert.equal(outcome, "violated", headline);
    const { n, f } = onScreen.known_bug ?? check;
    assert.deepEqual([run.check.n, run.check.f], [n, f]);
    // The link to a run without termination once had 326,179 characters.
    const { answer, link } = run.found_by ?? run.asked;
    assert.ok(answer.length <= LINK_MAX, `${answer.length} characters`);
    assert.deepEqual(call({ ask: call({ read: [link] }).question }).run.timeline, run.timeline);
    assert.equal(run.asked.question.mutant, check.mutant);
    // The run must show the error. Shrinking once made a partition last for ever, which stops correct rules too.
    const worst = (requirements) => (requirements.some((it) => it.status === "violated") ? "violated" : "not promised");
    assert.ok(run.timeline.requirements.some(isViolated), run.asked.answer);
    assert.equal(worst(run.timeline.requirements), worst(found.requirements), run.asked.answer);
    assert.doesNotMatch(details.join("\n"), hasOption);
  });
}
