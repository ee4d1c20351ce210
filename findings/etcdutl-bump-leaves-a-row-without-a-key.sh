#!/usr/bin/env bash
# One would expect: each row in the bucket `key` of a snapshot is a change of a key, and
# `etcdutl snapshot restore --bump-revision` only raises a number.
# What happens: it adds a row at the new revision with an empty value, and so without a key. The
# compaction keeps it, so later snapshots have it too. A reader of the format must skip it. Seen:
#   etcd 3.5.30: one put; the bucket has rows at revisions 2 and 1002, the last of 0 bytes
set -uo pipefail

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
version=$(etcd --version 2>/dev/null | sed -n 's/^etcd Version: //p')
[[ "$version" == 3.5.30 ]] || cannot "etcd 3.5.30 is missing; .ci/run shows how to fetch it"
dir=$(mktemp -d) && cd "$dir" || exit 2
server=
stop() { [ -z "$server" ] || { kill -9 "$server"; wait "$server"; } 2>/dev/null; }
trap 'stop; rm -rf "$dir"' EXIT

port=${PORT:-23790}
export ETCDCTL_ENDPOINTS=http://127.0.0.1:$port
start() {
  etcd --data-dir "$1" --listen-client-urls "$ETCDCTL_ENDPOINTS" --advertise-client-urls "$ETCDCTL_ENDPOINTS" \
    --listen-peer-urls "http://127.0.0.1:$((port + 1))" >>log 2>&1 &
  server=$!
  etcdctl --dial-timeout 30s --command-timeout 30s get a >>log 2>&1 || cannot "etcd does not start"
}
start original
etcdctl put a 1 >>log
for name in first second; do
  etcdctl snapshot save $name.db >>log 2>&1 || cannot "no snapshot"
  stop
  etcdutl snapshot restore $name.db --data-dir $name --bump-revision 1000 --mark-compacted >>log 2>&1 ||
    cannot "no restore"
  start $name
done
rows=$(python3 - <<'PY'
import re, struct
data = open("second.db", "rb").read()
# A leaf with two elements, each with a key of 17 bytes: flags, offset, key size, value size.
leaf = re.search(rb"\x02\0\x02\0\0{4}((?:\0{4}.{4}\x11\0\0\0.{4}){2})", data, re.S).start(1)
for at in leaf, leaf + 16:
    _, offset, _, size = struct.unpack_from("<4I", data, at)
    print(struct.unpack_from(">q", data, at + offset)[0], size > 0, end=" ")
PY
)
[ "$rows" = "2 True 1002 False " ] || changed "the rows are $rows"
echo "etcd $version: one put; the bucket has rows at revisions 2 and 1002, the last of 0 bytes"
