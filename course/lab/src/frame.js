// A run at one moment: a time in ticks, or a number of rounds. It may lie between two events.
import { isViolated } from "./statuses.js";
/** @import { Box } from "./svg.js" */
import { LINE, centred, flow, moved, paragraph, tag, text } from "./svg.js";

export const TICKS_PER_MS = 1000;
/** From this many ticks on, a time stands for "never". */
export const NEVER = 1e12;

/** The outline of each value, so that colour is not the only sign. */
const SHAPES = [
  "M0-11a11 11 0 0 0 0 22a11 11 0 0 0 0-22",
  "M-10-10h20v20h-20z",
  "M0-13l12 13l-12 13l-12-13z",
  "M-6-10h12l6 10l-6 10h-12l-6-10z",
];

/** Returns the moments at which something happens, in order. @param {Q.Timeline} run @param {number[]} more */
export function moments({ changes, transfers }, ...more) {
  const all = [0, ...more, ...changes.map((it) => it.at), ...transfers.flatMap((it) => [it.sent, it.ended ?? 0])];
  return [...new Set(all)].sort((a, b) => a - b);
}

/** Gives the processes in a text their names. @param {string} words @param {string[]} names */
export const named = (words, names) => words.replace(/\bp(\d+)\b/g, (all, id) => names[id] ?? all);

/** The name of a block: its view, and the start of its hash. */
export const BLOCK = /\b\d+#[\da-f]{4}\b/g;
/** @type {WeakMap<Q.Timeline, string[]>} The blocks of each run, in the order in which they are first sent. */
const blocks = new WeakMap();

/** Names the first 26 blocks of a run A, B, C and so on. @param {string} words @param {Q.Timeline} run */
export const lettered = (words, run) =>
  words.replace(BLOCK, (name) => {
    if (!blocks.has(run))
      blocks.set(run, [...new Set(run.transfers.flatMap((it) => `${it.label}`.match(BLOCK) ?? []))]);
    const at = blocks.get(run)?.indexOf(name) ?? -1;
    return at >= 0 && at < 26 ? String.fromCharCode(65 + at) : name;
  });

/** What one process knows. */
export class Process {
  /** @type {"" | "crashed" | "restarted"} */ status = "";
  /** @type {Q.Span[] | undefined} */ input;
  /** @type {Q.Span[][]} */ decisions = [];
  /** @type {Q.Span[][]} */ outputs = [];
  /** @type {Map<string, Q.Figure & { since: number }>} */ figures = new Map();
  /** @type {Map<string, Q.Span[]>} */ fields = new Map();
  /** @type {Map<string, Q.Span[]>} What its protocol draws on request. */ extras = new Map();
  /** @type {Q.Span[][]} The entries that its log has lost last. */ dropped = [];
  /** @type {{ options: number, chosen: number, at: number }[]} */ choices = [];
  /** @type {Set<string>} What has happened to it. */ notes = new Set();
  /** @type {Map<string, number>} When each timer has last fired. */ timeouts = new Map();
  /** @type {boolean | undefined} Whether a flipped bit has changed its state. */ isDamaged;
  wasCutOff = false;
  pausedUntil = 0;
  /** When a rule has last fired at it. */
  active = 0;

  /** @param {number} id @param {boolean} isTraitor */
  constructor(id, isTraitor) {
    this.id = id;
    this.isTraitor = isTraitor;
  }

  get timers() {
    return [...this.figures].flatMap(([name, it]) =>
      it.kind === "timer" && this.status !== "crashed" ? [{ name, ...it }] : [],
    );
  }

  get leads() {
    return [...this.figures.values()].some((it) => it.kind === "role" && it.leads);
  }

  /** @param {Q.Change} change */
  apply({ at, what }) {
    switch (what.kind) {
      case "input":
        return (this.input = what.label);
      case "decide":
        return this.isTraitor || `${this.decisions.at(-1)}` === `${what.label}` || this.decisions.push(what.label);
      case "output":
        return this.outputs.push(what.label);
      case "crash":
        if (what.forgotten > 0)
          this.notes.add(`its disk has lost ${what.forgotten} ${what.forgotten === 1 ? "write" : "writes"}`);
        return (this.status = "crashed");
      case "restart":
        this.figures.clear();
        return (this.status = "restarted");
      case "pause":
        return (this.pausedUntil = what.until);
      case "clock-step":
        return this.figures.forEach((it) => it.kind === "timer" && (it.due -= what.ticks));
      case "timeout":
        return this.timeouts.set(`timer ${what.timer}`, at);
      case "flip":
        return (this.isDamaged ||= what.changed);
      case "expose":
        return this.notes.add(`has proof that p${what.liar} lied`);
      case "choose":
        return this.choices.push({ ...what, at });
      case "draw":
        return this.#draw(what.name, what.figure, at);
      case "rules":
        return (this.active = at);
    }
  }

  /** @param {string} name @param {Q.Figure} figure @param {number} since */
  #draw(name, figure, since) {
    if (figure.kind === "field") return this.fields.set(name, figure.label);
    // A text whose name is in parentheses is shown like a field: only where a scene asks for it.
    const [, optional] = /^\((.*)\)$/.exec(name) ?? [];
    if (optional)
      return figure.kind === "text" ? this.extras.set(optional, figure.label) : this.extras.delete(optional);
    const old = this.figures.get(name);
    if (old?.kind === "log" && figure.kind === "log" && figure.entries.length > 0) {
      const kept = new Set(figure.entries.map(String));
      const dropped = old.entries.slice(old.committed).filter((it) => !kept.has(`${it}`));
      if (dropped.length > 0) this.dropped = dropped;
    }
    return this.figures.set(name, { ...figure, since });
  }
}

export class Frame {
  /** @type {Set<string>} The links that are cut, as "from,to". */ cuts = new Set();
  /** @type {Map<string, { at: number, by: Set<number> }>} The last firing of each rule. */ fired = new Map();

  /**
   * @param {Q.Timeline} run @param {number} moment @param {string[]} names
   * @param {boolean} isGeneric Leaves out all that depends on the algorithm, except its messages.
   */
  constructor(run, moment, names, isGeneric = false) {
    this.run = run;
    this.moment = moment;
    this.names = names;
    this.processes = Array.from({ length: run.n }, (_, id) => new Process(id, run.traitors.includes(id)));
    this.changes = run.changes.filter(
      (it) => it.at <= moment && (!isGeneric || ["input", "crash"].includes(it.what.kind)),
    );
    for (const change of this.changes) this.#apply(change);
    this.transfers = run.transfers.flatMap((it, index) => {
      const fate = it.ended !== null && it.ended <= moment ? it.fate : /** @type {const} */ ("moving");
      const hasLeft = run.timed ? it.sent <= moment : it.sent < moment;
      return hasLeft && (fate !== "moving" || it.fate !== "unsent") ? [{ ...it, index, fate }] : [];
    });
    /** The values that are chosen by now, if the protocol has votes. */
    this.chosen = isGeneric ? undefined : run.chosen?.filter((it) => it.at <= moment);
    const isOver = run.changes.every((it) => it.at <= moment);
    /** A requirement is judged on the whole run, so only the end shows it. */
    this.requirements = isOver && !isGeneric ? run.requirements : [];
    /** Those that the protocol promises come first. */
    this.violated = this.requirements
      .filter(isViolated)
      .sort((a, b) => Number(b.status === "violated") - Number(a.status === "violated"));
    /** Whether what is violated is only the claim that something never happens. */
    this.isReached = this.violated[0]?.asks_if_reachable ?? false;
    this.witnesses = this.violated[0]?.witnesses ?? [];
  }

  /** @param {Q.Change} change */
  #apply(change) {
    const { at, process, what } = change;
    this.processes[process].apply(change);
    if (what.kind === "links") {
      for (const from of what.from) for (const to of what.to) this.cuts[what.cut ? "add" : "delete"](`${from},${to}`);
      for (const it of this.processes) it.wasCutOff ||= this.isCutOff(it.id);
    } else if (what.kind === "rules" && !this.processes[process].isTraitor) {
      for (const id of what.ids) {
        const last = this.fired.get(id);
        this.fired.set(id, { at, by: (last?.at === at ? last.by : new Set()).add(process) });
      }
    }
  }

  /** @param {number} id */
  isCutOff(id) {
    const isApart = (/** @type {Process} */ it) =>
      it.id === id || (this.cuts.has(`${it.id},${id}`) && this.cuts.has(`${id},${it.id}`));
    return this.run.n > 2 && this.processes.every(isApart);
  }

  /** @param {number} id */
  name(id) {
    return this.names[id] ?? `p${id}`;
  }

  when(moment = this.moment) {
    if (this.run.timed) return `${Math.round(moment) / TICKS_PER_MS} ms`;
    return moment > 0 ? `round ${Math.ceil(moment)}` : "start";
  }

  /** Gives the processes in a text of the run their names, unless the program has. @param {string} words */
  named(words) {
    return lettered(this.run.has_names ? words : named(words, this.names), this.run);
  }

  /** Returns a label as plain text. @param {Q.Span[]} label */
  words(label) {
    return label.map((it) => (typeof it === "string" ? this.named(it) : (this.run.values[it] ?? it))).join("");
  }

  /** Returns true if a message has this entry of a scene's `messages`. @param {Q.Transfer | Transfer} transfer @param {string} start */
  matches(transfer, start) {
    return start === "(lies)" ? transfer.lie : this.words(transfer.label).startsWith(start);
  }

  /** Draws a value in its colour and shape. If it is brief, it has only its initial. @param {number} value @returns {Box} */
  value(value, isBrief = false) {
    const [name, colour] = [this.words([value]), `v${value % SHAPES.length}`];
    const shape = { d: SHAPES[value % SHAPES.length], class: colour };
    const isUnique = this.run.values.filter((it) => it[0] === name[0]).length === 1;
    if (name.length === 1 || (isBrief && isUnique)) {
      const initial = centred({ x: 0, y: 0 }, text(name[0], "ground bold"));
      return { width: 24, height: LINE, svg: moved(12, LINE / 2, tag("path", shape) + initial) };
    }
    const svg = moved(7, LINE / 2, tag("path", { ...shape, transform: "scale(.6)" }));
    return flow([{ width: 14, height: LINE, svg }, text(name, `${colour} bold`)], 3);
  }

  /** Draws a label, in lines of at most this width. @param {Q.Span[]} label */
  label(label, most = Infinity, style = "") {
    const isBrief = label.filter((it) => typeof it === "number").length > 3;
    const draw = (/** @type {Q.Span} */ it) =>
      typeof it === "number" ? this.value(it, isBrief) : paragraph(this.words([it]), most, style);
    return flow(label.map(draw), 0, most, 0);
  }
}

/** @typedef {Frame["transfers"][number]} Transfer */
