// One run as the program wrote it: its trace, each event in words, and its picture.
import { causes } from "./causes.js";
import { split } from "./words.js";

const SPEAKS = new Set(["send", "unsent"]);
// What a process does in a step of a run in time; anything else begins one.
const DOINGS = new Set([
  "send", "unsent", "store", "choose", "toss", "output", "decide", "expose", "state", "broken",
]);
// What is left out of a sentence: the table has it.
const SILENT = new Set(["state", "choose"]);

export class Run {
  // `names` stand in the place of p0, p1, ...
  constructor(html, names = []) {
    const page = new DOMParser().parseFromString(html, "text/html");
    const { trace, words } = JSON.parse(page.getElementById("data").textContent);
    this.header = trace.header;
    this.events = trace.events;
    this.closing = trace.closing;
    this.names = names;
    this.told = words;
    this.says = words.map((text) => this.named(text));
    this.picture = page.getElementById("picture");
    this.style = page.querySelector("style").textContent;
    this.inTime = Boolean(this.header.time);
    this.words = split(this.header.reproduce).slice(1);
    this.position = new Map(this.events.map((event, at) => [event.i, at]));
    this.steps = this.#steps();
  }

  // The name of a process, and a text with the names of processes in it.
  name(process) {
    return this.names[process] || `p${process}`;
  }

  named(text) {
    if (this.names.length === 0) return text;
    return text.replace(/\bp(\d+)\b/g, (_, process) => this.name(Number(process)));
  }

  get violated() {
    return this.closing.requirements.filter((one) => one.verdict === "violated");
  }

  // The sign of the verdict, and its class.
  get mark() {
    if (this.violated.length > 0) return ["✗", "bad"];
    return this.closing.verdict === "inconclusive" ? ["?", "quiet"] : ["✓", "good"];
  }

  // A step is what one process does at once: it sends, or it receives and changes its state.
  #steps() {
    const steps = [];
    let before;
    this.events.forEach((event, at) => {
      const apart = !before || before.process !== event.process || before.round !== event.round ||
        (this.inTime ? !DOINGS.has(event.event) : this.#begins(before, event));
      if (apart) steps.push({ from: at, to: at + 1 });
      else steps.at(-1).to = at + 1;
      before = event;
    });
    return steps;
  }

  #begins(before, event) {
    return event.event !== "state" && SPEAKS.has(before.event) !== SPEAKS.has(event.event);
  }

  // The number of steps after which an event has happened.
  stepOf(at) {
    return this.steps.findIndex((step) => at < step.to) + 1;
  }

  // The number of steps after which this run differs from another: there the eye should be.
  parts(other) {
    const said = (run, at) => run.says.slice(run.steps[at]?.from, run.steps[at]?.to ?? 0).join();
    const first = this.steps.findIndex((_, at) => said(this, at) !== said(other, at));
    return first < 0 ? this.steps.length : first + 1;
  }

  // The number of steps up to a round or a number of milliseconds; all if neither is given.
  until(moment) {
    if (moment === undefined || moment === null) return this.steps.length;
    const last = moment * (this.inTime ? this.header.time.ticks_per_ms : 1);
    let step = 0;
    while (step < this.steps.length && this.when(step + 1) <= last) step += 1;
    return step;
  }

  // The number of events after some steps.
  eventsAt(step) {
    return step > 0 ? this.steps[Math.min(step, this.steps.length) - 1].to : 0;
  }

  // The round, or the moment, in which a step is.
  when(step) {
    const event = this.events[this.steps[step - 1].from];
    return this.inTime ? event.at ?? 0 : event.round;
  }

  whenSaid(step) {
    const when = this.when(step);
    if (this.inTime) return this.time(when);
    return when > 0 ? `round ${when}` : "before round 1";
  }

  time(ticks) {
    return `${Number((ticks / this.header.time.ticks_per_ms).toFixed(3))} ms`;
  }

  // The first step of the next round or moment, or the last of the one before.
  beside(step, forward) {
    const last = this.steps.length;
    const group = forward ? this.when(Math.min(step + 1, last)) : step > 0 && this.when(step);
    let to = step;
    if (forward) while (to < last && this.when(to + 1) === group) to += 1;
    else while (to > 0 && this.when(to) === group) to -= 1;
    return to;
  }

  // A step in one sentence: the process is named once, and so is what it sends to several.
  sentence(step) {
    const { from, to } = this.steps[step - 1];
    const name = `p${this.events[from].process} `;
    const parts = [];
    for (let at = from; at < to; at += 1) {
      if (SILENT.has(this.events[at].event)) continue;
      const said = parts.length > 0 && this.told[at].startsWith(name)
        ? this.told[at].slice(name.length) : this.told[at];
      const [, start, end] = /^(.*) (?:to|from) (p\d+)$/.exec(said) || [];
      const last = parts.at(-1);
      const same = last && start && last.start.replace(name, "") === start.replace(name, "");
      if (same) last.text += `, ${end}`;
      else parts.push({ text: said, start: start || said });
    }
    const words = parts.map((part) => part.text).join("; ");
    return this.named(words || this.told[from]);
  }

  // The positions of the events that show a violation.
  shown(judged) {
    return judged.events.filter((i) => this.position.has(i)).map((i) => this.position.get(i));
  }

  // The step at which a requirement is seen to be violated.
  brokenAt(judged) {
    const at = this.shown(judged);
    return at.length > 0 ? this.stepOf(Math.max(...at)) : this.steps.length;
  }

  causes(goals) {
    return causes(this.events, goals, this.inTime);
  }

  // The causes in a few lines: faults first to be kept, then what came last.
  why(cone, most = 8) {
    const odd = (event) => event.should !== undefined || event.flipped || event.unasked ||
      ["crash", "flip", "flip-record", "unsent", "missed", "pause", "broken"].includes(event.event);
    const all = [...cone].sort((a, b) => a - b);
    const silent = ["state", "choose", "receive"];
    const plain = all.filter((at) => !silent.includes(this.events[at].event));
    const told = new Set(plain.filter((at) => odd(this.events[at])).slice(0, most - 2));
    for (const at of [...plain].reverse()) if (told.size < most) told.add(at);
    return plain.filter((at) => told.has(at));
  }

  // The value that each process was given, as the program takes them.
  get inputs() {
    const plan = this.header.time?.plan?.inputs;
    const given = this.events.filter((event) => event.event === "input");
    const values = plan || given.map((event) => event.value);
    return values.some(Boolean) ? values.join(",") : "";
  }

  // What each process decided, or delivered last.
  get results() {
    const results = Array(this.header.n).fill("");
    for (const event of this.events) {
      if (event.event === "decide") results[event.process] = event.value;
    }
    return results;
  }
}
