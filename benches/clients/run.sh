#!/bin/sh
# Runs unmodified etcd clients against a Quorate group.
#
#   benches/clients/run.sh [PROGRAM]
#
# The pinned libraries are installed into a temporary directory. A client that cannot be installed
# is reported and skipped. Patroni and PostgreSQL come from Debian (patroni.py).
set -eu
here=$(cd "$(dirname "$0")" && pwd)
program=$(realpath "${1:-$here/../../target/release/quorate-store}")
folder=$(mktemp -d)
group=
trap '[ -z "$group" ] || { kill "$group"; wait "$group" || true; }; rm -rf "$folder"' EXIT

"$program" up raft --keep "$folder/group" >"$folder/up.log" 2>&1 &
group=$!
until grep -q Ctrl-C "$folder/up.log"; do
    kill -0 "$group" || { cat "$folder/up.log"; exit 1; }
    sleep 0.1
done
# Each library connects to a different member.
addresses=$(sed -n 's/.*clients at \([0-9.:]*\)$/\1/p' "$folder/up.log")
set -- $addresses

if python3 -m venv "$folder/python" >"$folder/log" 2>&1 &&
    "$folder/python/bin/pip" install --quiet etcd3gw==2.7.0 etcd3==0.12.0 'protobuf<4' \
        >"$folder/log" 2>&1; then
    "$folder/python/bin/python" "$here/etcd3gw_client.py" "$1"
    "$folder/python/bin/python" "$here/etcd3_client.py" "$2"
else
    echo "skipped: the clients in Python cannot be had: $(tail -n 1 "$folder/log")"
fi
if (cd "$folder" && npm install --silent etcd3@1.1.2) >"$folder/log" 2>&1; then
    NODE_PATH="$folder/node_modules" node "$here/etcd3_client.js" "$3"
else
    echo "skipped: the client in JavaScript cannot be had: $(tail -n 1 "$folder/log")"
fi
# This client enables and disables authentication, so it runs last. Building it needs protoc and
# Debian's libprotobuf-dev.
if cargo build --manifest-path "$here/etcd-client/Cargo.toml" >"$folder/log" 2>&1; then
    cargo run --quiet --manifest-path "$here/etcd-client/Cargo.toml" "$1"
else
    echo "skipped: the client in Rust cannot be built: $(tail -n 1 "$folder/log")"
fi
# Debian's Python has what Patroni needs.
/usr/bin/python3 "$here/patroni.py" --quorate "$program"
