// The form in the page header: the protocol, n, f, the inputs and other options.
import { $, element } from "./dom.js";
import { given } from "./program.js";

const { protocols, pieces } = given;
// The keys of a question that have a field of their own.
const FIELDS = ["protocol", "n", "f", "inputs", "mutant"];
// The keys that say how a violation is searched for.
let search = { method: "check" };

// Fills the menu of protocols.
export function load() {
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

// Returns the museum's question that exposes the selected mutant.
export function exhibit() {
  const piece = pieces.find((one) =>
    one.protocol === $("protocol").value && one.mutant === $("mutant").value);
  return piece?.exhibits[0]?.question ?? { protocol: $("protocol").value };
}

// Returns what the user has entered, for the program to read: as a search if `isSearch`.
export function entered(isSearch) {
  const filled = FIELDS.map((id) => [id, $(id).value.trim()]).filter(([, value]) => value !== "");
  return [Object.fromEntries(filled), $("options").value, isSearch ? search : { method: "run" }];
}

// Fills the form with a question that the program has read. What has no field goes into "more
// options", which is expanded unless `isQuiet`.
export function fill({ question, fields: { runs, options, ...values } }, isQuiet = false) {
  search = { method: question.method === "sweep" ? "sweep" : "check", ...(runs && { runs }) };
  const isIt = ({ name, aliases }) => [name, ...aliases].includes(values.protocol);
  $("protocol").value = protocols.find(isIt)?.name ?? $("protocol").value;
  about();
  for (const id of FIELDS.slice(1)) $(id).value = values[id] ?? "";
  $("options").value = options;
  const isMore = options !== "" || $("mutant").value !== "";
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
