#!/bin/bash
# `up` on an existing group drops no protection, and ignores no option silently.
. "$(dirname "$0")/group.sh"
quorate-store certs keys --server 127.0.0.1 --user api >/dev/null
tls=(--cert-file keys/server.pem --key-file keys/server.key)
once() { quorate-store up raft --nodes 1 --port $port --keep g --once "$@"; }
once "${tls[@]}" --trusted-ca-file keys/clients.pem --set snapshot=9 || exit
once "${tls[@]}" --set snapshot=9 && grep '^authority' g/p0.toml || exit
once --set snapshot=3 2>&1 | grep 'keeps the parameters' || exit
quorate-store up paxos --keep g 2>&1 | grep 'has a store' || exit
cd g/p0 && quorate-store restore . --data ../../new --port $port
