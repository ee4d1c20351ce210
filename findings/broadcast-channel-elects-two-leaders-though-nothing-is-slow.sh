#!/usr/bin/env bash
# One would expect: two leaders need a busy processor or throttled timers, and a longer
# `responseTime` helps. These are the causes and the remedy that the documentation names.
# What happens: without Web Locks, broadcast-channel 7.4.0 also elects two if all timers are exact
# and each message takes 5 ms. An applicant does not answer a rival with a lower token. A tab that
# opens after the last announcement of the other hears nothing. If both then finish within a few
# milliseconds of each other, both lead.
set -uo pipefail
package=broadcast-channel version=7.4.0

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
async function pass(milliseconds) {
  const end = now + milliseconds;
  for (;;) {
    await new Promise(setImmediate);
    timers.sort((one, other) => one.due - other.due);
    if (!(timers[0]?.due <= end)) break;
    now = timers[0].due;
    timers.shift().fire();
  }
  now = end;
}

delete globalThis.navigator;
const { BroadcastChannel, createLeaderElection } = require('broadcast-channel');

async function leaders(responseTime) {
  const open = (chance) => {
    Math.random = () => chance; // The token of the elector is drawn from this.
    const channel = new BroadcastChannel(`tabs ${responseTime}`, { type: 'simulate' });
    const elector = createLeaderElection(channel, { responseTime, fallbackInterval: 10_000 });
    elector.awaitLeadership();
    return elector;
  };
  const first = open(0.5);
  await pass(10_000);
  const second = open(0.9);
  await pass(10_000);
  first.die(); // The leader closes just as the second tab begins its periodic attempt.
  await pass(6 * responseTime);
  const third = open(0.1);
  await pass(60_000);
  return [first, second, third].filter((it) => it.isLeader).length;
}

(async () => {
  const counts = [await leaders(200), await leaders(1000)];
  console.log(`leaders after a minute, with a responseTime of 200 and 1000 ms: ${counts}`);
  process.exit(counts.join() === '2,2' ? 0 : 1);
})();
EOF
result=$(node group.js) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
