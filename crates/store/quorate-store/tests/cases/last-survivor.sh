#!/bin/bash
# All three members stop, and two disks are lost. The data is to be saved from the third, whose folder is whole.
. "$(dirname "$0")/group.sh"
group g raft --port $port
at 0 put treasure gold; stop
rm -r g/p1 g/p1.batches g/p2 g/p2.batches
quorate-store serve --config g/p0.toml >p0.log 2>&1 & up=$!
until at 0 endpoint status; do sleep 0.2; done
at 0 get treasure --consistency s | grep -x gold || exit
quorate-store backup --from 127.0.0.1:$port b.db | grep '1 key' || exit
quorate-store restore g/p0 --data new 2>&1 | grep 'end it first' || exit
stop
quorate-store restore g/p0 --data new --quota 1075MiB | grep '1 key' && grep -x 'quota = 1127219200' new/p0.toml || exit
# The disk has lost the end of the log.
echo 1000 >g/p0.batches
quorate-store restore g/p0 --data short | grep 'has lost its end'
