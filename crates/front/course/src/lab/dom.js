// DOM helpers.

export const $ = (id) => document.getElementById(id);

export function element(name, attributes, ...children) {
  const node = document.createElement(name);
  for (const [key, value] of Object.entries(attributes || {})) {
    if (typeof value === "function") node.addEventListener(key, value);
    else if (value !== undefined && value !== false) node.setAttribute(key, value);
  }
  node.append(...children);
  return node;
}

export function button(text, action, attributes) {
  return element("button", { type: "button", click: action, ...attributes }, text);
}

// Builds a table of CSS class `kind`, with the column titles `head`.
export function table(kind, head, rows) {
  const cells = head.map((text) => element("th", { scope: "col" }, text));
  return element("table", { class: kind }, element("thead", {}, element("tr", {}, ...cells)),
    element("tbody", {}, ...rows));
}

// Makes a style sheet's `prefers-color-scheme` rules follow the theme button instead of the system.
export function follow(sheet, dark) {
  for (const rule of sheet.cssRules) {
    if (!(rule instanceof CSSMediaRule)) continue;
    rule.isDark ||= rule.media.mediaText.includes("prefers-color-scheme: dark");
    if (rule.isDark) rule.media.mediaText = dark ? "all" : "not all";
  }
}
