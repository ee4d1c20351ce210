#!/bin/bash
# A deletion times out at a member without a leader, which is then stopped. When the member returns,
# the deletion must not hit a key that was written after the outage.
. "$(dirname "$0")/group.sh"
group g raft --port $port; stop
trap 'kill -9 $(jobs -p); wait; rm -rf "$work"' EXIT
for n in 0 1 2; do serve g $n; done
until_ok at 2 put jobs/old x
kill -9 ${pids[0]} ${pids[1]}; wait ${pids[0]} ${pids[1]}
at 2 --command-timeout 500ms del jobs/ --prefix && exit 1
kill ${pids[2]}; wait ${pids[2]}
serve g 0; serve g 1
until_ok at 0 put jobs/new precious
serve g 2
until_ok at 2 put back y
at 0 get jobs/new | grep precious
