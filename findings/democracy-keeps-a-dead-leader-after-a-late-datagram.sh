#!/usr/bin/env bash
# One would expect: if the leader stops answering, the others elect a new one, as the README says.
# What happens: a member of democracy 3.1.3 votes only once against a silent peer. If the peer's
# announcement as leader arrives after that vote, it counts as the leader again, though it is dead.
# If its successor then resigns, nobody leads any more.
set -uo pipefail
package=democracy version=3.1.3

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
echo '{"private":true}' >package.json
npm install --silent --ignore-scripts --no-audit --no-fund "$package@$version" >npm.log 2>&1 ||
  cannot "npm cannot install $package $version"

cat >group.js <<'EOF'
// The time is simulated, and each timer fires just when it is due.
let now = 1, timers = [];
Date.now = () => now;
globalThis.setTimeout = (fire, delay, period) => {
  const timer = { fire, due: now + delay, period };
  timers.push(timer);
  return timer;
};
globalThis.setInterval = (fire, delay) => setTimeout(fire, delay, delay);
globalThis.clearTimeout = (timer) => (timers = timers.filter((it) => it !== timer));
function pass(milliseconds) {
  for (const end = now + milliseconds; now < end; now++) {
    for (const timer of timers.filter((it) => it.due <= now)) {
      if (timer.period) timer.due += timer.period;
      else clearTimeout(timer);
      timer.fire();
    }
  }
}

const EventEmitter = require('events'), dgram = require('dgram'), Democracy = require('democracy');
const sockets = {};
let isDead = false;
const [a, b, c] = [...'abc'].map((id, index) => {
  dgram.createSocket = () => (sockets[id] = Object.assign(new EventEmitter(), {
    bind: (port, host, ready) => ready(),
    send(data, offset, length, port, to) {
      if (isDead && (id === 'c' || to === 'c')) return;
      // One datagram takes five seconds. All others take a millisecond.
      const isSlow = id === 'c' && to === 'b' && JSON.parse(data).event === 'leader';
      setTimeout(() => sockets[to].emit('message', data), isSlow ? 5000 : 1);
    },
  }));
  return new Democracy({ id, weight: index + 1, source: `${id}:1`, peers: ['a:1', 'b:1', 'c:1'] });
});

pass(2500);
const first = c.isLeader();
isDead = true;
pass(5000);
const second = b.isLeader();
b.resign(); // The README says that an election follows.
pass(600_000);
const seen = `a names ${a.leader()?.id}, b names ${b.leader()?.id}`;
console.log(`c led: ${first}; it died, and b led: ${second}; ten minutes after b.resign(): ` +
  `${seen}; one of them leads: ${a.isLeader() || b.isLeader()}`);
process.exit(first && second && b.leader()?.id === 'c' && !a.isLeader() ? 0 : 1);
EOF
result=$(node group.js) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
