#!/bin/bash
# While p2 is down, p3 replaces p0. Then p1 fails. p2 and p3 are a quorum, but p2 has never heard of p3.
. "$(dirname "$0")/group.sh"
trap 'kill $(jobs -p); wait; rm -rf "$work"' EXIT
group g raft --port $port
kill "$(cat g/p2/log/lock)"; flock g/p2/log/lock true
quorate-store join g/p0.toml --clients 127.0.0.1:$((port + 30)) --peers 127.0.0.1:$((port + 31)) || exit
quorate-store serve --config g/p3.toml >p3.log 2>&1 &
until at 3 put treasure gold; do sleep 0.2; done
at 3 member remove "$(at 3 member list | awk -F, '/p0/ { print $1 }')" || exit
stop
quorate-store serve --config g/p2.toml >p2.log 2>&1 &
for _ in $(seq 8); do at 2 get treasure | grep gold && exit; done
