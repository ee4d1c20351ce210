// What one process knows: its state, the figures that its protocol draws, and its inbox.
/** @import { Box, Optional } from "./svg.js" */
/** @import { Frame, Process, Transfer } from "./frame.js" */
import { BLOCK, NEVER, TICKS_PER_MS } from "./frame.js";
import { envelope, isLost } from "./ring.js";
import { LINE, arrow, flow, framed, moved, stack, tag, target, text } from "./svg.js";

/** The most entries of a log, outputs, and empty places of a tally that are drawn. */
const ITEMS_MAX = 6;
/** The most blocks of a chain that are drawn. */
const CHAIN_MAX = 4;
/** The most rounds whose messages are drawn. */
const ROUNDS_MAX = 2;
const FATES = { received: "", repeated: "again", lost: "lost", unsent: "not sent", moving: "in transit" };

/** @param {string} name @param {Optional[]} boxes @param {number} width */
const titled = (name, boxes, width) => flow([text(name, "quiet"), ...boxes], 5, width);

/** Cuts a long field short. The menu of its process has all of it. @param {Q.Span[]} label */
function abridged(label) {
  let left = 48;
  const kept = label
    .flatMap((it) => (typeof it === "string" ? it.split(/(?= )/) : /** @type {Q.Span} */ (it)))
    .filter((it) => (left -= `${it}`.length) >= 0);
  return left >= 0 ? label : [...kept, " …"];
}

/** @param {Box[]} all */
const latest = (all, most = ITEMS_MAX) => (all.length > most ? [text("…"), ...all.slice(-most)] : all);

/** @param {Frame} frame @param {Q.Figure} it @param {number} width @returns {Optional} */
function figure(frame, it, width) {
  const label = (/** @type {Q.Span[]} */ spans) => frame.label(spans, width - 12);
  switch (it.kind) {
    case "text":
      return label(it.label);
    case "tally": {
      const votes = it.votes.map((vote) =>
        typeof vote[0] === "number" ? frame.value(vote[0], true) : framed(label(vote), "box", 3),
      );
      const lacking = Math.max(0, Math.min(it.needed - votes.length, ITEMS_MAX));
      const gap = { width: 24, height: LINE, svg: tag("circle", { cx: 12, cy: 13, r: 10, class: "stroke dashed" }) };
      const count = text(
        lacking ? ` ${votes.length}, needs ${it.needed}` : ` ${votes.length} ≥ ${it.needed} ✓`,
        lacking ? "" : "good bold",
      );
      return titled(frame.words(it.caption), [flow([...votes, ...Array(lacking).fill(gap), count], 1, width)], width);
    }
  }
}

/**
 * Draws blocks as boxes, each with an arrow to its parent. If a process holds two branches, each is a chain of its own.
 * @param {Frame} frame @param {Extract<Q.Figure, { kind: "log" }>} held @param {number} width
 */
function chains(frame, { entries, committed }, width) {
  // Only the proposals say which block is the parent of which.
  const proposals = frame.run.transfers.map((it) => /(\S+) on (\S+):/.exec(`${it.label}`));
  const parents = new Map(proposals.flatMap((it) => (it ? [[it[1], it[2]]] : [])));
  const names = entries.map((entry) => `${entry}`.match(BLOCK)?.[0] ?? "");

  const link = { width: 26, height: LINE, svg: arrow({ x: 25, y: LINE / 2 }, { x: 1, y: LINE / 2 }, "ink") };
  const block = (/** @type {string} */ name) => {
    const at = names.indexOf(name);
    // A process drops a block once it is applied, but that block is still a part of the chain.
    if (at < 0) return framed(text(frame.named(name), "quiet"), "box");
    const state = at < committed ? text("final", "good bold") : text("not final", "quiet");
    return framed(flow([frame.label(entries[at]), state], 8), at < committed ? "box strong" : "box open dashed");
  };

  const tips = names.filter((name) => !names.some((other) => parents.get(other) === name));
  return tips.map((tip) => {
    const chain = [tip];
    for (let parent; chain.length <= CHAIN_MAX && (parent = parents.get(chain[0]));) chain.unshift(parent);
    const boxes = latest(chain.map(block), CHAIN_MAX);
    return flow(
      boxes.flatMap((box, at) => (at > 0 ? [link, box] : [box])),
      2,
      width,
    );
  });
}

/** Draws a log in a line of its own, so that those of all processes are aligned. @param {Frame} frame @param {Process} process @param {number} width */
function log(frame, { figures, dropped }, width) {
  const [name = "", it] = [...figures].find(([, { kind }]) => kind === "log") ?? [];
  if (it?.kind !== "log") return undefined;
  if (`${it.entries[0]}`.search(BLOCK) === 0)
    return flow([text(name, "quiet"), ...chains(frame, it, width)], 12, width);
  const entries = it.entries.map((entry, at) =>
    framed(frame.label(entry, width - 12), at < it.committed ? "box strong" : "box open dashed"),
  );
  const [final, open] = [entries.slice(0, it.committed), entries.slice(it.committed)];
  const lost =
    dropped.length > 0 &&
    titled(
      "  has dropped",
      dropped.map((entry) => frame.label(entry, width, "struck")),
      width,
    );
  return titled(
    name,
    [
      entries.length === 0 && text("empty", "quiet"),
      ...latest(final),
      final.length > 0 && text("committed ", "good bold"),
      ...latest(open),
      open.length > 0 && text("not committed", "quiet"),
      lost,
    ],
    width,
  );
}

/** Draws the role and the faults of a process. @param {Frame} frame @param {Process} it */
function conditions(frame, it) {
  const { faulty, protection, changes } = frame.run;
  const isFaulty =
    faulty.includes(it.id) && !changes.some(({ process, what }) => process === it.id && what.kind === "crash");
  const faults = [
    isFaulty && "faulty",
    it.status,
    it.pausedUntil > frame.moment && "paused",
    it.wasCutOff && (frame.isCutOff(it.id) ? "cut off" : "was cut off"),
  ];
  const harmless = protection ? `bit flip, under the code ${protection}: no damage` : "bit flip: no damage";
  const notes = [...it.notes, ...(it.isDamaged === undefined ? [] : [it.isDamaged ? "a bit has flipped" : harmless])];
  const roles = [...it.figures.values()].filter((one) => one.kind === "role");
  return [
    it.isTraitor && framed(text("traitor", "ground bold"), "traitor"),
    ...faults.map((fault) => !!fault && framed(text(fault, "ground bold"), "quiet")),
    ...roles.map(
      ({ role, leads }) => it.status !== "crashed" && (leads ? framed(text(role, "bold"), "box lit") : text(role)),
    ),
    ...notes.map((note) => framed(frame.label([note], 320), "box lie")),
  ];
}

/** @param {Frame} frame @param {Process} it @param {string[]} fields @param {number} width @returns {Optional[]} */
function knowledge(frame, it, fields, width) {
  const figures = [...it.figures.values()];
  const hasLog = figures.some(({ kind }) => kind === "log");
  // A log shows all that is output, except for the answers to reads.
  const unlogged = it.outputs.filter((one) => !hasLog || /\bread\b/.test(frame.words(one)));
  const outputs = unlogged.slice(-4).map((one) => framed(frame.label(one, width - 12), "box strong"));
  const coins = it.choices.filter(({ options }) => options === 2).slice(-ITEMS_MAX);
  const timer = (/** @type {{ name: string, due: number }} */ { name, due }) =>
    frame.label([`${name} in ${Math.max(0, Math.round((due - frame.moment) / TICKS_PER_MS))} ms`], width, "quiet");
  return [
    it.input && !hasLog && titled("input", [frame.label(it.input, width)], width),
    ...[...it.fields, ...it.extras].map(
      ([name, label]) => fields.includes(name) && titled(name, [frame.label(abridged(label), width)], width),
    ),
    ...figures.map((one) => figure(frame, one, width)),
    coins.length > 0 &&
      framed(
        text(`coin: ${coins.map((one) => one.chosen).join(", ")}`),
        coins.at(-1)?.at === it.active ? "box lit" : "box",
      ),
    ...[...it.timeouts].map(
      ([name, at]) =>
        fields.includes(name) &&
        framed(frame.label([`${name} ran out at ${Math.round(at / TICKS_PER_MS)} ms`]), "box lit"),
    ),
    outputs.length > 0 &&
      titled("output", latest(outputs, hasLog || flow(outputs.slice(-3)).width > width ? 1 : 3), width),
    ...it.timers
      .filter(({ due }) => due < NEVER)
      .sort((a, b) => b.due - a.due)
      .slice(0, 1)
      .map(timer),
  ];
}

/** Draws equal messages as one, with their senders. @param {Frame} frame @param {Transfer[]} group @param {number} width */
function chip(frame, group, width) {
  const [first] = group;
  const fate = [first.lie && "lie", first.flipped && "bit flipped", FATES[first.fate]].filter(Boolean).join(", ");
  const senders = [...new Map(group.map((it) => [it.message.from, it])).values()].map(({ message, index, sent }) => {
    const [from, to] = [frame.name(message.from), frame.name(message.to)];
    const count = group.filter((it) => it.message.from === message.from).length;
    const sender = count > 1 ? `${count}× ${from}` : from;
    const title = `${sender} to ${to}, ${frame.when(frame.run.timed ? sent : sent + 1)}: ${frame.words(first.label)}`;
    return target(text(sender, "quiet"), "transfer", index, fate ? `${title} (${fate})` : title);
  });
  const from = flow([flow(senders, 5, width - 20), text(":", "quiet")], 0);
  const label = frame.label(first.label, width - 12, isLost(first) ? "struck" : "");
  if (isLost(first)) label.svg = tag("g", { opacity: 0.6 }, label.svg);
  const note = !!fate && text(fate, first.lie || first.flipped ? "traitor bold" : isLost(first) ? "bold" : "quiet");
  const content = target(flow([label, note], 5, width - 12, 0), "transfer", group[group.length - 1].index);
  return framed(flow([from, content], 5, width - 12, 0), envelope(first));
}

/**
 * Draws the latest messages that fit. Those in transit and the last to arrive always stay.
 * @param {Frame} frame @param {Transfer[]} all @param {number} width @param {number} height
 */
function inbox(frame, all, width, height) {
  const when = (/** @type {Transfer} */ it) => (it.fate === "moving" ? Number.MAX_VALUE : (it.ended ?? 0));
  /** @type {Map<string, Transfer[]>} */
  const equal = new Map();
  for (const it of all.toSorted((a, b) => when(a) - when(b))) {
    const key = JSON.stringify([it.label, it.fate, it.lie, it.flipped, frame.run.timed || it.sent]);
    const group = equal.get(key) ?? [];
    equal.delete(key);
    equal.set(key, group);
    group.push(it);
  }
  const groups = [...equal.values()];
  const times = groups.map((it) => when(it[it.length - 1]));
  const newest = times.findLast((it) => it <= frame.moment) ?? 0;
  /** @type {{ box?: Box, shown: Transfer[] }} */
  let best = { shown: [] };
  /** @type {Box[]} */
  const chips = [];
  for (let at = groups.length - 1; at >= 0; at -= 1) {
    const [{ sent }] = groups[at];
    const box = chip(frame, groups[at], width);
    // A round is shown whole, or not at all.
    const isFirst = frame.run.timed || groups[at - 1]?.[0].sent !== sent;
    chips.unshift(isFirst && !frame.run.timed ? titled(`round ${sent + 1} from`, [box], width) : box);
    if (!isFirst) continue;
    const whole = flow([frame.run.timed && text("from", "quiet"), at > 0 && text("…", "quiet"), ...chips], 5, width);
    if (whole.height > height && times[at] < newest) break;
    best = { box: whole, shown: groups.slice(at).flat() };
  }
  return best;
}

/**
 * Returns the row of a process, and the messages in it. It is higher than asked only if it must be.
 * @param {Frame} frame @param {Process} process
 * @param {{ width: number, height: number, fields: string[], focus?: number, messages?: string[] | null, isWhole: boolean }} options
 * With `isWhole`, no message gives way to the height.
 */
export function row(frame, process, { width, height, fields, focus, messages, isWhole }) {
  const { id, decisions, isTraitor, status } = process;
  const [name, inner] = [frame.name(id), width - 22];
  const isWitness = frame.witnesses.includes(id);
  const isUndecided =
    isWitness && !frame.isReached && frame.violated[0].name === "termination" && process.outputs.length === 0;
  const decided = decisions.map((it) => flow([text("decides", "bold"), frame.label(it, inner - 90)]));
  const result =
    decided.length > 0 ? framed(stack(decided), "box strong") : isUndecided && !status && text("undecided", "bad bold");
  const isBeside = result && inner - result.width > 380;
  const room = isBeside ? inner - result.width - 10 : inner;
  const known = isTraitor ? [] : knowledge(frame, process, fields, room);
  const first = flow(
    [target(text(name, "bold"), "process", id, name), ...conditions(frame, process), ...known, !isBeside && result],
    14,
    room,
  );
  const head = stack([first, !isTraitor && log(frame, process, inner)]);
  const isWanted = (/** @type {Transfer} */ it) =>
    messages?.some((start) => frame.matches(it, start)) ??
    (frame.run.timed || it.sent >= Math.ceil(frame.moment) - ROUNDS_MAX);
  const own = frame.transfers.filter((it) => it.message.to === id && isWanted(it));
  // A process that cannot tell two runs apart has only what has arrived, and does not know which message is a lie.
  const isSeen = (/** @type {Transfer} */ it) => id !== focus || ["received", "repeated"].includes(it.fate);
  const seen = own.filter(isSeen).map((it) => (id === focus ? { ...it, lie: false } : it));
  const unseen = inbox(
    frame,
    own.filter((it) => !isSeen(it)),
    inner - 70,
    LINE,
  );
  const below = unseen.box && flow([text("unseen:", "quiet"), unseen.box], 6);
  const { box, shown } = inbox(
    frame,
    seen,
    inner,
    messages || isWhole ? Infinity : Math.max(LINE, height - head.height - 15),
  );
  const content = stack([head, box]);
  const high = Math.max(Math.min(height, 112), content.height + 12);
  const style = id === focus || (isWitness && frame.isReached) ? "box lit" : isWitness ? "box broken" : "panel";
  const svg =
    tag("rect", { x: 2, width: width - 4, height: high, rx: 8, class: style, "data-process": id }) +
    moved(11, (high - content.height) / 2, content.svg + (isBeside ? moved(inner - result.width, 0, result.svg) : "")) +
    (below ? moved(11, high + 4, below.svg) : "");
  const drawn = new Set([...shown, ...unseen.shown].map((it) => it.index));
  return { width, height: high + (below ? below.height + 4 : 0), svg, shown: own.filter((it) => drawn.has(it.index)) };
}
