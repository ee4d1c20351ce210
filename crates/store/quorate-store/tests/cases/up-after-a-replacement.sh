#!/bin/bash
# p0 loses its disk, and is replaced. `up` starts the members that the group has now.
. "$(dirname "$0")/group.sh"
set -e
group g raft --port $port; at 0 put treasure gold; stop
mv g/p0 lost
quorate-store up raft --keep g 2>&1 | grep 'p0 failed to start'
mv lost g/p0; group g raft
quorate-store join g/p0.toml --peers 127.0.0.1:$((port + 31)) --clients 127.0.0.1:$((port + 30))
kill -9 "$(pid_of g/p0)"; rm -r g/p0
until_ok at 1 put other key
until_ok at 1 member remove "$(at 1 member list | awk -F, -v at=":$((port + 1))," '$0 ~ at { print $1 }')"
stop
group g raft; grep '^3 processes' g.log; at 3 get treasure | grep gold; stop
rm g/p0.*
group g raft; grep '^3 processes' g.log; at 3 get treasure | grep gold
