// The style of all pictures. It is a module, since a saved picture takes it along.

/** Each colour on a light and on a dark ground. Red is kept for a broken requirement. */
const COLOURS = {
  ground: ["#ffffff", "#14171c"],
  panel: ["#f4f5f7", "#1e232b"],
  line: ["#c3c9d2", "#485160"],
  ink: ["#1b1f26", "#e9ecf1"],
  quiet: ["#565f6d", "#a5aebc"],
  v0: ["#1763c6", "#79b1ff"],
  v1: ["#a85500", "#ffb259"],
  v2: ["#0b7566", "#58d3bf"],
  v3: ["#5f6700", "#ccd45e"],
  tint0: ["#dceaff", "#1c3557"],
  tint1: ["#ffe9cc", "#4b3316"],
  traitor: ["#8529b8", "#d7a1ff"],
  lie: ["#f4e5fd", "#382447"],
  bad: ["#c4161c", "#ff8d8d"],
  broken: ["#fdeaea", "#441f22"],
  good: ["#17702f", "#7ed694"],
  lit: ["#fff4c2", "#3d3715"],
  gold: ["#d9a400", "#f0c93f"],
};

const RULES = `
.picture { font: 16px Arial, Helvetica, "Liberation Sans", sans-serif; fill: var(--ink) }
.picture text { white-space: pre }
.picture .bold { font-weight: bold }
.picture .struck { text-decoration: line-through; fill: var(--quiet) }
${Object.keys(COLOURS)
  .map((name) => `.picture .${name} { fill: var(--${name}) }`)
  .join("\n")}
.picture .box { fill: var(--ground); stroke: var(--line) }
.picture .box.strong { stroke: var(--ink); stroke-width: 2 }
.picture .box.open { stroke: var(--ink) }
.picture .box.lie { fill: var(--lie); stroke: var(--traitor); stroke-width: 2 }
.picture .box.broken { fill: var(--broken); stroke: var(--bad); stroke-width: 3 }
.picture .box.lit { fill: var(--lit); stroke: var(--gold); stroke-width: 2 }
.picture .box.tint0 { fill: var(--tint0); stroke: var(--v0); stroke-width: 2 }
.picture .box.tint1 { fill: var(--tint1); stroke: var(--v1); stroke-width: 2 }
.picture .dashed { stroke-dasharray: 5 4 }
.picture .stroke { fill: none; stroke: var(--quiet); stroke-width: 1.5; stroke-linejoin: round }
.picture .thick { stroke-width: 3 }
${["line", "ink", "bad", "traitor", "v0", "v1", "gold"].map((name) => `.picture .stroke.${name} { stroke: var(--${name}) }`).join("\n")}
.picture .hit { fill: #000; stroke: #000; opacity: 0 }
`;

const variables = (/** @type {number} */ theme) =>
  `:root { ${Object.entries(COLOURS)
    .map(([name, pair]) => `--${name}: ${pair[theme]};`)
    .join(" ")} }`;

/** The style for a page, in the theme of the system. */
export const pageStyle = () => `${variables(0)} @media (prefers-color-scheme: dark) { ${variables(1)} } ${RULES}`;

/** The style for a file. It is light, and has no variables, which few programs read. */
export const fileStyle = () =>
  Object.entries(COLOURS).reduce((all, [name, [light]]) => all.replaceAll(`var(--${name})`, light), RULES);
