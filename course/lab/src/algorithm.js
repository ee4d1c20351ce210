// The rules beside a run. The student changes one, predicts, and lets the checker answer.
/** @import { Player } from "./player.js" */
/** @import { Status } from "./search.js" */
import { content } from "./content.js";
import { button, element, fill, reason } from "./dom.js";
import { entry, oneOf, openMenu, optional } from "./menu.js";
import { Stopped } from "./program.js";
import { key } from "./script.js";
import { toneOf } from "./search.js";

/** The time for a question whether something can happen, unless the page has bounded it. */
const BUDGET = "10s";

/** A longer field is a whole part of the protocol, and is not asked about. */
const FIELD_MAX = 24;

/** @param {Q.Question} question */
const asksWhetherItCan = (question) => question.require?.[0]?.startsWith("never ") ?? false;

/** The parts of a question that say who may fail, and how. */
const FAULT_MODEL = /** @type {const} */ (["n", "f", "faults", "links", "max-flips", "lossy-disks"]);

/** Joins names as in "a, b or c". @param {string[]} names */
const oneOfThese = (names) => [names.slice(0, -1).join(", "), names.at(-1)].filter(Boolean).join(" or ");

/** Returns the result of "Break it", and the rest of its sentence. @param {Q.Answer} answer @param {string[]} attacked */
function attack({ outcome, requirements, scope, is_limited: isLimited, run }, attacked) {
  const names = oneOfThese(requirements);
  switch (outcome) {
    case "violated": {
      const violated = run?.timeline.requirements.filter((it) => requirements.includes(it.name)) ?? [];
      const shown = violated.find((it) => it.verdict === "violated");
      const excuse = shown?.excuse ? ", which is not promised here" : "";
      return [
        "It breaks:",
        ` ${shown ? "the run below" : "a run"} violates ${shown?.name ?? requirements[0]}${excuse}.`,
      ];
    }
    case "proved": {
      const open = oneOfThese(attacked.filter((name) => !requirements.includes(name)));
      const rest = open && ` For ${open} there is neither a counterexample nor a proof.`;
      return [isLimited ? "Proved within bounds:" : "Proved:", ` no run violates ${names}, ${scope}.${rest}`];
    }
    case "no-violation":
      return ["Not found:", ` no random run has violated ${names}, but that is no proof.`];
    default:
      return ["Not settled:", " the search has found neither a counterexample nor a proof."];
  }
}

/** Returns the result of "Can this happen?", and the rest of its sentence. @param {Q.Answer} answer */
function reachability(answer) {
  if (answer.outcome === "violated") return ["Yes, it can:", " it happens in the run below."];
  if (answer.outcome === "proved")
    return [answer.is_limited ? "Not within these bounds:" : "No:", ` it happens in no run ${answer.scope}.`];
  return ["Not settled:", " the search has found no such run, but that is no proof."];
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
  /** @type {Q.Question} The model of the page's own run, before the student changes anything. */ #firstCheck;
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
    const isReach = asksWhetherItCan(challenge?.check ?? this.first);
    this.#guesses = ["violated", "proved"].map((value) => element("input", { type: "radio", name: "guess", value }));
    const guesses = (isReach ? ["it can", "it cannot"] : ["it breaks", "it holds"]).map((words, at) =>
      element("label", {}, this.#guesses[at], words),
    );
    const tools =
      !player.task &&
      // Slides without a program have only the answer to the question of their page.
      (!content.recorded || !!challenge) &&
      element(
        "div",
        { class: "ask" },
        !content.recorded && this.#sliders,
        this.#target,
        element("p", { role: "radiogroup", "aria-label": "prediction" }, "I predict:", ...guesses),
        element(
          "p",
          {},
          button(isReach ? "Can this happen?" : "Break it", () => this.#search(), { class: challenge ? "main" : "" }),
          !content.recorded && button(isReach ? "Ask more…" : "Can this happen?", (press) => this.#ask(press)),
        ),
      );
    fill(this.node, element("h2", { title: algorithm.source }, algorithm.name), this.#list, this.#unfold, tools);
    player.addEventListener("change", () => {
      status.clear();
      this.#update();
      this.#pose();
      this.#fold();
    });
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
      !/[ _]/.test(what.name)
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
    const parts = conditions.map((it) => [it, it]);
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
    for (const guess of this.#guesses) guess.checked = false;
    this.#search([`never ${condition}`]);
  }

  /** Returns the question of the page, if it suits the present rules. The bounds for one bug can hide another. */
  get #posed() {
    const [posed, { mutant }] = [this.challenge?.check, this.player.runs[0].check];
    return posed && (asksWhetherItCan(posed) || !mutant || mutant === posed.mutant) ? posed : undefined;
  }

  /** Returns true if the answer to a question of the page would speak of the run on the screen. @param {Q.Question} posed */
  #fits(posed) {
    if (content.recorded) return true;
    const { check } = this.player.runs[0];
    // The inputs and bounds of a page were chosen for its own thresholds, and may hide the effect of others.
    if (key(this.#with(posed).set) !== key(this.#with(posed, posed).set)) return false;
    // Neither a single run nor the bounds for reaching one state say anything about other rules.
    if ((posed.method === "run" || asksWhetherItCan(posed)) && check.mutant !== posed.mutant) return false;
    // A proof without a traitor, for example, must not answer a student who has added one.
    return FAULT_MODEL.every((part) => [this.#firstCheck[part], posed[part]].includes(check[part]));
  }

  /** Returns the requirements that the main button attacks. If there are none, it attacks all that are promised. */
  get #attacked() {
    const [{ check, algorithm }] = this.player.runs;
    const isOfPage = !check.mutant || asksWhetherItCan(this.first);
    return this.#posed?.require ?? (isOfPage ? this.first.require : undefined) ?? algorithm.attacks;
  }

  /** Says what the student is to predict. */
  #pose() {
    const [attacked, [{ algorithm }]] = [this.#attacked, this.player.runs];
    // With another bug, the question may name a requirement that the course has not yet reached.
    // The picture must then say whether its run keeps that requirement.
    const { taught, runs } = this.player;
    if (runs[0].check.mutant !== this.first.mutant && taught)
      this.player.taught = [...new Set([...taught, ...attacked])];

    const target = attacked.length > 0 ? oneOfThese(attacked) : `any requirement of ${algorithm.name}`;
    if (asksWhetherItCan({ ...this.first, require: attacked })) fill(this.#target, "Is there such a run?");
    else fill(this.#target, "Can a run violate ", element("b", {}, target), "?");
  }

  /**
   * Asks the question of the page with the present rules, or else lets the program choose one.
   * @param {string[]} [reach] A question of the student's own, which the bounds of the page do not suit.
   */
  async #search(reach) {
    await this.player.pending.catch(() => {});
    const [{ check, timeline }] = this.player.runs;
    const [ofPage, attacked] = reach ? [undefined, reach] : [this.#posed, this.#attacked];
    const fitting = ofPage && this.#fits(ofPage) ? ofPage : undefined;
    const require = attacked.length > 0 ? attacked : undefined;
    const isReach = asksWhetherItCan({ ...check, require });
    const question = fitting
      ? { ...this.#with(fitting), require }
      : { ...check, require, budget: isReach ? BUDGET : undefined };
    const guess = this.#guesses.find((it) => it.checked)?.value;
    const hasBugAndThreshold = this.#hasBugAndThreshold;

    const answer = await (fitting || isReach ? this.status.call("ask", question) : this.status.call("break", question));
    if (!answer) return;
    const { outcome, run } = answer;
    if (run && outcome === "violated") this.player.show(run);

    const broken = timeline.requirements.find((it) => it.verdict === "violated" && !it.asks_if_reachable);
    const isOverruled = broken && outcome !== "violated" && !isReach;
    if (isOverruled && (attacked.length === 0 || attacked.includes(broken.name))) {
      const words = `The run below violates ${broken.name}, which is beyond what this search has covered.`;
      return this.status.answer("", answer, element("strong", {}, words));
    }

    const [result, sentence] = isReach ? reachability(answer) : attack(answer, attacked);
    // A proof settles a prediction only if it covers all that the page has asked about.
    const isCovered = isReach || attacked.every((name) => answer.requirements.includes(name));
    const isSettled = outcome === "violated" || (outcome === "proved" && isCovered);
    // The bounds of a search may have another group than the screen, for which the student may be right.
    const [, n, f] = answer.scope.match(/\bn = (\d+) and f = (\d+)/)?.map(Number) ?? [];
    const hasOtherSize = n !== timeline.n;
    const hasOtherGroup = hasOtherSize || (outcome === "proved" ? f < Number(check.f) : f > Number(check.f));
    const isGraded = isSettled && (!!fitting || !hasOtherGroup) && !hasBugAndThreshold;
    const isPosed = key(question) === key(this.challenge?.check) && outcome === this.challenge?.verdict;
    this.status.answer(
      isOverruled || (isReach && outcome === "violated") ? "" : toneOf(outcome),
      answer,
      element("strong", {}, result),
      sentence,
      outcome === "proved" && hasOtherSize && ` The proof is for ${n} processes, not the ${timeline.n} below.`,
      outcome === "violated" &&
        hasOtherGroup &&
        ` That run has n = ${n} and f = ${f}, where yours had n = ${timeline.n} and f = ${check.f}.`,
      isOverruled && ` But the run below violates ${broken.name}, which was not the question.`,
      isPosed && ` ${this.challenge?.reason}`,
      isGraded && guess && element("mark", {}, guess === outcome ? "You were right" : "You predicted otherwise"),
    );
    for (const it of this.#guesses) it.checked = false;
  }
}
