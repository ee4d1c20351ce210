#!/bin/bash
# Every local user could once read the log, even of a store with TLS.
. "$(dirname "$0")/group.sh"
set -e
umask 000
quorate-store certs keys --server 127.0.0.1 --user root; quorate-store certs signing --gateways 1
quorate-store certs keys --renew --user root
group g raft --nodes 1 --port $port --cert-file keys/server.pem --key-file keys/server.key --trusted-ca-file keys/clients.pem
quorate-store backup --from 127.0.0.1:$port --cacert keys/clients.pem --cert keys/root.pem --key keys/root.key b.db
quorate-store join g/p0.toml --data joined/far --learner --peers 127.0.0.1:$((port + 11)) --clients 127.0.0.1:$((port + 10))
stop
quorate-store restore b.db --data restored --like g/p0.toml --protocol simplex --addresses "$(seq -s, -f 127.0.0.1:%g $port 10 $((port + 40)))"
quorate-store up paxos --keep decision -q
is_private keys signing g b.db joined restored decision

mkdir scratch
TMPDIR=scratch quorate-store up raft --nodes 1 --port $port >up.log & up=$!
until_ok grep -q Ctrl-C up.log
is_private scratch/*
