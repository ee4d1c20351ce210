// The loop of an adapter for `quorate check --node`: see docs/reference/line-protocol.md.
//
// `boot(me, n, disk, out)` returns a node with `receive(from, message)`, `timer(name)`,
// `task(name)`, `call(name, id, member)` and `describe()`, which returns the disk. Each may return
// a promise. Messages and disks travel as JSON.
//
// With one of these options, the kit simulates the global timers, `Date`, `performance.now`,
// `process.hrtime` and `Math.random` for each node. It says and fires the timers itself, and an
// event ends when all promises have settled that can. The modules `node:timers` and
// `node:timers/promises` are not simulated.
//
// - `clock: true`: each event sets the clock of its node, as a lock or a lease needs.
// - `timers: "all"`: time passes only when a timer fires.
// - `timers: "earliest"`: the same, but only the earliest timer of a node can fire.
//
// The module is the function `serve(library)`. In a test, `await serve.play(library, path)` repeats
// a saved counterexample without Quorate.

const fs = require("node:fs");
const readline = require("node:readline");

const realSetImmediate = setImmediate;

// The time, the timers and the random numbers of one node. Times are in milliseconds.
class World {
  constructor(seed) {
    Object.assign(this, { now: 0, seed, timers: new Map(), timersSet: 0, immediates: new Set() });
  }

  schedule(kind, callback, delay, parts) {
    const world = this;
    const timer = {
      name: `${kind}/${++this.timersSet}`,
      kind,
      run: () => callback(...parts),
      refresh() {
        // As in Node.js, a delay that is out of range counts as 1 ms.
        timer.due = world.now + (delay >= 1 && delay < 2 ** 31 ? Number(delay) : 1);
        world.timers.set(timer.name, timer);
        return timer;
      },
      ref: () => timer,
      unref: () => timer,
      hasRef: () => true,
    };
    return timer.refresh();
  }

  // Of two timers that are due together, the one that was created first comes first.
  earliest() {
    return [...this.timers.values()].sort((a, b) => a.due - b.due)[0];
  }

  fire(timer) {
    this.now = Math.max(this.now, timer.due);
    if (timer.kind === "interval") timer.refresh();
    else this.timers.delete(timer.name);
    timer.run();
  }

  // Waits until no promise and no immediate is left that could go on.
  async settle() {
    await new Promise(realSetImmediate);
    for (const immediate of this.immediates) {
      this.immediates.delete(immediate);
      immediate.run();
      await new Promise(realSetImmediate);
    }
  }

  // This is the linear congruential generator of "Numerical Recipes".
  random() {
    this.seed = (Math.imul(this.seed, 1664525) + 1013904223) >>> 0;
    return this.seed / 2 ** 32;
  }
}

// Replaces the globals by those of the world that `world()` returns. The result puts them back.
function simulate(world) {
  const timers = ["Timeout", "Interval", "Immediate"].flatMap((kind) => [`set${kind}`, `clear${kind}`]);
  const places = [...timers, "Date"].map((name) => [globalThis, name]);
  places.push([Date, "now"], [performance, "now"], [process, "hrtime"], [Math, "random"]);
  const real = places.map(([owner, name]) => owner[name]);

  globalThis.setTimeout = (run, delay, ...parts) => world().schedule("timeout", run, delay, parts);
  globalThis.setInterval = (run, delay, ...parts) => world().schedule("interval", run, delay, parts);
  globalThis.clearTimeout = globalThis.clearInterval = (timer) => void world().timers.delete(timer?.name);
  globalThis.setImmediate = (callback, ...parts) => {
    const immediate = { run: () => callback(...parts), ref: () => immediate, unref: () => immediate };
    world().immediates.add(immediate);
    return immediate;
  };
  globalThis.clearImmediate = (immediate) => void world().immediates.delete(immediate);

  Date.now = () => Math.floor(world().now);
  globalThis.Date = new Proxy(Date, {
    construct: (real, parts, target) => Reflect.construct(real, parts.length ? parts : [real.now()], target),
    apply: () => new Date().toString(),
  });
  performance.now = () => world().now;
  process.hrtime = ([seconds, nanoseconds] = [0, 0]) => {
    const passed = Math.round(world().now * 1e6) - seconds * 1e9 - nanoseconds;
    return [Math.floor(passed / 1e9), passed % 1e9];
  };
  process.hrtime.bigint = () => BigInt(Math.round(world().now * 1e6));
  Math.random = () => world().random();

  return () => places.forEach(([owner, name], at) => (owner[name] = real[at]));
}

// The blanks let a long message be wrapped.
const json = (value) => JSON.stringify(value ?? null, null, 1).replace(/\n */g, " ");

// Starts a group of nodes. `answer(line)` gives it a line, and `close()` puts the globals back.
function open(library) {
  const { name, links, restarts, calls = [], joins, exactDurations, clock, timers, boot } = library;
  const nodes = [];
  let me = 0;
  let lines = [];

  const isSimulated = Boolean(clock || timers);
  const worlds = [];
  let reading = 0;
  let rejections = [];
  let close = () => {};
  if (isSimulated) {
    const restore = simulate(() => (worlds[me] ??= new World(0)));
    const onRejection = (error) => rejections.push(error);
    process.on("unhandledRejection", onRejection);
    close = () => {
      restore();
      process.off("unhandledRejection", onRejection);
    };
  }

  const out = {
    say: (line) => lines.push(line),
    send: (to, kind, message) => lines.push(`send ${to} ${kind} ${json(message)}`),
    unsynced: (disk) => lines.push(`unsynced ${json(disk)}`),
    // The node holds a key until `Date.now()` reaches `until`, or until it no longer says so.
    holds: (key, until) => lines.push(`holds ${key}${until === undefined ? "" : ` ${until.toFixed(3)}`}`),
    // The node stops on purpose when the present event ends, as with an exit of its process.
    stop: () => lines.push("stop"),
    timerAt: (name, due) => lines.push(`timer ${name} at ${due.toFixed(3)}`),
  };

  function sayTimers(world) {
    const left = ({ due }) => Math.max(1, Math.round(due - world.now));
    if (timers === "earliest" && !clock) {
      const timer = world.earliest();
      if (timer) out.say(`timer ${timer.kind} ${left(timer)}`);
      return;
    }
    for (const timer of world.timers.values()) {
      if (clock) out.timerAt(timer.name, timer.due);
      else out.say(`timer ${timer.name} ${left(timer)}`);
    }
  }

  // A timer that the kit does not know is one that the adapter has named itself.
  function fire(name) {
    const world = worlds[me];
    const earliest = timers === "earliest" ? world.earliest() : undefined;
    const timer = earliest?.kind === name ? earliest : world?.timers.get(name);
    return timer ? world.fire(timer) : nodes[me].timer(name);
  }

  const events = {
    boot: async (_, n, disk) => {
      nodes[me] = await boot(me, Number(n), disk === "-" ? null : JSON.parse(disk), out);
    },
    recv: (from, _, message) => nodes[me].receive(Number(from), JSON.parse(message)),
    timer: fire,
    task: (name) => nodes[me].task(name),
    call: (name, id) => nodes[me].call(name.split(":")[0], ...[id, ...name.split(":").slice(1)].map(Number)),
  };

  async function handle(verb, ...parts) {
    if (!isSimulated) return events[verb](...parts);
    if (verb === "boot") worlds[me] = new World(Math.imul(me + 1, 0x9e3779b9));
    worlds[me].now = Math.max(worlds[me].now, reading);
    rejections = [];
    // A promise of the adapter may wait for a later event, so it cannot be awaited.
    events[verb](...parts);
    await worlds[me].settle();
    if (rejections.length) throw rejections[0];
  }

  async function describe() {
    if (isSimulated) sayTimers(worlds[me]);
    out.say(`disk ${json(await nodes[me].describe())}`);
  }

  async function answer(line) {
    const isReplay = line.startsWith("!");
    const [verb, first, second, ...rest] = line.slice(Number(isReplay)).split(" ");
    lines = [];
    if (verb === "use") {
      me = Number(first);
    } else if (verb === "clock") {
      reading = Number(first);
    } else if (verb === "hello") {
      lines.push(`name ${name}`, `links ${links}`, `calls ${calls.join(" ")}`);
      lines.push(`restarts ${restarts ? "yes" : "no"}`);
      if (joins) lines.push("joins yes");
      if (exactDurations || timers) lines.push("durations exact");
      if (clock) lines.push("clock yes");
    } else if (!events[verb]) {
      lines.push(`error the kit does not know the line: ${line}`);
    } else {
      const handled = handle(verb, first, second, rest.join(" "));
      const panic = (error) => out.say(`panic ${String(error?.stack ?? error).split(/\n */, 2)}`);
      await (isReplay ? handled : handled.then(describe, panic));
    }
    return lines.join("\n");
  }

  return { answer, close };
}

// Answers the lines of standard input until it ends.
async function serve(library) {
  globalThis.console = new console.Console(process.stderr);
  const { answer } = open(library);
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const text = await answer(line);
    if (!line.startsWith("!")) process.stdout.write(`${text}\n.\n`);
  }
}

// Returns the first word and the rest.
const split = (line) => line.match(/^([^ ]*) ?(.*)$/s).slice(1);

// The first words of the lines that must stay as they were saved, if the file says `exact`.
const COMPARED = ["send", "timer", "task", "done", "end", "reach", "members", "now"];

class Player {
  isExact = false;
  traitors = [];
  // The node that has the present event, what all clocks show, and each node's last answer.
  me = 0;
  clocks = [];
  answers = [];
  // How much more often each node has written each line `send` than in the saved run.
  surplus = new Map();
  // The first value of each key, the highest index so far, and that index as each read began.
  values = new Map();
  reached = 0;
  reads = new Map();

  // Returns what follows a keyword in each line of a node's last answer.
  said(keyword, node = this.me) {
    const lines = (this.answers[node] ?? []).map(split);
    return lines.filter(([first]) => first === keyword).map(([, rest]) => rest);
  }

  // Returns the line of a saved event, or null if the event cannot happen any more.
  asItCanHappen(event) {
    const [verb, parts] = split(event);
    const [first, rest] = split(parts);
    if (verb !== "boot" && this.said("stop").length) return null;
    if (verb === "recv") return this.surplus.get(`${first} send ${this.me} ${rest}`) >= 0 ? event : null;
    if (verb === "timer" || verb === "task") {
      return this.said(verb).some((line) => split(line)[0] === first) ? event : null;
    }

    // A repaired library may store something else, and restarts with that.
    const [n, disk] = split(rest);
    if (verb !== "boot" || ["-", ...this.said("unsynced")].includes(disk)) return event;
    return `boot ${first} ${n} ${this.said("disk")[0] ?? disk}`;
  }

  // Compares the last answer with the saved one.
  canGoOn(saved) {
    const count = (answer, change) => {
      const lines = answer.filter((line) => COMPARED.includes(split(line)[0])).sort();
      for (const key of lines.map((line) => `${this.me} ${line}`)) {
        this.surplus.set(key, (this.surplus.get(key) ?? 0) + change);
      }
      return lines.join("\n");
    };
    return count(this.answers[this.me], 1) === count(saved, -1) || !this.isExact;
  }

  // Returns the violation that the last answer shows, if any.
  judge() {
    const me = this.me;
    for (const why of this.said("error")) throw new Error(`the adapter reports an error: ${why}`);
    if (this.traitors.includes(me)) return null;
    for (const why of this.said("panic")) return `no-panic: p${me} panics ${why}`;

    for (const [key, value] of this.said("agree").map(split)) {
      if (!this.values.has(key)) this.values.set(key, [value, me]);
      const [first, by] = this.values.get(key);
      if (first !== value) return `agreement: p${by} says ${key} = ${first}, and p${me} says ${key} = ${value}`;
    }

    // What a step reaches counts last, because the order of its lines means nothing.
    for (const id of this.said("begin")) this.reads.set(id, this.reached);
    for (const [id, index] of this.said("end").map(split)) {
      const due = this.reads.get(id);
      if (Number(index) < due) {
        return `fresh-reads: read ${id} ends at ${index} on p${me}, but a node had reached ${due} before it began`;
      }
    }
    this.reached = Math.max(this.reached, ...this.said("reach").map(Number));

    for (const rival of this.clocks.keys()) {
      if (rival === me || this.traitors.includes(rival)) continue;
      const key = this.held(me).find((key) => this.held(rival).includes(key));
      if (key) return `mutual-exclusion: p${rival} and p${me} hold ${key}`;
    }
    return null;
  }

  // Returns the keys that a node holds during the present event.
  held(node) {
    if (this.said("stop", node).length) return [];
    const holds = this.said("holds", node).map(split);
    return holds.filter(([, until]) => this.clocks[node] < Number(until || Infinity)).map(([key]) => key);
  }
}

// Gives the events of a file from `quorate check --trace FILE.lines` to new nodes, and returns how
// many have happened. It throws if the nodes violate a requirement, or the file has no events. If the
// library now acts so that the run cannot go on after N events, it throws too, unless the file has the
// line `ends after N`.
async function play(library, path) {
  const lines = fs.readFileSync(path, "utf8").split(/\r?\n/);
  if (!lines.some((line) => line.startsWith("> boot "))) {
    throw new Error(`${path} has no events: save a run with --trace FILE.lines`);
  }

  const { answer, close } = open(library);
  const player = new Player();
  let played = 0;
  let saved = [];
  const endEarly = (index) => {
    if (lines.includes(`ends after ${played}`)) return played;
    throw new Error(
      `${path}:${index + 1}: the run cannot go on here, so the rest is not tested: ` +
        `if a repair is the reason, add the line \`ends after ${played}\` to the file`,
    );
  };

  try {
    for (const [index, line] of lines.entries()) {
      const [keyword, rest] = split(line);
      let violation = null;
      if (line.startsWith("> !")) {
        if (rest.startsWith("!use ")) player.me = Number(split(rest)[1]);
        await answer(rest);
      } else if (keyword === ">") {
        const event = player.asItCanHappen(rest);
        if (event === null) return endEarly(index);
        player.answers[player.me] = (await answer(event)).split("\n");
        [played, saved, violation] = [played + 1, [], player.judge()];
      } else if (keyword === "." && !player.canGoOn(saved)) return endEarly(index);
      else if (keyword === "exact") player.isExact = true;
      else if (keyword === "traitor") player.traitors.push(Number(rest));
      else if (keyword === "clocks") player.clocks = rest.split(" ").map(Number);
      else if (keyword === "stuck") violation = rest;
      else saved.push(line);

      if (violation) throw new Error(`${path}:${index + 1}: violated: ${violation}`);
    }
  } finally {
    close();
  }
  return played;
}

module.exports = Object.assign(serve, { play });
