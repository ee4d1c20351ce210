// The one picture of a run: for scenes, exercises, slides and the book.
/** @import { Box } from "./svg.js" */
import { Frame, TICKS_PER_MS, moments } from "./frame.js";
import { ring } from "./ring.js";
import { row } from "./row.js";
import { columns, spaceTime } from "./space-time.js";
import { byStatus } from "./statuses.js";
import { fileStyle } from "./style.js";
import { LINE, centred, flow, framed, moved, paragraph, path, root, stack, tag, target, text } from "./svg.js";

/**
 * @typedef {object} Options
 * @property {number} width
 * @property {number} height It is exceeded only where the messages of the moment need more.
 * @property {Q.View} view
 * @property {string[]} fields The fields of the state that are shown.
 * @property {string[] | null} [messages] The beginnings of the messages that are shown.
 * @property {number} [focus] The process that cannot tell this run from another.
 * @property {number[]} [shared] The columns of diagrams side by side.
 * @property {string} [caption]
 * @property {boolean} [isMoving]
 * @property {string[]} [taught] The requirements that the reader knows. By default, all.
 * @property {boolean} [isTold] Whether a sentence beside the picture explains this very run.
 */

/** Below this width the ring is above the rows, and a diagram is scaled down. */
const [WIDE, DIAGRAM_MIN] = [760, 520];

/** Says what is broken, or else the status of each requirement. @param {Frame} frame @param {number} width @param {Options} options */
function verdict(frame, width, { taught, isTold }) {
  const isTaught = (/** @type {Q.Requirement} */ { name }) => taught?.includes(name) ?? true;
  const bar = (/** @type {string} */ words, /** @type {string} */ type, /** @type {string} */ style) =>
    framed({ ...paragraph(frame.named(words), width - 28, type), width: width - 24 }, style, 12, 4);

  const [first, ...others] = frame.violated;
  if (frame.isReached) return bar(`This run shows what was asked: ${first.event}.`, "bold", "lit reached");
  if (first) {
    // A scene or an exercise that is about this violation gives its own reason.
    const reason = isTold ? null : first.reason;
    const sentences = [`${first.name} is ${first.words}: ${first.because}.`, reason].filter(Boolean).join(" ");
    if (first.status === "outside-assumption" && reason) return bar(sentences, "bold", "lit excused");
    const more = byStatus(others.filter(isTaught)).map((group) => ` Also ${group.text}.`);
    return bar(`✗ ${sentences}${more.join("")}`, "ground bold", "bad violation");
  }

  // That something has not happened in one run is no answer to whether it can.
  const listed = frame.requirements.filter((requirement) => isTaught(requirement) && !requirement.asks_if_reachable);
  // A scene that ends with blocked processes says so itself, and "open" would seem to contradict it.
  if (isTold && frame.requirements.some(({ status }) => status === "open")) return undefined;
  const parts = byStatus(listed).map(({ isKept, members, text }) => {
    const reasons = new Set(members.flatMap(({ reason }) => reason ?? []));
    return paragraph(frame.named([`${text}.`, ...reasons].join(" ")), width - 4, isKept ? "good" : "quiet");
  });
  return parts.length > 0 && framed(flow(parts, 16, width - 4, 0), "ground", 2);
}

/** Says which values are chosen, and since when. No process need know that. @param {Frame} frame @param {number} width */
function chosen(frame, width) {
  if (!frame.chosen) return undefined;
  const line = (/** @type {Box} */ box, /** @type {string} */ style) =>
    framed({ ...box, width: width - 24 }, style, 12, 2);
  if (frame.chosen.length === 0) {
    const hasTraitors = frame.run.traitors.length > 0;
    const words = `No value is chosen yet${hasTraitors ? ", if the votes of traitors are not counted" : ""}.`;
    return line(paragraph(words, width - 28, "quiet"), "panel");
  }

  const isUnknown = frame.processes.every((it) => it.decisions.length === 0);
  const lines = frame.chosen.map(({ at, label, voters }) => {
    const names = voters.map((id) => frame.name(id)).join(", ");
    const words = `${names} have accepted it${isUnknown ? ", but nobody has decided" : ""}.`;
    const parts = [
      text(`Chosen at ${frame.when(at)}:`, "bold"),
      frame.label([...label, "."]),
      paragraph(words, width - 28),
    ];
    return flow(parts, 6, width - 28, 0);
  });
  return line(stack(lines, 0), "box lit chosen");
}

/** @param {Frame} frame @param {Options} options @returns {Box} */
function processes(frame, options) {
  const [{ width, height }, { n }] = [options, frame.run];
  const isWide = width >= WIDE;
  // The messages that the process in focus does not see take a line of their own.
  const unseen = options.focus === undefined ? 0 : LINE + 4;
  const side = isWide
    ? { width: 330, height: Math.min(height, n < 3 ? 240 : 420) }
    : { width, height: n < 3 ? 110 : Math.max(n > 4 ? 290 : 170 - unseen, Math.min(260, height - 76 * n - unseen)) };
  const each = {
    width: isWide ? width - side.width : width,
    height: Math.min(150, (isWide ? height : height - side.height - unseen) / n - 6),
  };
  const rowsOf = (/** @type {number} */ height) =>
    frame.processes.map((it) => row(frame, it, { ...options, ...each, height, isWhole: !isWide && !frame.run.timed }));
  let rows = rowsOf(each.height);
  // If some rows need more than their share, the others give up what they can.
  if (isWide && stack(rows, 6).height > height) rows = rowsOf(0);
  const [list, circle] = [
    stack(rows, 6),
    ring(
      frame,
      rows.flatMap((it) => it.shown),
      { ...options, ...side },
    ),
  ];
  if (!isWide) return stack([circle, list], 0);
  const high = Math.max(side.height, list.height);
  const svg =
    moved(0, (Math.min(high, height) - side.height) / 2, circle.svg) +
    moved(side.width, (high - list.height) / 2, list.svg);
  return { width, height: high, svg };
}

/** Draws the tree of a process with its root on the right, and a row for each child. @param {Frame} frame @param {number} id @param {Options} options @returns {Box} */
function tree(frame, id, options) {
  const whole = [...(frame.processes[id]?.figures.values() ?? [])].find((it) => it.kind === "tree");
  if (!whole) return processes(frame, options);
  const isBrief = options.width < WIDE;
  const width = Math.max(options.width, DIAGRAM_MIN + 60);
  const value = (/** @type {Q.Span[]} */ label) =>
    flow(
      label.map((it) => (typeof it === "number" ? frame.value(it, true) : frame.label([it]))),
      0,
    );
  const style = (/** @type {Q.Span[]} */ label, other = "box") =>
    frame.run.traitors.some((it) => label[0] === `p${it}: `) ? "box lie" : other;
  const rows = whole.children.filter((it) => it.kind === "tree");
  const [middle, result] = [
    width * (isBrief ? 0.71 : 0.62),
    { x: width - (isBrief ? 48 : 90), y: 36 + 28 * rows.length },
  ];
  const lines = rows.map(({ label, children }, at) => {
    const leaves = flow(
      children.map((it) => it.kind === "tree" && framed(value(it.label), style(it.label), 5, 4)),
      isBrief ? 3 : 12,
    );
    const [own, y] = [
      framed(isBrief ? value(label) : frame.label(label), style(label, "box strong"), 6, 4),
      64 + 56 * at,
    ];
    const line = path("", [
      { x: children.length > 0 ? leaves.width + 8 : middle, y },
      { x: middle + own.width / 2 + 4, y },
      result,
    ]);
    return line + moved(4, y - 17, leaves.svg) + centred({ x: middle, y }, own);
  });
  const name = frame.name(id);
  const decision = framed(
    stack([text(name, "bold"), text("decides", "bold"), frame.label(whole.label.slice(1))], -2),
    "box strong",
    8,
    4,
  );
  const head =
    moved(4, 0, text(`what ${name} got: first directly, then as others report it`, "quiet").svg) +
    centred({ x: middle, y: LINE / 2 }, text("majority", "quiet")) +
    centred({ x: result.x, y: LINE / 2 }, text("majority", "quiet"));
  const traitors = frame.run.traitors.map((it) =>
    target(framed(text(`${frame.name(it)} is a traitor`), "box lie"), "process", it, frame.name(it)),
  );
  const key = flow(
    [...frame.run.values.map((words, it) => flow([frame.value(it, true), text(words)])), ...traitors],
    16,
    width,
  );
  const svg = head + lines.join("") + centred(result, target(decision, "process", id, name));
  return stack([{ width, height: 44 + 56 * rows.length, svg }, key]);
}

/** @param {Frame} frame @param {Options} options @returns {Box} */
export function picture(frame, options) {
  const { view, caption, focus } = options;
  const width = view === "space-time" ? Math.max(options.width, DIAGRAM_MIN) : options.width;
  const same = focus !== undefined && framed(text(`${frame.name(focus)} sees the same in both`), "lit");
  const head = !!caption && flow([paragraph(caption, width, "bold"), same], 14, width);
  const cut = frame.run.truncated && paragraph("Only the beginning of this long run is drawn.", width, "quiet");
  const foot = stack([cut, chosen(frame, width), verdict(frame, width, options)]);
  const inner = {
    ...options,
    width,
    height: options.height - (head ? head.height + 6 : 0) - Math.max(foot.height, 34) - 12,
  };
  const body =
    view === "space-time"
      ? spaceTime(frame, inner)
      : view === "processes"
        ? processes(frame, inner)
        : tree(frame, view.tree, inner);
  // The picture must not jump as its rows grow.
  const spare = width >= WIDE ? Math.max(0, Math.min(inner.height, 480) - body.height) : 0;
  const all = stack([head, { ...body, height: body.height + spare, svg: moved(0, spare / 2, body.svg) }, foot], 6);
  return { ...all, height: all.height + 4, svg: moved(0, 2, all.svg) };
}

/** Returns the moment that a scene's sentence is about. @param {Partial<Q.Scene>} scene @param {Q.Timeline[]} runs */
export const momentOf = ({ at }, runs) =>
  typeof at === "number"
    ? at * (runs[0].timed ? TICKS_PER_MS : 1)
    : Math.max(...runs.map((it) => moments(it).at(-1) ?? 0));

/** Returns how a scene shows the run with this index. @param {Partial<Q.Scene>} scene @param {Q.Timeline[]} runs @param {number} index */
export function staging(scene, runs, index) {
  const [focus, end] = [scene["same-for"], momentOf(scene, runs)];
  return {
    caption: scene.captions?.[index],
    messages: scene.messages,
    isTold: scene.text !== undefined,
    focus: focus ? Number(focus.slice(1)) : undefined,
    shared: [...columns(...runs).filter((it) => it < end), end],
  };
}

/** Returns the requirements that the course has introduced up to a scene. @param {Q.Chapter[]} chapters @param {Q.Scene} scene */
export function taughtUpTo(chapters, scene) {
  const all = chapters.flatMap((it) => [...it.scenes, ...it.proof.steps, ...it.experiments]);
  return all.includes(scene) ? all.slice(0, all.indexOf(scene) + 1).flatMap((it) => it.teaches) : undefined;
}

/** Returns the last frame of a scene. @param {Q.Scene} scene @param {Q.Run[]} runs @param {string[]} names @param {string[]} [taught] */
export function lastFrame(scene, runs, names, taught) {
  const all = runs.map((it) => it.timeline);
  return flow(
    runs.map(({ timeline, algorithm }, index) => {
      const frame = new Frame(timeline, momentOf(scene, all), names, scene.generic);
      const [width, fields] = [runs.length > 1 ? 440 : 900, [...algorithm.fields, ...scene.show]];
      return picture(frame, {
        ...staging(scene, all, index),
        width,
        height: runs.length > 1 ? 520 : 80 + 92 * timeline.n,
        view: scene.view,
        taught,
        fields,
      });
    }),
    20,
  );
}

/** Returns a picture as the text of a file. @param {Box} box @param {string} title */
export function file(box, title) {
  const { width, height, svg } = framed(box, "ground", 10, 10);
  return `${root({ width, height, svg: tag("style", {}, fileStyle()) + svg }, title)}\n`;
}
