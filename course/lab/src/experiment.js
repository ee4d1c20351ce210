// Any question about any protocol, and the list of examples.
import { content } from "./content.js";
import { $, button, element, entitle, fill, reason } from "./dom.js";
import { toHash } from "./link.js";
import { Player } from "./player.js";
import { program } from "./program.js";
import { Status } from "./search.js";
import { stage } from "./stage.js";

/** The longest field of a state that is shown although its protocol has not declared it. */
const FIELD_MAX = 24;

/** Returns the fields to show of a protocol that declares nothing. @param {Q.Run} run */
function shortFields({ timeline, algorithm }) {
  const drawn = timeline.changes.flatMap(({ what }) => (what.kind === "draw" ? what : []));
  if (algorithm.fields.length > 0 || drawn.some((it) => ["tally", "text", "log"].includes(it.figure.kind))) return [];
  const long = new Set(
    drawn
      .filter(({ figure }) => figure.kind !== "field" || figure.label.join("").length > FIELD_MAX)
      .map((it) => it.name),
  );
  return [...new Set(drawn.map((it) => it.name))].filter((it) => !long.has(it)).slice(0, 6);
}

/** @param {Q.Written} written @param {Status} status @param {(words: string[]) => void} open */
function form({ question, options }, status, open) {
  const problems = [...new Set(content.protocols.map(([, problem]) => problem))];
  const names = content.protocols.map(([name]) => name);
  const option = (/** @type {string} */ name) => element("option", { selected: name === question.protocol }, name);
  /** @type {HTMLSelectElement} */
  const protocol = element(
    "select",
    { id: "protocol", "aria-label": "protocol", change: () => open(["run", protocol.value]) },
    !names.includes(`${question.protocol}`) && option(`${question.protocol}`),
    ...problems.map((label) =>
      element(
        "optgroup",
        { label },
        ...content.protocols.filter((it) => it[1] === label).map(([name]) => option(name)),
      ),
    ),
  );
  const field = (/** @type {string} */ id, /** @type {unknown} */ value) =>
    element("input", {
      id,
      type: id.length === 1 ? "number" : "text",
      value: `${value ?? ""}`,
      autocomplete: "off",
      spellcheck: "false",
    });
  const [own, rest] = [
    [field("n", question.n), field("f", question.f), field("inputs", question.inputs)],
    field("options", options),
  ];
  const ask = (/** @type {string} */ method) => async (/** @type {Event} */ event) => {
    event.preventDefault();
    const keys = Object.fromEntries(
      [protocol, ...own].filter((it) => it.value.trim()).map((it) => [it.id, it.value.trim()]),
    );
    try {
      const typed = await program.call("read", [{ ...keys, method }, rest.value]);
      // A check is about all runs, so of a script it keeps only the kinds of faults.
      const isCheck = typed.question.method === "check";
      open((isCheck ? await program.call("unscripted", typed.question) : typed).link);
    } catch (error) {
      status.tell("bad", reason(error));
    }
  };
  return element(
    "form",
    { class: "tools", submit: ask("run") },
    protocol,
    ...[...own, rest].map((it) => element("label", {}, it.id, it)),
    element("button", { class: "main" }, "Run"),
    button("Check", ask("check")),
  );
}

/**
 * Answers the question of a link.
 * @param {HTMLElement} page @param {string[]} words @param {string[]} given The names of the processes.
 * @param {(hash: string) => void} go
 */
export async function showExperiment(page, words, given, go) {
  fill($("title"), "Experiment");
  const written = await program.call("read", [words]);
  const names = written.question.names ?? given;
  // The program writes the names that a question gives into its verdict.
  const [status, head] = [new Status(written.question.names ? [] : names), element("div")];
  const link = (/** @type {string[]} */ all) => toHash(all, { names: names.join() });
  const write = (/** @type {Q.Written} */ asked) =>
    fill(
      head,
      form(asked, status, (all) => go(link(all))),
    );
  write(written);
  const { protocol, n, f } = written.question;
  const title = `${written.question.title ?? [protocol, n && `n = ${n}`, f && `f = ${f}`].filter(Boolean).join(", ")}`;
  entitle(title);
  page.append(head, element("p", { class: "told of-run" }, `${written.question.title ?? ""}`), status.node);
  if (protocol === "raft") {
    const core = element("a", { href: toHash(["run", "raft-core"]) }, "raft-core");
    head.after(
      element("p", { class: "quiet" }, "This is the Raft of the store. The rules of the paper are ", core, "."),
    );
  }
  const answer = await status.call("ask", written.question);
  if (answer?.run) {
    const player = new Player([answer.run], names, { show: shortFields(answer.run) });
    stage(page, player, status);
    if (written.question.method === "run") write(answer.run.asked);
    player.addEventListener("change", () => {
      write(player.runs[0].asked);
      entitle(player.summary, title);
      history.replaceState(null, "", link((player.runs[0].found_by ?? player.runs[0].asked).link));
    });
  }
  if (answer && written.question.method !== "run") status.verdict(answer);
}

/** @param {HTMLElement} page */
export function showExamples(page) {
  fill($("title"), "Published bugs, and other runs");
  entitle("Examples");
  page.append(
    element(
      "div",
      { class: "prose" },
      ...content.examples.map(({ title, story, links }) => {
        const link = (/** @type {[string, string[]]} */ [text, words]) => element("a", { href: toHash(words) }, text);
        if (story.length === 0) return element("p", {}, link([title, links[0][1]]));
        return element(
          "details",
          {},
          element("summary", {}, title),
          ...story.map((it) => element("p", {}, it)),
          element("p", { class: "tools" }, ...links.map(link)),
        );
      }),
    ),
  );
}
