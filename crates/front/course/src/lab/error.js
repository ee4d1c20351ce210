// The panel for an erratum: its description, its counterexample, and the repaired protocol.
import { $, button, element } from "./dom.js";

export class PublishedError {
  // `lab` holds the page's actions: call, start, search, find, add, fill, tell.
  constructor(lab) {
    this.lab = lab;
    this.box = $("error");
  }

  // Opens an entry of `quorate errata` at the case with index `at`.
  async open(entry, at = 0) {
    this.entry = entry;
    this.case = entry.cases[at];
    this.box.hidden = false;
    await this.#show("published");
  }

  close() {
    this.box.hidden = true;
  }

  async #show(form) {
    this.#tell(form);
    this.lab.tell("");
    const question = this.case.questions[form];
    if (question.method === "run") return this.lab.start([question]);
    if (form === "repaired") return this.lab.find([question]);
    this.lab.fill(await this.lab.call({ read: [question] }), true);
    const { shown, error } = await this.lab.search({ ask: { question } }, "Searching all runs");
    if (!shown) return this.lab.tell(error ?? "No violation was found.", "bad");
    return this.lab.add(shown, { title: "as published", isFirst: true });
  }

  #tell(form) {
    const { title, year, story, cases } = this.entry;
    const parts = [["Published", story.published], ["Flaw", story.flaw], ["Repair", story.repair]];
    const lines = parts.flatMap(([name, text]) =>
      [element("dt", {}, name), element("dd", {}, text)]);
    const forms = [["published", "As published"], ["repaired", "As repaired"]].map(([id, text]) =>
      button(text, () => this.#show(id), { "aria-pressed": String(id === form) }));
    const tools = element("p", { class: "tools" }, ...forms);
    if (cases.length > 1) {
      const options = cases.map(({ name }, index) =>
        element("option", { value: index, selected: name === this.case.name && "" }, name));
      const choose = (event) => this.open(this.entry, Number(event.target.value));
      tools.append(element("label", {}, "wrong rule ",
        element("select", { change: choose }, ...options)));
    }
    const close = button("×", () => this.close(), { class: "close", "aria-label": "close" });
    const heading = element("h2", { id: "error-title" }, `${title} (${year})`);
    this.box.replaceChildren(close, heading, element("dl", {}, ...lines), tools);
  }
}
