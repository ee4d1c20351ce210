// The requirements of a run, as far as its steps have come.
import { $, button, element } from "./dom.js";

export function verdict(run, step, why, go) {
  const atEnd = step >= run.steps.length;
  const [broken, later, others] = [[], [], []];
  for (const judged of run.closing.requirements) {
    const isBroken = judged.verdict === "violated" && step >= run.brokenAt(judged);
    if (isBroken) broken.push(judged);
    else if (judged.verdict === "violated") later.push(judged);
    else others.push(judged);
  }
  const nodes = broken.map((judged, index) => violation(run, judged, why, go, index === 0));
  for (const judged of later) {
    const text = `${judged.name} holds so far; it breaks at step ${run.brokenAt(judged)}`;
    nodes.push(button(text, () => go(run.brokenAt(judged)), { class: "judged later" }));
  }
  if (run.turning && later.length + broken.length > 0) {
    const at = run.stepOf(run.turning.at);
    const text = `Point of no return: step ${at}. Before it, all could still end well.`;
    const more = { class: "judged turning", title: run.named(run.turning.text) };
    nodes.push(button(text, () => go(at), more));
  }
  const isOpen = (one) => atEnd && one.verdict === "inconclusive";
  for (const judged of others.filter(isOpen)) {
    const text = `? ${judged.name} cannot be decided here: the run ends too early`;
    nodes.push(element("p", { class: "judged", title: judged.text }, text));
  }
  const holding = others.filter((one) => !isOpen(one));
  if (holding.length > 0) nodes.push(rest(holding, atEnd));
  $("verdict").replaceChildren(...nodes);
}

// The first violation is open; the others often say the same.
function violation(run, judged, why, go, isFirst) {
  const events = run.shown(judged).map((at) => {
    const text = `${run.whenSaid(run.stepOf(at))}: ${run.says[at]}`;
    return element("li", {}, button(text, () => go(run.stepOf(at)), { class: "link" }));
  });
  const isOpen = why?.judged === judged;
  const causes = isOpen ? run.why(why.cone) : [];
  const lines = causes.map((at) => element("li", {}, run.says[at]));
  const title = element("strong", { class: "bad" }, `✗ ${judged.name} is violated`);
  const node = element("details", { class: "judged broken", open: isFirst || isOpen ? "" : false },
    element("summary", {}, title),
    button("Why?", () => why.toggle(judged), { "aria-pressed": String(isOpen), class: "why" }),
    element("p", { class: "quiet" }, judged.text),
    element("p", {}, judged.because),
    element("ul", {}, ...events));
  if (isOpen) node.append(element("ol", { class: "causes" }, ...lines));
  return node;
}

// What holds takes one line, so that a violation is seen at once.
function rest(others, atEnd) {
  const open = others.filter((one) => atEnd && one.verdict !== "holds");
  const all = others.map((one) => one.name).join(", ");
  const names = others.length > 4 ? `${others.length} requirements` : all;
  const verb = others.length > 1 ? "hold" : "holds";
  const text = `✓ ${names} ${verb}${atEnd ? "" : " so far"}`;
  const items = others.map((one) => {
    const word = open.includes(one) ? ` (${one.verdict})` : "";
    return element("li", {}, element("strong", {}, one.name), `${word}: ${one.text}`);
  });
  const summary = element("summary", { class: open.length > 0 ? "quiet" : "good" }, text);
  const list = element("ul", {}, ...items);
  const node = element("details", { class: "judged holding" }, summary, list);
  node.open = $("verdict").querySelector(".holding")?.open ?? false;
  return node;
}

// What was proved, with its bounds.
export function proof({ verdict: word, protocol, n, f, work, bounds, notes }) {
  const size = `${protocol}, n = ${n}, f = ${f}`;
  // Of a very large number only the first digits are known here.
  const digits = (one) =>
    (Number.isSafeInteger(one) ? one.toLocaleString("en") : one.toExponential(2).replace("+", ""));
  const [runs, states] = [work.runs, work.states].map(digits);
  const count = `${runs} runs, ${states} states`;
  const head = { proved: "✓ No break exists", inconclusive: "? No answer within the limits" };
  const lines = [`${head[word] || "✓ No break was found"} (${size}). Searched: ${count}.`];
  if (bounds.length > 0) lines.push(`Within these bounds: ${bounds.join("; ")}.`);
  return [...lines, ...notes].join("\n");
}
