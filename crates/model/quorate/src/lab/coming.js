// What can come next on a network, as the program lists it: each event can be let come first.
import { $, button, element } from "./dom.js";

// How long a step is shown before the program is asked, in milliseconds: who scrolls asks nothing.
const REST = 150;

export class Coming {
  // `choose` is called with an event that is to come next.
  constructor(ask, choose) {
    this.ask = ask;
    this.choose = choose;
    this.box = $("coming");
    this.list = this.box.querySelector("ol");
    this.events = [];
    this.box.addEventListener("toggle", () => this.#load());
  }

  show(run, step) {
    this.box.hidden = !run.inTime;
    const ms = step > 0 ? run.when(step) / (run.header.time?.ticks_per_ms ?? 1) : 0;
    if (run === this.run && ms === this.ms) return;
    [this.run, this.ms, this.events] = [run, ms, []];
    // What could come after another step is no choice any more.
    this.list.replaceChildren();
    clearTimeout(this.waiting);
    this.waiting = setTimeout(() => this.#load(), REST);
  }

  // Lets the event with this number, from 1, come next.
  pick(number) {
    const event = this.events[number - 1];
    if (event) this.choose(event);
  }

  async #load() {
    const { run, ms } = this;
    if (!run?.inTime || !this.box.open) return;
    const answer = await this.ask([...run.words, "--next", `${ms}ms`, "--format", "json"]);
    if (run !== this.run || ms !== this.ms) return;
    this.events = answer.out ? JSON.parse(answer.out).next : [];
    const items = this.events.map((event, index) => {
      const title = `${event.option} ${event.value}`;
      const node = button("", () => this.choose(event), { title });
      const key = element("kbd", {}, index < 9 ? String(index + 1) : "·");
      node.append(key, ` ${run.named(event.text)}`);
      const due = element("span", { class: "quiet" }, ` at ${event.due} ms`);
      return element("li", {}, node, event.due < 1e9 ? due : "");
    });
    const none = "nothing: all has arrived, and no timer runs";
    const nothing = element("li", { class: "quiet" }, none);
    this.list.replaceChildren(...(items.length > 0 ? items : [nothing]));
  }
}
