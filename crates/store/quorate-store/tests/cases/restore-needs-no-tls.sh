#!/bin/bash
# A store that required client certificates once became open to all when it was restored.
. "$(dirname "$0")/group.sh"
set -e
quorate-store certs keys --server 127.0.0.1 --user root
group g raft --nodes 1 --port $port --cert-file keys/server.pem --key-file keys/server.key --trusted-ca-file keys/clients.pem
quorate-store backup --from 127.0.0.1:$port --cacert keys/clients.pem --cert keys/root.pem --key keys/root.key b.db
stop
mkdir -p far/away; cp -r g/p0 far/away
grep -v '^authority' g/p0.toml >g/weaker
for source in b.db far/away/p0; do
  for options in "--addresses 127.0.0.1:$port" "--port $port" '--like g/weaker'; do
    refused 2 'has required client certificates' quorate-store restore $source --data new $options
  done
done
[ ! -e new ]
quorate-store restore b.db --data kept --like g/p0.toml; grep '^authority' kept/p0.toml
mkdir -p never/started; cp -r kept/p0 never/started
refused 2 'has required client certificates' quorate-store restore never/started/p0 --data new --port $port
quorate-store restore b.db --data asked --no-tls --addresses 127.0.0.1:$port
quorate-store restore g/p0 --data dropped --no-tls | grep 'no TLS for clients'
refused 1 '' grep '^\[clients' asked/p0.toml dropped/p0.toml

# This backup does not record whether there was TLS.
tar -xzf "$stored/2bf086be/backup.tar.gz"
refused 2 --no-tls quorate-store restore backup.db --data new --addresses 127.0.0.1:$port
