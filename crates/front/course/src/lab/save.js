// Exports a run as an image, a table or a trace file.
import { element } from "./dom.js";

// The size of a slide.
const [WIDTH, HEIGHT] = [1920, 1080];

// The export formats by name. The program makes those that have no function `make`.
export const formats = {
  "SVG": { end: "svg", type: "image/svg+xml" },
  "SVG for slides, 16:9": { end: "svg", type: "image/svg+xml", make: slide },
  "PNG, 1920 x 1080": { end: "png", type: "image/png", make: png },
  "Mermaid": { end: "mmd", type: "text/plain" },
  "Table, Markdown": { end: "md", type: "text/markdown", make: ({ table }) => markdown(table) },
  "Table, CSV": { end: "csv", type: "text/csv", make: ({ table }) => csv(table) },
  "Run, for quorate replay": { end: "jsonl", type: "application/jsonl" },
};

export async function save(name, of, ask) {
  const format = formats[name];
  const request = { ask: { question: of.run.question, with: ["files"] } };
  const content = format.make ? await format.make(of) : (await ask(request))[format.end];
  const href = URL.createObjectURL(new Blob([content], { type: format.type }));
  element("a", { href, download: `${of.run.header.protocol}.${format.end}` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 1000);
}

// Returns the diagram as an SVG, centred on a slide.
function slide({ run }) {
  const svg = document.importNode(run.picture, true);
  const { x, y, width, height } = run.picture.viewBox.baseVal;
  const scale = Math.max(width / WIDTH, height / HEIGHT);
  const [wide, high] = [WIDTH * scale, HEIGHT * scale];
  const place = [x - (wide - width) / 2, y - (high - height) / 2, wide, high];
  svg.setAttribute("xmlns", "http://www.w3.org/2000/svg");
  svg.setAttribute("viewBox", place.join(" "));
  svg.setAttribute("width", WIDTH);
  svg.setAttribute("height", HEIGHT);
  const style = document.createElementNS("http://www.w3.org/2000/svg", "style");
  // A slide always uses the light theme.
  const light = run.style.replaceAll("(prefers-color-scheme:dark)", "not all");
  style.textContent = `${light} svg{background:#fff;max-width:none}`;
  svg.prepend(style);
  return new XMLSerializer().serializeToString(svg);
}

async function png(of) {
  const href = URL.createObjectURL(new Blob([slide(of)], { type: "image/svg+xml" }));
  const image = new Image();
  image.src = href;
  await image.decode();
  const canvas = element("canvas", { width: WIDTH, height: HEIGHT });
  canvas.getContext("2d").drawImage(image, 0, 0, WIDTH, HEIGHT);
  URL.revokeObjectURL(href);
  return new Promise((resolve) => canvas.toBlob(resolve, "image/png"));
}

// Returns the text of each table cell. Fields within a cell are separated by semicolons.
function cells(table) {
  const text = (cell) => {
    const parts = cell.querySelectorAll(".field");
    const all = parts.length > 0 ? [...parts] : [cell];
    const plain = (node) => {
      const copy = node.cloneNode(true);
      copy.querySelectorAll(".unseen").forEach((one) => one.remove());
      return copy.textContent.trim();
    };
    return all.map(plain).join("; ");
  };
  return [...table.querySelectorAll("tr")].map((row) => [...row.children].map(text));
}

function markdown(table) {
  const line = (row) => `| ${row.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  const [head, ...rows] = cells(table);
  return [line(head), line(head.map(() => "-")), ...rows.map(line), ""].join("\n");
}

function csv(table) {
  const cell = (text) => (/[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  return cells(table).map((row) => `${row.map(cell).join(",")}\r\n`).join("");
}
