// The task of an exercise. The program poses it, checks answers, and solves it.
import { content, start } from "./content.js";
import { button, element } from "./dom.js";
import { Frame, named } from "./frame.js";
import { toHash } from "./link.js";
import { picture } from "./picture.js";
import { Player, room } from "./player.js";
import { program, runOf } from "./program.js";
import { Status } from "./search.js";
import { copyLink } from "./share.js";
import { stage } from "./stage.js";
import { root } from "./svg.js";

const IMPOSSIBLE = "impossible";
const isSheet = content.audience === "student";

/** @param {string} name @param {string | null} student @returns {Q.Assignment} */
export const assignment = (name, student) => ({ name, student, text: name === start.exercise ? content.text : null });

/** A sheet without the exercise's file has only the variant that it was written for. @param {Q.Assignment} it */
export const pose = async (it) => (it.name === start.exercise && content.posed) || program.call("pose", it);

export class Task {
  /** @type {Player | undefined} */ #player;
  /** What the student would hand in: the options of a run, the suspects, or "impossible". */
  #answer = "";
  /** @type {Q.Run | undefined} The run of "Show the solution", for which the student earns no praise. */ #solution;

  /**
   * @param {HTMLElement} page @param {Q.Assignment} assigned @param {Q.PosedTask} task @param {string[]} names
   * @param {(answer: string) => void} keep Writes an answer into the link.
   * @param {Q.Chapter} [next] The chapter to go on with, once the task is solved.
   */
  constructor(page, assigned, task, names, keep, next) {
    this.next = next;
    this.page = page;
    this.assigned = assigned;
    this.task = task;
    this.names = names;
    this.keep = (/** @type {string} */ answer) => keep((this.#answer = answer));
    this.status = new Status(names);
  }

  /** Shows the task, with an earlier answer. */
  async open(answer = "") {
    const { page, task, names, status } = this;
    const boxes = task.suspects.map((id) =>
      element("input", {
        type: "checkbox",
        value: `p${id}`,
        checked: answer.split(",").includes(`p${id}`),
        change: () => {
          status.clear();
          this.keep(
            boxes
              .filter((it) => it.checked)
              .map((it) => it.value)
              .join(),
          );
        },
      }),
    );
    const most = task.changes ? `, at most ${task.changes} in all` : "";
    page.append(
      element("p", { class: "told" }, named(task.text, names)),
      element(
        "p",
        { class: "tools" },
        ...boxes.map((box) => element("label", {}, box, named(box.value, names))),
        button("Check", () => this.#check(task.run ? this.#player?.runs[0].asked.answer : this.#answer), {
          class: "main",
        }),
        task.run && button("It is impossible", () => this.#check(IMPOSSIBLE)),
        button("Copy my link", () => this.#copy()),
        !isSheet && button("Show the solution", () => this.#solve()),
        task.run &&
          element("span", { class: "quiet" }, `Click in the picture. Allowed: ${task.options.join(", ")}${most}.`),
      ),
      status.node,
    );
    if (task.run) await this.#play(task.run, answer);
    if (task.seen) this.#showSeen(task.seen);
    this.keep(answer);
    if (answer === IMPOSSIBLE) status.tell("", "Your answer so far: it is impossible.");
    if (content.audience === "teacher") await this.#solve();
  }

  /** @param {Q.Question} question @param {string} answer */
  async #play(question, answer) {
    const run = await runOf(question);
    // A run in time may be long, and what matters is near its start.
    const player = (this.#player = new Player([run], this.names, run.timeline.timed ? { at: 5 } : {}, this.task));
    stage(this.page, player, this.status, Infinity);
    player.addEventListener("change", () => {
      this.keep(player.runs[0].asked.answer);
      this.#notice(player.runs[0]);
    });
    if (answer && answer !== IMPOSSIBLE)
      await player.change((await program.call("read", [question, answer, { method: "run" }])).question);
  }

  /** Tells at once if a changed run solves the task. Other runs wait for "Check". @param {Q.Run} run */
  async #notice(run) {
    if (run === this.#solution) return;
    const grade = await program.call("grade", [this.assigned, run.asked.answer]).catch(() => undefined);
    if (grade?.solved && this.#player?.runs[0] === run) this.#praise(grade);
  }

  /** @param {Q.Grade} grade */
  #praise(grade) {
    const { next, task } = this;
    const href = toHash([], { chapter: next?.name });
    const onward = next && element("a", { href }, `Go on with chapter ${next.number}: ${next.title}.`);
    this.status.tell("good", element("strong", {}, "You did it: "), `${grade.text}. ${task.lesson} `, onward);
  }

  /** @param {Q.Timeline} seen */
  #showSeen(seen) {
    const view = element("div", { class: "view fixed" });
    this.page.append(element("div", { class: "stage" }, view));
    const frame = new Frame(seen, Number.MAX_SAFE_INTEGER, this.names);
    view.innerHTML = root(
      picture(frame, { ...room(view), view: "processes", fields: [], messages: [""] }),
      "What was received",
    );
  }

  async #check(answer = "") {
    this.keep(answer);
    if (!answer) return this.status.tell("", "Tick everybody who could have lied.");
    if (isSheet && (answer === IMPOSSIBLE || this.task.seen))
      return this.status.tell("", "Your answer is in the link. Copy it, and hand it in.");
    const grade = await this.status.call("grade", [this.assigned, answer]);
    if (grade?.solved) this.#praise(grade);
    else if (grade) this.status.tell("bad", element("strong", {}, "Not yet: "), `${grade.text}.`);
  }

  async #solve() {
    const { text, runs } = (await this.status.call("solve", this.assigned)) ?? {};
    if (!runs) return;
    if (this.task.seen) {
      this.page.querySelector(".stage")?.remove();
      stage(this.page, new Player(runs, this.names, { generic: true }, this.task), this.status);
    } else if (runs.length > 0) this.#player?.show((this.#solution = runs[0]));
    this.status.tell("good", `${text?.replace(/\s+/g, " ")}\n${this.task.lesson}`);
  }

  async #copy() {
    this.status.tell("", ...(await copyLink()));
  }
}
