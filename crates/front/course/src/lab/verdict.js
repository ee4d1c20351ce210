// The verdict panel: the status of each requirement at the current step of a run.
import { $, button, element } from "./dom.js";

export function verdict(run, step, why, go) {
  const atEnd = step >= run.steps.length;
  const [broken, later, others] = [[], [], []];
  for (const judged of run.footer.requirements) {
    const isBroken = judged.verdict === "violated" && step >= run.violatedAt(judged);
    if (isBroken) broken.push(judged);
    else if (judged.verdict === "violated") later.push(judged);
    else others.push(judged);
  }
  const nodes = broken.map((judged, index) => violation(run, judged, why, go, index === 0));
  for (const judged of later) {
    const text = `${judged.name} holds so far; it is violated at step ${run.violatedAt(judged)}`;
    nodes.push(button(text, () => go(run.violatedAt(judged)), { class: "judged later" }));
  }
  if (run.turning && later.length + broken.length > 0) {
    const at = run.stepOf(run.turning.at);
    const text = `Point of no return: step ${at}. Before it, the violation was avoidable.`;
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

// Renders a violation. Only the first is expanded, because the others often have the same cause.
function violation(run, judged, why, go, isFirst) {
  const events = run.shown(judged).map((at) => {
    const text = `${run.whenText(run.stepOf(at))}: ${run.namedTexts[at]}`;
    return element("li", {}, button(text, () => go(run.stepOf(at)), { class: "link" }));
  });
  const isOpen = why?.judged === judged;
  const causes = isOpen ? run.why(why.cone) : [];
  const lines = causes.map((at) => element("li", {}, run.namedTexts[at]));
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

// Collapses the requirements that hold into one line, so that violations stand out.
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

// Formats the result of a search that found no violation, with its bounds.
export function proof({ verdict: word, protocol, n, f, work, bounds, notes }) {
  const size = `${protocol}, n = ${n}, f = ${f}`;
  // JavaScript numbers keep only the leading digits of a very large count.
  const digits = (one) =>
    (Number.isSafeInteger(one) ? one.toLocaleString("en") : one.toExponential(2).replace("+", ""));
  const [runs, states] = [work.runs, work.states].map(digits);
  const count = `${runs} runs, ${states} states`;
  const head = { proved: "✓ No violation exists", inconclusive: "? No answer within the limits" };
  const lines = [`${head[word] || "✓ No violation was found"} (${size}). Searched: ${count}.`];
  if (bounds.length > 0) lines.push(`Within these bounds: ${bounds.join("; ")}.`);
  return [...lines, ...notes].join("\n");
}
