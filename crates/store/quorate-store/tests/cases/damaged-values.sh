#!/bin/bash
# Values outlast a start and a restore in their file. A damaged file is refused by both.
. "$(dirname "$0")/group.sh"
group g raft --nodes 1 --port $port --set snapshot=12
seq 150000 >value
for i in $(seq 12); do at 0 put key$i <value; done
until [ ! -e g/p0/log/0000000000000000.log ]; do sleep 0.1; done; stop
before=$(cat g/p0/log/* | cksum)
quorate-store restore g/p0 --data new --nodes 1 --port $port && [ "$before" = "$(cat g/p0/log/* | cksum)" ] || exit
for name in g new; do
  group $name raft --nodes 1
  at 0 get key1 --print-value-only | head -c -1 | cmp - value || exit; stop
done
printf x | dd of=g/p0/log/values bs=1 seek=1000 conv=notrunc
quorate-store serve --config g/p0.toml 2>&1 | grep 'file of values is damaged' &&
  quorate-store restore g/p0 --data other 2>&1 | grep 'file of values is damaged'
