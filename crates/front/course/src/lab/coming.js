// Lists the events that can happen next in a timed run, and lets the user schedule one first.
import { $, button, element } from "./dom.js";

// The debounce delay in ms before the program is queried, so that scrolling sends no queries.
const DEBOUNCE_MS = 150;

export class NextEvents {
  // `choose` is called with the event that the user schedules next.
  constructor(ask, choose) {
    this.ask = ask;
    this.choose = choose;
    this.box = $("coming");
    this.list = this.box.querySelector("ol");
    this.events = [];
    this.box.addEventListener("toggle", () => this.#load());
  }

  show(run, step) {
    this.box.hidden = !run.isTimed;
    const at = step > 0 ? run.when(step) : 0;
    if (run === this.run && at === this.at) return;
    [this.run, this.at, this.events] = [run, at, []];
    // The events listed for the previous step are stale.
    this.list.replaceChildren();
    clearTimeout(this.waiting);
    this.waiting = setTimeout(() => this.#load(), DEBOUNCE_MS);
  }

  // Schedules the listed event with this number, counted from 1.
  pick(number) {
    const event = this.events[number - 1];
    if (event) this.choose(event);
  }

  async #load() {
    const { run, at } = this;
    if (!run?.isTimed || !this.box.open) return;
    const answer = await this.ask({ pending: { question: run.question, at } });
    if (run !== this.run || at !== this.at) return;
    this.events = answer.error ? [] : answer;
    const items = this.events.map((event, index) => {
      const node = button("", () => this.choose(event));
      const key = element("kbd", {}, index < 9 ? String(index + 1) : "·");
      node.append(key, ` ${run.named(event.text)}`);
      const due = element("span", { class: "quiet" }, ` at ${run.time(event.due)}`);
      return element("li", {}, node, event.due < 1e12 ? due : "");
    });
    const none = "nothing: no message is in flight, and no timer is set";
    const nothing = element("li", { class: "quiet" }, none);
    this.list.replaceChildren(...(items.length > 0 ? items : [nothing]));
  }
}
