// The menus of a process, a message and a whole run.
/** @import { Frame } from "./frame.js" */
/** @import { Offer, Offers, Row } from "./script.js" */
/** @import { Child } from "./dom.js" */
import { element, reason } from "./dom.js";
import { TICKS_PER_MS } from "./frame.js";
import { toHash } from "./link.js";
import { entry, oneOf, openMenu } from "./menu.js";
import { program } from "./program.js";
import { Context, KINDS, isEnd, key, subjectOf, withEvent, without } from "./script.js";

/** More lies than this are offered as a list. */
const LIES_MAX = 3;
const AFTERMATH_TICKS = 60 * TICKS_PER_MS;

export class Changes {
  /**
   * @param {Frame} frame @param {Q.Written} asked
   * @param {(question: Q.Question, widens?: boolean) => Promise<void>} change
   * @param {Q.PosedTask} [task] The exercise that limits what may be changed. Its model is never widened.
   */
  constructor(frame, asked, change, task) {
    this.frame = frame;
    this.asked = asked;
    this.change = change;
    this.task = task;
    this.at = new Context(frame);
    this.add = (/** @type {Q.Event} */ event) => change(this.#with(event), !task);
  }

  /** Returns the question of the run with one more event. @param {Q.Event} event */
  #with(event) {
    const { question } = this.asked;
    // A scene ends with its story. A change needs time to show what follows from it.
    const later = Math.ceil(this.frame.moment) + AFTERMATH_TICKS;
    const script = question.script?.map((it) => (!this.task && isEnd(it) ? { until: Math.max(it.until, later) } : it));
    const isEndless = script?.some((it) => typeof it === "object" && "cycle" in it);
    return withEvent(isEndless ? question : { ...question, script }, event);
  }

  /** Returns for each event the question that has a run with it, if there is one. @param {Q.Event[]} events */
  #possible(events) {
    // Whether the model allows an event does not depend on a distant end, which can take long to reach.
    const end = { until: Math.ceil(this.frame.moment) + AFTERMATH_TICKS };
    const hasEnd = (/** @type {Q.Event} */ it) => typeof it === "object" && ("until" in it || "cycle" in it);
    const questions = events
      .map((it) => this.#with(it))
      .map(({ script = [], ...it }) => ({
        ...it,
        script: this.at.timed && !script.some(hasEnd) ? [end, ...script] : script,
      }));
    return program.call("offers", { questions, widens: !this.task });
  }

  /** @param {Event} press @param {number} id */
  async ofProcess(press, id) {
    const [{ frame }, state] = [this, this.frame.processes[id]];
    const fields = [...state.fields].map(([name, it]) => element("p", {}, `${name} = ${frame.words(it)}`));
    const more = [
      fields.length > 0 && element("details", {}, element("summary", {}, "Its whole state"), ...fields),
      this.#link(),
    ];
    openMenu(
      press,
      `${frame.name(id)}, ${frame.when()}`,
      this.at.isOver && element("p", { class: "quiet" }, "The run is over, so a fault comes at its start."),
      ...this.#removals((it) => subjectOf(it).process === id),
      ...(await this.#offers(
        (row) => row.process?.(this.at, id, state),
        [],
        async () => more,
      )),
    );
  }

  /** @param {Event} press @param {number} index */
  async ofTransfer(press, index) {
    const [{ frame }, transfer] = [this, this.frame.transfers.find((it) => it.index === index)];
    if (!transfer) return;
    const [{ message }, words] = [transfer, frame.words(transfer.label)];
    const isAboutLies = !frame.run.timed || frame.run.traitors.length > 0 || !!this.task;
    const lies = () => this.#lies(message, words);
    const offers = await this.#offers(
      (row) => row.message?.(this.at, message, transfer),
      isAboutLies ? await lies() : [],
      async () => (isAboutLies ? [] : lies()),
    );
    openMenu(
      press,
      `${frame.name(message.from)} to ${frame.name(message.to)}: ${words}`,
      ...offers,
      ...this.#removals((it) => key(subjectOf(it).message) === key(message)),
    );
  }

  /** Returns the entries by which a traitor replaces a message. @param {Q.Message} message @param {string} words */
  async #lies(message, words) {
    const lie = (/** @type {Q.Lie} */ content) => ({ lie: { message, content } });
    const [question] = (this.task?.options.includes("lie") ?? true) ? await this.#possible([lie("silence")]) : [];
    if (!question) return [];
    const shown = (/** @type {string} */ label) => this.frame.words([label]);
    const labels = await program.call("lies", { question, message }).catch(() => []);
    const others = [...new Set(labels)].filter((it) => it && shown(it) !== words);
    const list = oneOf(
      "says",
      others.map((it) => [shown(it), it]),
    );
    const entries =
      others.length > LIES_MAX
        ? [entry("is a lie", [list], (label) => this.add(lie({ label })))]
        : others.map((label) => entry(`is a lie: ${shown(label)}`, [], () => this.add(lie({ label }))));
    return [...entries, entry("is withheld by a traitor", [], () => this.add(lie("silence")))];
  }

  /** @param {Event} press @param {Child[]} more */
  async ofRun(press, ...more) {
    const offers = await this.#offers((row) => row.run?.(this.at), more);
    openMenu(press, "This run", ...offers, ...this.#removals(() => true), this.#link());
  }

  #link() {
    const href = toHash(this.asked.link, { names: this.frame.names.join() });
    return !this.task && element("a", { href }, "Change n, f or the inputs");
  }

  /**
   * Returns the entries of a menu that give a run. The program tries those under "More" only once that is opened.
   * @param {(row: Row) => Offers | undefined} pick @param {Child[]} before @param {() => Promise<Child[]>} [after]
   * @returns {Promise<Child[]>}
   */
  async #offers(pick, before, after = async () => []) {
    const { at, task } = this;
    const all = Object.entries(KINDS)
      .filter(([kind, row]) => (at.timed || row.inRounds) && (task?.options.includes(row.option ?? kind) ?? true))
      .flatMap(([, row]) => pick(row) ?? [])
      .filter((it) => it !== false);
    const working = async (/** @type {Offer[]} */ offers) => {
      const possible = offers.length > 0 ? await this.#possible(offers.map((it) => it.usual)) : [];
      return offers.filter((_, index) => possible[index]).map((it) => it.build(this.add));
    };
    const isFirst = (/** @type {Offer} */ it) => !!task || !!it.isFirst;
    const first = [...before, ...(await working(all.filter(isFirst)))];
    const rest = async () => [...(await working(all.filter((it) => !isFirst(it)))), ...(await after())];
    if (task) {
      const hint = element("p", { class: "quiet" }, "Try another message, process or moment for this exercise.");
      return [...(first.length > 0 ? first : [hint]), ...(await rest())];
    }
    const more = element("details", { "aria-busy": "true" }, element("summary", {}, "More"));
    const load = async () => {
      const entries = (await rest()).flatMap((it) => it || []);
      more.append(
        ...(entries.length > 0 ? entries : [element("p", { class: "quiet" }, "Nothing else fits this run.")]),
      );
      more.ariaBusy = "false";
    };
    more.addEventListener("toggle", () => load().catch((error) => more.append(reason(error))), { once: true });
    return [...first, more];
  }

  /** Offers to take events out of the script. @param {(event: Q.Event) => boolean} isMeant */
  #removals(isMeant) {
    const {
      question,
      question: { script = [] },
      events,
    } = this.asked;
    const given = this.task?.run?.script?.map(key) ?? [];
    const all = script.flatMap((event, at) =>
      isMeant(event) && !given.includes(key(event))
        ? entry(`Remove: ${this.frame.words([events[at]])}`, [], () => this.change(without(question, at), !this.task))
        : [],
    );
    return all.length > 2 ? [element("details", {}, element("summary", {}, "What is scripted"), ...all)] : all;
  }
}
