#!/bin/sh
# Runs unmodified etcd clients against a group on Raft, and through a gateway beside a traitor.
#
#   benches/clients/run.sh [PROGRAM]
#
# The pinned libraries are installed into a temporary directory. A client that cannot be installed
# is reported and skipped. Patroni and PostgreSQL come from Debian (patroni.py); they run only
# if QUORATE_LONG is set.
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
    if [ -n "$python" ]; then
        "$python" "$here/etcd3gw_client.py" "${all##*,}"
        "$python" "$here/etcd3_client.py" "$all" $members
    fi
    [ -z "$modules" ] || NODE_PATH="$modules" node "$here/etcd3_client.js" "$all"
    # This client enables and disables authentication, so it runs last.
    [ -z "$manifest" ] || cargo run --quiet --manifest-path "$manifest" "$all"
    kill "$group"
    wait "$group"
    group=
}

python='' modules='' manifest=''
if python3 -m venv "$folder/python" >"$folder/log" 2>&1 &&
    "$folder/python/bin/pip" install --quiet etcd3gw==2.7.0 etcd3==0.12.0 'protobuf<4' \
        >"$folder/log" 2>&1; then
    python="$folder/python/bin/python"
else
    echo "skipped: the clients in Python cannot be had: $(tail -n 1 "$folder/log")"
fi
if (cd "$folder" && npm install --silent etcd3@1.1.2) >"$folder/log" 2>&1; then
    modules="$folder/node_modules"
else
    echo "skipped: the client in JavaScript cannot be had: $(tail -n 1 "$folder/log")"
fi
# Building this client needs protoc and Debian's libprotobuf-dev.
if [ -z "${QUORATE_LONG:-}" ]; then
    echo "skipped: the client in Rust is built only in the long tier"
elif cargo build --manifest-path "$here/etcd-client/Cargo.toml" >"$folder/log" 2>&1; then
    manifest="$here/etcd-client/Cargo.toml"
else
    echo "skipped: the client in Rust cannot be built: $(tail -n 1 "$folder/log")"
fi
test_on raft
test_on simplex --traitor p2
# Debian's Python has what Patroni needs.
[ -z "${QUORATE_LONG:-}" ] || /usr/bin/python3 "$here/patroni.py" --quorate "$program"
