// The task of an exercise. The program supplies the text, checks answers and computes the solution.
import { $, button, element, table } from "./dom.js";
import { given } from "./program.js";

const IMPOSSIBLE = "impossible";

export class Task {
  // `lab` holds the page's actions. `exercise` names the exercise and its variant.
  constructor(lab, exercise, task) {
    Object.assign(this, { lab, exercise, task });
    this.result = element("p", { role: "status", class: "result" });
  }

  // What the student would hand in now: the arguments of the run, suspects, or "impossible".
  get answer() {
    if (this.task.seen) {
      return [...$("lesson").querySelectorAll("input:checked")].map((it) => it.value).join(",");
    }
    const run = this.lab.run();
    return run === this.impossibleAt ? IMPOSSIBLE : run?.asked.answer ?? "";
  }

  // Returns the nodes of the task, with the boxes of `answer` ticked.
  nodes(answer = "") {
    const { task } = this;
    const tools = [button(task.seen ? "Check" : "Check this run", () => this.#check(), { class: "main" })];
    if (!task.seen) tools.push(button("It is impossible", () => this.#check(true)));
    tools.push(button("Copy my link", this.lab.share));
    if (!given.sheet) tools.push(button("Show the solution", () => this.solve()));
    const box = (who) => element("label", {}, element("input", {
      type: "checkbox", value: who, checked: answer.split(",").includes(who) && "", change: this.lab.remember,
    }), ` ${who}`);
    const most = task.changes ? `, at most ${task.changes} in all` : "";
    const hint = `Click on the diagram. Allowed changes: ${task.options.join(", ")}${most}.`;
    const how = task.seen
      ? [seen(task), element("p", { class: "tools" }, "Who could have lied?", ...task.suspects.map(box))]
      : [element("p", { class: "quiet" }, hint)];
    const text = element("p", { class: "told" }, task.text);
    return [text, ...how, element("p", { class: "tools" }, ...tools), this.result];
  }

  // Shows the run to begin with, or the run of an earlier `answer`.
  async begin(answer) {
    if (!this.task.run) return;
    await this.lab.start([this.task.run, answer && answer !== IMPOSSIBLE ? answer : {}]);
    if (answer === IMPOSSIBLE) this.impossibleAt = this.lab.run();
  }

  async #check(isImpossible) {
    this.impossibleAt = isImpossible ? this.lab.run() : null;
    this.lab.remember();
    if (given.sheet && (isImpossible || this.task.seen)) {
      return this.#tell("Your answer is in the link. Copy it, and hand it in.", "");
    }
    const exercise = { ...this.exercise, answer: this.answer || "nobody" };
    const { solved, error, text = error } = await this.lab.search({ exercise }, "Checking");
    if (!solved) return this.#tell(`✗ Not yet: ${text}.`, "bad");
    return this.#tell(`✓ Solved: ${text}.\n${this.task.lesson}`, "good");
  }

  async solve() {
    const exercise = { ...this.exercise, solve: true };
    const { text, runs, error } = await this.lab.search({ exercise }, "Solving");
    if (error) return this.#tell(error, "bad");
    if (runs.length > 0) document.body.dataset.mode = "task";
    for (const [index, shown] of runs.entries()) {
      const title = runs.length > 1 ? `solution ${index + 1}` : "solution";
      this.lab.add(shown, { title });
    }
    return this.#tell(`${text}\n${this.task.lesson}`, "good");
  }

  #tell(text, tone) {
    this.result.className = `result ${tone}`;
    this.result.textContent = text.trim();
  }
}

// Builds a table of the messages that the observing processes received, by round and sender.
function seen({ seen: all, by }) {
  const rows = new Map();
  for (const one of all) {
    const key = `${one.round} ${one.from}`;
    if (!rows.has(key)) rows.set(key, { ...one, said: {} });
    rows.get(key).said[one.at] = one.message;
  }
  const sorted = [...rows.values()].sort((a, b) => a.round - b.round || (a.from < b.from ? -1 : 1));
  const head = ["round", "from", ...by.map((who) => `${who} receives`)];
  const body = sorted.map(({ round, from, said }) =>
    element("tr", {}, element("th", { scope: "row" }, String(round)), element("td", {}, from),
      ...by.map((who) => element("td", {}, said[who] ?? "-"))));
  return table("seen", head, body);
}
