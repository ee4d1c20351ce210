#!/bin/bash
# A backup without its last 32 bytes once passed for a database of etcd, and a changed value was served.
. "$(dirname "$0")/group.sh"
set -e
tar -xzf "$stored/2bf086be/backup.tar.gz"
head -c -32 backup.db | LC_ALL=C sed s/gold/lead/ >cut.db
mkdir -p etcd/member/{snap,wal}; cp cut.db etcd/member/snap/db
for damaged in cut.db etcd etcd/member/snap/db; do
  refused 3 --skip-hash-check quorate-store restore $damaged --data new --ignore-etcd-log
done
[ ! -e new ]
quorate-store restore cut.db --data new --skip-hash-check | grep 'has no hash'
