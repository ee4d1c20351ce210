// A run: its question, its trace, a description of each event, and its diagram.
import { causes } from "./causes.js";

const SENDS = new Set(["send", "unsent"]);
// Events that continue a step of a timed run. Any other event starts a new step.
const STEP_EFFECTS = new Set([
  "send", "unsent", "store", "choose", "toss", "output", "decide", "expose", "state", "broken",
]);
// Events that are omitted from the description of a step, because the state table shows them.
const UNDESCRIBED = new Set(["state", "choose"]);

export class Run {
  // `names` are display names that replace p0, p1, ...
  constructor({ asked, trace, sentences, picture, style }, names = []) {
    this.header = trace.header;
    this.events = trace.events;
    this.footer = trace.footer;
    this.names = names;
    this.texts = sentences;
    this.namedTexts = sentences.map((text) => this.named(text));
    this.picture = document.createRange().createContextualFragment(picture).querySelector("svg");
    this.style = style;
    this.isTimed = Boolean(this.header.time);
    this.asked = asked;
    this.question = asked.question;
    this.position = new Map(this.events.map((event, at) => [event.i, at]));
    this.steps = this.#steps();
  }

  // Returns the display name of a process.
  name(process) {
    return this.names[process] || `p${process}`;
  }

  named(text) {
    if (this.names.length === 0) return text;
    return text.replace(/\bp(\d+)\b/g, (_, process) => this.name(Number(process)));
  }

  get violated() {
    return this.footer.requirements.filter((one) => one.verdict === "violated");
  }

  // The symbol and the CSS class of the verdict.
  get mark() {
    if (this.violated.length > 0) return ["✗", "bad"];
    return this.footer.verdict === "inconclusive" ? ["?", "quiet"] : ["✓", "good"];
  }

  // Groups events into steps, in which one process either sends, or receives and changes its state.
  #steps() {
    const steps = [];
    let before;
    this.events.forEach((event, at) => {
      const apart = !before || before.process !== event.process || before.round !== event.round ||
        (this.isTimed ? !STEP_EFFECTS.has(event.event) : this.#begins(before, event));
      if (apart) steps.push({ from: at, to: at + 1 });
      else steps.at(-1).to = at + 1;
      before = event;
    });
    return steps;
  }

  #begins(before, event) {
    return event.event !== "state" && SENDS.has(before.event) !== SENDS.has(event.event);
  }

  // Returns the step, counted from 1, that contains the event at index `at`.
  stepOf(at) {
    return this.steps.findIndex((step) => at < step.to) + 1;
  }

  // Returns the first step in which this run differs from `other`, or the last step if none does.
  parts(other) {
    const said = (run, at) =>
      run.namedTexts.slice(run.steps[at]?.from, run.steps[at]?.to ?? 0).join();
    const first = this.steps.findIndex((_, at) => said(this, at) !== said(other, at));
    return first < 0 ? this.steps.length : first + 1;
  }

  // Returns the number of events in the first `step` steps.
  eventsAt(step) {
    return step > 0 ? this.steps[Math.min(step, this.steps.length) - 1].to : 0;
  }

  // Returns the round of a step or, in a timed run, its time in ticks.
  when(step) {
    const event = this.events[this.steps[step - 1].from];
    return this.isTimed ? event.at ?? 0 : event.round;
  }

  whenText(step) {
    const when = this.when(step);
    if (this.isTimed) return this.time(when);
    return when > 0 ? `round ${when}` : "before round 1";
  }

  time(ticks) {
    return `${Number((ticks / this.header.time.ticks_per_ms).toFixed(3))} ms`;
  }

  // Returns the step that ends the next round or instant (`forward`), or the previous one.
  beside(step, forward) {
    const last = this.steps.length;
    const group = forward ? this.when(Math.min(step + 1, last)) : step > 0 && this.when(step);
    let to = step;
    if (forward) while (to < last && this.when(to + 1) === group) to += 1;
    else while (to > 0 && this.when(to) === group) to -= 1;
    return to;
  }

  // Describes a step in one sentence, naming the process once and merging sends of the same
  // message.
  sentence(step) {
    const { from, to } = this.steps[step - 1];
    const name = `p${this.events[from].process} `;
    const parts = [];
    for (let at = from; at < to; at += 1) {
      if (UNDESCRIBED.has(this.events[at].event)) continue;
      const said = parts.length > 0 && this.texts[at].startsWith(name)
        ? this.texts[at].slice(name.length) : this.texts[at];
      const [, start, end] = /^(.*) (?:to|from) (p\d+)$/.exec(said) || [];
      const last = parts.at(-1);
      const same = last && start && last.start.replace(name, "") === start.replace(name, "");
      if (same) last.text += `, ${end}`;
      else parts.push({ text: said, start: start || said });
    }
    const words = parts.map((part) => part.text).join("; ");
    return this.named(words || this.texts[from]);
  }

  // Returns the indices of the events that witness a violation.
  shown(judged) {
    return judged.events.filter((i) => this.position.has(i)).map((i) => this.position.get(i));
  }

  // Returns the step at which the violation of a requirement becomes visible.
  violatedAt(judged) {
    const at = this.shown(judged);
    return at.length > 0 ? this.stepOf(Math.max(...at)) : this.steps.length;
  }

  causes(goals) {
    return causes(this.events, goals, this.isTimed);
  }

  // Selects at most `most` events from a causal past: faults first, then the latest events.
  why(cone, most = 8) {
    const odd = (event) => event.honest !== undefined || event.flipped || event.spontaneous ||
      ["crash", "flip", "flip-record", "unsent", "missed", "pause", "broken"].includes(event.event);
    const all = [...cone].sort((a, b) => a - b);
    const silent = ["state", "choose", "receive"];
    const plain = all.filter((at) => !silent.includes(this.events[at].event));
    const selected = new Set(plain.filter((at) => odd(this.events[at])).slice(0, most - 2));
    for (const at of [...plain].reverse()) if (selected.size < most) selected.add(at);
    return plain.filter((at) => selected.has(at));
  }

  // The input of each process, in the format of `--inputs`.
  get inputs() {
    const plan = this.header.time?.plan?.inputs;
    const given = this.events.filter((event) => event.event === "input");
    const values = plan || given.map((event) => event.value);
    return values.some(Boolean) ? values.join(",") : "";
  }

  // The last decision of each process, or "" if it has none.
  get results() {
    const results = Array(this.header.n).fill("");
    for (const event of this.events) {
      if (event.event === "decide") results[event.process] = event.value;
    }
    return results;
  }
}
