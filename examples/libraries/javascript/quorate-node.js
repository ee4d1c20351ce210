// The loop of an adapter for `quorate check --node`: see docs/line-protocol.md.
//
// `boot(me, n, disk, out)` returns a node with `receive(from, message)`, `timer(name)`,
// `task(name)`, `call(name, id, member)` and `describe()`, which returns the disk. Each may return
// a promise. Messages and disks travel as JSON.

const readline = require("node:readline");

// The blanks let a long message be wrapped.
const json = (value) => JSON.stringify(value ?? null, null, 1).replace(/\n */g, " ");

module.exports = async function serve({ name, links, restarts, calls = [], joins, exactDurations, boot }) {
  globalThis.console = new console.Console(process.stderr);
  const nodes = [];
  let me = 0;
  let lines = [];
  const out = {
    say: (line) => lines.push(line),
    send: (to, kind, message) => lines.push(`send ${to} ${kind} ${json(message)}`),
    unsynced: (disk) => lines.push(`unsynced ${json(disk)}`),
  };
  const events = {
    boot: async (_, n, disk) => {
      nodes[me] = await boot(me, Number(n), disk === "-" ? null : JSON.parse(disk), out);
    },
    recv: (from, _, message) => nodes[me].receive(Number(from), JSON.parse(message)),
    timer: (name) => nodes[me].timer(name),
    task: (name) => nodes[me].task(name),
    call: (name, id) => nodes[me].call(name.split(":")[0], ...[id, ...name.split(":").slice(1)].map(Number)),
  };
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const isReplay = line.startsWith("!");
    const [verb, first, second, ...rest] = line.slice(Number(isReplay)).split(" ");
    lines = [];
    if (verb === "use") {
      me = Number(first);
    } else if (verb === "hello") {
      lines.push(`name ${name}`, `links ${links}`, `calls ${calls.join(" ")}`);
      lines.push(`restarts ${restarts ? "yes" : "no"}`);
      if (joins) lines.push("joins yes");
      if (exactDurations) lines.push("durations exact");
    } else if (!events[verb]) {
      lines.push(`error the kit does not know the line: ${line}`);
    } else {
      const handle = async () => events[verb](first, second, rest.join(" "));
      const describe = async () => out.say(`disk ${json(await nodes[me].describe())}`);
      const panic = (error) => out.say(`panic ${String(error?.stack ?? error).split(/\n */, 2)}`);
      await (isReplay ? handle() : handle().then(describe, panic));
    }
    if (!isReplay) process.stdout.write([...lines, ".\n"].join("\n"));
  }
};
