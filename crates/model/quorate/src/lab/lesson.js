// The exercise panel: a story of a few scenes, followed by a task. The program supplies the text,
// checks answers and computes the solution.
import { $, button, element, table } from "./dom.js";
import { errorText } from "./program.js";
import { join } from "./words.js";

export class Lesson {
  // `lab` holds the page's actions: ask, search, make, add, start, run.
  constructor(lab) {
    this.lab = lab;
    this.box = $("lesson");
  }

  get isOpen() {
    return !this.box.hidden;
  }

  get link() {
    return `#exercise=${encodeURIComponent(this.name)}&scene=${this.at}`;
  }

  // Opens an exercise by its name, at one of its scenes; the last one is the task.
  async open(name, at = 0) {
    const answer = await this.lab.ask(["exercise", name, "--format", "json"]);
    if (!answer.out) return errorText(answer);
    this.name = name;
    this.exercise = JSON.parse(answer.out);
    await this.#show(Math.min(at, this.exercise.story.length));
    return undefined;
  }

  close() {
    this.box.hidden = true;
    document.body.classList.remove("exercise", "hidden-run");
  }

  async #show(at) {
    const { title, story, task } = this.exercise;
    this.at = at;
    const scene = story[at];
    const count = `${at + 1} of ${story.length + 1}`;
    const go = (to, text, more) => button(text, () => this.#show(to), more);
    const steps = element("span", { class: "tools" });
    if (story.length > 0) steps.append(element("span", { class: "quiet" }, count));
    if (at > 0) steps.append(go(at - 1, "Back"));
    const next = at + 1 < story.length ? "Next" : "Try it";
    if (scene) steps.append(go(at + 1, next, { class: "main" }));
    const close = button("×", () => this.close(), { class: "close", "aria-label": "close" });
    const heading = element("h2", { id: "lesson-title" }, title);
    this.result = element("p", { role: "status", class: "result" });
    const text = element("p", { class: "told" }, (scene ?? task).text);
    const more = scene ? "" : this.#task(task);
    this.box.replaceChildren(close, heading, text, more, this.result, steps);
    this.box.hidden = false;
    document.body.classList.toggle("exercise", !scene);
    document.body.classList.toggle("hidden-run", !scene && Boolean(task.seen));
    const run = scene ? scene.run : task.run;
    if (run) await this.lab.start(["run", ...run], { until: scene?.at });
    else history.replaceState(null, "", this.link);
  }

  #task(task) {
    const check = (answer) => () => this.#check(answer());
    const made = () => join(this.lab.run().words.slice(1));
    const solve = button("Show the solution", () => this.solve());
    if (task.seen) {
      const named = () => [...this.box.querySelectorAll("input:checked")].map((it) => it.value);
      const boxes = task.suspects.map((who) =>
        element("label", {}, element("input", { type: "checkbox", value: who }), ` ${who}`));
      const ready = button("Check", check(() => named().join(",") || "nobody"), { class: "main" });
      return element("div", {}, seen(task), element("p", { class: "tools" },
        element("span", {}, "Who could have lied?"), ...boxes, ready, solve));
    }
    const most = task.changes ? `At most ${task.changes} of them` : "Any number of them";
    const options = task.options.map((one) => `--${one}`).join(", ");
    const changes = `You may make these changes: ${options}. ${most}.`;
    const may = element("p", { class: "quiet" }, changes);
    return element("div", {}, may, element("p", { class: "tools" },
      button("Check this run", check(made), { class: "main" }),
      button("It is impossible", check(() => "impossible")), solve));
  }

  async #check(answer) {
    const words = ["exercise", this.name, "--answer", answer, "--format", "json"];
    const said = await this.lab.search(words, "Checking");
    const { solved, text } = said.out ? JSON.parse(said.out) : { text: errorText(said) };
    const learnt = solved ? `\n${this.exercise.task.lesson}` : "";
    this.#tell(`${solved ? "✓ Solved" : "✗ Not yet"}: ${text}.${learnt}`, solved);
  }

  async solve() {
    const words = ["exercise", this.name, "--solution", "--format", "json"];
    const said = await this.lab.search(words, "Solving");
    if (!said.out) return this.#tell(errorText(said), false);
    const { text, runs } = JSON.parse(said.out);
    document.body.classList.remove("hidden-run");
    for (const [index, { run, scenario, page }] of runs.entries()) {
      const title = runs.length > 1 ? `solution ${index + 1}` : "solution";
      if (page) {
        this.lab.add(page, { title });
        continue;
      }
      const line = scenario ? ["run", "/solution.toml"] : run;
      const files = scenario ? { "/solution.toml": scenario } : {};
      await this.lab.make(line, { title, files });
    }
    return this.#tell(`${text}\n${this.exercise.task.lesson}`, true);
  }

  #tell(text, isGood) {
    this.result.className = `result ${isGood ? "good" : "bad"}`;
    this.result.textContent = text;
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
