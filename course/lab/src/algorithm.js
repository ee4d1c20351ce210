// The rules beside a run. The student changes one, predicts, and lets the checker answer.
/** @import { Player } from "./player.js" */
/** @import { Status } from "./search.js" */
import { content } from "./content.js";
import { button, element, fill, reason } from "./dom.js";
import { entry, oneOf, openMenu, optional } from "./menu.js";
import { Stopped } from "./program.js";
import { key } from "./script.js";
import { isViolated } from "./statuses.js";

/** A longer field is a whole part of the protocol, and is not asked about. */
const FIELD_MAX = 24;

/** @param {Q.Question} question */
const asksWhetherItCan = (question) => question.require?.[0]?.startsWith("never ") ?? false;

/** Joins names as in "a, b or c". @param {string[]} names */
const oneOfThese = (names) => [names.slice(0, -1).join(", "), names.at(-1)].filter(Boolean).join(" or ");

/**
 * Returns true if a verdict shows whether a prediction was right. A proof with bounds or conditions leaves room for a
 * counterexample beyond them, so it does not prove a student wrong.
 * @param {Q.Answer} answer @param {string} guess
 */
function settles({ outcome, requirements, is_limited: isLimited }, guess) {
  if (outcome === "violated") return true;
  return requirements.every(({ status }) => status === "proved") && (guess === "proved" || !isLimited);
}

export class Algorithm {
  node = element("aside", { "aria-label": "The algorithm" });
  #list = element("ol", { class: "rules" });
  #unfold = button(
    "",
    () => {
      this.#isUnfolded = !this.#isUnfolded;
      this.#fold();
    },
    { class: "unfold" },
  );
  #isUnfolded = false;
  #sliders = element("div");
  #target = element("p", { class: "target" });
  /** @type {Map<string, { item: HTMLElement, who: HTMLElement }>} */ #rules = new Map();
  /** @type {HTMLInputElement[]} */ #guesses;
  /** @type {Q.Question} The check of the page's own run, before the student changes anything. */ #firstCheck;
  /** The prediction and the buttons, which wait while the run is being changed. */ #controls = element("fieldset");
  #shown = "";
  #lit = "";

  /** @param {Player} player @param {Status} status @param {Q.Challenge | null} [challenge] */
  constructor(player, status, challenge) {
    this.player = player;
    this.status = status;
    this.challenge = challenge;
    const [{ asked, algorithm, check }] = player.runs;
    this.first = asked.question;
    this.#firstCheck = check;
    const isReach = asksWhetherItCan(this.first);
    this.#guesses = ["violated", "proved"].map((value) => element("input", { type: "radio", name: "guess", value }));
    const guesses = (isReach ? ["it can", "it cannot"] : ["it breaks", "it holds"]).map((words, at) =>
      element("label", {}, this.#guesses[at], words),
    );
    fill(
      this.#controls,
      element("p", { role: "radiogroup", "aria-label": "prediction" }, "I predict:", ...guesses),
      element(
        "p",
        {},
        button(isReach ? "Can this happen?" : "Break it", () => this.#breakIt(), { class: challenge ? "main" : "" }),
        !content.recorded && button(isReach ? "Ask more…" : "Can this happen?", (press) => this.#ask(press)),
      ),
    );
    const tools =
      !player.task &&
      // Slides without a program have only the answer to the question of their page.
      (!content.recorded || !!challenge) &&
      element("div", { class: "ask" }, !content.recorded && this.#sliders, this.#target, this.#controls);
    fill(this.node, element("h2", { title: algorithm.source }, algorithm.name), this.#list, this.#unfold, tools);
    player.addEventListener("change", () => {
      status.clear();
      this.#forgetGuess();
      this.#update();
      this.#pose();
      this.#fold();
    });
    player.addEventListener("busy", () => this.#pose());
    player.addEventListener("frame", () => this.#light());
  }

  /** Gives a question the rules and thresholds of another. @param {Q.Question} question @returns {Q.Question} */
  #with(question, { mutant, set: own = {} } = this.player.runs[0].asked.question) {
    const isThreshold = (/** @type {[string, string]} */ [name]) =>
      this.player.runs[0].algorithm.thresholds.includes(name);
    const set = [
      ...Object.entries(question.set ?? {}).filter((it) => !isThreshold(it)),
      ...Object.entries(own).filter(isThreshold),
    ];
    return { ...question, mutant, set: set.length > 0 ? Object.fromEntries(set) : undefined };
  }

  /** Whether the run has both a bug and a moved threshold, which only a link can ask for. */
  get #hasBugAndThreshold() {
    const [{ check, algorithm }] = this.player.runs;
    return !!check.mutant && algorithm.thresholds.some((name) => name in (check.set ?? {}));
  }

  /** Repeats the run with other rules, or the first run if its script no longer fits. @param {Partial<Q.Question>} rules */
  #change(rules) {
    const question = { ...this.player.runs[0].asked.question, ...rules };
    return this.player
      .change(question)
      .catch((error) => (error instanceof Stopped ? undefined : this.player.change(this.#with(this.first, question))));
  }

  #update() {
    const [
      {
        asked: { question },
        algorithm,
        timeline,
      },
    ] = this.player.runs;
    if (this.#shown === (this.#shown = key([question.mutant, question.set]))) return;
    const mutant = algorithm.mutants.find((it) => it.id === question.mutant);
    this.node
      .closest("#page")
      ?.classList.toggle("altered", key(this.#with(this.first)) !== key(this.#with(this.first, this.first)));
    this.#lit = "";
    const caveat = this.#hasBugAndThreshold ? " (unless a threshold below replaces that)" : "";
    fill(
      this.#list,
      ...algorithm.rules.map(([id, text]) => {
        const [isChanged, who] = [mutant?.rules.includes(id), element("i")];
        const words = [
          element("b", {}, id),
          " ",
          element(isChanged && !mutant?.text ? "s" : "span", {}, text),
          " ",
          who,
          isChanged && element("em", {}, mutant?.text ? `Changed: ${mutant.text}${caveat}` : "Switched off"),
        ];
        const item = element(
          "li",
          {},
          this.player.task || content.recorded
            ? element("div", { tabindex: 0 }, ...words)
            : element("button", { type: "button", click: (press) => this.#rule(press, id) }, ...words),
        );
        this.#rules.set(id, { item, who });
        return item;
      }),
    );
    const focused = document.activeElement?.ariaLabel;
    fill(
      this.#sliders,
      ...algorithm.thresholds.map((name) => {
        const { [name]: value, ...others } = question.set ?? {};
        const change = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
          // A threshold would silently take the place of a bug in the same rule, so the bug goes.
          this.#change({
            mutant: undefined,
            set: target.value === "0" ? others : { ...others, [name]: target.value },
          }).catch((error) => this.status.tell("bad", reason(error)));
        const slider = element("input", {
          type: "range",
          max: timeline.n,
          value: value ?? 0,
          "aria-label": name,
          change,
        });
        if (focused === name) queueMicrotask(() => slider.focus());
        return element(
          "p",
          { class: "threshold" },
          element("span", {}, `to ${name}`),
          slider,
          element(value ? "em" : "span", {}, value ? `at least ${value}` : "as written"),
        );
      }),
    );
  }

  /** Shows the rules that the scene names, or else those that fire in the run. A changed rule is always shown. */
  #fold() {
    const {
      scene,
      history,
      runs: [{ timeline, algorithm, asked }],
    } = this.player;
    const fired = timeline.changes.flatMap(({ what }) => (what.kind === "rules" ? what.ids : []));
    const changed = algorithm.mutants.find((it) => it.id === asked.question.mutant)?.rules ?? [];
    const named = scene.rules ?? [];
    const needed = new Set([...named, ...changed, ...(named.length === 0 || history.length > 0 ? fired : [])]);
    const folded = algorithm.rules.filter(([id]) => !needed.has(id)).length;
    // A button in place of one rule would save nothing.
    const isWhole = folded < 2 || needed.size === 0;
    for (const [id, { item }] of this.#rules) item.hidden = !(isWhole || this.#isUnfolded || needed.has(id));
    this.#unfold.hidden = isWhole;
    this.#unfold.textContent = this.#isUnfolded ? "Fewer rules" : `${folded} more rules`;
    this.#unfold.ariaExpanded = `${this.#isUnfolded}`;
  }

  /** Lights the rule that the scene's sentence is about, or at other moments those that have fired last. */
  #light() {
    const [frame] = this.player.frames;
    const told = this.player.isAsTold ? this.player.scene.rules?.[0] : undefined;
    const latest = Math.max(...[...frame.fired.values()].map((it) => it.at));
    const lit = new Map(
      [...frame.fired]
        .filter(([id, it]) => (told ? id === told : it.at === latest))
        .map(([id, it]) => [
          id,
          [...it.by]
            .sort((a, b) => a - b)
            .map((one) => frame.name(one))
            .join(" "),
        ]),
    );
    if (told && !lit.has(told)) lit.set(told, "");
    if (this.#lit === (this.#lit = key([...lit, this.#list.clientHeight]))) return;
    for (const [id, { item, who }] of this.#rules) {
      item.classList.toggle("lit", lit.has(id));
      who.textContent = lit.get(id) ?? "";
    }
    const first = this.#list.querySelector("li:has(em)") ?? this.#list.querySelector(".lit");
    if (!(first instanceof HTMLElement)) return;
    const top = first.offsetTop - this.#list.scrollTop;
    if (top < 0 || top + first.offsetHeight > this.#list.clientHeight - 8) this.#list.scrollTop = first.offsetTop - 8;
  }

  /** @param {Event} press @param {string} id */
  #rule(press, id) {
    const [
      {
        asked: { question },
        algorithm,
      },
    ] = this.player.runs;
    const change = (/** @type {string | undefined} */ mutant) =>
      this.#change(this.#with(question, { ...question, mutant, set: {} })).then(() =>
        this.#rules.get(id)?.item.querySelector("button")?.focus(),
      );
    const others = algorithm.mutants.filter(
      (it) => it.rules.includes(id) && it.id !== question.mutant && (it.is_offered || it.id === this.first.mutant),
    );
    openMenu(
      press,
      `Rule ${id}`,
      !!question.mutant && element("p", { class: "quiet" }, "One rule is changed at a time."),
      !!question.mutant && entry("Restore all rules", [], () => change(undefined)),
      ...others
        .reverse()
        .map((it) => entry(it.text ? `Instead: ${it.text}` : "Switch it off", [], () => change(it.id))),
      entry("Can it fire at all?", [], () => this.#reach(`rule ${id}`)),
    );
  }

  /** Offers questions about the values in the state, and about rules. @param {Event} press */
  #ask(press) {
    const [{ timeline, algorithm }] = this.player.runs;
    const fields = timeline.changes.flatMap(({ what }) =>
      what.kind === "draw" &&
      what.figure.kind === "field" &&
      what.figure.label.some((it) => typeof it === "number") &&
      what.figure.label.join("").length <= FIELD_MAX &&
      !/[ _]/.test(what.name) &&
      // This field is the bookkeeping of the tallies, and no variable of the rules.
      what.name !== "voters"
        ? what.name
        : [],
    );
    const hasLeader = timeline.changes.some(
      ({ what }) =>
        what.kind === "draw" &&
        what.name === "role" &&
        what.figure.kind === "field" &&
        `${what.figure.label}`.startsWith("Leader"),
    );
    const rules = algorithm.rules.map(([id]) => `rule ${id}`);
    const conditions = [
      ...[...new Set(fields)].flatMap((field) => timeline.values.map((value) => `${field} has ${value}`)),
      ...rules,
    ];
    /** @type {[string, string][]} */
    const parts = conditions.map((condition) => [condition.replace(" has ", " contains the value "), condition]);
    if (hasLeader) parts.unshift(["it is the leader", "role = Leader"]);
    const part = (/** @type {string} */ label) => oneOf(label, parts);
    const who = oneOf("at", [
      ["some process", ""],
      ["two processes", "2: "],
      ["three processes", "3: "],
    ]);
    const form = entry(
      "Is there a run in which",
      [who, part("first"), optional("and later there", part("then")), optional("and at any process", part("also"))],
      (count, first, then, also) => {
        return this.#reach(`${count}${first}${then ? ` then ${then}` : ""}${also ? ` and ${also}` : ""}`);
      },
    );
    form.toggleAttribute("open");
    openMenu(press, "Can this happen?", form);
  }

  /** @param {string} condition */
  #reach(condition) {
    this.#forgetGuess();
    this.#answer({ ...this.#check, require: [`never ${condition}`] });
  }

  #forgetGuess() {
    for (const guess of this.#guesses) guess.checked = false;
  }

  /**
   * The question about all runs of what is on the screen. A counterexample names the one requirement that it was found
   * for, so the requirements are those of the page's own run.
   * @returns {Q.Question}
   */
  get #check() {
    return { ...this.player.runs[0].check, require: this.first.require };
  }

  /** Says what the student is to predict. */
  #pose() {
    const { n, f, protocol, require } = this.#check;
    const target = element("b", {}, require ? oneOfThese(require) : `a requirement of ${protocol}`);
    this.#controls.disabled = this.player.isBusy;
    if (this.player.isBusy) fill(this.#target, "Making the changed run…");
    else if (asksWhetherItCan(this.first)) fill(this.#target, `Is there such a run with n = ${n} and f = ${f}?`);
    else fill(this.#target, `With n = ${n} and f = ${f}, can a run violate `, target, "?");
  }

  /** Asks the check of what is on the screen. If the run there is a counterexample already, it stays. */
  #breakIt() {
    const [check, [{ asked, timeline }]] = [this.#check, this.player.runs];
    // A requirement that the page names is asked about whether or not the protocol promises it.
    const isBroken = timeline.requirements.some((requirement) =>
      check.require
        ? check.require.includes(requirement.name) && isViolated(requirement)
        : requirement.status === "violated" && !requirement.asks_if_reachable,
    );
    // Slides without a program know only the runs of the chapters, and their checks.
    return this.#answer(isBroken && !content.recorded ? asked.question : check);
  }

  /** Shows the verdict of a question, with its counterexample and with what the student has predicted. @param {Q.Question} question */
  async #answer(question) {
    const guess = this.#guesses.find((radio) => radio.checked)?.value;
    const answer = await this.status.call("ask", question);
    if (!answer) return;

    const { outcome, run, known_bug: knownBug } = answer;
    // A run that stays is played to its end, if its scene has stopped before the violation.
    const isInSight = question.method === "run" && this.player.frames[0].violated.length > 0;
    if (run && outcome === "violated" && !isInSight) this.player.show(run);
    this.#forgetGuess();

    const isOfPage = key(question) === key(this.#firstCheck);
    const remarks = [
      isOfPage && outcome === this.challenge?.verdict && ` ${this.challenge.reason}`,
      !!guess &&
        settles(answer, guess) &&
        element("mark", {}, guess === outcome ? "You were right" : "You predicted otherwise"),
      !!knownBug && !asksWhetherItCan(question) && !content.recorded && this.#offer(knownBug),
    ];
    if (outcome === "violated" && asksWhetherItCan(question)) this.status.reached(answer, ...remarks);
    else this.status.verdict(answer, ...remarks);
  }

  /** Returns the button for a counterexample that is known from another question. @param {Q.Question} knownBug */
  #offer(knownBug) {
    const { n, f, require = [] } = knownBug;
    return button(`Show a known run with n = ${n} and f = ${f} that violates ${oneOfThese(require)}`, async () => {
      const answer = await this.status.call("ask", knownBug);
      if (answer?.run && answer.outcome === "violated") this.player.show(answer.run);
      if (answer) this.status.verdict(answer);
    });
  }
}
