// Draws the pictures of proofs that are no runs.
/** @import { Box, Point } from "./svg.js" */
import { along, arrow, centred, framed, moved, path, tag, text } from "./svg.js";

/** @type {Record<Q.Tone, [string, string]>} The style of a node, and the colour of an outline. */
const TONES = {
  plain: ["strong", "ink"],
  zero: ["tint0", "v0"],
  one: ["tint1", "v1"],
  both: ["tint0", "ink"],
  traitor: ["lie", "traitor"],
  wrong: ["broken", "bad"],
};
const WIDTH = 560;

/** @param {string} words @param {Q.Tone} tone @returns {Box} */
function node(words, tone) {
  const lines = words.split("\n").map((line) => text(line, "bold"));
  const [width, height] = [Math.max(28, ...lines.map((it) => it.width)) + 20, 20 * lines.length + 18];
  const frame = (/** @type {string} */ style) => tag("rect", { width, height, rx: 8, class: style });
  const halves =
    frame("tint0") +
    tag("path", { d: `M${Math.round(width) - 4} 1v${height - 2}H4z`, class: "tint1" }) +
    frame("stroke ink");
  const label = lines.map((it, at) => centred({ x: width / 2, y: 19 + 20 * at }, it)).join("");
  return { width, height, svg: (tone === "both" ? halves : frame(`box ${TONES[tone][0]}`)) + label };
}

/** Returns where the line to a point leaves a node. @param {Box & Point} from @param {Point} to */
const border = (from, to) =>
  along(
    from,
    to,
    Math.min((from.width / 2 + 4) / Math.abs(to.x - from.x), (from.height / 2 + 4) / Math.abs(to.y - from.y)),
  );

/** @param {Q.Graph} graph @returns {Box} */
export function graph({ nodes, edges, regions }) {
  const step = (WIDTH - 190) / Math.max(3, ...nodes.map(([x]) => x));
  const shift = (WIDTH - step * (Math.min(...nodes.map(([x]) => x)) + Math.max(...nodes.map(([x]) => x)))) / 2;
  const all = nodes.map(([x, y, words, tone]) => ({ ...node(words, tone), x: shift + x * step, y: y * 92 }));
  const outlines = regions.map(([members, words, tone], at) => {
    const own = members.map((it) => all[it]);
    // Two outlines that meet have different heights, and their texts on different sides.
    const isSecond = regions.length === 2 && at === 1;
    const [x, y] = [
      Math.min(...own.map((it) => it.x - it.width / 2)) - 10,
      Math.min(...own.map((it) => it.y - it.height / 2)) - (isSecond ? 20 : 10),
    ];
    const width = Math.max(...own.map((it) => it.x + it.width / 2)) + 10 - x;
    const height = Math.max(...own.map((it) => it.y + it.height / 2)) + (isSecond ? 20 : 10) - y;
    const isBelow = isSecond || y > 0;
    const caption = centred(
      { x: x + width / 2, y: isBelow ? y + height + 16 : y - (regions.length === 2 ? 26 : 16) },
      text(words, `${TONES[tone][1]} bold`),
    );
    return tag("rect", { x, y, width, height, rx: 16, class: `stroke thick ${TONES[tone][1]}` }) + caption;
  });
  const lines = edges.map(([from, to, words]) => {
    const [a, b] = [border(all[from], all[to]), border(all[to], all[from])];
    if (!words) return path("", [a, b]);
    return arrow(a, b) + centred(along(a, b, 0.47), framed(text(words), "ground", 3, -3));
  });
  const margin = regions.length > 0 ? 82 : 36;
  const svg = [...outlines, ...lines, ...all.map((it) => centred(it, it))].join("");
  return { width: WIDTH, height: Math.max(...all.map((it) => it.y)) + 2 * margin, svg: moved(0, margin, svg) };
}
