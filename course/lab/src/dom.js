// Makes and finds elements.

/** @typedef {Node | string | false | null | undefined} Child */
/** @typedef {Record<string, string | number | boolean | undefined | ((event: any) => unknown)>} Attributes */

/** @param {string} id */
export const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Reads the JSON that the page holds in an element. @param {string} id */
export const embedded = (id) => JSON.parse($(id).textContent ?? "");

/** @param {Element} node @param {Child[]} children */
export const fill = (node, ...children) => node.replaceChildren(...children.flatMap((it) => it || []));

/**
 * An attribute that is a function listens to the event of its name.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} name @param {Attributes} attributes @param {Child[]} children
 */
export function element(name, attributes = {}, ...children) {
  const node = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === "function") node.addEventListener(key, value);
    else if (value !== undefined && value !== false) node.setAttribute(key, value === true ? "" : `${value}`);
  }
  fill(node, ...children);
  return node;
}

/** @param {string} text @param {(event: MouseEvent) => unknown} click @param {Attributes} [attributes] */
export const button = (text, click, attributes) => element("button", { type: "button", click, ...attributes }, text);

/** Names the tab, with the most special part first. @param {(string | false | undefined)[]} parts */
export const entitle = (...parts) => (document.title = [...parts, "Quorate lab"].filter(Boolean).join(" · "));

/** @param {unknown} error */
export const reason = (error) => (error instanceof Error ? error.message : `${error}`);
