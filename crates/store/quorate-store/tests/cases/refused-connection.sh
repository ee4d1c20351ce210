#!/bin/bash
# A client speaks TLS to a plain port. The log says so once.
. "$(dirname "$0")/group.sh"
group g raft --nodes 1 --port $port; stop
quorate-store serve --config g/p0.toml >log 2>&1 & up=$!
until at 0 endpoint status; do sleep 0.2; done
curl -s https://127.0.0.1:$port https://127.0.0.1:$port; stop; cat log
[ "$(grep -c 'a connection is refused' log)" = 1 ] && grep -q 'refused: .*TLS' log
