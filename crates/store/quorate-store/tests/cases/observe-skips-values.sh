#!/bin/bash
# The leader of an election proclaims 50 values at once. An observer is to be told each of them.
. "$(dirname "$0")/group.sh"
group g raft --port $port
url=http://127.0.0.1:$port/v3/election
leader=$(curl -s $url/campaign -d '{"name":"RQ==","value":"MA=="}' | python3 -c 'import json,sys; print(json.dumps(json.load(sys.stdin)["leader"]))')
curl -sN -m 20 $url/observe -d '{"name":"RQ=="}' >told & observer=$!
until [ -s told ]; do sleep 0.1; done
for i in $(seq 50); do calls+=(-s -o /dev/null $url/proclaim -d "{\"leader\":$leader,\"value\":\"$(printf $i | base64)\"}" --next); done
curl -Z --parallel-immediate --no-progress-meter "${calls[@]::${#calls[@]}-1}"
while kill -0 $observer && [ "$(grep -c result told)" != 51 ]; do sleep 0.1; done; kill $observer
echo "told $(grep -c result told) of 51 values"
[ "$(grep -c result told)" = 51 ]
