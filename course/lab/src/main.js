// Shows what the link names. The lab runs no protocol: all that it draws comes from the program.
import { content, start } from "./content.js";
import { $, element, entitle, fill, reason } from "./dom.js";
import { showExamples, showExperiment } from "./experiment.js";
import { showLesson } from "./lesson.js";
import { fromHash, toHash } from "./link.js";
import { program, searcher } from "./program.js";
import { welcomeLinks } from "./share.js";

/** @param {string} hash */
function go(hash) {
  if (hash === location.hash) show();
  else location.hash = hash;
}

async function show() {
  const hash = location.hash || toHash([], { chapter: start.chapter, exercise: start.exercise });
  const [page, focused] = [element("div", { id: "page", "aria-busy": "true" }), document.activeElement?.id];
  program.stop();
  searcher.stop();
  $("menu").hidePopover();
  $("page").replaceWith(page);
  page.hidden = hash === "#" || hash === "#chapters";
  $("course").hidden = !page.hidden;
  fill($("pages"));
  fill($("title"), "A first course on agreement");
  entitle();
  scrollTo(0, 0);
  try {
    const { words, fields } = fromHash(hash);
    if (page.hidden) setTimeout(() => program.start(), 500);
    else if (hash === "#examples") showExamples(page);
    else if (words.length === 0) await showLesson(page, fields);
    else await showExperiment(page, words, fields.names?.split(",") ?? [], go);
  } catch (error) {
    page.prepend(element("p", { class: "status bad", role: "alert" }, `This cannot be shown: ${reason(error)}`));
  }
  if (focused && page.isConnected) document.getElementById(focused)?.focus({ preventScroll: true });
  page.ariaBusy = "false";
}

addEventListener("keydown", (press) => {
  const { key, target, ctrlKey, metaKey, altKey } = press;
  const id = { ArrowRight: "next", PageDown: "next", ArrowLeft: "back", PageUp: "back" }[key];
  // A presenter's remote sends the page keys, which turn the page even from the slider.
  const isTaken =
    target instanceof Element && target.closest(key.startsWith("Page") ? "#menu" : "input, select, #menu");
  if (!id || !$(id) || isTaken || ctrlKey || metaKey || altKey) return;
  press.preventDefault();
  $(id).click();
});
addEventListener("hashchange", show);
addEventListener("DOMContentLoaded", welcomeLinks);
document.body.classList.toggle("recorded", content.recorded !== null);
document.body.classList.toggle("sheet", content.audience === "student");
show();
