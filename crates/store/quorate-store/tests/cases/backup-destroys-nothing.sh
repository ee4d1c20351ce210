#!/bin/bash
# A backup once replaced whatever file it was given, even the key with which it had connected.
. "$(dirname "$0")/group.sh"
set -e
quorate-store certs keys --server 127.0.0.1 --user root
group g raft --nodes 1 --port $port --cert-file keys/server.pem --key-file keys/server.key --trusted-ca-file keys/clients.pem
backup() { quorate-store backup --from 127.0.0.1:$port --cacert keys/clients.pem --cert keys/root.pem --key keys/root.key "$@"; }
echo 'pass' >design.PY; ln -s keys/clients.pem link; mkfifo pipe
before=$(cat keys/* design.PY | cksum)
refused 2 'named twice' backup keys/../keys/root.key
refused 2 'named twice' backup link
refused 2 'names a program' backup design.PY
refused 2 'name a file' backup pipe
for other in keys/clients.key g/p0.toml g/p0/log/0*.log; do refused 2 'is no backup' backup $other; done
[ "$before" = "$(cat keys/* design.PY | cksum)" ]

mkdir saved; ln -s saved/b.db latest; backup latest; [ -L latest ]; stop
before=$(cksum saved/b.db)
refused 1 'does not answer' backup latest
[ "$before" = "$(cksum saved/b.db)" ]; [ "$(ls -A saved)" = b.db ]
