#!/bin/bash
# p0 is the only voter, and its learner has never run. p0 is a quorum, so it must start again alone.
. "$(dirname "$0")/group.sh"
group g raft --nodes 1 --port $port
at 0 put treasure gold
quorate-store join g/p0.toml --clients 127.0.0.1:$((port + 10)) --peers 127.0.0.1:$((port + 11)) || exit
until_ok grep -q '^1 ' g/p0/peers; stop
trap 'kill $(jobs -p); wait; rm -rf "$work"' EXIT
serve g 0
until_ok at 0 put again yes
at 0 get treasure | grep gold
