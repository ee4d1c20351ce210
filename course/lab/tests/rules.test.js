// What "Break it" answers, for the rules of each page and for every change of them that the page offers.
import assert from "node:assert/strict";
import { test } from "node:test";

import { call, chapters, runsOf } from "../native.js";
import { sample } from "./size.js";

const scenes = chapters
  .flatMap((it) => [...it.scenes, ...it.proof.steps, ...it.experiments])
  .filter((it) => it.run && !it.beside && !it.generic);
const runs = scenes.flatMap(runsOf);
const distinct = (all, keyOf) => [...new Map(all.map((it) => [JSON.stringify(keyOf(it)), it])).values()];
/** The length of a link that still fits a message, and that every browser takes. */
const LINK_MAX = 2000;
const hasOption = /\s--?[a-z]+(-[a-z]+)*(\s|$)/;

for (const { check, algorithm } of sample(
  distinct(runs, (it) => it.check),
  3,
)) {
  test(`"Break it" has an answer for ${JSON.stringify(check)}`, () => {
    const { outcome, headline, details, requirements } = call({ break: check });
    const attacked = check.require ?? algorithm.attacks;
    assert.ok(attacked.length === 0 || requirements.every((it) => attacked.includes(it)), `${requirements}`);
    assert.match(outcome, /^(proved|violated|no-violation)$/);
    assert.doesNotMatch([headline, ...details].join("\n"), /cut short|time was up|time budget/);
    assert.doesNotMatch([headline, ...details].join("\n"), hasOption);
  });
}

test("each page says which requirements it attacks", () => {
  for (const { check, algorithm } of runs) assert.ok((check.require ?? algorithm.attacks).length > 0, algorithm.name);
});

const offered = runs.flatMap(({ check, algorithm }) =>
  algorithm.mutants.filter((it) => it.is_offered).map((it) => ({ ...check, mutant: it.id, require: undefined })),
);

// With the bounds of the page, 36 of 49 errors of Paxos and Raft were once proved. On a network, the question does not
// depend on the page.
const errors = distinct(offered, ({ protocol, mutant, n, f, set }) => [protocol, mutant, n, f, set?.keep]);
for (const check of sample(errors, 6)) {
  test(`${check.protocol} with ${check.mutant} breaks, from n = ${check.n} and f = ${check.f}`, () => {
    const { outcome, headline, details, run, requirements } = call({ break: check });
    assert.equal(outcome, "violated", headline);
    assert.ok(requirements.every((it) => run.algorithm.attacks.includes(it)));
    // The link to a run without termination once had 326,179 characters.
    const { answer, link } = run.found_by ?? run.asked;
    assert.ok(answer.length <= LINK_MAX, `${answer.length} characters`);
    assert.deepEqual(call({ ask: call({ read: [link] }).question }).run.timeline, run.timeline);
    assert.equal(run.asked.question.mutant, check.mutant);
    // The run must show the error. Shrinking once made a partition last for ever, which stops correct rules too.
    assert.ok(
      run.timeline.requirements.some((it) => it.verdict === "violated" && !it.excuse),
      run.asked.answer,
    );
    assert.doesNotMatch(details.join("\n"), hasOption);
  });
}
