// The processes in a ring, with the last message on each link.
/** @import { Box, Point } from "./svg.js" */
/** @import { Frame, Process, Transfer } from "./frame.js" */
import { NEVER } from "./frame.js";
import { Space, along, arrow, centred, cross, distance, flow, framed, moved, path, tag, target, text } from "./svg.js";

const RADIUS = 21;
/** With more links than this, only the latest messages are drawn. */
const LINKS_MAX = 9;

/** Draws a process around the origin. @param {Frame} frame @param {Process} process */
export function node(frame, process, isInFocus = false) {
  const { id, isTraitor, status, decisions, leads } = process;
  const [value, more] = decisions.at(-1) ?? [];
  const fill = isTraitor ? "traitor" : typeof value === "number" && !more ? `v${value % 4}` : "";
  const isWitness = frame.witnesses.includes(id);
  const halo = isWitness && !frame.isReached ? "broken" : (isWitness || isInFocus) && "lit";
  const [timer] = process.timers.filter((it) => it.due < NEVER).sort((a, b) => b.due - a.due);
  const left = timer && Math.max(0, Math.round((100 * (timer.due - frame.moment)) / (timer.due - timer.since || 1)));
  const svg = [
    halo && tag("circle", { r: RADIUS + 8, class: `box ${halo}` }),
    isTraitor && tag("path", { d: "M-19-8l-3-19l15 8M19-8l3-19l-15 8", class: "traitor" }),

    tag("circle", { r: RADIUS, class: status === "crashed" ? "line" : fill || "box strong" }),
    timer &&
      tag("circle", {
        r: RADIUS + 4,
        class: "stroke thick line",
        pathLength: 100,
        "stroke-dasharray": `${left} 100`,
        transform: "rotate(-90)",
      }),
    leads && status !== "crashed" && tag("path", { d: "M-11-20l-3-15l8 6l6-9l6 9l8-6l-3 15z", class: "gold crown" }),
    centred({ x: 0, y: 0 }, text(frame.name(id), status === "crashed" ? "bold" : fill ? "ground bold" : "bold")),
    status === "crashed" &&
      tag("circle", { cx: 18, cy: -18, r: 11, class: "box strong" }) + cross({ x: 18, y: -18 }, 5),
  ]
    .filter(Boolean)
    .join("");
  return tag("g", { "data-process": id }, svg);
}

/** @param {Transfer} it */
export const isLost = (it) => it.fate === "lost" || it.fate === "unsent";

/** Returns the style of the frame around a message. @param {Transfer} it */
export const envelope = (it) =>
  `box${it.lie || it.flipped ? " lie" : ""}${it.fate === "moving" || isLost(it) ? " dashed" : ""}`;

/** Draws the way of a message. A lost one ends in a cross. @param {Transfer} it @param {Point} a @param {Point} b */
export function way(it, a, b) {
  const style = (it.lie ? "traitor" : "") + (it.fate === "moving" ? " dashed" : "");
  const end = along(a, b, 0.7);
  const line = isLost(it) ? path("line dashed", [a, end]) + cross(end, 5) : arrow(a, b, style);
  const area = tag("line", { x1: a.x, y1: a.y, x2: b.x, y2: b.y, class: "hit", "stroke-width": 10 });
  return tag("g", { "data-transfer": it.index }, line + area);
}

/** @param {number} n @param {number} width @param {number} height @returns {Point[]} */
function places(n, width, height) {
  const angles = Array.from({ length: n }, (_, id) => (n === 2 ? Math.PI / 2 : 0) + (2 * Math.PI * id) / n);
  const bottom = Math.max(0.01, ...angles.map((it) => -Math.cos(it)));
  const across = (width / 2 - 38) / Math.max(0.01, ...angles.map(Math.sin));
  const down = Math.min((height - 74) / (1 + bottom), 1.25 * across);
  const centre = n < 3 ? height / 2 : (height + 8 + (1 - bottom) * down) / 2;
  const reach = n < 3 ? Math.min(across, 170) : Math.min(across, 1.7 * down);
  return angles.map((it) => ({ x: width / 2 - reach * Math.sin(it), y: centre - (n < 3 ? 0 : down) * Math.cos(it) }));
}

/** Returns a message in full, by its first word and values, and by its values alone. @param {Frame} frame @param {Transfer} it @param {number} brevity */
function token(frame, it, brevity) {
  const values = it.label.filter((span) => typeof span === "number");
  const shapes = values.length > 2 ? [] : values.map((value) => frame.value(value, true));
  const word = typeof it.label[0] === "string" && /^[a-z-]{3,}( [a-z]{5,})?/i.exec(it.label[0]);
  const box = brevity === 0 ? frame.label(it.label) : flow([brevity === 1 && word && text(word[0]), ...shapes], 2);
  if (box.width === 0) return undefined;
  const isBare = box.width <= 24 && !it.lie && !it.flipped;
  return target(isBare ? box : framed(box, envelope(it), box.width > 24 ? 4 : 1), "transfer", it.index);
}

/**
 * Draws the messages as fully as they fit. The rows beside the ring have all in full.
 * @param {Frame} frame @param {Transfer[]} all @param {Point[]} at @param {number} width @param {boolean} isMoving
 */
function tokens(frame, all, at, width, isMoving) {
  for (let brevity = isMoving ? (all.length > 6 ? 2 : 1) : 0; ; brevity += 1) {
    const space = new Space(width);
    for (const point of at) space.take({ width: 2 * RADIUS + 26, height: 2 * RADIUS + 20 }, [point]);
    const drawn = all.map((it) => {
      const [box, a, b] = [token(frame, it, brevity), at[it.message.from], at[it.message.to]];
      if (!box) return "";
      const progress = (frame.moment - it.sent) / ((it.ended ?? 2 * frame.moment) - it.sent || 1);
      if (isMoving && it.fate === "moving") return centred(along(a, b, 0.2 + 0.5 * progress, 7), box);
      const shares = it.fate === "moving" ? [0.36, 0.5, 0.64, 0.26] : [0.66, 0.58, 0.74, 0.5, 0.4];
      const place = space.take(
        box,
        (box.width > 30 ? [18, 24, 10] : [8, 14]).flatMap((side) => shares.map((share) => along(a, b, share, side))),
      );
      return place && centred(place, box);
    });
    if (brevity === 2 || isMoving || !drawn.includes(undefined)) return drawn.join("");
  }
}

/**
 * @param {Frame} frame @param {Transfer[]} transfers
 * @param {{ width: number, height: number, focus?: number, isMoving?: boolean }} options
 * @returns {Box}
 */
export function ring(frame, transfers, { width, height, focus, isMoving = false }) {
  const at = places(frame.run.n, width, height);
  const inOrder = transfers.toSorted((a, b) => a.sent - b.sent);
  const last = [...new Map(inOrder.map((it) => [`${it.message.from},${it.message.to}`, it])).values()];
  const shown = last.filter(
    (it) => last.length <= LINKS_MAX || it.fate === "moving" || it.sent === inOrder.at(-1)?.sent,
  );
  const end = (/** @type {Point} */ a, /** @type {Point} */ b, side = 0) =>
    along(a, b, (RADIUS + 6) / distance(a, b), side);
  const ways = shown.map((it) => {
    const [a, b] = [at[it.message.from], at[it.message.to]];
    return way(it, end(a, b, 7), end(b, a, -7));
  });
  const cuts = [...frame.cuts].map((link) => {
    const [a, b] = link.split(",").map((id) => at[Number(id)]);
    if (!a || !b) return "";
    const gap = 0.5 - 4 / distance(a, b);
    return (
      path("line", [end(a, b), along(a, b, gap)]) + path("ink thick", [along(a, b, gap, -14), along(a, b, gap, 14)])
    );
  });
  const nodes = frame.processes.map((it, id) => moved(at[id].x, at[id].y, node(frame, it, id === focus)));
  const messages = tokens(
    frame,
    shown.filter((it) => !isLost(it)),
    at,
    width,
    isMoving,
  );
  return { width, height, svg: tag("g", { "aria-hidden": "true" }, [...ways, ...cuts, ...nodes, messages].join("")) };
}
