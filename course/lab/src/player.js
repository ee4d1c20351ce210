// Plays one run, or two side by side, and lets the student change them.
import { Changes } from "./changes.js";
import { content } from "./content.js";
import { button, element, fill, reason } from "./dom.js";
import { Frame, moments, named } from "./frame.js";
import { entry, openMenu } from "./menu.js";
import { file, momentOf, picture, staging } from "./picture.js";
import { Stopped, program, runOf } from "./program.js";
import { isEnd, key } from "./script.js";
import { root } from "./svg.js";

/** The milliseconds from one moment to the next, and for a whole run at most. */
const [STEP_MS, PLAY_MS] = [900, 6000];

/** A picture that is too high for its view is drawn at the first of these scales that fits, or else it scrolls. */
const SCALES = [1, 0.92, 0.84, 0.76, 0.68, 0.6];

const isNarrow = () => matchMedia("(width < 900px)").matches;

/** Returns the room in an element, in the units of a picture. @param {Element} node */
export function room(node) {
  const type = parseFloat(getComputedStyle(document.documentElement).fontSize) / 16;
  // A picture that has much room is drawn larger.
  const scale = Math.max(type, Math.min(node.clientWidth / 940, node.clientHeight / 440));
  return { width: Math.max(280, node.clientWidth / scale), height: isNarrow() ? 760 : node.clientHeight / scale };
}

/** Returns the last moment up to which two runs are the same. @param {Q.Timeline} one @param {Q.Timeline} other */
function fork(one, other) {
  const differs = (/** @type {unknown} */ a, /** @type {unknown} */ b) => JSON.stringify(a) !== JSON.stringify(b);
  const change = other.changes.find((it, at) => differs(it, one.changes[at]));
  const transfer = other.transfers.find((it, at) => differs(it, one.transfers[at]));
  return Math.min(change?.at ?? Infinity, transfer?.sent ?? Infinity);
}

/** Returns the events that a wanted question has and the one that ran lacks. @param {Q.Written} before @param {Q.Question} wanted @param {Q.Question} ran */
function lostEvents({ question, events }, wanted, ran) {
  const has = (/** @type {Q.Question} */ { script = [] }, /** @type {Q.Event} */ event) =>
    script.some((it) => key(it) === key(event));
  return events.filter(
    (_, at) => question.script && has(wanted, question.script[at]) && !has(ran, question.script[at]),
  );
}

/** Shows why a menu cannot be made, unless its page has been left. @param {Event} press */
const unopened = (press) => (/** @type {unknown} */ error) =>
  error instanceof Stopped || openMenu(press, "No answer", element("p", { role: "alert" }, reason(error)));

/** Lists the size and the parameters of a run, except for the thresholds, which have sliders. @param {Q.Run} run */
function settingsOf({ asked: { question }, algorithm }) {
  const parameters = Object.entries(question.set ?? {}).filter(([name]) => !algorithm.thresholds.includes(name));
  return [["n", question.n], ["f", question.f], ...parameters].map(([name, value]) => `${name} = ${value}`);
}

/**
 * It emits "frame" after each drawing, "busy" when it begins or ends to wait for a changed run, "change" when it has
 * another run, and "share" if its link is wanted.
 */
export class Player extends EventTarget {
  /** @type {Q.Run[][]} The runs before each change. */ history = [];
  /** @type {Frame[]} */ frames = [];
  /** The number of changed runs that the program has still to make. */ #awaited = 0;
  /** @type {WeakMap<Q.Run, string[]>} The faults that had to go, to make room for the change that led to a run. */
  #replaced = new WeakMap();
  /** @type {number[]} */ #moments = [];
  /** An index into the moments. It lies between two while the run plays. */
  #position = 0;
  #animation = 0;
  /** @type {Q.View} */ #view;
  #size = { width: 0, height: 0 };
  /** The present one of `SCALES`. It does not grow while a run plays, or the picture would jump. */
  #scale = 1;
  /** @type {HTMLInputElement} */
  #slider = element("input", {
    type: "range",
    step: 1,
    "aria-label": "time",
    input: () => this.seek(this.#slider.valueAsNumber),
  });
  /** @type {string[] | undefined} The requirements that the reader knows. By default, all. */ taught;
  #note = element("p", { class: "note", role: "note" });
  #clock = element("span", { class: "clock" });
  #play = button("Play", () => this.toggle(), { class: "play" });
  #undo = button("Undo", () => this.#load(this.history.pop() ?? this.runs, Infinity));
  #switch = button("Space-time", () => {
    this.#view =
      this.#view !== "space-time" ? "space-time" : typeof this.scene.view === "object" ? this.scene.view : "processes";
    this.#draw();
  });

  /**
   * @param {Q.Run[]} runs @param {string[]} names @param {Partial<Q.Scene>} scene
   * @param {Q.PosedTask} [task] The exercise that limits what may be changed.
   */
  constructor(runs, names, scene, task) {
    super();
    this.runs = runs;
    this.names = names;
    this.scene = scene;
    this.task = task;
    this.#view = scene.view ?? "processes";
    this.views = runs.map((_, index) =>
      element("div", {
        class: "view",
        tabindex: -1,
        // A picture that is drawn anew between press and release would swallow the click.
        pointerdown: () => this.#stop(),
        focusin: ({ target }) => target instanceof SVGElement && this.#stop(),
        click: (press) => this.#pick(press, index),
        keydown: (press) => ["Enter", " "].includes(press.key) && this.#pick(press, index),
      }),
    );
    const more = button("This run…", (press) => this.#more(press));
    const controls = element(
      "p",
      { class: "controls" },
      this.#play,
      this.#slider,
      this.#clock,
      !content.recorded && this.#undo,
      this.#switch,
      content.recorded ? element("span", { class: "quiet" }, "To change a run, use quorate lab.") : more,
    );
    this.node = element(
      "div",
      { class: "player" },
      this.#note,
      element("div", { class: "views" }, ...this.views),
      controls,
    );
  }

  /** Plays from a moment on. The player must be in the page. */
  start(from = 0) {
    this.#size = room(this.views[0]);
    new ResizeObserver(() => {
      if (!this.node.isConnected || key(room(this.views[0])) === key(this.#size)) return;
      this.#size = room(this.views[0]);
      requestAnimationFrame(() => this.#draw());
    }).observe(this.views[0]);
    this.#load(this.runs, from);
  }

  /**
   * Runs another question, and goes on from where its run differs.
   * @param {Q.Question} question @param {boolean} widens Lets the program make room for the question's last event.
   */
  async change(question, index = 0, widens = false) {
    const before = this.runs;
    // A run that a search has found is judged only by what was searched for. Its changes are not.
    const { require } = (this.history[0] ?? before)[index].asked.question;
    const asked = { ...question, require };
    this.#await(1);
    const run = await (widens ? program.call("change", asked) : runOf(asked)).finally(() => this.#await(-1));
    if (widens) this.#replaced.set(run, lostEvents(before[index].asked, question, run.asked.question));
    if (before !== this.runs) throw new Stopped("the run has changed meanwhile");
    this.show(run, index, fork(before[index].timeline, run.timeline));
  }

  /** Whether the run on the screen is about to be replaced. */
  get isBusy() {
    return this.#awaited > 0;
  }

  /** @param {number} more */
  #await(more) {
    this.#awaited += more;
    this.node.classList.toggle("busy", this.isBusy);
    this.dispatchEvent(new Event("busy"));
  }

  /** @param {Q.Run} run */
  show(run, index = 0, from = 0) {
    this.history.push(this.runs);
    this.#load(this.runs.with(index, run), from);
  }

  /** @param {number} position */
  seek(position) {
    this.#stop();
    this.#position = position;
    this.#draw();
  }

  toggle() {
    if (this.#animation) return this.seek(Math.round(this.#position));
    this.#animate(this.#position < this.#goal ? this.#position : 0);
  }

  /** A few words on how the runs differ from the first ones, or none if they do not. */
  get summary() {
    const all = this.runs.flatMap(({ asked: { question, events, answer } }, index) => {
      const first = (this.history[0] ?? this.runs)[index].asked;
      const added = events.filter((it, at) => !first.events.includes(it) && !isEnd(question.script?.[at]));
      const rules = question.mutant !== first.question.mutant && (question.mutant ?? "all rules");
      const words = [rules, ...(added.length > 2 ? [`${added.length} events`] : added)].filter(Boolean);
      return words.length === 0 && answer !== first.answer ? "changed" : words;
    });
    return named(all.join(", "), this.names);
  }

  /** Whether the picture is the one that the scene's sentence is about. */
  get isAsTold() {
    return this.history.length === 0 && this.#position === this.#goal;
  }

  /** The position of the last frame. That of a changed run is its end. */
  get #goal() {
    return this.#moments.indexOf(this.#end);
  }

  get #end() {
    return momentOf(
      this.history.length > 0 ? {} : this.scene,
      this.runs.map((it) => it.timeline),
    );
  }

  /** @param {Q.Run[]} runs @param {number} from */
  #load(runs, from) {
    this.runs = runs;
    this.#moments = moments(runs[0].timeline, this.#end, ...runs.slice(1).flatMap((it) => moments(it.timeline)));
    this.#slider.max = `${this.#moments.length - 1}`;
    this.#undo.disabled = this.history.length === 0;
    this.node.closest("#page")?.classList.toggle("changed", this.history.length > 0);
    fill(this.#note, named(runs.flatMap((run, index) => this.#sideEffects(run, index)).join(" "), this.names));
    this.dispatchEvent(new Event("change"));
    if (matchMedia("(prefers-reduced-motion: reduce)").matches) this.seek(this.#goal);
    else this.#animate(this.#moments.findLastIndex((it) => it <= from));
  }

  /** Says what has changed although the student has not asked for it. @param {Q.Run} run @param {number} index */
  #sideEffects(run, index) {
    const sentences = [];

    const [now, before] = [run, (this.history[0] ?? this.runs)[index]].map(settingsOf);
    const gained = now.filter((setting) => !before.includes(setting)).join(", ");
    const lost = before.filter((setting) => !now.includes(setting)).join(", ");
    if (gained) sentences.push(`This run has ${gained}${lost && `, where the page has ${lost}`}.`);

    const replaced = this.#replaced.get(run) ?? [];
    const faults = replaced.length > 1 ? `${replaced.length} earlier faults` : `earlier fault (${replaced[0]})`;
    if (replaced.length > 0) sentences.push(`Your change takes the place of the ${faults}.`);
    return sentences;
  }

  /** @param {number} from */
  #animate(from) {
    this.#stop();
    const [goal, began] = [this.#goal, performance.now()];
    const step = () => {
      const position = from + (performance.now() - began) / Math.min(STEP_MS, PLAY_MS / Math.max(1, goal - from));
      if (position >= goal || !this.node.isConnected) return this.seek(goal);
      this.#animation = requestAnimationFrame(step);
      this.#position = position;
      this.#draw();
    };
    this.#play.textContent = "Pause";
    step();
  }

  #stop() {
    cancelAnimationFrame(this.#animation);
    this.#animation = 0;
    this.#play.textContent = "Play";
  }

  /** Returns the picture of a run, made smaller if the view is too low for it. @param {number} index */
  #fitted(index) {
    // On a narrow screen the page scrolls, and so has room for any height.
    const scales = isNarrow() ? [1] : SCALES.filter((it) => it <= this.#scale);
    let box = this.#picture(index, (this.#scale = scales[0]));
    for (const scale of scales.slice(1)) {
      if (box.height * this.#scale <= this.#size.height + 1) break;
      box = this.#picture(index, (this.#scale = scale));
    }
    return box;
  }

  /** @param {number} index */
  #picture(index, scale = 1) {
    const { scene, runs, frames } = this;
    const [moment, end] = [frames[index].moment, this.#end];
    // What a scene says of its runs holds only until they change, and up to its moment.
    const staged = staging(
      this.history.length > 0 || moment > end ? {} : scene,
      runs.map((it) => it.timeline),
      index,
    );
    return picture(frames[index], {
      ...staged,
      width: this.#size.width / scale,
      height: this.#size.height / scale,
      // In an exercise, the violation is what the student was asked for, and needs no excuse.
      isTold: staged.isTold || !!this.task,
      messages: moment === end ? staged.messages : null,
      view: this.#view,
      taught: this.taught,
      fields: [...runs[index].algorithm.fields, ...(scene.show ?? [])],
      isMoving: this.#animation !== 0,
    });
  }

  #draw() {
    const [before, after] = [Math.floor, Math.ceil].map((round) => this.#moments[round(this.#position)]);
    const moment = before + (after - before) * (this.#position % 1);
    const isGeneric = this.scene.generic && this.history.length === 0;
    this.frames = this.runs.map((it) => new Frame(it.timeline, moment, this.names, isGeneric));
    const when = this.frames[0].when(this.runs[0].timeline.timed ? before : after);
    if (!this.#animation) this.#scale = 1;
    this.views.forEach((view, index) => {
      view.innerHTML = root(this.#fitted(index), `The run, ${when}`);
      // A picture that is too high shows its end, where the verdict is.
      if (this.frames[index].violated.length > 0) view.scrollTop = view.scrollHeight;
    });
    this.#slider.value = `${this.#position}`;
    this.#slider.ariaValueText = this.#clock.textContent = when;
    this.#switch.ariaPressed = `${this.#view === "space-time"}`;
    this.dispatchEvent(new Event("frame"));
  }

  /** @param {number} index */
  #changes(index) {
    const change = async (/** @type {Q.Question} */ question, widens = false) => {
      await this.change(question, index, widens);
      this.views[index].focus({ preventScroll: true });
    };
    return new Changes(this.frames[index], this.runs[index].asked, change, this.task);
  }

  /** @param {Event} press @param {number} index */
  #pick(press, index) {
    const target = /** @type {Element} */ (press.target).closest("[data-process], [data-transfer]");
    if (!(target instanceof SVGElement) || content.recorded) return;
    press.preventDefault();
    this.#stop();
    const { process, transfer } = target.dataset;
    const changes = this.#changes(index);
    const opened = process ? changes.ofProcess(press, Number(process)) : changes.ofTransfer(press, Number(transfer));
    opened.catch(unopened(press));
  }

  /** @param {Event} press */
  #more(press) {
    const [{ asked, algorithm }] = this.runs;
    const save = () => {
      const href = `data:image/svg+xml,${encodeURIComponent(file(this.#picture(0), `quorate run ${asked.answer}`))}`;
      element("a", { href, download: `${algorithm.name}.svg` }).click();
    };
    const opened = this.#changes(0).ofRun(
      press,
      entry("Copy its link", [], () => void this.dispatchEvent(new Event("share"))),
      entry("Save the picture", [], save),
      element("details", {}, element("summary", {}, "Its command"), element("code", {}, `quorate run ${asked.answer}`)),
    );
    opened.catch(unopened(press));
  }
}
