#!/usr/bin/env bash
# One would expect: a revision below 2^53 is exact in Lua, so a client that sends it back to etcd's
# JSON gateway asks for that revision, or gets an error.
# What happens: lua-cjson prints 14 digits and an exponent, and etcd takes that as an integer. After
# `etcdutl snapshot restore --bump-revision` by 10^14 or more, a read returns an older value. Seen:
#   etcd 3.5.30, lua-cjson 2.1.0: revision 1000000000000004 is sent as 1e+15; it reads old, not new
set -uo pipefail

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
version=$(etcd --version 2>/dev/null | sed -n 's/^etcd Version: //p')
[[ "$version" == 3.5.30 ]] || cannot "etcd 3.5.30 is missing; .ci/run shows how to fetch it"
dir=$(mktemp -d) && cd "$dir" || exit 2
server=
stop() { [ -z "$server" ] || { kill -9 "$server"; wait "$server"; } 2>/dev/null; }
trap 'stop; rm -rf "$dir"' EXIT
apt-get -qq download lua-cjson=2.1.0+dfsg-2.2 lua5.1=5.1.5-9 2>log || cannot "apt-get has no lua-cjson 2.1.0"
for package in ./*.deb; do dpkg -x "$package" root; done

port=${PORT:-23790}
export ETCDCTL_ENDPOINTS=http://127.0.0.1:$port
start() {
  etcd --data-dir "$1" --listen-client-urls "$ETCDCTL_ENDPOINTS" --advertise-client-urls "$ETCDCTL_ENDPOINTS" \
    --listen-peer-urls "http://127.0.0.1:$((port + 1))" >>log 2>&1 &
  server=$!
  etcdctl --dial-timeout 30s --command-timeout 30s get a >>log 2>&1 || cannot "etcd does not start"
}
start original
etcdctl put a old >>log
etcdctl snapshot save a.db >>log 2>&1 || cannot "no snapshot"
stop
etcdutl snapshot restore a.db --data-dir restored --bump-revision $((10 ** 15 - 2)) --mark-compacted >>log 2>&1 ||
  cannot "no restore"
start restored
for _ in 1 2 3 4; do revision=$(etcdctl put a new -w fields | awk '/"Revision"/ { print $3 }'); done

libraries=$(echo root/usr/lib/*-linux-*)
sent=$(LUA_CPATH="$libraries/lua/5.1/?.so" root/usr/bin/lua5.1 -e \
  "print(require('cjson').encode(tonumber('$revision')))") || cannot "Lua does not start"
answer=$(curl -s "$ETCDCTL_ENDPOINTS/v3/kv/range" -d "{\"key\": \"YQ==\", \"revision\": $sent}")
[[ "$answer" == *"\"$(printf old | base64)\""* ]] || changed "$revision is sent as $sent, and etcd answers $answer"
echo "etcd $version, lua-cjson 2.1.0: revision $revision is sent as $sent; it reads old, not new"
