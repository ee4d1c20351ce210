// What a run looks like at one moment: its processes, and the messages on their way. A moment is a
// time in ticks or, in synchronous rounds, a number of rounds. It may lie between two events.

// In a run with at most this many messages, the last one on each link stays in the picture.
const FEW = 9;
const ARRIVALS = new Set(["receive", "lost", "missed"]);

export class Timeline {
  constructor({ header, events }) {
    this.header = header;
    this.events = events;
    this.isTimed = Boolean(header.time);
    const ends = new Map();
    for (const event of events) {
      if (ARRIVALS.has(event.event) && !ends.has(event.sent)) ends.set(event.sent, event);
    }
    this.messages = events.flatMap((event, index) => this.#message(event, index, ends.get(event.i)));
    this.end = this.isTimed ? header.time.end_time : events.at(-1)?.round ?? 0;
  }

  #when(event) {
    return this.isTimed ? event.at ?? 0 : event.round;
  }

  #message(event, index, end) {
    const isUnsent = event.event === "unsent";
    if ((event.event !== "send" && !isUnsent) || event.to === event.process) return [];
    const leaves = this.isTimed ? this.#when(event) : event.round - 1;
    // A message that has not arrived by the end is at most half-way there.
    const { end_time: last = 0, delay_ticks: delay = 0 } = this.header.time ?? {};
    const never = this.isTimed ? leaves + Math.max(delay, 2 * (last - leaves)) + 1 : event.round;
    return [{
      index, leaves, from: event.process, to: event.to, text: isUnsent ? "" : event.message,
      arrives: end ? this.#when(end) : never,
      isLost: isUnsent || (end !== undefined && end.event !== "receive"),
      isLie: event.honest !== undefined || event.cause === "silence" || Boolean(event.flipped),
    }];
  }

  // Converts a round, or a time in ms, to a moment. Without one it returns the last moment at which
  // something happens.
  moment(at) {
    if (at === null || at === undefined) return this.moments(-1, this.end).at(-1) ?? 0;
    return this.isTimed ? at * this.header.time.ticks_per_ms : at;
  }

  // Returns the moments after `from`, up to `to`, at which something happens.
  moments(from, to) {
    const all = new Set(this.events.map((event) => this.#when(event)));
    return [...all].filter((moment) => from < moment && moment <= to).sort((a, b) => a - b);
  }

  label(moment) {
    if (!this.isTimed) return moment > 0 ? `round ${Math.ceil(moment)}` : "";
    return `${Math.round(moment / this.header.time.ticks_per_ms)} ms`;
  }

  // Returns the visible messages, each with its `progress` from 0 to 1.
  messagesAt(moment) {
    // A message that has only just left would cover its sender.
    const hasLeft = ({ leaves, arrives }) => moment - leaves > (arrives - leaves) / 200;
    const sent = this.messages.filter(hasLeft);
    const isPast = ({ arrives }) => (this.isTimed ? arrives <= moment : arrives < moment);
    const isLast = (one) => sent.findLast((it) => it.from === one.from && it.to === one.to) === one;
    const stays = (one) => !isPast(one) || (this.messages.length <= FEW && isLast(one));
    return sent.filter(stays).map((one) => ({
      ...one,
      progress: Math.min(1, (moment - one.leaves) / (one.arrives - one.leaves || 1)),
      isResting: !this.isTimed || isPast(one),
    }));
  }

  // Returns the state of each process, and the links that are cut, as "from>to".
  stateAt(moment) {
    const isTraitor = (id) =>
      this.header.faulty.some((one) => one.process === id && one.kind === "traitor");
    const processes = Array.from({ length: this.header.n }, (_, id) =>
      ({ id, fields: {}, status: isTraitor(id) ? "traitor" : "" }));
    const cuts = new Set();
    let king;
    for (const event of this.events) {
      // The king of a round is known while its messages travel.
      const named = event.computed?.find(([name]) => name === "king");
      if (named && event.round <= Math.max(1, Math.ceil(moment))) king = named[1];
      const isCrashInRound = !this.isTimed && event.event === "crash";
      if (this.#when(event) - (isCrashInRound ? 0.5 : 0) > moment) continue;
      apply(processes[event.process], event, moment, cuts);
    }
    for (const one of processes) {
      one.isCrowned = king === `p${one.id}` || /^Leader/.test(one.fields.role ?? "");
    }
    return { processes, cuts };
  }
}

function apply(process, event, moment, cuts) {
  const links = () => event.from.flatMap((from) => event.to.map((to) => `${from}>${to}`));
  switch (event.event) {
    case "input": process.input = event.value; break;
    case "request": process.input = event.request; break;
    case "decide": process.decision = event.value; break;
    case "output": (process.outputs ??= []).push(event.value); break;
    case "choose": if (event.options === 2) process.coin = event.chosen; break;
    case "expose": process.exposes = event.liar; break;
    case "crash": process.status = "crashed"; break;
    case "restart": process.status = ""; break;
    case "flip": process.status = "bit flipped"; break;
    case "pause": if (moment < event.at + event.ticks) process.status = "slow"; break;
    case "cut": links().forEach((link) => cuts.add(link)); break;
    case "heal": links().forEach((link) => cuts.delete(link)); break;
    case "state":
      Object.assign(process.fields, Object.fromEntries([...event.fields, ...event.computed ?? []]));
      break;
    default:
  }
}
