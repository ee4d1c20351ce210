// An adapter for democracy.js, with its default timeouts, a simulated socket and a simulated clock.
//
// The library has no terms and no majorities, so two leaders may exist for a while. It promises
// that all members come to know one leader, and a new one if that stops answering.

const dgram = require("node:dgram");
const EventEmitter = require("node:events");
const Democracy = require("democracy");
const { version } = require("democracy/package.json");
const serve = require("./quorate-node");

// This is the clock of the node that has the present event. Its time passes when a timer fires.
let clock;
function schedule(name, fire, delay, period) {
  const timer = { name, fire, due: clock.now + delay, period };
  // The library forgets a silent peer after an hour. No run is meant to be that long.
  if (delay < 3_600_000) clock.timers.push(timer);
  return timer;
}
Date.now = () => clock.now;
globalThis.setInterval = (fire, delay) => schedule("hello", fire, delay, delay);
globalThis.setTimeout = (fire, delay) => schedule("election", fire, delay);
globalThis.clearTimeout = (timer) => (clock.timers = clock.timers.filter((it) => it !== timer));
const earliest = () => clock.timers.reduce((first, it) => (it.due < first.due ? it : first));

function boot(me, n, _, out) {
  const own = (clock = { now: 0, timers: [] });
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
    receive(_, message) {
      clock = own;
      socket.emit("message", Buffer.from(JSON.stringify(message)));
    },
    timer() {
      clock = own;
      const timer = earliest();
      clock.now = timer.due;
      if (timer.period) timer.due += timer.period;
      else clearTimeout(timer);
      timer.fire();
    },
    call() {
      clock = own;
      node.resign();
    },
    describe() {
      clock = own;
      out.say(`timer ${earliest().name} ${Math.max(1, earliest().due - clock.now)}`);
      // Members that know no leader do not agree on one. Nor do those whose leader is silent.
      const leader = node.leader();
      const isHeard = leader && (node.isLeader() || clock.now - leader.last < 10_000);
      out.say(`now leader ${isHeard ? leader.id : `${leader?.id ?? "none"} (unheard at p${me})`}`);
    },
  };
}

serve({
  name: `democracy ${version}`,
  links: "lossy",
  restarts: true,
  calls: ["resign"],
  exactDurations: true,
  boot,
});
