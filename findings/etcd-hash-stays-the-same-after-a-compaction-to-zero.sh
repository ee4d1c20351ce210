#!/usr/bin/env bash
# One would expect: `etcdctl endpoint hashkv` gives the hash of the store as it is now.
# What happens: etcd 3.5.30 keeps the hash of each compaction under its revision, and looks there
# before it reads 0 as "now". After `etcdctl compaction 0` the hash stays that of an empty store,
# whatever is written. So members whose keys differ would seem to agree.
set -uo pipefail

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
version=$(etcd --version 2>/dev/null | sed -n 's/^etcd Version: //p')
[[ "$version" == 3.5.* ]] || cannot "etcd 3.5 is missing; .ci/run shows how to fetch it"
dir=$(mktemp -d) && cd "$dir" || exit 2
server=
stop() { [ -z "$server" ] || { kill -9 "$server"; wait "$server"; } 2>/dev/null; }
trap 'stop; rm -rf "$dir"' EXIT

read -r client peer < <(python3 - <<'EOF'
import socket
free = [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]
print(*(f"http://127.0.0.1:{s.getsockname()[1]}" for s in free))
EOF
)
etcd --data-dir data --initial-cluster "default=$peer" \
  --listen-client-urls "$client" --advertise-client-urls "$client" \
  --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" >etcd.log 2>&1 &
server=$!
curl -s -o health --retry 60 --retry-delay 1 --retry-connrefused "$client/health" ||
  cannot "etcd does not start"

ask() { etcdctl --endpoints "$client" "$@"; }
hash_after_put() { ask put key "$1" >/dev/null && ask endpoint hashkv | cut -d' ' -f2; }
[ "$(hash_after_put 1)" != "$(hash_after_put 2)" ] || cannot "the hash does not follow puts at all"
ask compaction 0 --physical >/dev/null || changed "a compaction to 0 is refused"
first=$(hash_after_put 3) && second=$(hash_after_put 4) || cannot "a put fails"
[ "$first" = "$second" ] || changed "the hashes are $first and $second"
echo "etcd $version: after a compaction to 0, the hash is $first before and after a put"
