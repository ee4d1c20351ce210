#!/bin/bash
# Nobody reads the log of p1, and p2 dies. p0 and p1 must go on, and p1 must end when it is told to.
. "$(dirname "$0")/group.sh"
trap 'kill -9 $p1; stop; rm -rf "$work"' EXIT
group g raft --port $port
kill "$(pid_of g/p1)"; until_ok grep 'p1 .* has ended' g.log
mkfifo pipe; exec 9<>pipe; fill pipe
quorate-store serve --config g/p1.toml 2>pipe & p1=$!
until_ok at 1 get a
kill -9 "$(pid_of g/p2)"
until_ok at 0 put a b
kill $p1; timeout 20 tail --pid $p1 -s 0.1 -f /dev/null && wait $p1
