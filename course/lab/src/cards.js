// The first screen. It runs before the rest of the page is read, and needs no engine.
import { $, element, embedded } from "./dom.js";
import { Frame, moments } from "./frame.js";
import { ring } from "./ring.js";
import { pageStyle } from "./style.js";
import { root } from "./svg.js";

/** @type {Q.Start} */
const { cards, chapter, exercise, opening } = embedded("start");
document.head.append(element("style", {}, pageStyle()));
$("course").hidden = Boolean(location.hash || chapter || exercise);

/** The milliseconds that a round of the opening run takes, and that its end stays before it begins again. */
const [ROUND_MS, REST_MS] = [1600, 1800];
const rounds = moments(opening).at(-1) ?? 0;
const isStill = matchMedia("(prefers-reduced-motion: reduce)");
let drawn = -1;
(function move(now = 0) {
  const moment = isStill.matches ? rounds : Math.min(rounds, (now % (rounds * ROUND_MS + REST_MS)) / ROUND_MS);
  if (!$("course").hidden && drawn !== (drawn = moment)) {
    const frame = new Frame(opening, moment, ["C", "L1", "L2"]);
    const picture = ring(frame, frame.transfers, { width: 400, height: 280, isMoving: moment < rounds });
    $("moving").innerHTML = root(picture, "Three generals");
  }
  if ($("course").hidden) setTimeout(move, 200);
  else requestAnimationFrame(move);
})();

const covers = cards.map(({ name, title, question, names, cover }, at) => {
  const box = element("div", { "aria-hidden": "true" });
  const link = element("a", { href: `#chapter=${name}` }, box, element("strong", {}, `${at + 1}. ${title}`), question);
  $("cards").append(element("li", {}, link));
  return () => {
    const frame = new Frame(cover, Number.MAX_SAFE_INTEGER, names);
    box.innerHTML = root(ring(frame, frame.transfers, { width: 380, height: 250 }), title);
  };
});

// After the opening run, one row of cards is drawn for each frame, and none while a chapter is open.
const afterFrame = () => requestAnimationFrame(() => setTimeout(draw));
function draw() {
  if ($("course").hidden) return void setTimeout(draw, 200);
  for (const cover of covers.splice(0, 4)) cover();
  if (covers.length > 0) afterFrame();
}
afterFrame();
