// The state tables of a run: the state of each process by round or time, and by field.
import { button, element, table } from "./dom.js";

// The maximum number of rows shown at once.
const ROWS = 120;

function heads(run, first) {
  const special = run.header.special;
  const faults = new Map(run.header.faulty.map((one) => [one.process, one.kind]));
  const cells = Array.from({ length: run.header.n }, (_, process) => {
    // In a timed run, roles move between processes, so the state fields show them instead.
    const part = !run.isTimed && special?.process === process && special.part;
    const parts = [part, faults.get(process)];
    const text = parts.filter(Boolean).join(", ");
    const note = element("span", { class: faults.has(process) ? "lies" : "quiet" }, text);
    return element("th", { scope: "col" }, `${run.name(process)} `, note);
  });
  return element("thead", {}, element("tr", {}, element("th", { scope: "col" }, first), ...cells));
}

// Caches the state changes of each run.
const known = new WeakMap();

function changesOf(run) {
  if (!known.has(run)) known.set(run, history(run));
  return known.get(run);
}

// Returns the fields of each process before and after every step that changes one.
function history(run) {
  const fields = Array.from({ length: run.header.n }, () => []);
  const changes = [];
  run.steps.forEach(({ from, to }, index) => {
    const process = run.events[from].process;
    const change = { step: index + 1, process, fields: [], notes: [], computed: [] };
    for (let at = from; at < to; at += 1) {
      const event = run.events[at];
      if (event.event === "decide") change.notes.push(`decides ${event.value}`);
      if (event.event === "input") change.notes.push(`given ${event.value}`);
      if (event.event === "crash") change.notes.push("crashes");
      if (event.event === "restart") change.notes.push("restarts");
      if (event.event !== "state") continue;
      const before = new Map(fields[process]);
      change.computed = (event.computed ?? []).map(([name, value]) => ({ name, value }));
      change.fields = event.fields.map(([name, value]) => {
        const was = before.get(name);
        return { name, value, was, isNew: was !== undefined && was !== value };
      });
    }
    if (change.fields.length > 0) fields[process] = change.fields.map((it) => [it.name, it.value]);
    if (change.fields.length + change.notes.length > 0) changes.push(change);
  });
  return changes;
}

// Renders a value. A list gets one cell per entry, coloured by the entry's first word. A long list
// is collapsed, with one line per entry.
function content(value) {
  const [, inside] = /^[[{](.+)[\]}]$/s.exec(value) ?? [];
  const isLong = value.length > (inside ? 400 : 120);
  const parts = inside || isLong ? entries(inside ?? value) : [];
  if (parts.length === 0) return value;
  if (isLong && parts.length > 1) {
    const lines = parts.map((part) => element("span", { class: "line" }, part));
    return element("details", {}, element("summary", {}, `${parts.length} entries`), ...lines);
  }
  if (isLong) return value;
  const cells = parts.map((part) => {
    const [kind] = /[\w.]+/.exec(part.replace(/^\d+: /, "")) ?? ["0"];
    const colour = [...kind].reduce((sum, letter) => sum + letter.codePointAt(0), 0) % 6;
    return element("span", { class: `cell c${colour}` }, part.replace(/^\[(.*)\]$/s, "$1"));
  });
  return element("span", { class: "cells" }, ...cells);
}

// Splits a list at the commas that are not inside brackets.
function entries(text) {
  const parts = [""];
  let depth = 0;
  for (const letter of text) {
    if ("([{".includes(letter)) depth += 1;
    if (")]}".includes(letter)) depth -= 1;
    if (letter === "," && depth === 0) parts.push("");
    else parts[parts.length - 1] += letter;
  }
  return parts.map((part) => part.trim()).filter((part) => part !== "");
}

function field({ name, value, isNew, was }) {
  const text = element("span", { class: "field" }, element("i", {}, name), " ", content(value));
  if (!isNew) return text;
  text.classList.add("changed");
  text.title = `was ${was}`;
  text.append(element("span", { class: "unseen" }, " (changed)"));
  return text;
}

// Builds a table with one row per round, including the values computed in it. A timed run gets one
// row per instant, with only the changed fields.
export function byRound(run, step, chosen, go) {
  const rows = new Map();
  for (const change of changesOf(run)) {
    const when = run.when(change.step);
    if (!rows.has(when)) rows.set(when, []);
    rows.get(when).push(change);
  }
  const current = step > 0 ? run.when(step) : undefined;
  const all = [...rows];
  const around = Math.max(0, all.findIndex(([when]) => when === current) - ROWS / 2);
  const body = all.slice(around, around + ROWS).map(([when, changes]) => {
    const row = element("tr", { class: when === current ? "current" : undefined });
    const title = run.isTimed ? run.time(when) : when > 0 ? String(when) : "start";
    row.append(element("th", { scope: "row" }, button(title, () => go(changes.at(-1).step))));
    for (let process = 0; process < run.header.n; process += 1) {
      const cell = element("td", {});
      for (const change of changes.filter((it) => it.process === process)) {
        if (change.step > step) cell.classList.add("ahead");
        if (change.step === step) cell.classList.add("now");
        const counts = (it) => it.isNew && (chosen.length === 0 || chosen.includes(it.name));
        const shown = change.fields.filter((it) => !run.isTimed || counts(it));
        cell.append(...change.computed.map(field), ...shown.map(field));
        cell.append(...change.notes.map((note) => element("strong", { class: "field" }, note)));
        cell.addEventListener("click", () => go(change.step));
      }
      row.append(cell);
    }
    return row;
  });
  return element("table", {}, heads(run, run.isTimed ? "time" : "round"),
    element("tbody", {}, ...body));
}

// Builds a table with one row per field, showing the states after `step`. `chosen` are the
// protocol's main fields, if it names any; other fields and constant ones are listed separately.
export function byField(run, step, chosen) {
  const changes = changesOf(run).filter((change) => change.fields.length > 0);
  const latest = Array.from({ length: run.header.n }, (_, process) =>
    changes.findLast((it) => it.process === process && it.step <= step));
  const names = (changes[0]?.fields || []).map((it) => it.name);
  const moves = (name) => changes.some((change) => of(change, name)?.isNew);
  const [moving, still] = [names.filter(moves), names.filter((name) => !moves(name))];
  const main = chosen.length > 0 ? chosen.filter((name) => names.includes(name)) : moving;
  const rows = (some) => some.map((name) => element("tr", {},
    element("th", { scope: "row" }, name.replaceAll("_", " ")),
    ...latest.map((change) => now(of(change, name), change?.step === step))));
  const draw = (some) => element("table", { class: "fields" },
    heads(run, "field"), element("tbody", {}, ...rows(some)));
  const others = moving.filter((name) => !main.includes(name));
  const box = element("div", {}, draw(main));
  if (others.length > 0) {
    box.append(element("details", {}, element("summary", {}, "other fields"), draw(others)));
  }
  if (still.length > 0) {
    box.append(element("p", { class: "quiet" }, `constant fields: ${still.join(", ")}`));
  }
  return box;
}

const of = (change, name) => change?.fields.find((it) => it.name === name);

// Collapses a long value of the form `Name(details)` to its name.
function folded(value) {
  const [, word, rest] = /^(\w+) ?\((.{20,})\)$/s.exec(value) ?? [];
  return word ? element("details", {}, element("summary", {}, word), rest) : content(value);
}

// Renders the current value of a field, highlighted if this step changed it.
function now(it, isThisStep) {
  const isNew = Boolean(it?.isNew && isThisStep);
  const cell = element("td", { class: isNew && "changed" }, folded(it?.value ?? "-"));
  if (isNew) cell.append(element("span", { class: "unseen" }, " (changed)"));
  return cell;
}

// Builds a table of each run's decisions and verdict, highlighting differences from its parent run.
export function compared(branches, current, open) {
  const most = Math.max(...branches.map((branch) => branch.run.header.n));
  const names = Array.from({ length: most }, (_, process) => branches[current].run.name(process));
  const rows = branches.map((branch, index) => {
    const before = branches[branch.parent]?.run.results;
    const cells = names.map((_, process) => {
      const result = branch.run.results[process];
      const differs = before && before[process] !== result;
      const text = result === undefined ? "" : result || "-";
      const cell = element("td", { class: differs ? "changed" : undefined }, text);
      if (differs) cell.append(element("span", { class: "unseen" }, " (differs)"));
      return cell;
    });
    const violated = branch.run.violated.map((one) => one.name).join(", ");
    const [mark, tone] = branch.run.mark;
    const verdict = `${mark} ${violated || branch.run.footer.verdict}`;
    return element("tr", { class: index === current ? "current" : undefined },
      element("th", { scope: "row" }, button(`${index + 1} ${branch.title}`, () => open(index))),
      ...cells, element("td", { class: tone }, verdict));
  });
  return table(undefined, ["run", ...names, "verdict"], rows);
}
