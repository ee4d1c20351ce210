// The network view of a run: processes on a ring, messages that travel between them, timers that
// run down, and logs in aligned rows. It is drawn in screen pixels, so that its type never shrinks.
import { element } from "./dom.js";

// The time in ms for one round, and for the way from one event of a timed run to the next.
const ROUND_MS = 1700;
const EVENT_MS = 650;
// The longest animation, in ms.
const PLAY_MS = 8000;
// The width in pixels of a character, and the height of a line.
const CHARACTER = 8.6;
const LINE = 20;
const CROWN = "M-13 0l-3-15 9 6 7-11 7 11 9-6-3 15z";

const escaped = (text) => String(text).replace(/[&<>"]/g, (mark) => `&#${mark.charCodeAt(0)};`);
const isStill = () => matchMedia("(prefers-reduced-motion: reduce)").matches;

export class Network {
  // `options` has `names`, the fields to `show`, the id of a process in `focus`, and `isCard`.
  constructor(timeline, options = {}) {
    Object.assign(this, { timeline, names: [], show: [], timers: [], ...options });
    this.ring = element("div", { class: "ring", role: "img", "aria-label": "the processes" });
    this.logs = element("div", { class: "logs" });
    this.node = element("div", { class: "network" }, this.ring);
    if (this.show.includes("log")) this.node.append(this.logs);
    new ResizeObserver(([{ contentRect }]) => {
      this.size = contentRect;
      if (this.moment !== undefined) this.draw(this.moment);
    }).observe(this.ring);
  }

  named(text) {
    return String(text).replace(/\bp(\d+)\b/g, (id, number) => this.names[number] || id);
  }

  // Moves from one moment to a later one. Each event on the way gets the same time. `pace` is the
  // timeline whose events count, so that two runs can move together.
  play(from, to, pace = this.timeline) {
    cancelAnimationFrame(this.frame);
    const { isTimed, header } = pace;
    const gap = isTimed ? header.time.ticks_per_ms / 10 : 0;
    const isApart = (moment, at, all) => moment - (all[at - 1] ?? from) > gap && to - moment > gap;
    const stops = [from, ...pace.moments(from, to).filter(isApart), to];
    const each = Math.min(isTimed ? EVENT_MS * (stops.length < 4 ? 2 : 1) : ROUND_MS, PLAY_MS / stops.length);
    const began = performance.now();
    const next = (now) => {
      const done = Math.max(0, (now - began) / each);
      const at = Math.floor(done);
      const isMoving = at + 1 < stops.length && from < to && !isStill();
      this.node.classList.toggle("moving", isMoving);
      this.draw(isMoving ? stops[at] + (stops[at + 1] - stops[at]) * (done - at) : to);
      if (isMoving && (this.node.isConnected || done === 0)) this.frame = requestAnimationFrame(next);
    };
    next(began);
  }

  draw(moment) {
    this.moment = moment;
    if (!this.size?.width) return;
    const { width, height } = this.size;
    const { processes, cuts } = this.timeline.stateAt(moment);
    const notes = processes.map((one) => (this.isCard ? [] : this.#notes(one)));
    this.radius = this.isCard ? 17 : 25;
    this.places = this.#places();
    const messages = this.timeline.messagesAt(moment).map((one, _, all) => this.#place(one, all));
    if (!this.node.classList.contains("moving")) separate(messages);
    const time = this.isCard ? "" : this.timeline.label(moment);
    this.ring.innerHTML = `<svg width="${width}" height="${height}" aria-hidden="true">
      <text class="clock" x="12" y="22">${time}</text>${this.#links(cuts)}
      ${messages.map(arrow).join("")}
      ${processes.map((one) => this.#process(one, notes[one.id], moment)).join("")}
      ${messages.map(label).join("")}</svg>`;
    const said = processes.map(({ id }) => `p${id} ${notes[id].map(([text]) => text).join(", ")}`);
    this.ring.setAttribute("aria-label", this.named(said.join("; ")));
    if (this.logs.isConnected) this.logs.replaceChildren(...processes.map((one) => this.#log(one)));
  }

  // Returns the centre of each process. The first is at the top, or of two on the left.
  #places() {
    const { width, height } = this.size;
    const { n } = this.timeline.header;
    const angles = Array.from({ length: n }, (_, id) =>
      (n === 2 ? Math.PI * (id + 1) : -Math.PI / 2 - (2 * Math.PI * id) / n));
    const lines = Math.max(2, this.show.filter((name) => name !== "log" && name !== "commit").length + 1);
    const margin = this.radius + (this.isCard ? 12 : 14 + lines * LINE);
    const top = margin + (this.isCard ? 8 : 0);
    const across = Math.min(width / 2 - (this.isCard ? 44 : 66), height * (this.isCard ? 0.7 : 0.72));
    const [right, low] = [Math.cos, Math.sin].map((of) => Math.max(...angles.map(of), 0.01));
    return angles.map((angle) => ({
      x: width / 2 + (across * Math.cos(angle)) / right,
      y: n <= 2 ? height / 2 - 10 : top + ((height - top - margin) * (1 + Math.sin(angle))) / (1 + low),
      isUpper: n > 2 && Math.sin(angle) < -0.1,
    }));
  }

  #links(cuts) {
    return this.places.flatMap((a, from) => this.places.slice(0, from).map((b, to) => {
      const isCut = cuts.has(`${from}>${to}`) || cuts.has(`${to}>${from}`);
      return `<path class="${isCut ? "cut" : "wire"}" d="M${a.x} ${a.y}L${b.x} ${b.y}"/>`;
    })).join("");
  }

  // Returns the lines of text at a process, each with its class.
  #notes({ status, input, decision, outputs = [], exposes, coin, fields }) {
    const isInLogs = (name) => name === "log" || name === "commit";
    const names = this.show.filter((name) => name in fields && !isInLogs(name));
    const notes = status === "traitor" ? [] : names.map((name) => [`${name} = ${fields[name]}`, ""]);
    if (status) notes.unshift([status, status === "crashed" ? "" : "odd"]);
    if (status === "traitor") return notes;
    if (this.show.length === 0) {
      // A multicast outputs "p1#1 = 0": the id of a message, and its payload.
      const said = (text) => text.replace(/^(p\d+#\d+) = .*/, "delivers $1");
      notes.push(...outputs.slice(-2).map((text) => [said(text), "result"]));
      if (coin !== undefined && decision === undefined) notes.push([`tossed ${coin}`, ""]);
      if (input !== undefined && notes.length === 0) notes.push([`input ${input}`, ""]);
    }
    if (exposes !== undefined) notes.push([`proves p${exposes} lied`, "odd"]);
    if (decision !== undefined) notes.push([`decides ${decision}`, "result"]);
    return notes;
  }

  #process({ id, status, decision, isCrowned }, notes, moment) {
    const { x, y, isUpper } = this.places[id];
    const { radius } = this;
    const look = { traitor: "traitor", crashed: "crashed" }[status] ?? (decision ? "decided" : "");
    const first = isUpper ? -radius - 10 - (isCrowned ? 16 : 0) - (notes.length - 1) * LINE : radius + 24;
    const lines = notes.map(([text, kind], at) => {
      const half = (this.named(text).length * CHARACTER) / 2;
      const shift = Math.max(half - x, Math.min(0, this.size.width - x - half));
      return `<text class="note ${kind}" x="${shift}" y="${first + at * LINE}"
        >${escaped(this.named(text))}</text>`;
    });
    const running = this.timers.filter((it) => it.id === id && it.since <= moment && moment < it.until);
    const [timer] = running.sort((a, b) => (b.due - b.since) - (a.due - a.since));
    const left = timer && status !== "crashed" ? (timer.due - moment) / (timer.due - timer.since) : 0;
    return `<g class="process ${look}" transform="translate(${x} ${y})">
      ${id === this.focus ? `<circle class="focus" r="${radius + 11}"/>` : ""}
      ${left > 0 ? `<circle class="timer" r="${radius + 5}" pathLength="1"
        stroke-dasharray="${left} 1" transform="rotate(-90)"/>` : ""}
      <circle class="body" r="${radius}"/><text class="name" y="6">${escaped(this.named(`p${id}`))}</text>
      ${isCrowned ? `<path class="crown" d="${CROWN}" transform="translate(0 ${2 - radius})"/>` : ""}
      ${lines.join("")}</g>`;
  }

  // Adds the geometry and the label of a message. Each direction of a link has its own lane.
  #place(message, all) {
    const [a, b] = [this.places[message.from], this.places[message.to]];
    const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
    const [dx, dy] = [(b.x - a.x) / length, (b.y - a.y) / length];
    const lane = this.places.length === 2 ? 15 : 7;
    const point = (far, side = lane) =>
      ({ x: a.x + dx * far + dy * side, y: a.y + dy * far - dx * side });
    const [start, way] = [this.radius + 4, length - 2 * this.radius - 8];
    const isCrowded = all.length > 9;
    const isDropped = message.isLost && message.progress >= 0.5;
    const rest = isCrowded ? 0.78 : this.places.length === 4 ? 0.66 : 0.5;
    const moved = message.progress * (message.isResting ? rest : 1);
    const part = isDropped ? 0.5 : this.isCard ? Math.min(0.78, Math.max(0.4, moved)) : moved;
    // On a narrow screen with many messages, only lies keep their text.
    const isTight = this.size.width < 420 && all.length > 6 && !message.isLie;
    const wide = isCrowded || isTight ? way / 40 : Math.max(9, way / 12);
    const room = this.isCard ? (all.length > 4 ? 1 : 9) : wide;
    const full = isDropped || !message.text ? "✕" : shortened(this.named(message.text), room);
    const text = this.isCard && isCrowded && !isDropped ? "" : full;
    // Where both directions are in use, each label moves outwards until the two cannot touch.
    const isShared = all.some((it) => it.from === message.to && it.to === message.from);
    const reach = (Math.abs(dy) * widthOf({ text }) + Math.abs(dx) * (text ? 22 : 13)) / 2;
    const side = isShared && !isCrowded && rest === 0.5 ? Math.max(lane, reach + 1) : lane;
    // A label stays clear of the processes at both ends.
    const half = Math.min(way / 2, (Math.abs(dx) * widthOf({ text })) / 2 + 6);
    const isAside = this.focus !== undefined && message.to !== this.focus;
    return {
      ...point(start + Math.max(half, Math.min(way - half, way * part)), side),
      text, dx, dy, isLost: message.isLost,
      tail: point(start), head: point(start + (message.isLost ? way / 2 : way)),
      look: `${message.isLie ? "lie" : ""} ${isAside ? "aside" : ""}`, title: this.named(message.text),
    };
  }

  // Returns the row of a process's log. An entry "2:x" is the command x of term 2.
  #log({ id, fields }) {
    const entries = (fields.log ?? "[]").slice(1, -1).split(", ").filter(Boolean);
    const cell = (entry, at) => {
      const [term, command = ""] = entry.split(":");
      const state = at < Number(fields.commit) ? "committed" : "open";
      return element("span", { class: `entry c${Number(term) % 6} ${state}` },
        element("b", {}, `write ${command}`), `term ${term}`, element("i", {}, state));
    };
    return element("p", {}, element("strong", {}, this.named(`p${id}`)), ...entries.map(cell));
  }
}

// Returns the longest form of a message that has at most `room` characters, or else "".
function shortened(text, room) {
  const plain = text.replace(/ \(.*?\)/g, "");
  return [text, plain, plain.split(/[ :]/)[0]].find((form, at) =>
    form.length <= room && (at < 2 || /^[a-z]{3,}$/i.test(form))) ?? "";
}

const widthOf = ({ text }) => (text ? text.length * CHARACTER + 13 : 13);

// Moves each label that covers an earlier one back along its arrow.
function separate(messages) {
  messages.forEach((one, at) => {
    const covers = (other) => Math.abs(one.x - other.x) < (widthOf(one) + widthOf(other)) / 2 &&
      Math.abs(one.y - other.y) < (one.text ? 23 : 12);
    const canMove = () => (one.x - one.tail.x) * one.dx + (one.y - one.tail.y) * one.dy > 20;
    while (messages.slice(0, at).some(covers) && canMove()) {
      one.x -= 4 * one.dx;
      one.y -= 4 * one.dy;
    }
  });
}

function arrow({ tail, head, dx, dy, look, isLost }) {
  const barb = (side) => `${-9 * dx + side * dy} ${-9 * dy - side * dx}`;
  const tip = `m${barb(4)}L${head.x} ${head.y}l${barb(-4)}`;
  return `<path class="way ${look}" d="M${tail.x} ${tail.y}L${head.x} ${head.y}${isLost ? "" : tip}"/>`;
}

function label(message) {
  const { x, y, text, look, title } = message;
  const [width, height] = [widthOf(message), text ? 22 : 13];
  return `<g class="letter ${look}" transform="translate(${x} ${y})"><title>${escaped(title)}</title>
    <rect x="${-width / 2}" y="${-height / 2}" width="${width}" height="${height}" rx="${height / 2}"/>
    <text y="5">${escaped(text)}</text></g>`;
}

// Asks the program which timers run between two moments of a timed run, and gives them to the view.
export async function loadTimers(network, question, [from, to], ask) {
  const { timeline } = network;
  if (!timeline.isTimed || !timeline.events.some((event) => event.event === "timer")) return;
  const moments = [from, ...timeline.moments(from, to)].slice(0, 60);
  for (const [at, moment] of moments.entries()) {
    const answer = await ask({ pending: { question, at: Math.round(moment) } });
    if (answer.error || !network.node.isConnected) return;
    for (const { event: { timeout }, due } of answer) {
      if (!timeout) continue;
      // The event that would fire the timer now says for how long it has run.
      const timer = { id: timeout.process, since: moment - timeout.ticks, due };
      const known = network.timers.find((it) => it.id === timer.id && it.due === timer.due);
      const until = Math.min(timer.due, moments[at + 1] ?? Infinity);
      if (known) known.until = until;
      else network.timers.push({ ...timer, until });
    }
    network.draw(network.moment);
  }
}
