// The menu that injects a fault at a mark of the diagram, or at the current step.
import { $, button, element } from "./dom.js";
import { changed, kindOf, messageFaults, processFaults } from "./changes.js";

export class Menu {
  // `ask` calls the program. `change` makes the run of another question, and returns any error.
  // `allowed` returns the kinds of events that the current exercise allows, if there is one.
  constructor(ask, change, allowed) {
    this.allowed = allowed;
    this.ask = ask;
    this.change = change;
    this.node = $("menu");
    document.addEventListener("pointerdown", (press) => {
      if (!this.node.hidden && !press.composedPath().includes(this.node)) this.close();
    });
  }

  get isOpen() {
    return !this.node.hidden;
  }

  close() {
    this.node.hidden = true;
    this.before?.focus({ preventScroll: true });
  }

  // Opens the menu at `place`, a point on the screen, or by default in the middle of the diagram.
  open(run, events, isMessage, place) {
    this.run = run;
    this.before = document.activeElement;
    const sent = events.filter((at) => ["send", "unsent"].includes(run.events[at].event));
    const parts = (isMessage ? sent.slice(0, 1) : sent).map((at) => this.#message(at, isMessage));
    if (!isMessage) parts.unshift(this.#choices(processFaults(run, events[0])));
    const name = isMessage ? run.namedTexts[sent[0]] : run.name(run.events[events[0]].process);
    const close = button("×", () => this.close(), { class: "close", "aria-label": "close" });
    this.error = element("p", { role: "alert", class: "lies" });
    this.node.replaceChildren(close, element("h2", {}, name), ...parts, this.error);
    this.node.hidden = false;
    this.#put(place);
    this.node.querySelector(".choices button, summary")?.focus({ preventScroll: true });
  }

  // Renders the faults for one message, in a collapsed section if the step has several.
  #message(at, isAlone) {
    const choices = this.#choices(messageFaults(this.run, at));
    if (isAlone) return choices;
    const text = this.run.named(this.run.texts[at].replace(/^p\d+ /, ""));
    return element("details", {}, element("summary", {}, text), choices);
  }

  #choices(changes) {
    const box = element("div", { class: "choices" });
    const allowed = this.allowed();
    const isAllowed = ({ events }) => !allowed || allowed.includes(kindOf(events[0]));
    // Only an exercise about disks has use for a crash that loses writes.
    const offered = changes.filter((one) => isAllowed(one) && (allowed || !one.isLossy));
    if (offered.length === 0) box.append("Nothing here may be changed in this exercise.");
    for (const change of offered) {
      const isLie = change.truth !== undefined;
      const act = isLie
        ? (press) => this.#lie(change, press.target)
        : () => this.#make(change.events, change.label);
      const label = this.run.named(change.label);
      box.append(button(isLie ? `${label}…` : label, act));
    }
    return box;
  }

  // Offers the possible lies.
  async #lie(change, pressed) {
    const { message } = change.events[0].lie;
    const said = await this.ask({ lies: { question: this.run.question, message } });
    if (said.error) return this.#complain(said.error);
    const box = element("div", { class: "choices lie" });
    for (const word of ["", ...said.filter((one) => one !== change.truth)]) {
      const label = word ? `says ${word}` : "says nothing";
      const lie = { message, content: word ? { label: word } : "silence" };
      box.append(button(label, () => this.#make([{ lie }], `${change.label}: ${label}`)));
    }
    pressed.replaceWith(box);
    box.querySelector("button").focus({ preventScroll: true });
  }

  async #make(events, title) {
    const error = await this.change(changed(this.run.question, events), title);
    if (error) this.#complain(error);
    else this.close();
  }

  #complain(text) {
    this.error.textContent = `Not possible here: ${text}`;
  }

  #put(place) {
    const { width, height } = this.node.getBoundingClientRect();
    const frame = $("picture").getBoundingClientRect();
    const [x, y] = place || [frame.left + frame.width / 2 - width / 2, frame.top + 40];
    const within = (at, size, room) => Math.max(8, Math.min(at, room - size - 8));
    this.node.style.left = `${within(x + 8, width, innerWidth)}px`;
    this.node.style.top = `${within(y + 8, height, innerHeight)}px`;
  }
}
