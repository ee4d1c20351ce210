#!/usr/bin/env bash
# One would expect: one slow server of three does no harm, and `acquire` fails if the lock has run
# out while it waited, as the description of Redlock demands.
# What happens: the RedlockMutex of redis-semaphore 5.8.0 waits for all servers, and does not look at
# the time. It then reports a lock that has expired, and that another client has taken since.
set -uo pipefail
package=redis-semaphore version=5.8.0

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
echo '{"private":true}' >package.json
npm install --silent --ignore-scripts --no-audit --no-fund --legacy-peer-deps "$package@$version" >npm.log 2>&1 ||
  cannot "npm cannot install $package $version"

cat >clients.js <<'EOF'
const { RedlockMutex } = require('redis-semaphore');
const sleep = (ms) => new Promise((wake) => setTimeout(wake, ms));

// These stand for three Redis servers. One answer of the last takes two seconds.
const expiries = [0, 0, 0];
const connect = (delays) => delays.map((delay, server) => ({
  async set(key, value, px, ttl) {
    const isFree = expiries[server] < Date.now();
    if (isFree) expiries[server] = Date.now() + ttl;
    await sleep(delay);
    return isFree ? 'OK' : null;
  },
}));
const a = new RedlockMutex(connect([1, 1, 2000]), 'job', { lockTimeout: 1000 });
const b = new RedlockMutex(connect([1, 1, 1]), 'job', { lockTimeout: 1000 });

(async () => {
  const first = a.tryAcquire();
  await sleep(1600);
  await b.tryAcquire();
  await first;
  console.log(`a.isAcquired: ${a.isAcquired}; b.isAcquired: ${b.isAcquired}`);
  process.exit(a.isAcquired && b.isAcquired ? 0 : 1);
})();
EOF
result=$(node clients.js) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
