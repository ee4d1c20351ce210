#!/usr/bin/env bash
# One would expect: a lock is safe until its `expiration`, also while `extend` is still trying.
# What happens: if one attempt of redlock 4.2.0 to extend a lock times out, it deletes the key on all
# servers before it tries again. The caller's lock keeps its `expiration`, and another client gets it.
set -uo pipefail
package=redlock version=4.2.0

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
echo '{"private":true}' >package.json
npm install --silent --ignore-scripts --no-audit --no-fund --legacy-peer-deps "$package@$version" >npm.log 2>&1 ||
  cannot "npm cannot install $package $version"

cat >clients.js <<'EOF'
const Redlock = require('redlock');
const sleep = (ms) => new Promise((wake) => setTimeout(wake, ms));

// This stands for one Redis server. No key lives long enough here to expire.
let owner;
const connect = (isSlow) => ({
  evalsha(hash, [, , value], answer) {
    const script = Object.keys(a.scripts).find((name) => a.scripts[name].hash === hash);
    const succeeds = script === 'lockScript' ? !owner : owner === value;
    if (succeeds) owner = script === 'unlockScript' ? undefined : value;
    if (isSlow && script === 'extendScript') {
      isSlow = false;
      setTimeout(answer, 100, new Error('Command timed out'));
    } else {
      setTimeout(answer, 1, null, Number(succeeds));
    }
  },
});
const a = new Redlock([connect(true)]), b = new Redlock([connect(false)]);

(async () => {
  const first = await a.lock('job', 60_000);
  let isTold = false;
  first.extend(60_000).catch(() => (isTold = true));
  await sleep(150);
  const second = await b.lock('job', 60_000).catch(() => undefined);
  const left = Math.round((first.expiration - Date.now()) / 1000);
  console.log(`a's lock expires in ${left} s; its extend has failed: ${isTold}; b has the lock: ${!!second}`);
  process.exit(second && left > 0 && !isTold ? 0 : 1);
})();
EOF
result=$(node clients.js) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
