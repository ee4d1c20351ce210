// An adapter for Gaggle, through a channel of its own.

const EventEmitter = require("node:events");
const Gaggle = require("gaggle/lib/gaggle");
const { version } = require("gaggle/package.json");
const uuid = require(require.resolve("uuid", { paths: [require.resolve("gaggle")] }));
const serve = require("./quorate-node");

// The library keeps its timers in fields, and Quorate says when they fire.
globalThis.setTimeout = globalThis.setInterval = (fire) => ({ fire });
globalThis.clearTimeout = globalThis.clearInterval = (timer) => delete timer?.fire;
const TIMERS = { election: "_electionTimeout", heartbeat: "_leaderHeartbeatInterval" };

const CHANGING = "state leader votedFor votes log commitIndex lastApplied nextIndex matchIndex";

function boot(me, n, _, out) {
  const channel = Object.assign(new EventEmitter(), {
    connect() {},
    send: (to, message) => out.send(to, message.type, message),
    // As with the library's own channels, a broadcast also reaches its sender.
    broadcast(message) {
      for (let to = 0; to < n; to++) channel.send(to, message);
    },
  });
  const node = new Gaggle({ id: String(me), clusterSize: n, channel });
  node.on("committed", (entry, index) => out.say(`agree log/${index} put ${entry.data}`));

  return {
    receive: (from, message) => channel.emit("recieved", String(from), message),
    timer: (name) => node[TIMERS[name]].fire(),
    call(_, id) {
      uuid.v4 = () => id;
      // Clients ask only a leader. Another node would keep the call where no state shows it.
      if (node.isLeader()) node.append(id);
    },
    describe() {
      out.say("timer election 400");
      if (node[TIMERS.heartbeat]?.fire) out.say("timer heartbeat 50");
      if (node.isLeader()) out.say(`agree leader/${node._currentTerm} p${me}`);
      out.say(`round ${node._currentTerm}`);
      out.say(`state ${JSON.stringify(CHANGING.split(" ").map((name) => node[`_${name}`]))}`);
    },
  };
}

// The library's channels drop repeated and overtaken messages. It stores nothing.
serve({ name: `Gaggle ${version}`, links: "tcp", restarts: false, calls: ["put"], boot });
