// The space-time diagram: a line for each process, and an arrow for each message.
/** @import { Box, Point } from "./svg.js" */
/** @import { Frame } from "./frame.js" */
import { moments } from "./frame.js";
import { envelope, isLost, node, way } from "./ring.js";
import { LINE, Space, along, centred, flow, framed, moved, path, target, text } from "./svg.js";

/** What is marked on the line of a process. */
const WORDS = new Map([
  ["input", "input"],
  ["decide", "decides"],
  ["output", ""],
  ["crash", "crashes"],
  ["restart", "restarts"],
  ["pause", "pauses"],
  ["flip", "bit flips"],
]);
const [LEFT, RIGHT, LABEL_MAX] = [125, 75, 210];

/**
 * Shows as many of the latest moments as fit, evenly spaced.
 * @param {Frame} frame @param {{ width: number, height: number, focus?: number, shared?: number[], messages?: string[] | null }} options
 * @returns {Box}
 */
export function spaceTime(frame, { width, height, focus, shared, messages }) {
  const { run, moment } = frame;
  const all = shared ?? columns(run);
  const widest = Math.max(50, ...run.transfers.slice(0, 50).map((it) => frame.label(it.label, LABEL_MAX).width));
  const count = Math.max(2, Math.ceil((width - LEFT - RIGHT) / (widest * (run.n > 2 ? 1.1 : 0.8))));
  const shown = all.slice(Math.max(0, all.findLastIndex((it) => it < moment) + 2 - count)).slice(0, count);
  const step = (width - LEFT - RIGHT) / Math.max(1, shown.length - 1);
  const lane = Math.max(84, Math.min(280, (height - 110) / Math.max(1, run.n - 1)));
  const point = (/** @type {number} */ at, /** @type {number} */ process) => {
    const next = shown.findIndex((it) => it >= at);
    const column =
      next < 0 ? shown.length - 1 + 60 / step : next && next - (shown[next] - at) / (shown[next] - shown[next - 1]);
    return { x: at < shown[0] ? LEFT - 55 : LEFT + column * step, y: 70 + process * lane };
  };
  const [space, bottom] = [new Space(width), 110 + (run.n - 1) * lane];
  /** @param {Point} at @param {Box} box */
  const inside = ({ x, y }, box) => ({ x: Math.min(Math.max(x, 64 + box.width / 2), width - 2 - box.width / 2), y });
  let [below, above] = ["", ""];
  for (const at of shown) {
    const [{ x }, time] = [point(at, 0), text(run.timed || !at ? frame.when(at) : `end of ${frame.when(at)}`, "quiet")];
    if (space.take(time, [{ x, y: 14 }])) below += centred({ x, y: 14 }, time);
  }
  for (const { at, label } of frame.chosen?.filter((it) => it.at >= shown[0]) ?? []) {
    const value = label.filter((it) => typeof it === "number");
    const [{ x }, box] = [point(at, 0), framed(flow([frame.label(value), text("is chosen", "bold")]), "box lit")];
    below += path("gold thick dashed", [
      { x, y: 28 },
      { x, y: bottom - LINE },
    ]);
    const place = inside({ x, y: bottom - LINE / 2 }, box);
    above += centred(space.take(box, [place]) ?? place, box);
  }
  for (const it of frame.processes) {
    const { y } = point(0, it.id);
    const svg = moved(22, 22, node(frame, it, it.id === focus));
    below += path("line thick", [
      { x: 56, y },
      { x: width - 4, y },
    ]);
    below += centred({ x: 32, y }, target({ width: 44, height: 44, svg }, "process", it.id, frame.name(it.id)));
    space.take({ width: 60, height: 60 }, [{ x: 32, y }]);
  }
  for (const { at, process, what } of frame.changes
    .filter((it) => it.at >= shown[0] && WORDS.has(it.what.kind))
    .reverse()) {
    const word = WORDS.get(what.kind);
    const box = framed(
      flow([!!word && text(word, "bold"), "label" in what && frame.label(what.label, LABEL_MAX)]),
      "box strong",
    );
    const { x, y } = point(at, process);
    const sides = process === 0 ? [-19, 19, 46] : [19, -19, -46];
    const place = space.take(
      box,
      sides.map((side) => inside({ x, y: y + side }, box)),
    );
    if (place) above += centred(place, box);
  }
  const [labelled, unplaced] = [new Set(), new Map()];
  for (const it of frame.transfers.filter(({ ended, sent }) => sent >= shown[0] || (ended ?? Infinity) > shown[0])) {
    if (messages?.every((start) => !frame.matches(it, start))) continue;
    const { from, to } = it.message;
    const [a, end] = [point(it.sent, from), point(it.ended ?? Infinity, to)];
    if (it.ended === it.sent) end.x = Math.min(end.x + Math.min(step, 2 * RIGHT), width);
    const b = it.ended === null ? along(a, end, 0.8) : end;
    below += way(it, a, b);
    const places = [0.3, 0.42, 0.2, 0.55, 0.68, 0.8, 0.1, 0.9].map((share) => along(a, b, share));
    const box = framed(frame.label(it.label, LABEL_MAX, isLost(it) ? "struck" : ""), envelope(it), 3);
    const place = space.take(
      box,
      places.map((at) => inside(at, box)),
    );
    const key = JSON.stringify([from, it.sent, it.label]);
    const title = `${frame.name(from)} to ${frame.name(to)}, ${frame.when(run.timed ? it.sent : it.sent + 1)}: ${frame.words(it.label)}`;
    if (place) {
      above += centred(place, target(box, "transfer", it.index, title));
      labelled.add(key);
    } else unplaced.set(key, { it, places, title });
  }
  // Where there is no room, one label stands for all copies of a broadcast, or else an ellipsis does.
  for (const [key, { it, places, title }] of unplaced) {
    if (labelled.has(key)) continue;
    const box = framed(text("…"), envelope(it), 3);
    above += centred(space.take(box, places) ?? places[0], target(box, "transfer", it.index, title));
  }
  return { width, height: bottom, svg: below + above };
}

/** Returns the moments that get a column. Runs side by side share theirs. @param {Q.Timeline[]} runs */
export function columns(...runs) {
  const changes = runs.flatMap((it) => it.changes).filter((it) => WORDS.has(it.what.kind));
  return moments({ ...runs[0], changes, transfers: runs.flatMap((it) => it.transfers) });
}
