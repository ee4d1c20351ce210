#!/bin/bash
# All members are killed right after a write. The one that has acknowledged it starts alone, and must
# still serve it, although its log got no commit index in time.
. "$(dirname "$0")/group.sh"
group g raft --port $port; stop
trap 'kill -9 $(jobs -p); wait; rm -rf "$work"' EXIT
for n in 0 1 2; do serve g $n; done
until_ok at 1 put key shown
kill -9 "${pids[@]}"; wait
serve g 1
until_ok at 1 get key --consistency s
at 1 get key --consistency s | grep shown
