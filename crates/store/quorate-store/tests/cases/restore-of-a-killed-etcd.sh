#!/bin/bash
# The database of a killed etcd lacks a write that etcd has acknowledged, and that only its log has.
. "$(dirname "$0")/group.sh"
set -e
start_etcd() {
  local clients=http://127.0.0.1:$port peers=http://127.0.0.1:$((port + 1))
  etcd --data-dir old --backend-batch-interval 1h --heartbeat-interval 10 --election-timeout 100 --log-level error \
    --listen-client-urls $clients --advertise-client-urls $clients \
    --listen-peer-urls $peers --initial-advertise-peer-urls $peers --initial-cluster default=$peers & up=$!
  until_ok curl -sf --noproxy '*' $clients/health
}
start_etcd; at 0 put a gold; at 0 user list; kill -9 $up; wait $up || true; up=
for source in old old/member old/member/snap/db; do
  refused 3 'has requests that its database lacks' quorate-store restore $source --data new --skip-hash-check
done
quorate-store restore old --data lossy --ignore-etcd-log | grep '0 keys'

# This is what the message advises.
start_etcd; at 0 get a | grep gold; kill $up; wait $up || true; up=
quorate-store restore old --data new --nodes 1 --port $port | grep 'has all writes in the log'
group new raft; at 0 get a | grep gold

printf rust | dd of="$(echo old/member/wal/*.wal)" bs=1 seek=100 conv=notrunc
refused 3 'log is damaged' quorate-store restore old --data other
truncate -s 0 old/member/wal/*.wal
refused 3 'log is damaged' quorate-store restore old --data other
