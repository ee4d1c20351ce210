// A running group: its processes as they are, and what can be done to them by click.
import { $, button, element, table } from "./dom.js";

// How often the group is asked, in milliseconds.
const PAUSE = 700;
// The most lines of what has happened that are kept.
const LINES = 40;

const NAMES = { part: "part", term: "term", index: "log index", revision: "revision" };
const ORDERS = {
  runs: [["put", "Write"], ["pause", "Pause"], ["kill", "Kill"]],
  paused: [["resume", "Resume"], ["kill", "Kill"]],
  down: [["start", "Start again"]],
};

export async function attend() {
  document.body.classList.add("attached");
  const frame = element("div", { class: "wide" });
  const lines = element("ol", {});
  const said = element("p", { role: "status", class: "bad" });
  const title = element("h2", { id: "group-title" });
  const box = element("main", { id: "group", "aria-labelledby": "group-title" }, title, frame,
    said, element("h2", {}, "What happened"),
    element("div", { id: "happened", role: "log", tabindex: "0" }, lines));
  $("main").replaceWith(box);
  let before = [];
  const order = async (words) => {
    const answer = await fetch(`/group?${words.replace(" ", "+")}`, { method: "POST" });
    said.textContent = answer.ok ? "" : `${words}: ${await answer.text()}`;
    if (answer.ok) tell(words.startsWith("put") ? `a client writes at ${words.slice(4)}` : words);
  };
  const tell = (text) => {
    const time = new Date().toLocaleTimeString("en-GB");
    lines.prepend(element("li", {}, element("span", { class: "quiet" }, `${time} `), text));
    while (lines.children.length > LINES) lines.lastChild.remove();
  };
  for (;;) {
    try {
      const { protocol, processes } = await (await fetch("/group")).json();
      title.textContent = `A running group of ${processes.length} processes: ${protocol}`;
      const focus = document.activeElement?.dataset.order;
      frame.replaceChildren(draw(processes, before, order));
      if (focus) frame.querySelector(`[data-order="${focus}"]`)?.focus();
      processes.forEach((one, at) => changes(before[at], one).forEach(tell));
      before = processes;
    } catch {
      said.textContent = "The server of this page does not answer. Start it again.";
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE));
  }
}

function draw(processes, before, order) {
  const head = ["process", "state", ...Object.values(NAMES), "do"];
  const rows = processes.map((one, at) => {
    const said = Object.keys(NAMES).map((key) => {
      const value = one.said?.[key];
      const was = before[at]?.said?.[key];
      const isNew = was !== undefined && value !== undefined && was !== value;
      return element("td", { class: isNew ? "changed" : undefined }, String(value ?? "-"));
    });
    const cut = one.cut ? ["heal", "Heal"] : ["cut", "Cut off"];
    const orders = [...ORDERS[one.life], cut].map(([verb, text]) =>
      button(text, () => order(`${verb} ${one.name}`), { "data-order": `${verb} ${one.name}` }));
    const leads = one.said?.part === "leader";
    return element("tr", { class: leads ? "current" : one.life === "runs" ? undefined : "out" },
      element("th", { scope: "row" }, one.name),
      element("td", {}, one.said?.error ?? one.life, one.cut ? ", cut off" : ""),
      ...said, element("td", {}, element("span", { class: "tools" }, ...orders)));
  });
  return table(undefined, head, rows);
}

// What is different about a process, in words.
function changes(before, now) {
  if (!before) return [];
  const all = [];
  const life = now.life === "runs" ? "runs" : `is ${now.life}`;
  if (before.life !== now.life) all.push(`${now.name} ${life}`);
  const [was, is] = [before.said ?? {}, now.said ?? {}];
  if (is.part === "leader" && (was.part !== "leader" || was.term !== is.term)) {
    all.push(`${now.name} leads term ${is.term}`);
  }
  return all;
}
