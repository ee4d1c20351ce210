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

// Replaces the globals by those of the world that `world()` returns.
function simulate(world) {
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
}

// The blanks let a long message be wrapped.
const json = (value) => JSON.stringify(value ?? null, null, 1).replace(/\n */g, " ");

module.exports = async function serve(library) {
  const { name, links, restarts, calls = [], joins, exactDurations, clock, timers, boot } = library;
  globalThis.console = new console.Console(process.stderr);
  const nodes = [];
  let me = 0;
  let lines = [];

  const isSimulated = Boolean(clock || timers);
  const worlds = [];
  let reading = 0;
  let rejections = [];
  if (isSimulated) {
    simulate(() => (worlds[me] ??= new World(0)));
    process.on("unhandledRejection", (error) => rejections.push(error));
  }

  const out = {
    say: (line) => lines.push(line),
    send: (to, kind, message) => lines.push(`send ${to} ${kind} ${json(message)}`),
    unsynced: (disk) => lines.push(`unsynced ${json(disk)}`),
    // The node holds a key until `Date.now()` reaches `until`, or until it no longer says so.
    holds: (key, until) => lines.push(`holds ${key}${until === undefined ? "" : ` ${until.toFixed(3)}`}`),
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

  for await (const line of readline.createInterface({ input: process.stdin })) {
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
    if (!isReplay) process.stdout.write([...lines, ".\n"].join("\n"));
  }
};
