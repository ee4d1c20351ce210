// The entries by which a student adds to a script. The program decides what the model allows.
/** @import { Frame, Process, Transfer } from "./frame.js" */
/** @import { Control } from "./menu.js" */
import { NEVER, TICKS_PER_MS, moments } from "./frame.js";
import { entry, number, oneOf, optional, someOf, time } from "./menu.js";

/**
 * @template E
 * @typedef {E extends string ? E : keyof E} KindOf
 */
/**
 * @typedef {KindOf<Q.Event>} Kind
 * @typedef {{ label: string, usual: Q.Event, isFirst?: boolean, build: (add: (event: Q.Event) => unknown) => HTMLElement }} Offer
 *   An entry of a menu, with the event that it adds if its controls are left as they are.
 * @typedef {(Offer | false)[]} Offers
 * @typedef {object} Row How a kind of event is offered at a process, a message, or the whole run.
 * @property {(at: Context, process: number, state: Process) => Offers} [process]
 * @property {(at: Context, message: Q.Message, transfer: Transfer) => Offers} [message]
 * @property {(at: Context) => Offers} [run]
 * @property {boolean} [inRounds] Whether synchronous rounds have it too.
 * @property {string} [option] Its name in an exercise, if that differs.
 */

/** The moment of a click. */
export class Context {
  /** @param {Frame} frame */
  constructor(frame) {
    this.frame = frame;
    this.timed = frame.run.timed;
    /** The steps of the shown moment are done, so a change comes a tick later. */
    this.now = Math.floor(frame.moment) + 1;
    this.round = Math.max(1, Math.ceil(frame.moment));
    const isWaiting = (/** @type {Process} */ it) => it.timers.some(({ due }) => due < NEVER);
    /** Whether nothing more can happen, so that a fault would change nothing. */
    this.isOver =
      this.timed &&
      moments(frame.run).every((it) => it <= frame.moment) &&
      !frame.processes.some(isWaiting) &&
      frame.transfers.every((it) => it.fate !== "moving");
    /** The time at which a process fails. */
    this.onset = this.isOver ? 0 : this.now;
    /** @type {Q.Moment} */
    this.moment = this.timed ? { time: this.onset } : { round: this.round };
    /** @type {[string, string][]} */
    this.values = frame.run.values.map((it) => [it, it]);
  }

  time(label = "at", ticks = this.now) {
    return time(label, ticks / TICKS_PER_MS);
  }

  /** @returns {Control<Q.Moment>} */
  when() {
    const { node, read } = this.timed ? this.time("at", Math.max(0, this.onset - 1)) : number("in round", this.round);
    return { node, read: () => (this.timed ? { time: read() } : { round: read() }) };
  }

  /** @param {number} process @returns {[string, number][]} */
  others(process) {
    return this.frame.processes.filter(({ id }) => id !== process).map(({ id }) => [this.frame.name(id), id]);
  }
}

/**
 * @template {unknown[]} T
 * @param {string} label @param {{ [K in keyof T]: Control<T[K]> }} controls @param {(...values: T) => Q.Event} make
 * @returns {Offer}
 */
const offer = (label, controls, make) => ({
  label,
  usual: make(.../** @type {T} */ (controls.map((it) => it.read()))),
  build: (add) => entry(label, controls, (/** @type {T} */ ...values) => add(make(...values))),
});

/** An entry that a menu shows at once. The others are under "More". @type {typeof offer} */
const first = (label, controls, make) => ({ ...offer(label, controls, make), isFirst: true });

const share = () => number("share", 10, "%", 10);
/** @param {Transfer} it */
const tookMs = ({ sent, ended }) => ((ended ?? sent) - sent) / TICKS_PER_MS;

/** @type {[string, Q.Strategy][]} */
const STRATEGIES = [
  ["two-faced", "equivocate"],
  ["silent", "silent"],
  ["at random", "random"],
  ["by flipping bits", "flip"],
  ["as badly as it can", "worst"],
];

/** @returns {Control<Q.Lie>} */
function lie() {
  const seed = number("number", 0);
  /** @type {[string, (number: number) => Q.Lie][]} */
  const ways = [
    ["two-faced", () => "equivocate"],
    ["with this index", (it) => ({ index: [it] })],
    ["from this seed", (random) => ({ random })],
    ["flipped by this seed", (flip) => ({ flip })],
  ];
  const how = oneOf("lie", ways);
  how.node.append(seed.node);
  return { node: how.node, read: () => how.read()(seed.read()) };
}

/** @param {Q.Event} [event] @returns {event is { until: number }} */
export const isEnd = (event) => typeof event === "object" && "until" in event;

/** @type {Record<Kind, Row>} A kind of event that is missing here fails the check of types. */
export const KINDS = {
  crash: {
    inRounds: true,
    process: (at, process, { status }) => [
      status !== "crashed" &&
        first("crashes", [], () => ({ crash: { process, at: at.moment, within: null, lost_records: 0 } })),
      {
        ...offer("crashes while it sends", [at.when(), someOf("reaches", at.others(process))], (when, reached) => ({
          crash: {
            process,
            at: when,
            within: at.timed || reached.length > 0 ? { skip: 0, stored: null, reached } : null,
            lost_records: 0,
          },
        })),
        isFirst: !at.timed,
      },
      at.timed &&
        offer(
          "crashes, and its disk fails",
          [at.time(), number("writes lost", 1), optional("within a step", number("writes done", 0))],
          (when, lost, stored) => ({
            crash: {
              process,
              at: { time: when },
              within: stored === null ? null : { skip: 0, stored, reached: [] },
              lost_records: lost,
            },
          }),
        ),
    ],
  },
  restart: {
    process: (at, process, { status }) => [
      status === "crashed" && first("restarts", [at.time()], (when) => ({ restart: { process, at: when } })),
    ],
  },
  pause: {
    process: (at, process) => [
      first("pauses", [at.time("at", at.onset), time("for", 20)], (from, length) => ({
        pause: { process, from, until: from + length },
      })),
    ],
  },
  partition: {
    process: (at, process) => [
      first(
        "is cut off",
        [
          someOf("together with", at.others(process)),
          at.time("at", at.onset),
          optional("heals", time("for", 20), true),
          someOf("", [["still receives", true]]),
        ],
        (along, from, length, [oneWay = false]) => {
          const rest = at
            .others(process)
            .map(([, id]) => id)
            .filter((id) => !along.includes(id));
          const sides = [[process, ...along].sort((a, b) => a - b), rest];
          return { partition: { sides, one_way: oneWay, from, until: length === null ? null : from + length } };
        },
      ),
    ],
  },
  traitor: {
    inRounds: true,
    process: (at, process) => [
      {
        ...offer("is a traitor", [oneOf("behaves", STRATEGIES)], (strategy) => ({ traitor: { process, strategy } })),
        isFirst: !at.timed,
      },
    ],
  },
  timeout: {
    process: (at, process, { timers }) =>
      timers.map(({ name, number, since }) =>
        offer(`${at.frame.words([name])} fires`, [at.time()], (when) => ({
          timeout: { process, number, ticks: Math.max(1, when - since) },
        })),
      ),
  },
  choices: {
    process: (_, process, { choices }) =>
      choices.flatMap(({ options, chosen, at }, index) => {
        const make = (/** @type {number} */ result) => ({ choices: { process, first: index, results: [result] } });
        if (at !== choices.at(-1)?.at) return [];
        return options === 2
          ? first(`its coin shows ${1 - chosen}`, [], () => make(1 - chosen))
          : offer("its random choice has another result", [number(`from 0 to ${options - 1}`, chosen)], make);
      }),
  },
  request: {
    process: (at, process) => [
      offer("gets a request", [oneOf("value", at.values), at.time()], (value, when) => ({
        request: { process, at: when, value },
      })),
    ],
  },
  deliver: {
    option: "message",
    message: (at, message, it) => [
      first("is lost", [], () => ({ deliver: { message, delays: [] } })),
      it.fate === "moving" && first("arrives now", [], () => ({ deliver: { message, delays: [at.now - it.sent] } })),
      first("is delayed", [time("takes", tookMs(it) + 20)], (delay) => ({ deliver: { message, delays: [delay] } })),
      offer("arrives twice", [time("takes", tookMs(it)), time("the copy takes", tookMs(it) + 20)], (...delays) => ({
        deliver: { message, delays },
      })),
    ],
  },
  omit: {
    inRounds: true,
    message: (at, message) => [{ ...offer("is not sent", [], () => ({ omit: { message } })), isFirst: !at.timed }],
  },
  "omit-receive": {
    inRounds: true,
    message: (_, message) => [offer("is not received", [], () => ({ "omit-receive": { message, delay: null } }))],
  },
  flip: {
    inRounds: true,
    process: (at, process) => [
      offer("a bit of its state flips", [at.when(), number("bit", 0)], (when, bit) => ({
        flip: { process, at: when, target: "state", bit },
      })),
      at.timed &&
        offer("a bit on its disk flips", [at.when(), number("record", 0), number("bit", 0)], (when, record, bit) => ({
          flip: { process, at: when, target: { record }, bit },
        })),
    ],
    message: ({ timed, frame }, { from, to }, { sent, index }) => {
      const skip = frame.transfers.filter(
        (it) => it.index < index && it.sent === sent && it.message.from === from && it.message.to === to,
      ).length;
      const at = timed ? { time: sent } : { round: sent + 1 };
      return [
        offer("a bit of it flips", [number("bit", 0)], (bit) => ({
          flip: { process: from, at, target: { message: { to, skip } }, bit },
        })),
      ];
    },
  },
  // The lies that have a label come from the program.
  lie: {
    inRounds: true,
    message: (at, message) => [
      at.timed && offer("is another lie", [lie()], (content) => ({ lie: { message, content } })),
    ],
    process: (at, from) => [
      offer(
        "sends a lie of its own",
        [oneOf("to", at.others(from)), at.when(), number("index", 0)],
        (to, when, index) => ({
          lie: {
            message: { from, to, which: "time" in when ? { added: when.time } : when },
            content: { index: [index] },
          },
        }),
      ),
    ],
  },
  faulty: { inRounds: true, process: (_, process) => [offer("counts as faulty", [], () => ({ faulty: { process } }))] },
  twin: {
    process: (at, process) => [
      offer(
        "is a traitor that acts as two copies",
        [optional("the second has an input", oneOf("value", at.values))],
        (input) => ({ twin: { process, input } }),
      ),
    ],
  },
  "clock-step": {
    option: "clock",
    process: (at, process) => [
      offer("its clock jumps", [at.time(), time("by", 20)], (when, ticks) => ({
        "clock-step": { process, at: when, ticks },
      })),
    ],
  },
  "clock-drift": {
    option: "clock",
    process: (at, process) => [
      offer("its clock runs fast", [at.time(), number("by", 10, "%", 10_000)], (when, ppm) => ({
        "clock-drift": { process, at: when, ppm },
      })),
    ],
  },
  input: {
    option: "request",
    process: (at, process) => [
      offer("gets its input, and others none", [at.time(), number("number", 0)], (when, number) => ({
        input: { process, at: when, number },
      })),
    ],
  },
  until: { run: (at) => [first("ends", [at.time()], (until) => ({ until }))] },
  delay: {
    run: () => [
      first("has other delays", [time("at least", 1), time("at most", 10)], (min, max) => ({ delay: { min, max } })),
    ],
  },
  slow: {
    run: () => [
      offer("has slow messages", [share(), number("factor", 10)], (permille, factor) => ({
        slow: { permille, factor },
      })),
    ],
  },
  loss: { run: () => [first("loses messages", [share()], (loss) => ({ loss }))] },
  duplicate: { run: () => [offer("duplicates messages", [share()], (duplicate) => ({ duplicate }))] },
  gst: { run: (at) => [offer("becomes timely (GST)", [at.time()], (gst) => ({ gst }))] },
  "crash-loss": { run: () => [offer("loses messages in a crash", [share()], (it) => ({ "crash-loss": it }))] },
  "delay-bound": {
    run: () => [offer("assumes a bound on delays", [time("bound", 10)], (it) => ({ "delay-bound": it }))],
  },
  cycle: { run: (at) => [offer("repeats for ever", [at.time("from")], (cycle) => ({ cycle }))] },
  coin: {
    run: () => [
      offer(
        "fixes its common coin, if it has one",
        [
          number("toss", 1),
          oneOf("shows", [
            ["0", false],
            ["1", true],
          ]),
        ],
        (toss, heads) => ({ coin: { toss, heads } }),
      ),
    ],
  },
  "first-choices": {
    option: "choices",
    run: () => [
      offer(
        "makes its choices",
        [
          oneOf("by", [
            ["the first option", true],
            ["chance", false],
          ]),
        ],
        (it) => ({ "first-choices": it }),
      ),
    ],
  },
  "no-input": { option: "request", run: () => [offer("has no inputs", [], () => "no-input")] },
};

/** Returns a text that is the same for equal values, whatever the order of their keys. @param {unknown} value */
export const key = (value) =>
  JSON.stringify(value, (_, it) => (it?.constructor === Object ? Object.fromEntries(Object.entries(it).sort()) : it));

/** Returns the message or the process that an event is about. @param {Q.Event} event @returns {{ message?: Q.Message, process?: number }} */
export const subjectOf = (event) => Object(Object.values(event)[0]);

/** Returns what an event settles. A script has one event for each such thing. @param {Q.Event} event */
function settled(event) {
  if (typeof event === "string") return event;
  const [kind, { message, process }] = [Object.keys(event)[0], subjectOf(event)];
  if (message) return [kind === "lie" && !("round" in message.which), message];
  if ("timeout" in event) return [kind, process, event.timeout.number];
  if ("choices" in event) return [kind, process, event.choices.first, event.choices.results.length];
  if ("coin" in event) return [kind, event.coin.toss];
  if ("crash" in event) return [kind, process, "time" in event.crash.at && event.crash.at];
  if ("traitor" in event) return [kind, process];
  return process === undefined && kind !== "partition" ? kind : event;
}

/** @param {Q.Question} question @param {Q.Event} event @returns {Q.Question} */
export function withEvent(question, event) {
  const kept = (question.script ?? []).filter((it) => key(settled(it)) !== key(settled(event)));
  return { ...question, script: [...kept, event] };
}

/** Takes an event out of a script. The restart that follows a crash goes with it. @param {Q.Question} question @param {number} at */
export function without({ script = [], ...question }, at) {
  const [event, rest] = [script[at], script.toSpliced(at, 1)];
  if (typeof event === "string" || !("crash" in event) || !("time" in event.crash.at))
    return { ...question, script: rest };
  const [{ process }, { time }] = [event.crash, event.crash.at];
  const [restart] = rest
    .flatMap((it) => (typeof it === "object" && "restart" in it ? it : []))
    .filter((it) => it.restart.process === process && it.restart.at >= time)
    .sort((a, b) => a.restart.at - b.restart.at);
  return { ...question, script: rest.filter((it) => it !== restart) };
}
