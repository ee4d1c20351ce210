#!/usr/bin/env bash
# One would expect: all members commit the same entries in the same order, as the description says.
# What happens: an empty heartbeat of gaggle 2.1.4 carries the leader's commit index, but nothing to
# compare the logs by. A former leader that was cut off then commits its own entry, which nobody
# else has, where the others have committed another. Its append() succeeds.
set -uo pipefail
package=gaggle version=2.1.4

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
echo '{"private":true}' >package.json
npm install --silent --ignore-scripts --no-audit --no-fund "$package@$version" >npm.log 2>&1 ||
  cannot "npm cannot install $package $version"

cat >group.js <<'EOF'
const EventEmitter = require('events');
const Gaggle = require('gaggle/lib/gaggle');

// A timer is its callback, and only the program fires it.
globalThis.setTimeout = globalThis.setInterval = (callback) => callback;
globalThis.clearTimeout = globalThis.clearInterval = () => {};

const names = [...'abcde'], queue = [], channels = {}, committed = {};
const [a, b, c] = names.map((id) => {
  const send = (to, message) => queue.push([id, to, JSON.stringify(message)]);
  const broadcast = (message) => names.forEach((to) => send(to, message));
  channels[id] = Object.assign(new EventEmitter(), { connect() {}, send, broadcast });
  committed[id] = [];
  return new Gaggle({ id, clusterSize: 5, channel: channels[id] })
    .on('committed', (entry) => committed[id].push(entry.data));
});

// Fires a timer, and delivers all messages in order, except those of a member that is cut off.
function fire(timer, cutOff) {
  timer();
  while (queue.length) {
    const [from, to, text] = queue.shift();
    if (from !== cutOff && to !== cutOff) channels[to].emit('recieved', from, JSON.parse(text));
  }
}

fire(a._electionTimeout);
const appended = a.append('x');
fire(b._electionTimeout, 'a');
b.append('y');
for (let beat = 0; beat < 3; beat++) fire(b._leaderHeartbeatInterval, 'a');
fire(c._electionTimeout); // a is back for the next election.
console.log(`append('x') succeeded: ${appended.isFulfilled()}; ` +
  `committed: ${JSON.stringify(committed)}`);
process.exit(appended.isFulfilled() && Object.values(committed).join() === 'x,y,y,y,y' ? 0 : 1);
EOF
result=$(node group.js) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
