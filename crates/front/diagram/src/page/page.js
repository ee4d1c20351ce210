"use strict";
// The interactive page of one run. Its only state is the current step, the selected requirement,
// and the highlighted causal past.
const { trace, words, code, waiting } = JSON.parse(document.getElementById("data").textContent);
const events = trace.events;
const $ = (id) => document.getElementById(id);
const total = events.length;
const position = new Map();
events.forEach((event, at) => { if (!position.has(event.i)) position.set(event.i, at); });
const rules = new Map(trace.header.rules.map((rule) => [rule.id, rule.text]));
const faults = new Map(trace.header.faulty.map((one) => [one.process, one.kind]));
const special = trace.header.special;
const nameOf = (process) => trace.header.names?.[process] ?? `p${process}`;
// Only a run of Python handlers that wait has a column for that.
const hasWaits = Object.keys(waiting).length > 0;
const witnesses = new Set();
for (const judged of trace.footer.requirements) {
  if (judged.verdict === "violated") {
    for (const i of judged.events) if (position.has(i)) witnesses.add(position.get(i));
  }
}
const timed = Boolean(trace.header.time);
// The round of each event, or its time, clamped so that it never decreases.
let latest = 0;
const when = events.map((event) => (timed ? (latest = Math.max(latest, event.at ?? 0)) : event.round));
// The number of events listed around the current step.
const LISTED = 200;
const STATE_ROWS = 64;
const all = marks($("picture"));
const cull = sifter($("scroll"), $("picture"), all);
let step = total;
let cone = null;
let chosen = null;

function element(name, attributes, ...children) {
  const node = document.createElement(name);
  for (const [key, value] of Object.entries(attributes || {})) node.setAttribute(key, value);
  node.append(...children);
  return node;
}

function isLie(event) {
  return event.honest !== undefined || event.spontaneous === true || event.cause === "silence";
}

function span(ticks) {
  const ms = ticks / Math.max(1, trace.header.time.ticks_per_ms);
  const short = (number, places) => String(Number(number.toFixed(places)));
  // With clocks, one tick can break a lease.
  if (ms < 1 || trace.header.time.clocks) return `${short(ms, 3)} ms`;
  if (ms < 10) return `${short(ms, 2)} ms`;
  if (ms < 1000) return `${short(ms, 1)} ms`;
  return `${short(ms / 1000, ms < 100000 ? 3 : 1)} s`;
}

// Formats a round or a time.
function moment(value) {
  if (timed) return span(value);
  return value > 0 ? `round ${value}` : "before round 1";
}

// Formats the round or the time of an event, and the clock of its process if it has one.
function momentOf(at) {
  const { clock, process } = events[at];
  if (!timed || clock === undefined) return moment(when[at]);
  return `${moment(when[at])} (clock of ${nameOf(process)}: ${span(clock)})`;
}

// ---- Causal past.

function toggleWhy() {
  if (cone) return setCone(null);
  let goals = chosen && chosen.verdict === "violated" ? positions(chosen) : [...witnesses];
  if (goals.length === 0 && step > 0) goals = [step - 1];
  if (goals.length === 0) return;
  step = Math.max(step, ...goals.map((at) => at + 1));
  setCone(causes(events, goals, timed));
}

function setCone(next) {
  cone = next;
  $("why").setAttribute("aria-pressed", String(cone !== null));
  show();
}

function positions(judged) {
  return judged.events.filter((i) => position.has(i)).map((i) => position.get(i));
}

// ---- Steps.

function go(to) {
  step = Math.min(total, Math.max(0, to));
  const hash = `#step=${step}`;
  if (location.hash !== hash) history.replaceState(null, "", hash);
  show();
}

// Moves to the end of the current round or instant, or back to the end of the previous one.
function byRound(forward) {
  if (forward) {
    if (step >= total) return;
    let to = step;
    while (to < total && when[to] === when[step]) to += 1;
    return go(to);
  }
  if (step <= 0) return;
  let to = step;
  while (to > 0 && when[to - 1] === when[step - 1]) to -= 1;
  go(to);
}

function show() {
  $("slider").max = String(total);
  $("slider").value = String(step);
  $("count").textContent = `${step} of ${total}`;
  const now = step > 0 && (timed || when[step - 1] > 0) ? moment(when[step - 1]) : "";
  const said = step > 0 ? words[step - 1] : "nothing has happened yet";
  $("now").textContent = now ? `${momentOf(step - 1)}: ${said}` : said;
  $("slider").setAttribute("aria-valuetext", $("now").textContent);
  paint();
  detail(step - 1);
  $("state-title").textContent = now ? `State ${timed ? "at" : "in"} ${now}` : "State";
  state();
  list();
}

function paint() {
  const shown = chosen ? new Set(positions(chosen)) : new Set();
  let now;
  paintMarks(all, (mark) => {
    const { events: own, first, last } = mark;
    const isNow = step > 0 && own.includes(step - 1);
    if (isNow) now ??= mark.node;
    return {
      ahead: first >= step,
      "under-way": first < step && last >= step,
      now: isNow,
      off: cone !== null && !led(mark, cone),
      shown: own.some((at) => shown.has(at)),
    };
  });
  follow(now);
}

// Scrolls the current event into view.
function follow(node) {
  if (!node) return;
  const box = $("scroll");
  const [seen, frame] = [node.getBoundingClientRect(), box.getBoundingClientRect()];
  if (seen.left < frame.left + 40) box.scrollLeft += seen.left - frame.left - 80;
  else if (seen.right > frame.right - 40) box.scrollLeft += seen.right - frame.right + 80;
  if (seen.top < frame.top) box.scrollTop += seen.top - frame.top - 20;
  else if (seen.bottom > frame.bottom) box.scrollTop += seen.bottom - frame.bottom + 20;
}

// ---- The panels.

function detail(at) {
  const box = $("detail");
  box.replaceChildren();
  const event = events[at];
  if (!event) return;
  if (isLie(event)) {
    const said = event.event === "unsent" ? "says nothing" : `says ${event.message || "(empty)"}`;
    const truth = event.event === "unsent" ? event.message : event.honest;
    const text = event.spontaneous ? `${said}, unasked` : `${said}, should say ${truth || "nothing"}`;
    box.append(element("p", {}, element("span", { class: "told-box" }, text)));
  }
  const sent = event.sent === undefined ? undefined : position.get(event.sent);
  if (timed && sent !== undefined) {
    const took = span(Math.max(0, when[at] - when[sent]));
    box.append(element("p", {}, `sent at ${span(when[sent])} (event ${events[sent].i}), ${took} before`));
  }
  for (const id of event.rules || []) {
    box.append(element("p", {}, `rule ${id}: ${rules.get(id) || ""}`));
  }
  const lines = codeOf(at);
  if (lines) box.append(element("pre", {}, lines));
  if (cone) box.append(element("p", {}, coneSummary()));
}

// Returns the lines of code of the step that an event belongs to. The step's last event has them.
function codeOf(at) {
  const isSameStep = (other) => events[other]?.process === events[at].process && when[other] === when[at];
  for (let other = at; isSameStep(other); other += 1) {
    if (other in code) return code[other];
  }
  return "";
}

// Summarises the highlighted causal past: its size, and the faults in it.
function coneSummary() {
  const past = [...cone].sort((a, b) => a - b);
  const faults = ["crash", "flip", "flip-record", "unsent", "missed", "pause", "step", "drift", "broken"];
  const odd = past.filter((at) => {
    const event = events[at];
    return isLie(event) || event.flipped || faults.includes(event.event);
  });
  const named = odd.slice(0, 12).map((at) => `${words[at]} (${events[at].i})`).join("; ");
  const more = odd.length > 12 ? ` and ${odd.length - 12} more` : "";
  return `${past.length} of ${total} events led to it; faults among them: ${named || "none"}${more}`;
}

function state() {
  const rows = new Map();
  const count = Math.min(trace.header.n, STATE_ROWS);
  for (let process = 0; process < count; process += 1) {
    rows.set(process, { given: [], inbox: [], state: [], done: [], waits: "", down: false });
  }
  for (let at = 0; at < step; at += 1) note(rows.get(events[at].process), events[at], at);
  const head = timed
    ? ["process", "given", "last received", "state", "results"]
    : ["process", "given", "received in this round", "state", "decided"];
  // A design has no results, and needs the room.
  if (hasWaits && !events.some((it) => ["decide", "output"].includes(it.event))) head.pop();
  const columns = head.length;
  if (hasWaits) head.push("waits at, with the variables that it still needs");
  const table = $("state");
  table.replaceChildren(element("tr", {}, ...head.map((it) => element("th", { scope: "col" }, it))));
  const current = step > 0 ? events[step - 1].process : -1;
  for (const [process, row] of rows) {
    const who = element("td", { class: "who" }, nameOf(process));
    const roles = [];
    if (special && special.process === process) roles.push(special.part);
    if (faults.has(process)) roles.push(faults.get(process));
    if (roles.length > 0) who.append(element("span", {}, ` ${roles.join(", ")}`));
    const fields = row.state.map(([name, is]) => `${name} = ${is}`).join(", ");
    const now = row.down ? (timed ? "is down" : "has crashed") : fields;
    const cells = [row.given.join(", "), row.inbox.map(received).join(", "), now, row.done.join(", ")];
    const tr = element("tr", {}, who, ...cells.slice(0, columns - 1).map((it) => element("td", {}, it || "-")));
    if (hasWaits) tr.append(element("td", {}, row.waits ? element("pre", {}, row.waits) : "-"));
    if (process === current) tr.className = "current";
    table.append(tr);
  }
  if (trace.header.n > count) {
    const rest = `${nameOf(count)} to ${nameOf(trace.header.n - 1)} are left out`;
    table.append(element("tr", {}, element("td", { colspan: head.length }, rest)));
  }
}

// Applies an event to the table row of its process. Long lists keep only their last entries.
function note(row, event, at) {
  if (!row) return;
  const add = (texts, text) => { texts.push(text); if (texts.length > 5) texts.splice(0, 1, "…"); };
  if (event.event === "input") add(row.given, event.value);
  if (event.event === "request") add(row.given, event.request);
  if (at in waiting) row.waits = waiting[at];
  if (event.event === "crash") Object.assign(row, { down: true, state: [], waits: "" }, timed && { inbox: [] });
  if (event.event === "restart") row.down = false;
  if (event.event === "decide") add(row.done, timed ? `decides ${event.value}` : event.value);
  if (event.event === "output") add(row.done, event.value);
  if (event.event === "state") row.state = event.fields;
  if (event.event === "receive" || event.event === "duplicate") {
    if (timed) row.inbox = [event];
    else if (when[at] === when[step - 1]) row.inbox.push(event);
  }
}

function received(event) {
  const sent = events[position.get(event.sent)];
  const lie = sent && isLie(sent) ? " (lie)" : "";
  return `${(sent && sent.message) || "?"} from ${nameOf(event.from)}${lie}`;
}

function list() {
  const box = $("events");
  const first = total > LISTED ? Math.max(0, Math.min(step - LISTED / 2, total - LISTED)) : 0;
  const last = Math.min(total, first + LISTED);
  const nodes = [];
  if (first > 0) nodes.push(element("li", { class: "round-head" }, `${first} earlier events`));
  for (let at = first; at < last; at += 1) {
    if (at === first || when[at] !== when[at - 1] || momentOf(at) !== momentOf(at - 1)) {
      nodes.push(element("li", { class: "round-head" }, momentOf(at)));
    }
    nodes.push(item(at));
  }
  if (last < total) nodes.push(element("li", { class: "round-head" }, `${total - last} later events`));
  const focused = document.activeElement && document.activeElement.dataset.item;
  box.replaceChildren(...nodes);
  const current = box.querySelector("[aria-current]");
  if (!current) return;
  if (focused !== undefined) current.focus({ preventScroll: true });
  const [top, height] = [current.offsetTop - box.offsetTop, current.offsetHeight];
  if (top < box.scrollTop || top + height > box.scrollTop + box.clientHeight) {
    box.scrollTop = top - box.clientHeight / 2;
  }
}

function item(at) {
  const text = element("span", {}, words[at]);
  if (isLie(events[at])) text.className = "lies";
  if (witnesses.has(at)) text.className = "guilt";
  const button = element("button", { type: "button", "data-item": at }, element("span", {}, String(events[at].i)), text);
  if (at >= step) button.classList.add("ahead");
  if (cone && !cone.has(at)) button.classList.add("off");
  // Roving tabindex: the list is one tab stop, and the arrow keys move within it.
  button.tabIndex = at === step - 1 || (step === 0 && at === 0) ? 0 : -1;
  if (at === step - 1) button.setAttribute("aria-current", "step");
  button.addEventListener("click", () => go(at + 1));
  return element("li", {}, button);
}

function verdict() {
  const mark = (word) => ({ violated: "✗", inconclusive: "?" })[word] ?? "✓";
  const tone = (word) => ({ violated: "bad", inconclusive: "open" })[word] ?? "good";
  $("verdict-word").textContent = `${mark(trace.footer.verdict)} ${trace.footer.verdict} in this run`;
  $("verdict-word").classList.add(tone(trace.footer.verdict));
  for (const judged of trace.footer.requirements) {
    const violated = judged.verdict === "violated";
    const name = element("strong", { class: tone(judged.verdict) }, `${mark(judged.verdict)} ${judged.name} ${judged.verdict}`);
    const button = element("button", { type: "button", class: violated ? "judged broken" : "judged" }, name, element("span", {}, judged.text));
    if (violated && judged.because) button.append(element("span", { class: "witness" }, judged.because));
    if (violated) {
      for (const i of judged.events) {
        const said = position.has(i) ? words[position.get(i)] : "not in the trace";
        button.append(element("span", { class: "witness" }, `event ${i}: ${said}`));
      }
      if (judged.events.length === 0) {
        button.append(element("span", { class: "witness" }, judged.witnesses.map(nameOf).join(", ")));
      }
    }
    button.setAttribute("aria-pressed", "false");
    button.addEventListener("click", () => choose(judged, button));
    $("verdict").append(button);
  }
}

// Toggles the selection of a requirement: highlights its witness events, and moves to the last one.
function choose(judged, button) {
  const off = chosen === judged;
  for (const other of document.querySelectorAll(".judged")) other.setAttribute("aria-pressed", "false");
  chosen = off ? null : judged;
  button.setAttribute("aria-pressed", String(!off));
  const at = off ? [] : positions(judged);
  if (at.length > 0) go(Math.max(...at) + 1);
  else show();
}

// ---- Input.

const keys = {
  j: () => go(step + 1), ArrowRight: () => go(step + 1), ArrowDown: () => go(step + 1),
  k: () => go(step - 1), ArrowLeft: () => go(step - 1), ArrowUp: () => go(step - 1),
  n: () => byRound(true), p: () => byRound(false), J: () => byRound(true), K: () => byRound(false),
  Home: () => go(0), End: () => go(total), w: toggleWhy, "?": () => $("help").showModal(),
  Escape: () => setCone(null),
};

document.addEventListener("keydown", (press) => {
  if (press.ctrlKey || press.metaKey || press.altKey || $("help").open) return;
  let action = keys[press.key];
  if (press.shiftKey && press.key === "ArrowRight") action = keys.n;
  if (press.shiftKey && press.key === "ArrowLeft") action = keys.p;
  if (!action) return;
  press.preventDefault();
  action();
});
$("slider").addEventListener("input", () => go(Number($("slider").value)));
$("first").addEventListener("click", () => go(0));
$("back").addEventListener("click", () => go(step - 1));
$("next").addEventListener("click", () => go(step + 1));
$("last").addEventListener("click", () => go(total));
$("why").addEventListener("click", toggleWhy);
$("help-open").addEventListener("click", () => $("help").showModal());
$("picture").addEventListener("click", (press) => {
  const node = press.target.closest(".event");
  if (node) go(Number(node.dataset.at) + 1);
});
$("picture").addEventListener("pointerover", (move) => {
  const node = move.target.closest(".event");
  detail(node ? Number(node.dataset.at) : step - 1);
});
$("picture").addEventListener("pointerleave", () => detail(step - 1));

$("events").addEventListener("focusin", (focus) => {
  const button = focus.target.closest("[data-item]");
  if (button) detail(Number(button.dataset.item));
});

function fromAddress() {
  const asked = /^#step=(\d+)(&why)?$/.exec(location.hash);
  if (asked) step = Math.min(total, Number(asked[1]));
  show();
  if (asked && asked[2]) toggleWhy();
}

$("scroll").addEventListener("scroll", cull);
window.addEventListener("resize", cull);
window.addEventListener("hashchange", fromAddress);
cull();
verdict();
fromAddress();
