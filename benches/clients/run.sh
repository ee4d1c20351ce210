#!/bin/sh
# Runs unmodified etcd clients against a group on Raft, and through a gateway beside a traitor.
#
#   benches/clients/run.sh [PROGRAM]
#
# The pinned libraries are installed into a temporary directory. That needs Python, npm, and for the
# client in Rust, protoc and Debian's libprotobuf-dev. patroni.py beside this file tests Patroni.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
program=$(realpath "${1:-$here/../../target/release/quorate-store}")
folder=$(mktemp -d)
group=
trap '[ -z "$group" ] || { kill "$group"; wait "$group" || true; }; rm -rf "$folder"' EXIT

# Starts a group, and runs each library that is installed with all endpoints. etcd3gw takes only
# one, and gets the last.
test_on() {
    echo "-- up $*"
    : >"$folder/up.log"
    "$program" up "$@" >"$folder/up.log" 2>&1 &
    group=$!
    until grep -q Ctrl-C "$folder/up.log"; do
        kill -0 "$group" || { cat "$folder/up.log"; exit 1; }
        sleep 0.1
    done
    members=$(sed -n 's/^ *\(p[0-9]*\) .*clients at .*/\1/p' "$folder/up.log")
    addresses=$(sed -n 's/.*clients at \([0-9.:]*\)$/\1/p' "$folder/up.log")
    all=$(echo "$addresses" | paste -s -d,)
    "$python" "$here/etcd3gw_client.py" "${all##*,}"
    "$python" "$here/etcd3_client.py" "$all" $members
    NODE_PATH="$folder/node_modules" node "$here/etcd3_client.js" "$all"
    # This client enables and disables authentication, so it runs last.
    cargo run --quiet --manifest-path "$here/etcd-client/Cargo.toml" "$all"
    kill "$group"
    wait "$group"
    group=
}

python3 -m venv "$folder/python"
python="$folder/python/bin/python"
"$python" -m pip install --quiet etcd3gw==2.7.0 etcd3==0.12.0 'protobuf<4'
npm --prefix "$folder" install --silent etcd3@1.1.2
cargo build --quiet --manifest-path "$here/etcd-client/Cargo.toml"
test_on raft
test_on simplex --traitor p2
