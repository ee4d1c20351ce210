// A run with its algorithm beside it, and the other pictures of a scene.
import { Algorithm } from "./algorithm.js";
import { content } from "./content.js";
import { element } from "./dom.js";
import { graph } from "./graph.js";
import { momentOf, taughtUpTo } from "./picture.js";
import { Player } from "./player.js";
import { runOf } from "./program.js";
import { key } from "./script.js";
import { Status } from "./search.js";
import { copyLink } from "./share.js";
import { root } from "./svg.js";

/** Adds a player to a page, and starts it. @param {HTMLElement} page @param {Player} player @param {Status} status */
export function stage(page, player, status, from = 0) {
  const hasRules = player.runs.length === 1 && !player.scene.generic;
  const rules = hasRules && new Algorithm(player, status, player.scene.challenge).node;
  page.append(element("div", { class: "stage" }, player.node, rules));
  player.addEventListener("share", async () => status.tell("", ...(await copyLink())));
  player.start(from);
}

/** @param {string[][]} rows */
function table([head, ...rows]) {
  const line = (/** @type {string[]} */ [name, ...cells]) =>
    element(
      "tr",
      {},
      element("th", { scope: "row", "data-column": head[0] }, name),
      ...cells.map((it, at) => element("td", { "data-column": head[at + 1] }, it)),
    );
  return element(
    "table",
    {},
    element("thead", {}, element("tr", {}, ...head.map((it) => element("th", { scope: "col" }, it)))),
    element("tbody", {}, ...rows.map(line)),
  );
}

/**
 * Fills a page with a scene. It goes on from the scene before it, if that has the same runs.
 * @param {HTMLElement} page @param {Q.Scene} scene @param {string[]} names @param {Q.Scene} [before]
 * @returns {Promise<Player | undefined>}
 */
export async function showScene(page, scene, names, before) {
  const status = new Status(names);
  page.append(element("p", { class: scene.facts.length > 0 ? "told of-run" : "told" }, scene.text), status.node);
  if (!scene.run) {
    const figure = element("div", { class: "figure" }, !scene.graph && table(scene.table));
    if (scene.graph) figure.innerHTML = root(graph(scene.graph), "The picture of this step");
    return void page.append(figure);
  }
  const runs = await Promise.all([scene.run, scene.beside].filter((it) => it !== null).map(runOf));
  const [from, to] = [before ?? {}, scene].map((it) =>
    momentOf(
      it,
      runs.map((run) => run.timeline),
    ),
  );
  const goesOn = key([before?.run, before?.beside]) === key([scene.run, scene.beside]) && from < to;
  if (!page.isConnected) return undefined;
  const player = new Player(runs, names, scene);
  player.taught = taughtUpTo(content.chapters, scene);
  stage(page, player, status, goesOn ? from : 0);
  return player;
}
