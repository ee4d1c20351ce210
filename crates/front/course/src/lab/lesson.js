// The course: the cards of its chapters, and the pages of one chapter or exercise. A page is a scene,
// the idea of the proof, a task, or the homework.
import { $, button, element } from "./dom.js";
import { Timeline } from "./moment.js";
import { Network, loadTimers } from "./network.js";
import { given } from "./program.js";
import { Run } from "./run.js";
import { Task } from "./task.js";
import { toHash } from "./link.js";

// Selects what the page shows: "course", "scene", "task", or "" for the tools.
export function setMode(mode) {
  document.body.dataset.mode = mode;
  $("course").hidden = mode !== "course";
  $("lesson").hidden = mode !== "scene" && mode !== "task";
  $("lesson").setAttribute("role", mode === "scene" ? "main" : "region");
}

export function showCourse() {
  setMode("course");
  if ($("cards").children.length > 0) return;
  $("cards").append(...given.course.map((chapter) => {
    const { name, number, title, question, names, story, cover, picture } = chapter;
    const timeline = new Timeline(picture);
    const view = new Network(timeline, { names, isCard: true });
    view.draw(timeline.moment(story[cover].at));
    view.node.setAttribute("aria-hidden", "true");
    return element("li", {}, element("a", { href: `#chapter=${name}` }, view.node,
      element("strong", {}, `${number}. ${title}`), element("span", {}, question)));
  }));
}

export class Lesson {
  // `lab` holds the page's actions: ask, search, add, start, run, share, remember.
  constructor(lab) {
    this.lab = lab;
    this.box = $("lesson");
    this.runs = new Map();
  }

  get isOpen() {
    return !this.box.hidden;
  }

  // The options that the student may add in the current task, or undefined outside of one.
  get allowed() {
    return this.isOpen ? this.task?.task.options : undefined;
  }

  // The link to this page. It has the student's name and answer, which `quorate grade` reads.
  get link() {
    const fields = { ...this.subject, scene: this.at, student: this.student, answer: this.task?.answer };
    const known = Object.entries(fields).filter(([, value]) => value !== undefined && value !== "");
    return `#${known.map(([key, value]) => `${key}=${encodeURIComponent(value)}`).join("&")}`;
  }

  // Opens the page that the fields of a link name. Returns an error text if there is none.
  async open({ chapter, exercise, scene = 0, student, answer }) {
    this.student = given.student ?? student ?? this.student;
    this.subject = chapter ? { chapter } : { exercise };
    this.lesson = given.course.find(({ name }) => name === chapter);
    if (chapter && !this.lesson) return `there is no chapter "${chapter}"`;
    if (!chapter) {
      const said = await this.#posed(exercise);
      if (said.error) return said.error;
      this.lesson = { ...said, exercises: [exercise] };
    }
    const { story, proof, exercises, homework } = this.lesson;
    this.pages = [
      ...story.map((one, at) => () => this.#scene(one, story[at - 1])),
      ...(proof ? [() => this.#proof(proof)] : []),
      ...(given.slides ? [] : exercises).map((name) => (work) => this.#task(name, work)),
      ...(homework ? [() => this.#text("Homework", element("p", { class: "told" }, homework))] : []),
    ];
    await this.#show(Math.min(scene, this.pages.length - 1), answer);
    return undefined;
  }

  close() {
    this.task = undefined;
    setMode("");
  }

  // Goes one page forward or back, also into the next chapter.
  turn(by) {
    const to = this.at + by;
    if (this.pages[to]) return this.#show(to);
    const chapter = given.course[this.lesson.number - 1 + by];
    if (this.subject.exercise) return undefined;
    location.hash = chapter ? `#chapter=${chapter.name}&scene=${by > 0 ? 0 : 99}` : "#chapters";
    return undefined;
  }

  #exercise(name) {
    return { name, text: name === given.exercise ? given.text : undefined, student: this.student || undefined };
  }

  // A sheet that leaves out the exercise's file has only the variant that it was written for.
  #posed(name) {
    return (name === given.exercise && given.posed) || this.lab.ask({ exercise: this.#exercise(name) });
  }

  async #show(at, answer) {
    [this.at, this.task] = [at, undefined];
    const { number, title, question } = this.lesson;
    const isLast = at + 1 === this.pages.length;
    const hadFocus = this.box.contains(document.activeElement);
    const next = button(isLast ? "Next chapter" : "Next", () => this.turn(1), { class: "main" });
    this.body = element("div", { class: "page" });
    this.tools = element("span", { class: "tools extra" });
    const steps = element("p", { class: "tools steps" }, this.tools,
      element("span", { class: "quiet" }, `${at + 1} of ${this.pages.length}`),
      button("Back", () => this.turn(-1), { disabled: at === 0 && "" }), isLast && !number ? "" : next);
    const heading = element("h2", { id: "lesson-title" }, number ? `${number}. ${title}` : title);
    this.box.replaceChildren(element("div", { class: "head" }, heading, element("p", {}, question ?? "")),
      this.body, this.pages.length > 1 ? steps : "");
    setMode("scene");
    scrollTo(0, 0);
    if (hadFocus) next.focus({ preventScroll: true });
    history.replaceState(null, "", this.link);
    const { body } = this;
    await this.pages[at](answer);
    if (body !== this.body) return;
    body.dataset.ready = "";
    history.replaceState(null, "", this.link);
  }

  // Returns the run of a question. Scenes share their runs, so each is made once.
  #run(question) {
    const make = async () => {
      const { shown, error } = await this.lab.ask({ ask: { question } });
      if (error) throw new Error(error);
      return new Timeline(new Run(shown));
    };
    const key = JSON.stringify(question);
    if (!this.runs.has(key)) this.runs.set(key, make());
    return this.runs.get(key);
  }

  async #scene({ text, runs, captions, same_for: same, at, show }, before) {
    const { body, tools, lesson: { names = [] } } = this;
    const stage = element("div", { class: `views of-${runs.length}` });
    body.append(stage, element("p", { class: "told", role: "status" }, text));
    const timelines = await Promise.all(runs.map((question) => this.#run(question)));
    const focus = same ? Number(same.slice(1)) : undefined;
    const views = timelines.map((timeline) => new Network(timeline, { names, show, focus }));
    stage.append(...views.map((view, index) => element("figure", {},
      captions[index] ? element("figcaption", {}, captions[index]) : "", view.node)));
    // A scene goes on from where the one before has stopped, if that showed the same run.
    const goesOn = JSON.stringify(before?.runs) === JSON.stringify(runs);
    const from = goesOn ? timelines[0].moment(before.at) : 0;
    const to = Math.max(...timelines.map((timeline) => timeline.moment(at)));
    const play = () => views.forEach((view) => view.play(from < to ? from : 0, to, timelines[0]));
    play();
    const link = toHash((await this.lab.ask({ read: [runs[0]] })).link, undefined, names);
    tools.append(button("Replay", play), element("a", { href: link, class: "change" }, "Change this run"));
    views.forEach((view, index) => loadTimers(view, runs[index], [from, to], this.lab.quick));
  }

  #text(title, ...nodes) {
    this.body.append(element("div", { class: "prose" }, element("h3", {}, title), ...nodes));
  }

  #proof({ steps, evidence }) {
    const check = ({ command, verdict }) => element("p", { class: "evidence" },
      element("code", {}, `quorate ${command}`), element("b", {}, verdict));
    const items = steps.map((step) => element("li", {}, step));
    this.#text("Why", element("ol", { class: "told" }, ...items), ...evidence.map(check));
  }

  async #task(name, answer) {
    const { body } = this;
    const { task } = await this.#posed(name);
    if (body !== this.body) return;
    if ((task.has_variants || given.sheet) && !given.student) {
      const rename = ({ target }) =>
        this.open({ ...this.subject, scene: this.at, student: target.value.trim() });
      const field = element("input", { type: "text", class: "student", value: this.student, change: rename });
      body.append(element("label", {}, "Your name ", field));
    }
    this.task = new Task(this.lab, this.#exercise(name), task);
    body.append(element("div", { class: "prose" }, element("h3", {}, "Try it"), ...this.task.nodes(answer)));
    if (task.run) setMode("task");
    await this.task.begin(answer);
    if (given.solved) await this.task.solve();
  }
}
