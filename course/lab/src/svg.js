// Lays out SVG as text, without a browser, so that the book gets the same pictures as the page.

/**
 * @typedef {{ width: number, height: number, svg: string }} Box Its origin is at the top left.
 * @typedef {{ x: number, y: number }} Point
 * @typedef {Box | false | null | undefined} Optional
 */

/** The height of a line of text. */
export const LINE = 26;

/** The widths of Arial's characters, in ems. All others count as a digit. */
const WIDTHS = new Map(
  Object.entries({
    "'ijl|′": 0.22,
    " !,./:;I[\\]ft·": 0.28,
    '()-`r{}"': 0.34,
    Jcksvxyz: 0.5,
    "+<=>FTZ×": 0.6,
    ABEKPSVXY: 0.67,
    CDHNRUw: 0.72,
    "GOQMm✓✗½": 0.83,
    "W@%…→←": 1,
  }).flatMap(([all, width]) => [...all].map((it) => [it, width])),
);

/** @param {string} text */
const escaped = (text) => text.replace(/[&<>"]/g, (it) => `&#${it.charCodeAt(0)};`);
/** @param {number} number */
const short = (number) => Math.round(number * 10) / 10;

/** @param {string} name @param {Record<string, string | number | undefined>} attributes */
export function tag(name, attributes, content = "") {
  let all = "";
  for (const [key, it] of Object.entries(attributes)) {
    if (it !== undefined && it !== "") all += ` ${key}="${typeof it === "number" ? short(it) : escaped(it)}"`;
  }
  return content ? `<${name}${all}>${content}</${name}>` : `<${name}${all}/>`;
}

/** @param {number} x @param {number} y @param {string} svg */
export const moved = (x, y, svg) => (x || y ? `<g transform="translate(${short(x)} ${short(y)})">${svg}</g>` : svg);

/** @param {Point} at @param {Box} box */
export const centred = ({ x, y }, box) => moved(x - box.width / 2, y - box.height / 2, box.svg);

/** @param {string} words @returns {Box} */
export function text(words, style = "") {
  const ems = [...words].reduce((sum, it) => sum + (WIDTHS.get(it) ?? 0.56), 0);
  const svg = tag("text", { y: 18.5, class: style }, escaped(words));
  return { width: ems * (style.includes("bold") ? 17.2 : 16), height: LINE, svg };
}

/** Sets boxes from left to right, in lines of at most this width. @param {Optional[]} boxes @returns {Box} */
export function flow(boxes, gap = 5, most = Infinity, leading = 3) {
  const all = { width: 0, height: 0, svg: "" };
  let [x, y] = [0, 0];
  for (const box of boxes.filter((it) => !!it)) {
    if (x > 0 && x + box.width > most) [x, y] = [0, all.height + leading];
    all.svg += moved(x, y, box.svg);
    all.width = Math.max(all.width, x + box.width);
    all.height = Math.max(all.height, y + box.height);
    x += box.width + gap;
  }
  return all;
}

/** Sets boxes one below the other. @param {Optional[]} boxes */
export const stack = (boxes, gap = 3) => flow(boxes, 0, 0, gap);

/** Sets a text in lines of at most this width. @param {string} words @param {number} most */
export function paragraph(words, most, style = "") {
  const lines = [""];
  for (const word of words.split(/(?<= )/)) {
    if (lines.at(-1) && text(lines.at(-1) + word.trim(), style).width > most) lines.push("");
    lines[lines.length - 1] += word;
  }
  return stack(
    lines.map((line) => text(line, style)),
    -5,
  );
}

/** Puts a rounded frame around a box. @param {Box} box @returns {Box} */
export function framed(box, style = "box", across = 6, down = 0) {
  const [width, height] = [box.width + 2 * across, box.height + 2 * down];
  const frame = tag("rect", { width, height, rx: 6, class: style });
  return { width, height, svg: frame + moved(across, down, box.svg) };
}

/**
 * Lets a box be clicked. With a title, it is a button for the keyboard too.
 * @param {Box} box @param {"process" | "transfer"} kind @param {number} id @param {string} [title]
 * @returns {Box}
 */
export function target({ width, height, svg }, kind, id, title) {
  const button = title ? { role: "button", tabindex: 0, "aria-label": title } : {};
  const area = title ? tag("rect", { width, height, class: "hit" }) : "";
  return { width, height, svg: tag("g", { [`data-${kind}`]: id, ...button }, area + svg) };
}

/** @param {Point} a @param {Point} b */
export const distance = (a, b) => Math.hypot(b.x - a.x, b.y - a.y) || 1;

/** Returns the point at a share of the way from a to b, and so far to its right. @param {Point} a @param {Point} b @param {number} share */
export function along(a, b, share, aside = 0) {
  const [x, y, side] = [b.x - a.x, b.y - a.y, aside / distance(a, b)];
  return { x: a.x + x * share - y * side, y: a.y + y * share + x * side };
}

/** Draws lines through points. @param {string} style @param {...Point[]} lines */
export function path(style, ...lines) {
  const d = lines.map((all) => `M${all.map(({ x, y }) => `${short(x)} ${short(y)}`).join("L")}`);
  return tag("path", { d: d.join(""), class: `stroke ${style}`.trim() });
}

/** @param {Point} a @param {Point} b */
export function arrow(a, b, style = "") {
  const barb = (/** @type {number} */ side) => along(a, b, 1 - 9 / distance(a, b), side);
  return path(style, [a, b]) + path(style.replace("dashed", ""), [barb(4), b, barb(-4)]);
}

/** @param {Point} at @param {number} r */
export const cross = ({ x, y }, r) =>
  path(
    "thick",
    [
      { x: x - r, y: y - r },
      { x: x + r, y: y + r },
    ],
    [
      { x: x - r, y: y + r },
      { x: x + r, y: y - r },
    ],
  );

/** The places that are taken in an area. */
export class Space {
  /** @type {(Point & { width: number, height: number })[]} */
  taken = [];

  /** @param {number} width */
  constructor(width) {
    this.width = width;
  }

  /** Takes the first of some centres at which a box covers no other. @param {{ width: number, height: number }} box @param {Point[]} centres */
  take({ width, height }, centres) {
    const at = centres.find(
      ({ x, y }) =>
        x >= width / 2 &&
        x <= this.width - width / 2 &&
        this.taken.every(
          (it) => 2 * Math.abs(it.x - x) >= it.width + width || 2 * Math.abs(it.y - y) >= it.height + height,
        ),
    );
    if (at) this.taken.push({ ...at, width, height });
    return at;
  }
}

/** Returns a whole picture. @param {Box} box @param {string} title */
export function root({ width, height, svg }, title) {
  const viewBox = `0 0 ${short(width)} ${short(height)}`;
  const xmlns = "http://www.w3.org/2000/svg";
  return tag("svg", { xmlns, viewBox, width, height, class: "picture", role: "group", "aria-label": title }, svg);
}
