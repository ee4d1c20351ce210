// The loop of an adapter for `quorate check --node`: see docs/line-protocol.md.
//
// `boot(me, n, disk, out)` returns a node with `receive(from, message)`, `timer(name)`,
// `call(name, id)` and `describe()`, which returns the disk. Each may return a promise. Messages
// and disks travel as JSON.

const readline = require("node:readline");

// The blanks let a long message be wrapped.
const json = (value) => JSON.stringify(value ?? null, null, 1).replace(/\n */g, " ");

module.exports = async function serve({ name, links, restarts, calls = [], boot }) {
  globalThis.console = new console.Console(process.stderr);
  const nodes = [];
  let me = 0;
  let lines = [];
  const out = {
    say: (line) => lines.push(line),
    send: (to, kind, message) => lines.push(`send ${to} ${kind} ${json(message)}`),
  };
  const events = {
    boot: async (_, n, disk) => {
      nodes[me] = await boot(me, Number(n), disk === "-" ? null : JSON.parse(disk), out);
    },
    recv: (from, _, message) => nodes[me].receive(Number(from), JSON.parse(message)),
    timer: (name) => nodes[me].timer(name),
    call: (name, id) => nodes[me].call(name, Number(id)),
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
      if (first !== "1") lines = ["error the kit speaks only version 1"];
    } else {
      const handle = async () => events[verb](first, second, rest.join(" "));
      const describe = async () => out.say(`disk ${json(await nodes[me].describe())}`);
      const panic = (error) => out.say(`panic ${String(error?.stack ?? error).split(/\n */, 2)}`);
      await (isReplay ? handle() : handle().then(describe, panic));
    }
    if (!isReplay) process.stdout.write([...lines, ".\n"].join("\n"));
  }
};
