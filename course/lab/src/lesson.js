// The pages of a chapter or an exercise. The link says which one is shown.
/** @import { Player } from "./player.js" */
import { content, start } from "./content.js";
import { $, element, entitle, fill } from "./dom.js";
import { toHash } from "./link.js";
import { program } from "./program.js";
import { changeOf } from "./share.js";
import { showScene } from "./stage.js";
import { Task, assignment, pose } from "./task.js";

/**
 * @typedef {object} Page
 * @property {string} part Its heading.
 * @property {number} index The `scene` of its link. The steps of a proof share one.
 * @property {number} [step]
 * @property {Q.Scene} [scene]
 * @property {string} [exercise]
 */

/** @param {Partial<Q.Chapter>} chapter @returns {Page[]} */
function pagesOf({ scenes = [], proof, exercises = [], experiments = [], homework }) {
  const groups = [
    ...scenes.map((scene) => [{ part: "Story", scene }]),
    ...(proof ? [proof.steps.map((scene, step) => ({ part: "Why", scene, step }))] : []),
    ...exercises.map((exercise) => (start.slides && proof ? [] : [{ part: "Try it", exercise }])),
    ...experiments.map((scene) => [{ part: "Try it", scene }]),
    homework ? [{ part: "Homework" }] : [],
  ];
  return groups.flatMap((group, index) => group.map((it) => ({ ...it, index })));
}

/** @param {Partial<Q.Chapter>} chapter */
function homework({ homework, proof }) {
  const checks = (proof?.evidence ?? []).map(({ command, verdict, scope }) =>
    element(
      "p",
      {},
      element("code", {}, ...`quorate ${command}`.split(/(?<= )/).map((it) => element("span", {}, it))),
      element("b", {}, scope ? `${verdict}, ${scope}` : verdict),
    ),
  );
  return element(
    "div",
    { class: "prose" },
    element("h2", {}, "Homework"),
    element("p", { class: "told" }, homework),
    checks.length > 0 && element("h2", {}, "What the machine has checked"),
    ...checks,
  );
}

/**
 * Fills the header with a dot for each page, and the links that turn it.
 * @param {Page[]} pages @param {number} at @param {(page: Page) => string} link @param {number} [number] That of the chapter.
 */
function navigation(pages, at, link, number) {
  const dots = pages.flatMap((it, index) => [
    it.part !== pages[index - 1]?.part && element("span", {}, it.part),
    element("a", { href: link(it), "aria-label": `page ${index + 1}`, "aria-current": index === at && "page" }),
  ]);
  const turn = (/** @type {number} */ by) => {
    if (pages[at + by]) return link(pages[at + by]);
    const next = number && content.chapters[number - 1 + by];
    if (!next) return number ? "#chapters" : undefined;
    const { index, step } = pagesOf(next).at(by > 0 ? 0 : -1) ?? {};
    return toHash([], { chapter: next.name, scene: index, step });
  };
  fill(
    $("pages"),
    element("span", { class: "dots" }, ...dots),
    element("a", { id: "back", href: turn(-1) }, "Back"),
    element("a", { id: "next", href: turn(1), class: "main" }, "Next"),
  );
}

/**
 * Shows the changed runs that a link has, and from then on writes each change into the address and the title.
 * @param {Player} player @param {(string | undefined)[]} given @param {string} title @param {(fields: object) => string} link
 */
async function keepChanges(player, given, title, link) {
  const own = player.runs;
  const write = (/** @type {string[]} */ [answer, beside]) => history.replaceState(null, "", link({ answer, beside }));
  player.addEventListener("change", async () => {
    const { runs } = player;
    entitle(player.summary, title);
    if (content.recorded) return;

    // The whole question is in the address at once, and its short form as soon as the program has confirmed that.
    const whole = runs.map(({ asked, found_by: search }, at) => {
      if (search) return `${search.question.method} ${search.answer}`;
      return asked.answer === own[at].asked.answer ? "" : asked.answer;
    });
    write(whole);
    const written = location.hash;
    const short = await Promise.all(
      whole.map((it, at) => (it && !runs[at].found_by ? changeOf(own[at].asked, runs[at].asked) : it)),
    );
    if (location.hash === written && player.node.isConnected) write(short);
  });
  for (const [at, answer] of given.entries()) {
    if (!answer || !own[at]) continue;
    // A counterexample of "Break it" may be judged by other requirements than the run of the page.
    const { run } = await program.call("ask", (await program.call("read", [own[at].asked.question, answer])).question);
    if (run) player.show(run, at);
  }
}

/** @param {HTMLElement} page @param {Record<string, string | undefined>} fields */
export async function showLesson(page, fields) {
  const student = content.student ?? (fields.student || null);
  const posed = fields.exercise && (await pose(assignment(fields.exercise, student)));
  /** @type {Partial<Q.Chapter> | undefined} */
  const chapter = posed
    ? { title: posed.title, scenes: posed.story, exercises: [`${fields.exercise}`] }
    : content.chapters.find((it) => it.name === fields.chapter);
  if (!chapter) throw new Error(`there is no chapter "${fields.chapter}"`);
  const [pages, names] = [pagesOf(chapter), chapter.names ?? fields.names?.split(",") ?? []];
  const index = Number(fields.scene ?? (content.audience === "teacher" ? pages.at(-1)?.index : 0));
  const at = pages.findLastIndex(
    (it) => it.index < index || (it.index === index && (it.step ?? 0) <= Number(fields.step ?? 0)),
  );
  const link = (/** @type {Page} */ it, more = {}) =>
    toHash([], {
      chapter: fields.chapter,
      exercise: fields.exercise,
      scene: it.index,
      step: it.step,
      student,
      names: fields.names,
      ...more,
    });
  fill($("title"), chapter.number ? `${chapter.number}. ${chapter.title}` : chapter.title);
  navigation(pages, at, link, chapter.number);
  const title = `${$("title").textContent}, page ${at + 1}`;
  entitle(title);

  const { scene, exercise } = pages[at];
  if (at === 0 && chapter.question) page.append(element("p", { class: "question" }, chapter.question));
  if (scene) {
    const player = await showScene(page, scene, names, pages[at - 1]?.scene);
    return player && keepChanges(player, [fields.answer, fields.beside], title, (more) => link(pages[at], more));
  }
  if (!exercise) return page.append(homework(chapter));
  const { task } = posed || (await pose(assignment(exercise, student)));
  let { answer } = fields;
  if ((task.has_variants || content.audience === "student") && !content.student) {
    // Another name may have another variant, for which the answer so far means nothing.
    const change = (/** @type {{ target: HTMLInputElement }} */ { target }) =>
      location.replace(link(pages[at], { student: target.value.trim(), answer: task.has_variants ? "" : answer }));
    page.append(element("label", {}, "Your name", element("input", { type: "text", value: student ?? "", change })));
    if (task.has_variants && !student && content.audience !== "teacher")
      return page.append(
        element("p", { class: "told" }, "Enter your name first. It chooses your variant of the task."),
      );
  }
  const keep = (/** @type {string} */ it) =>
    page.isConnected && history.replaceState(null, "", link(pages[at], { answer: (answer = it) }));
  // An exercise that stands alone, such as the dare of the front page, leads on to its chapter.
  const next =
    posed && content.audience === "anybody" && content.chapters.find((it) => it.exercises.includes(exercise));
  await new Task(page, assignment(exercise, student), task, task.run?.names ?? names, keep, next || undefined).open(
    answer,
  );
}
