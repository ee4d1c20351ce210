// The view of a live group (`lab --attach`): the status of each process, and buttons that inject
// faults.
import { $, button, element, table } from "./dom.js";

// The polling interval in milliseconds.
const POLL_MS = 700;
// The maximum number of lines in the event log.
const LINES = 40;

const NAMES = { part: "role", term: "term", index: "log index", revision: "revision" };
const ACTIONS = {
  runs: [["put", "Write"], ["pause", "Pause"], ["kill", "Kill"]],
  paused: [["resume", "Resume"], ["kill", "Kill"]],
  down: [["start", "Restart"]],
};

export async function attach() {
  document.body.classList.add("attached");
  const frame = element("div", { class: "wide" });
  const lines = element("ol", {});
  const said = element("p", { role: "status", class: "bad" });
  const title = element("h2", { id: "group-title" });
  const evidence = element("pre", { role: "status", class: "bad", hidden: "" });
  const box = element("main", { id: "group", "aria-labelledby": "group-title" }, title, frame,
    evidence, said, element("h2", {}, "What happened"),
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
      const { protocol, processes, alarms } = await (await fetch("/group")).json();
      title.textContent = `A running group of ${processes.length} processes: ${protocol}`;
      const found = (alarms ?? []).join("");
      if (evidence.textContent !== found) evidence.textContent = found;
      evidence.hidden = found === "";
      const focus = document.activeElement?.dataset.order;
      frame.replaceChildren(draw(processes, before, order));
      if (focus) frame.querySelector(`[data-order="${focus}"]`)?.focus();
      processes.forEach((one, at) => changes(before[at], one).forEach(tell));
      before = processes;
    } catch {
      said.textContent = "The server of this page does not respond. Restart it.";
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function draw(processes, before, order) {
  const head = ["process", "state", ...Object.values(NAMES), "actions"];
  const rows = processes.map((one, at) => {
    const said = Object.keys(NAMES).map((key) => {
      const value = one.said?.[key];
      const was = before[at]?.said?.[key];
      const isNew = was !== undefined && value !== undefined && was !== value;
      return element("td", { class: isNew ? "changed" : undefined }, String(value ?? "-"));
    });
    const cut = one.cut ? ["heal", "Heal"] : ["cut", "Cut off"];
    // Where members may lie, clients write only at a gateway.
    const isMember = ["member", "convicted"].includes(one.said?.part);
    const offered = [...ACTIONS[one.life], cut].filter(([verb]) => verb !== "put" || !isMember);
    const orders = offered.map(([verb, text]) =>
      button(text, () => order(`${verb} ${one.name}`), { "data-order": `${verb} ${one.name}` }));
    const leads = one.said?.part === "leader";
    return element("tr", { class: leads ? "current" : one.life === "runs" ? undefined : "out" },
      element("th", { scope: "row" }, one.name),
      element("td", {}, one.said?.error ?? one.life, one.cut ? ", cut off" : "",
        one.lies ? `, lies: ${one.lies}` : ""),
      ...said, element("td", {}, element("span", { class: "tools" }, ...orders)));
  });
  return table(undefined, head, rows);
}

// Returns log lines for the changes in a process's status since the last poll.
function changes(before, now) {
  if (!before) return [];
  const all = [];
  const life = now.life === "runs" ? "runs" : `is ${now.life}`;
  if (before.life !== now.life) all.push(`${now.name} ${life}`);
  const [was, is] = [before.said ?? {}, now.said ?? {}];
  if (is.part === "leader" && (was.part !== "leader" || was.term !== is.term)) {
    all.push(`${now.name} leads term ${is.term}`);
  }
  if (is.part === "convicted" && was.part && was.part !== is.part) {
    all.push(`${now.name} is convicted`);
  }
  return all;
}
