#!/usr/bin/env bash
# One would expect: under `using`, `signal.aborted` is true once the lock has expired. The README
# tests it to "make sure any attempted lock extension has not failed".
# What happens: redlock 5.0.0-beta.2 aborts only when all retries of an extension are over, however
# long ago the lock has expired. Meanwhile a second routine runs, and neither signal is aborted.
set -uo pipefail
package=redlock version=5.0.0-beta.2

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
echo '{"private":true}' >package.json
npm install --silent --ignore-scripts --no-audit --no-fund --legacy-peer-deps "$package@$version" >npm.log 2>&1 ||
  cannot "npm cannot install $package $version"

cat >clients.js <<'EOF'
const { default: Redlock } = require('redlock');
const sleep = (ms) => new Promise((wake) => setTimeout(wake, ms));

// This stands for one Redis server, which a cannot reach from the start of its routine on.
let key = { until: 0 }, isCutOff = false;
const connect = (name) => ({
  async evalsha(hash, count, [, value, ttl]) {
    await sleep(1);
    if (name === 'a' && isCutOff) throw new Error('Connection is closed.');
    const isFree = key.until < Date.now();
    if (hash === a.scripts.acquireScript.hash ? !isFree : isFree || key.value !== value) return 0;
    key = { value, until: ttl ? Date.now() + ttl : 0 };
    return 1;
  },
});
// The settings are the defaults: ten retries, about 200 ms apart.
const a = new Redlock([connect('a')]), b = new Redlock([connect('b')]);

a.using(['job'], 1000, async (first) => {
  isCutOff = true;
  await b.using(['job'], 1000, async (second) => {
    const began = Date.now(), bothRun = !first.aborted && !second.aborted;
    while (!first.aborted && Date.now() < began + 10_000) await sleep(10);
    console.log(`both routines run without an abort: ${bothRun}; a is told ${Date.now() - began} ms later`);
    process.exit(bothRun ? 0 : 1);
  });
});
EOF
result=$(node clients.js) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
