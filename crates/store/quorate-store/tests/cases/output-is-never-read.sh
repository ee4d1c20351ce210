#!/bin/bash
# The output goes to a full pipe. `up` must still end its group, and a process that fails must still exit.
. "$(dirname "$0")/group.sh"
set -e
mkfifo pipe; exec 9<>pipe; fill pipe
quorate-store up raft --nodes 1 --port $port --keep g >pipe 2>&1 & up=$!
until_ok at 0 put a b
code=0; timeout 20 quorate-store serve --config g/p0.toml 2>pipe || code=$?
((code == 2))
kill $up; timeout 20 tail --pid $up -s 0.1 -f /dev/null; wait $up; up=
flock -n g/p0/log/lock true
