// Displays the space-time diagram. The program draws the SVG, and tags each mark with its events.
import { follow } from "./dom.js";
import { led, marks, paintMarks, sifter } from "./marks.js";

export class Picture {
  // `pick` is called with the event indices of a mark when the user clicks it.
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

  // Draws a run in a shadow root, which isolates the diagram's styles from the lab's.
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

  // Pins the process names when the diagram scrolls horizontally. They are a separate SVG, so that
  // scrolling repaints nothing.
  #names(svg) {
    const make = (name) => document.createElementNS(svg.namespaceURI, name);
    const [over, group, ground] = [make("svg"), make("g"), make("rect")];
    const stage = document.createElement("div");
    [stage.className, stage.id] = ["stage", svg.id];
    svg.removeAttribute("id");
    stage.style.cssText = svg.style.cssText;
    svg.style.cssText = "";
    // The diagram's smallest type has 12 units, and is shown with at least 14 pixels.
    stage.style.minWidth = `${Math.ceil((svg.viewBox.baseVal.width * 14) / 12)}px`;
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
    const cull = sifter(this.host, svg, this.marks);
    cull();
    // Marks are rendered one screen ahead on both sides, so that most frames repaint nothing.
    let culledAt = this.host.scrollLeft;
    this.host.onscroll = () => {
      if (Math.abs(this.host.scrollLeft - culledAt) > 0.8 * this.host.clientWidth) {
        culledAt = this.host.scrollLeft;
        cull();
      }
      ground.classList.toggle("above", this.host.scrollLeft > 0);
    };
  }

  theme(dark) {
    this.dark = dark;
    const style = this.root.querySelector("style");
    if (style?.sheet) follow(style.sheet, dark);
  }

  // Shows the first `happened` events. `now` is the event range of the current step, `cone` the
  // causal past to highlight (or null), `lit` the witnesses of a violation, and `turning` the point
  // of no return.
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
    // A newly opened complete run is scrolled to its start.
    if (this.isNew && happened === this.length) this.host.scrollTo(0, 0);
    else if (current) this.#reveal(current);
    this.isNew = false;
  }

  // Scrolls the current step into view.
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
