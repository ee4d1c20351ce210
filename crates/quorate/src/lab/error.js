// The panel for an erratum: its description, its counterexample, and the repaired protocol.
import { $, button, element } from "./dom.js";
import { errorText } from "./program.js";
import { split } from "./words.js";

const PAGE = "/error.html";

export class PublishedError {
  // `lab` holds the page's actions: start, search, find, add, fill, tell.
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
    const [, ...line] = split(this.case[form]);
    if (line[0] === "run") return this.lab.start(line);
    if (form === "repaired") return this.lab.find(line);
    this.lab.fill(line, true);
    const answer = await this.lab.search([...line, "--html", PAGE, "-q"], "Searching all runs");
    const page = answer.files[PAGE];
    if (!page) return this.lab.tell(errorText(answer), "bad");
    return this.lab.add(page, { title: "as published", isFirst: true });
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
