// The space-time diagram. The program draws it, and says which event each mark stands for.
import { follow } from "./dom.js";
import { led, marks, paintMarks, sifter } from "./marks.js";

export class Picture {
  // `pick` is called with the positions of the events of a mark that was clicked.
  constructor(host, pick) {
    this.host = host;
    this.root = host.attachShadow({ mode: "open" });
    this.dark = false;
    this.root.addEventListener("click", (press) => {
      const node = press.target.closest(".event");
      const mark = this.marks.find((one) => one.node === node);
      if (mark) pick(mark.events, node.classList.contains("message"), press);
    });
  }

  // The style of the program's own page is kept apart from the lab's.
  draw(run) {
    const style = document.createElement("style");
    style.textContent = `${run.style}
      :host{color:var(--ink)} #picture.stage{display:grid}
      .stage>*{grid-area:1/1;width:100%;height:auto}
      .over{position:sticky;left:0;pointer-events:none} .event:hover{opacity:1!important}
      .event.turning rect,.event.turning circle{stroke:var(--accent);stroke-width:4;
        stroke-dasharray:4 3}
      .event:hover .arrow,.event:hover .lie{stroke-width:4} .event.lit rect{stroke-width:4}
      .names{fill:none} .names.above{fill:var(--ground);opacity:.9}`;
    const svg = document.importNode(run.picture, true);
    for (const text of svg.querySelectorAll("text, tspan, title")) {
      const isPlain = text.children.length === 0;
      if (isPlain && run.names.length > 0) text.textContent = run.named(text.textContent);
    }
    this.root.replaceChildren(style, svg);
    this.marks = marks(svg);
    this.isNew = true;
    this.length = run.events.length;
    this.#names(svg);
    this.theme(this.dark);
  }

  // The names of the processes stay in sight where the picture is wider than its place. They are a
  // picture of their own, so that nothing is painted again when that scrolls.
  #names(svg) {
    const make = (name) => document.createElementNS(svg.namespaceURI, name);
    const [over, group, ground] = [make("svg"), make("g"), make("rect")];
    const stage = document.createElement("div");
    [stage.className, stage.id] = ["stage", svg.id];
    svg.removeAttribute("id");
    stage.style.cssText = svg.style.cssText;
    svg.style.cssText = "";
    group.append(...svg.querySelectorAll(".name,.role,.fault"));
    over.append(ground, group);
    svg.replaceWith(stage);
    stage.append(svg, over);
    const { y, width: whole, height } = svg.viewBox.baseVal;
    const { x, width } = group.getBBox();
    const wide = x + width + 6;
    over.setAttribute("viewBox", `0 ${y} ${wide} ${height}`);
    over.setAttribute("class", "over");
    over.style.width = `${(100 * wide) / whole}%`;
    const place = { class: "names", x: 0, y, width: wide, height };
    for (const [key, value] of Object.entries(place)) ground.setAttribute(key, value);
    const sift = sifter(this.host, svg, this.marks);
    sift();
    // Marks are there for a screen more on both sides, so that most frames paint nothing.
    let sifted = this.host.scrollLeft;
    this.host.onscroll = () => {
      if (Math.abs(this.host.scrollLeft - sifted) > 0.8 * this.host.clientWidth) {
        sifted = this.host.scrollLeft;
        sift();
      }
      ground.classList.toggle("above", this.host.scrollLeft > 0);
    };
  }

  theme(dark) {
    this.dark = dark;
    const style = this.root.querySelector("style");
    if (style?.sheet) follow(style.sheet, dark);
  }

  // Shows what has happened; `now` has the events of the step, `cone` those that count, if not all.
  // `lit` are those that show a violation, and `turning` is the point of no return.
  paint(happened, now, cone, lit, turning) {
    let current;
    paintMarks(this.marks, (mark) => {
      const { events, first, last } = mark;
      const isNow = events.some((at) => now.from <= at && at < now.to);
      if (isNow) current ??= mark.node;
      return {
        ahead: first >= happened,
        "under-way": first < happened && last >= happened,
        now: isNow,
        off: cone !== null && !led(mark, cone),
        lit: events.some((at) => lit.has(at)),
        turning: events.includes(turning),
      };
    });
    // A whole run is shown from its beginning.
    if (this.isNew && happened === this.length) this.host.scrollTo(0, 0);
    else if (current) this.#reveal(current);
    this.isNew = false;
  }

  // Keeps the current step in sight where the picture is larger than its place.
  #reveal(node) {
    const [seen, frame] = [node.getBoundingClientRect(), this.host.getBoundingClientRect()];
    const [across, down] = [frame.width / 3, frame.height / 3];
    const right = Math.min(seen.right, seen.left + across);
    if (seen.left < frame.left) this.host.scrollLeft += seen.left - frame.left - across;
    else if (right > frame.right) this.host.scrollLeft += right - frame.right + across;
    if (seen.top < frame.top) this.host.scrollTop += seen.top - frame.top - down;
    else if (seen.bottom > frame.bottom) this.host.scrollTop += seen.bottom - frame.bottom + down;
  }
}
