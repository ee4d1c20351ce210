#!/bin/bash
# A restored group has the size, the limits and the rights of the old one, also if its folder was renamed.
. "$(dirname "$0")/group.sh"
set -e
group g raft-plain --nodes 5 --port $port --set snapshot=500 --compaction-retention 1h --metrics-port $((port + 2))
at 1 put a b; stop
sed -i 's/^election = .*/election = "900ms"/' g/p1.toml; mv g/p1 g/saved
quorate-store restore g/saved --data new --port $port | grep 'up raft-plain --nodes 5'
for line in 'snapshot = "500"' 'compaction_retention = "1h"' 'election = "900ms"' "listen_metrics = \"127.0.0.1:$((port + 42))\""; do
  grep -x "$line" new/p4.toml
done
# The file beside the folder is of another group.
mkdir other; mv g/saved other/p1; cp new/p1.toml other
quorate-store restore other/p1 --data bare | grep WARNING
quorate-store restore other/p1 --data bad --addresses a:1,a:2 2>&1 | grep 'needs its port'
quorate-store restore other/p1 --data bad --like nothing.toml 2>&1 | grep 'cannot be read'
[ ! -e bad ]

group s simplex --gateways 2 --port $port; at 0 put a b; stop
echo 'users = ["ann"]' >>s/p4/public.toml
quorate-store restore s/p4 --data signed
tail -n 1 signed/signing-keys/public.toml | grep -x 'users = \["ann"\]'
cmp signed/signing-keys/public.toml signed/p5/public.toml
