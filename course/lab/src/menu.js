// The menu at a click, and the controls in it. Each control works with the mouse alone.
/** @import { Child } from "./dom.js" */
import { $, button, element, fill, reason } from "./dom.js";
import { TICKS_PER_MS } from "./frame.js";

/** @template T @typedef {{ node: HTMLElement, read: () => T }} Control */

/** The numbers at which a slider stops. Others can be typed. */
const STOPS = [0, 1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 20, 25, 30, 40, 50, 60, 80, 100, 150, 200, 300, 500, 1000];

/** A number, which is read as a whole number of `scale` to the unit. @param {string} label @param {number} value @returns {Control<number>} */
export function number(label, value, unit = "", scale = 1) {
  const field = element("input", { type: "number", value, step: 1 / scale, required: true, "aria-label": label });
  const slider = element("input", {
    type: "range",
    max: STOPS.length - 1,
    value: STOPS.findLastIndex((it) => it <= value),
    "aria-label": label,
    input: () => {
      field.value = `${STOPS[slider.valueAsNumber]}`;
    },
  });
  return {
    node: element("p", {}, element("span", {}, label), slider, field, unit),
    read: () => Math.round(field.valueAsNumber * scale),
  };
}

/** A time, which is read in ticks. @param {string} label @param {number} ms */
export const time = (label, ms) => number(label, ms, "ms", TICKS_PER_MS);

/** One of some values. @template T @param {string} label @param {[string, T][]} options @returns {Control<T>} */
export function oneOf(label, options) {
  const list = element("select", { "aria-label": label }, ...options.map(([text]) => element("option", {}, text)));
  return { node: element("p", {}, element("span", {}, label), list), read: () => options[list.selectedIndex][1] };
}

/** Any of some values. @template T @param {string} label @param {[string, T][]} options @returns {Control<T[]>} */
export function someOf(label, options) {
  const boxes = options.map(() => element("input", { type: "checkbox" }));
  const node = element(
    "p",
    {},
    element("span", {}, label),
    ...boxes.map((box, at) => element("label", {}, box, options[at][0])),
  );
  return { node, read: () => options.filter((_, at) => boxes[at].checked).map(([, value]) => value) };
}

/** A control that can be left out. @template T @param {string} label @param {Control<T>} control @returns {Control<T | null>} */
export function optional(label, { node, read }, checked = false) {
  const box = element("input", {
    type: "checkbox",
    checked,
    change: () => {
      node.hidden = !box.checked;
    },
  });
  node.hidden = !checked;
  return {
    node: element("div", {}, element("label", {}, box, label), node),
    read: () => (box.checked ? read() : null),
  };
}

/**
 * Makes an entry. With controls it unfolds. If its action fails, the menu stays and says why.
 * @template {unknown[]} T
 * @param {string} label @param {{ [K in keyof T]: Control<T[K]> }} controls @param {(...values: T) => unknown} act
 */
export function entry(label, controls, act) {
  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    $("menu").querySelector("[role=alert]")?.remove();
    try {
      await act(.../** @type {T} */ (controls.map((it) => it.read())));
      if (node.isConnected) $("menu").hidePopover();
    } catch (error) {
      node.after(element("p", { role: "alert" }, `Not possible here: ${reason(error)}`));
    }
  };
  /** @type {HTMLElement} */
  const node =
    controls.length === 0
      ? button(label, submit)
      : element(
          "details",
          { name: "entry" },
          element("summary", {}, label),
          element("form", { submit }, ...controls.map((it) => it.node), element("button", { class: "main" }, "Apply")),
        );
  return node;
}

let corner = { x: 0, y: 0 };

/** Keeps the menu on the screen as it unfolds. */
function place() {
  const { style, offsetWidth, offsetHeight } = $("menu");
  style.left = `${Math.max(4, Math.min(corner.x, innerWidth - offsetWidth - 4))}px`;
  style.top = `${Math.max(4, Math.min(corner.y, innerHeight - offsetHeight - 4))}px`;
}
new ResizeObserver(place).observe($("menu"));

/** Opens the menu where a click or a key was pressed. @param {Event} press @param {string} title @param {Child[]} entries */
export function openMenu(press, title, ...entries) {
  const { left, bottom } = /** @type {Element} */ (press.target).getBoundingClientRect();
  corner =
    press instanceof MouseEvent && press.detail > 0 ? { x: press.x + 10, y: press.y + 10 } : { x: left, y: bottom };
  fill($("menu"), element("h2", { id: "menu-title" }, title), ...entries);
  $("menu").showPopover();
  place();
  $("menu").focus();
}
