// An adapter for the election of broadcast-channel that is used where Web Locks are missing.
//
// A member is a tab. The call `open` lets it wait for the leadership, and `close` lets it give up.
// The library admits two leaders if timers or messages are slow. So the fact that no leader meets
// another is a question only for `--timing synchronous`.

const library = require("broadcast-channel");
const { version } = require("broadcast-channel/package.json");
const paths = [require.resolve("broadcast-channel")];
const unload = require(require.resolve("unload", { paths }));
const serve = require("./quorate-node");

// Newer versions of Node.js have Web Locks.
delete globalThis.navigator;

function boot(me, n, _, out) {
  // The library would keep each former channel and leader until the process ends.
  library.OPEN_BROADCAST_CHANNELS.clear();
  unload.removeAll();
  let [opened, hasMetAnother] = [0, false];
  let elector, deliver;

  // The library takes a transport of one's own. With this clock, which stands still, a listener
  // also gets the messages that were under way when it was added. The real ones drop those.
  const method = {
    type: "quorate",
    create: () => ({}),
    close() {},
    microSeconds: () => 0,
    onMessage: (_, listener) => (deliver = listener),
    async postMessage(_, { data }) {
      for (let to = 0; to < n; to++) if (to !== me) out.send(to, data.action, data);
    },
  };

  function open() {
    const channel = new library.BroadcastChannel("tabs", { type: method.type, methods: [method] });
    // A message takes up to 10 ms, so this leaves enough time for an answer.
    elector = library.createLeaderElection(channel, { responseTime: 25, fallbackInterval: 100 });
    // The token is random otherwise. Of two applicants, the one with the greater token wins.
    elector.token = `p${me}.${++opened}`;
    elector.onduplicate = () => (hasMetAnother = true);
    elector.awaitLeadership();
  }

  return {
    receive: (_, data) => void deliver?.({ time: 0, type: "internal", data }),
    call(name) {
      if (name === "open" && (!elector || elector.isDead)) open();
      if (name === "close") elector?.die();
    },
    describe() {
      out.say(`agree duplicate-leaders ${hasMetAnother ? "yes" : "no"}`);
    },
  };
}

serve({
  name: `broadcast-channel ${version}`,
  links: "reliable fifo",
  restarts: false,
  calls: ["open", "close"],
  timers: "all",
  boot,
});
