// An adapter for TinyRaft, which elects a leader and keeps no log.

const TinyRaft = require("tinyraft");
const { version } = require("tinyraft/package.json");
const serve = require("./quorate-node");

// A timer is only its callback. The library keeps it in a field, and Quorate says when it fires.
TinyRaft.setTimeout = TinyRaft.setInterval = (callback) => callback;
TinyRaft.clearTimeout = TinyRaft.clearInterval = () => {};

function boot(me, n, disk, out) {
  const nodes = Array.from({ length: n }, (_, p) => `p${p}`);
  const raft = new TinyRaft({
    nodes,
    nodeId: nodes[me],
    initialTerm: disk?.term,
    send: (to, message) => out.send(nodes.indexOf(to), message.type, message),
  });
  raft.start();

  return {
    receive: (from, message) => raft.onReceive(nodes[from], message),
    timer: (name) => (name === "election" ? raft.electionTimer() : raft.heartbeatTimer()),
    describe() {
      if (raft.electionTimer) out.say("timer election 100");
      if (raft.state === TinyRaft.LEADER) {
        out.say("timer heartbeat 20");
        // This is the requirement: a term has at most one leader.
        out.say(`agree leader/${raft.term} ${raft.nodeId}`);
      }
      out.say(`round ${raft.term}`);
      out.say(`state ${JSON.stringify(raft)}`);
      // Only the term survives a crash.
      return { term: raft.term };
    },
  };
}

// The library brings no transport, so the links are those of ordinary connections.
serve({ name: `TinyRaft ${version}`, links: "tcp", restarts: true, boot });
