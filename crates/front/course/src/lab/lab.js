// The lab's main module: holds the tree of runs and the current step, and connects the parts of the
// page. It knows no protocol; all such information comes from the `quorate` program.
import { $, button, element, follow } from "./dom.js";
import { NextEvents } from "./coming.js";
import { PublishedError } from "./error.js";
import { openGallery } from "./gallery.js";
import { Lesson, setMode, showCourse } from "./lesson.js";
import { Menu } from "./menu.js";
import { Timeline } from "./moment.js";
import { Network } from "./network.js";
import { Picture } from "./picture.js";
import { Program, given } from "./program.js";
import * as question from "./question.js";
import { Run } from "./run.js";
import { formats, save } from "./save.js";
import { byField, byRound, compared } from "./tables.js";
import { proof, verdict } from "./verdict.js";
import { changed, kindOf } from "./changes.js";
import { fromHash, toHash } from "./link.js";

const LINK_MAX = 300;

// Searches run in their own worker, so that they do not delay quick commands.
const program = new Program();
const searcher = new Program();
let busy = program;
const branches = [];
let current = -1;
let step = 0;
let why = null;
let playing = 0;
let isTableByRound = true;
let network;

const quick = (request) => program.call(request);
const ask = (request) => waiting("Running", program, () => quick(request));
const search = (request, text) =>
  waiting(text, searcher, (onProgress) => searcher.call(request, onProgress));
const picture = new Picture($("picture"), pick);
const before = new Picture($("picture-before"), () => {});
const change = (asked, title) => make(asked, { title, parent: current });
const menu = new Menu(ask, change, () => lesson.allowed);
const run = () => branches[current]?.run;
const coming = new NextEvents(quick, ({ event, text }) =>
  change(changed(run().question, [event]), run().named(text)));
const lesson = new Lesson({ ask, quick, search, add, start, run, share, remember });
const published = new PublishedError({ call: ask, start, search, find, add, fill: question.fill, tell });

// Runs `work`, and meanwhile shows the elapsed time and a button that stops the worker.
async function waiting(text, worker, work) {
  const began = performance.now();
  let progress = "";
  const onProgress = (said) => { progress = said.trim().split(/[\r\n]/).at(-1); };
  const tick = () => {
    const seconds = Math.round((performance.now() - began) / 1000);
    busy = worker;
    $("searched").textContent = `${text}: ${seconds} s. ${progress}`;
    $("searching").hidden = false;
  };
  const ticking = setInterval(tick, 1000);
  try {
    return await work(onProgress);
  } finally {
    clearInterval(ticking);
    $("searching").hidden = true;
  }
}

// ---- Runs.

// Executes a run and displays it. Returns the program's error message if it fails.
async function make(asked, options) {
  const { shown, error } = await ask({ ask: { question: asked } });
  if (shown) add(shown, options);
  return error;
}

// Adds the run of a verdict, and displays it. `words` are those of its link.
function add(shown, { title, parent, words = shown.asked.link, at, isFirst }) {
  const made = new Run(shown, question.names());
  if (isFirst) branches.length = 0;
  branches.push({ run: made, title, parent, words });
  const before = parent === undefined ? undefined : branches[parent].run;
  open(branches.length - 1, at ?? (before ? made.parts(before) : made.steps.length));
  turn(made);
}

// Finds a violating run's point of no return: the last moment at which the violation was avoidable.
async function turn(made) {
  if (made.violated.length === 0) return;
  const request = { ask: { question: made.question, with: ["point-of-no-return"] } };
  const found = (await quick(request)).point_of_no_return;
  if (!found || !made.position.has(found.event)) return;
  made.turning = { at: made.position.get(found.event), text: found.text };
  if (made === run()) show();
}

function open(index, at) {
  current = index;
  why = null;
  if (playing) play();
  $("main").hidden = false;
  picture.draw(run());
  const fields = question.fields(run().header.protocol).slice(0, 2);
  network = new Network(new Timeline(run()), { names: run().names, show: fields });
  $("network").replaceChildren(network.node);
  compare();
  question.chosen(run());
  isTableByRound = !run().isTimed;
  step = Math.max(0, Math.min(at ?? step, run().steps.length));
  listBranches();
  listFaults();
  $("compare").hidden = branches.length < 2;
  $("compared").replaceChildren(compared(branches, current, (other) => open(other)));
  show();
}

// Begins anew with the question that the program reads from `input`, and fills the form with it.
async function start(input, options = {}) {
  const read = await ask({ read: input });
  if (read.error) return tell(read.error, "bad");
  question.fill(read, lesson.isOpen);
  if (read.question.method !== "run") return runAgain();
  const [, name] = read.link;
  return begin(read, name === read.fields.protocol ? options : { title: name, words: read.link, ...options });
}

async function begin(read, options) {
  tell(read.error ?? await make(read.question, { title: "first run", ...options, isFirst: true }) ?? "", "bad");
}

const runAgain = async () => {
  lesson.close();
  published.close();
  return begin(await ask({ read: question.entered(false) }));
};

// Shows or hides the parent run beside the current one.
function compare() {
  const isBeside = $("beside").getAttribute("aria-pressed") === "true";
  const other = branches[branches[current].parent]?.run;
  $("picture-before").hidden = !isBeside || !other;
  $("pictures").classList.toggle("both", isBeside && Boolean(other));
  if (isBeside && other) {
    before.draw(other);
    before.paint(other.events.length, { from: -1, to: -1 }, null, new Set());
  }
}

// ---- Search.

async function find(input = question.entered(true)) {
  tell("");
  $("find").disabled = true;
  const read = await ask({ read: input });
  // `check` tries every delay and every choice, and follows each run to its end.
  const isOfOneRun = (event) => ["slow", "first-choices", "cycle", "until"].includes(kindOf(event));
  const script = read.question?.script?.filter((event) => !isOfOneRun(event) || read.question.method !== "check");
  const request = { ask: { question: { ...read.question, script } } };
  found(read.link, read.error ? read : await search(request, "Searching all runs"));
  $("find").disabled = false;
}

function found(words, report) {
  if (report.error) return tell(`No answer: ${report.error}`, "bad");
  const tone = report.verdict === "inconclusive" ? "" : "good";
  if (report.verdict !== "violated") return tell(proof(report), tone);
  // Only an exhaustive search guarantees a shortest counterexample.
  const options = { title: report.work.states > 0 ? "shortest violation" : "a violation", words };
  if (run()?.header.protocol === report.protocol) options.parent = current;
  if (!report.shown) return tell(["✗ A requirement is violated.", ...report.notes].join("\n"), "bad");
  add(report.shown, options);
  const broken = run().violated.map((judged) => run().violatedAt(judged));
  go(broken.length > 0 ? Math.min(...broken) : run().steps.length);
  return undefined;
}

function tell(text, tone = "") {
  $("answer").hidden = text === "";
  $("answer").className = tone;
  $("answer").textContent = text;
}

// ---- Display.

function go(to) {
  if (!run()) return;
  step = Math.min(run().steps.length, Math.max(0, to));
  show();
}

function show() {
  const shown = run();
  const last = shown.steps.length;
  $("slider").max = String(last);
  $("slider").value = String(step);
  $("count").textContent = `${step} of ${last}`;
  const said = step > 0
    ? `${shown.whenText(step)}: ${shown.sentence(step)}` : "nothing has happened yet";
  $("now").textContent = said;
  $("now").title = said;
  $("slider").setAttribute("aria-valuetext", said);
  $("change").disabled = step === 0;
  const now = step > 0 ? shown.steps[step - 1] : { from: -1, to: -1 };
  const broken = shown.violated.filter((judged) => step >= shown.violatedAt(judged));
  const lit = new Set(broken.flatMap((judged) => shown.shown(judged)));
  picture.paint(shown.eventsAt(step), now, why?.cone ?? null, lit, shown.turning?.at);
  coming.show(shown, step);
  const moment = step > 0 ? shown.when(step) : 0;
  if (!$("network").hidden && moment !== network.moment) network.play(network.moment ?? moment, moment);
  const turning = shown.turning && shown.stepOf(shown.turning.at);
  const marks = [turning, ...broken.map((one) => shown.violatedAt(one))];
  $("marks").replaceChildren(...marks.filter(Boolean).map((value) => element("option", { value })));
  verdict(shown, step, { ...why, toggle: toggleWhy }, go);
  drawTable();
  remember();
}

function drawTable() {
  const box = $("state");
  $("by-round").setAttribute("aria-pressed", String(isTableByRound));
  $("by-field").setAttribute("aria-pressed", String(!isTableByRound));
  const kept = [box.scrollLeft, box.scrollTop];
  const chosen = question.fields(run().header.protocol);
  const table = isTableByRound ? byRound : byField;
  box.replaceChildren(table(run(), step, chosen, go));
  [box.scrollLeft, box.scrollTop] = kept;
  const row = box.querySelector("tr.current");
  if (!row) return;
  const [top, height] = [row.offsetTop, row.offsetHeight];
  const isSeen = top >= box.scrollTop && top + height <= box.scrollTop + box.clientHeight;
  if (!isSeen) box.scrollTop = top - 40;
}

function toggleWhy(judged) {
  const shown = run();
  if (!shown) return;
  if (why && (!judged || why.judged === judged)) {
    why = null;
    return show();
  }
  const about = judged || shown.violated.find((one) => shown.shown(one).length > 0);
  const now = step > 0 ? shown.steps[step - 1] : undefined;
  const goals = about ? shown.shown(about) : now ? [now.to - 1] : [];
  if (goals.length === 0) return undefined;
  why = { judged: about, cone: shown.causes(goals) };
  return go(Math.max(step, about ? shown.violatedAt(about) : 0));
}

function listBranches() {
  const nodes = branches.map((branch, index) => {
    const [mark, tone] = branch.run.mark;
    const node = button("", () => open(index), { "aria-pressed": String(index === current) });
    node.append(element("span", { class: tone }, mark));
    const isNext = branch.parent === undefined || branch.parent === index - 1;
    const from = isNext ? "" : ` (from ${branch.parent + 1})`;
    node.append(` ${index + 1} ${branch.title}${from}`);
    return node;
  });
  $("branches").replaceChildren(...nodes);
  nodes[current].scrollIntoView({ block: "nearest", inline: "nearest" });
}

// Lists the faults injected into this run, each as a button that removes it.
function listFaults() {
  const { script = [] } = run().question;
  const every = script.map((event, at) => [event, run().asked.changes[at]]).filter(([, text]) => text);
  // From this many ticks on, a delay means "never".
  const isDelay = ({ deliver, timeout }) => (deliver?.delays.length === 1 ? deliver.delays[0] : timeout?.ticks) < 1e12;
  const all = every.filter(([event]) => !isDelay(event));
  const nodes = all.slice(0, 6).map(([event, text]) => {
    const rest = { ...run().question, script: script.filter((other) => other !== event) };
    const undo = async () => tell(await change(rest, `without ${text}`) ?? "", "bad");
    return button(`${text} ×`, undo, { title: "run again without this change" });
  });
  const rest = every.length - nodes.length;
  const times = rest === 1 ? "the delay of 1 message" : `the delays of ${rest} messages`;
  const more = all.length > nodes.length ? `and ${rest} more` : times;
  if (rest > 0) nodes.push(element("span", { class: "quiet" }, more));
  if (nodes.length > 0) nodes.unshift("Changes: ");
  $("faults").replaceChildren(...nodes);
}

// ---- Links and files.

function link() {
  if (lesson.isOpen) return lesson.link;
  if (!$("course").hidden) return "#chapters";
  const { words } = branches[current];
  return toHash(words, step === run().steps.length ? undefined : step, run().names);
}

function remember() {
  const hash = link();
  if (location.hash !== hash) history.replaceState(null, "", hash);
}

async function share() {
  const url = location.href;
  const length = link().length;
  const note = length > LINK_MAX ? ` It is long: ${length} characters.` : "";
  try {
    await navigator.clipboard.writeText(url);
    tell(`Copied the link to this run.${note}`);
  } catch {
    tell(`Copy the link from here: ${url}`);
  }
}

async function keep() {
  const name = $("save").value;
  $("save").value = "";
  if (name) await save(name, { run: run(), table: $("state").querySelector("table") }, ask);
}

async function fromLink() {
  const fields = fromHash(location.hash);
  const { words, step: at, names } = fields;
  tell("");
  published.close();
  if (fields.chapter || fields.exercise) return learn(fields);
  if (words.length < 2) return showCourse();
  setMode("");
  $("names").value = names ?? "";
  await start([words], { at });
  if (!["check", "sweep"].includes(words[0])) return undefined;
  await find([words]);
  if (at !== undefined) go(at);
  return undefined;
}

// Opens the page of a chapter or exercise that the fields of a link name.
async function learn(fields) {
  $("names").value = "";
  tell((await lesson.open(fields)) ?? "", "bad");
}

// ---- User input.

function pick(events, isMessage, press) {
  menu.open(run(), events, isMessage, [press.clientX, press.clientY]);
  press.stopPropagation();
}

function changeStep() {
  if (!run() || step === 0) return;
  const { from, to } = run().steps[step - 1];
  menu.open(run(), Array.from({ length: to - from }, (_, index) => from + index), false);
}

function play() {
  if (playing) {
    clearInterval(playing);
    playing = 0;
  } else {
    if (step >= run().steps.length) go(0);
    playing = setInterval(() => (step < run().steps.length ? go(step + 1) : play()), 900);
  }
  $("play").textContent = playing ? "❚❚" : "▶";
  $("play").setAttribute("aria-label", playing ? "pause" : "play");
}

function large() {
  const isLarge = document.body.classList.toggle("large");
  $("large").setAttribute("aria-pressed", String(isLarge));
  show();
}

function motion() {
  $("network").hidden = !$("network").hidden;
  $("motion").setAttribute("aria-pressed", String(!$("network").hidden));
  show();
}

function beside() {
  const isOn = $("beside").getAttribute("aria-pressed") !== "true";
  $("beside").setAttribute("aria-pressed", String(isOn));
  compare();
}

function failing() {
  const index = branches.findLastIndex((branch) => branch.run.violated.length > 0);
  if (index >= 0) open(index);
}

let after = -1;
function beforeChange() {
  const { parent } = branches[current];
  if (after >= 0 && branches[after]?.parent === current) {
    const back = after;
    after = -1;
    return open(back);
  }
  if (parent === undefined) return undefined;
  after = current;
  return open(parent);
}

function gallery() {
  const close = () => { lesson.close(); published.close(); };
  return openGallery((name) => { close(); learn({ exercise: name }); },
    (error) => { close(); published.open(error); },
    (name) => { close(); start([{ protocol: name }]); });
}

function showText(title, text) {
  $("text-title").textContent = title;
  $("text-body").textContent = text.error ?? text;
  $("text").showModal();
}

function theme(dark) {
  for (const sheet of document.styleSheets) follow(sheet, dark);
  document.documentElement.style.colorScheme = dark ? "dark" : "light";
  $("theme").setAttribute("aria-pressed", String(dark));
  picture.theme(dark);
  before.theme(dark);
}

const keys = {
  j: () => go(step + 1), ArrowRight: () => go(step + 1),
  k: () => go(step - 1), ArrowLeft: () => go(step - 1),
  n: () => go(run().beside(step, true)), p: () => go(run().beside(step, false)),
  Home: () => go(0), End: () => go(Infinity), " ": play, c: changeStep, w: () => toggleWhy(),
  m: motion, z: large, b: beforeChange, x: failing, r: runAgain, "?": () => $("help").showModal(), g: gallery,
  t: () => run().turning && go(run().stepOf(run().turning.at)), v: beside,
  Escape: () => { if (menu.isOpen) menu.close(); else if (why) toggleWhy(); },
};

for (let number = 1; number <= 9; number += 1) keys[number] = () => coming.pick(number);

document.addEventListener("keydown", (press) => {
  if (press.ctrlKey || press.metaKey || press.altKey) return;
  if (document.querySelector("dialog[open]")) return;
  const isField = press.target.matches("input:not([type=range]), select");
  const isPressed = press.key === " " && press.target.matches("button, summary");
  const { mode } = document.body.dataset;
  const turn = { ArrowRight: 1, PageDown: 1, ArrowLeft: -1, PageUp: -1 }[press.key];
  if (mode === "scene" && turn && !isField) lesson.turn(turn);
  if (mode === "scene" || mode === "course") return;
  if (!keys[press.key] || !run() || isField || isPressed) return;
  if (menu.isOpen && press.key !== "Escape") return;
  press.preventDefault();
  keys[press.key]();
});

const clicks = {
  first: keys.Home, back: keys.k, next: keys.j, last: keys.End, play, change: changeStep,
  find: () => find(), stop: () => busy.stop(), share, beside, motion,
  theme: () => theme($("theme").getAttribute("aria-pressed") !== "true"),
  large, "gallery-open": gallery, "help-open": keys["?"],
  "more-open": () => question.showMore($("more").hidden),
  "options-help": () => showText("All options", given.options),
  "by-round": () => { isTableByRound = true; drawTable(); },
  "by-field": () => { isTableByRound = false; drawTable(); },
};
for (const [id, action] of Object.entries(clicks)) $(id).addEventListener("click", action);
$("slider").addEventListener("input", () => go(Number($("slider").value)));
$("about").addEventListener("click", async (press) => {
  const name = $("protocol").value;
  if (press.target.id === "explain") showText(name, await ask({ explain: name }));
});
$("question").addEventListener("submit", (press) => { press.preventDefault(); runAgain(); });
$("protocol").addEventListener("change", () => start([{ protocol: $("protocol").value, method: "check" }]));
$("mutant").addEventListener("change", () => start([{ method: "check", ...question.exhibit() }]));
for (const id of ["n", "f", "inputs", "options", "names"]) {
  $(id).addEventListener("change", runAgain);
}
$("save").append(...Object.keys(formats).map((name) => element("option", {}, name)));
$("save").addEventListener("change", keep);
// A late answer may have written its own link since the visitor has followed this one.
window.addEventListener("hashchange", ({ newURL }) => {
  history.replaceState(null, "", newURL);
  fromLink();
});

theme(matchMedia("(prefers-color-scheme: dark)").matches);
try {
  document.body.classList.toggle("slides", given.slides);
  document.body.classList.toggle("sheet", given.sheet);
  const { chapter, exercise } = given;
  const isHome = !location.hash && !chapter && !exercise;
  if (isHome) showCourse();
  question.load();
  const scene = given.solved ? Infinity : 0;
  if (!isHome) await (location.hash ? fromLink() : learn({ chapter, exercise, scene }));
  // The first pictures are embedded in the page, so the worker starts only after they are shown.
  setTimeout(() => program.wake(), 100);
} catch (error) {
  tell(`The lab cannot start: ${error.message}.`, "bad");
}
