// An adapter for democracy.js, with its default timeouts, a simulated socket and a simulated clock.
//
// The library has no terms and no majorities, so two leaders may exist for a while. It promises
// that all members come to know one leader, and a new one if that stops answering.

const dgram = require("node:dgram");
const EventEmitter = require("node:events");
const Democracy = require("democracy");
const { version } = require("democracy/package.json");
const serve = require("./quorate-node");

function boot(me, n, _, out) {
  const socket = Object.assign(new EventEmitter(), {
    bind: (port, host, ready) => ready(),
    send(data, offset, length, port, host) {
      const message = JSON.parse(data);
      out.send(host.slice(1), message.event, message);
    },
  });
  dgram.createSocket = () => socket;
  const peers = Array.from({ length: n }, (_, p) => `p${p}:1`);
  const node = new Democracy({ id: `p${me}`, weight: me + 1, source: peers[me], peers });

  return {
    receive: (_, message) => socket.emit("message", Buffer.from(JSON.stringify(message))),
    call: () => node.resign(),
    describe() {
      // Members that know no leader do not agree on one. Nor do those whose leader is silent.
      const leader = node.leader();
      const isHeard = leader && (node.isLeader() || Date.now() - leader.last < 10_000);
      out.say(`now leader ${isHeard ? leader.id : `${leader?.id ?? "none"} (unheard at p${me})`}`);
    },
  };
}

serve({
  name: `democracy ${version}`,
  links: "lossy",
  restarts: true,
  calls: ["resign"],
  timers: "earliest",
  boot,
});
