// The form in the page header: the protocol, n, f, the inputs and other options.
import { $, element } from "./dom.js";
import { join, split } from "./words.js";

let protocols = [];
let pieces = [];
// The command that searches for a violation (`check` or `sweep`), with its specific options.
let search = ["check"];

// Loads the lists of protocols and mutants from two workers in parallel, and fills the menu.
export async function load(one, other) {
  const lists = [["list"], ["list", "--museum"]].map((words) => [...words, "--format", "json"]);
  const [all, museum] = await Promise.all([one.ask(lists[0]), other.ask(lists[1])]);
  ({ protocols } = JSON.parse(all.out));
  ({ pieces } = JSON.parse(museum.out));
  const problems = new Map();
  for (const protocol of protocols) {
    if (!problems.has(protocol.problem)) {
      const label = protocol.problem.replaceAll("-", " ");
      problems.set(protocol.problem, element("optgroup", { label }));
    }
    const text = `${protocol.name} (${tolerance(protocol)})`;
    problems.get(protocol.problem).append(element("option", { value: protocol.name }, text));
  }
  $("protocol").replaceChildren(...problems.values());
}

function tolerance({ faults, restarts, signed, bound }) {
  const kind = faults === "none" ? "no faults" : faults;
  return `${kind}${restarts ? ", restarts" : ""}${signed ? ", signed" : ""}, ${bound}`;
}

// Returns the display names that the user entered for the processes.
export function names() {
  const all = $("names").value.split(",").map((name) => name.trim());
  return all.some(Boolean) ? all : [];
}

// Returns the main fields of a protocol's state.
export const fields = (name) => protocols.find((one) => one.name === name)?.fields ?? [];

export const knows = (name) => protocols.some((one) => one.name === name);

// Shows the title of the selected protocol, and lists its mutants.
export function about() {
  const one = protocols.find((known) => known.name === $("protocol").value);
  if (!one) return;
  $("about").replaceChildren(
    element("strong", {}, one.name), `: ${one.title}. `,
    element("button", { type: "button", id: "explain", class: "link" }, "Explain"),
  );
  const known = pieces.filter((piece) => piece.protocol === one.name);
  const options = known.map((piece) => element("option", { value: piece.mutant }, piece.text));
  $("mutant").replaceChildren(element("option", { value: "" }, "none"), ...options);
}

// Fills the form with the museum's question that exposes the selected mutant.
export function exhibit() {
  const piece = pieces.find((one) =>
    one.protocol === $("protocol").value && one.mutant === $("mutant").value);
  if (piece?.exhibits.length > 0) fill(split(piece.exhibits[0].command).slice(1));
  else fill(["run", $("protocol").value]);
}

// Returns the form as command-line arguments, without the command.
export function words() {
  const named = [["-n", "n"], ["-f", "f"], ["--inputs", "inputs"], ["--mutant", "mutant"]];
  const given = named.filter(([, id]) => $(id).value.trim() !== "");
  return [
    $("protocol").value,
    ...given.flatMap(([option, id]) => [option, $(id).value.trim()]),
    ...split($("options").value),
  ];
}

// `check` tries every delay, so it takes no probability of slow messages.
export function searchWords() {
  const isDrawn = (word, at, all) => search[0] === "check" && [word, all[at - 1]].includes("--slow");
  return [search[0], ...words().filter((...each) => !isDrawn(...each)), ...search.slice(1)];
}

// Fills the form from a command line. Arguments without a field go into "more options", which is
// expanded unless `isQuiet`.
export function fill(line, isQuiet = false) {
  const [command, protocol, ...rest] = line;
  search = [command === "sweep" ? "sweep" : "check"];
  if (knows(protocol)) $("protocol").value = protocol;
  about();
  const fields = { "-n": "n", "-f": "f", "--inputs": "inputs", "--mutant": "mutant" };
  for (const id of Object.values(fields)) $(id).value = "";
  const others = [];
  for (let at = 0; at < rest.length; at += 1) {
    const id = fields[rest[at]];
    if (id) $(id).value = rest[(at += 1)];
    else if (rest[at] === "--runs") search.push(rest[at], rest[(at += 1)]);
    else others.push(rest[at]);
  }
  $("options").value = join(others);
  const isMore = others.length > 0 || $("mutant").value !== "";
  if (isQuiet || isMore) showMore(!isQuiet);
}

export function showMore(isOpen) {
  $("more").hidden = !isOpen;
  $("more-open").setAttribute("aria-expanded", String(isOpen));
}

// Shows the defaults that the program chose as placeholders of the empty fields.
export function chosen(run) {
  $("n").placeholder = run.header.n;
  $("f").placeholder = run.header.f;
  $("inputs").placeholder = run.inputs;
}
