#!/bin/bash
# One member is down while another is added. It comes back alone, and is asked to remove the new one.
. "$(dirname "$0")/group.sh"
group g raft --port $port
until at 2 member update "$(at 2 member list | awk -F, '/p2/ { print $1 }')" --peer-urls http://127.0.0.1:$((port + 21)); do sleep 0.2; done
kill "$(cat g/p2/log/lock)"; flock g/p2/log/lock true
id=$(at 0 member add new --learner --peer-urls http://127.0.0.1:$((port + 31)) | awk '/added/ { print $2 }')
stop
quorate-store serve --config g/p2.toml >p2.log 2>&1 & up=$!
until at 2 get a --consistency s; do sleep 0.2; done
at 2 member remove "$id" --command-timeout 1s 2>&1 | tail -1 | tee answer
grep -q 'deadline exceeded' answer
