#!/bin/bash
# The old group takes only clients with certificates. The restored one must too, unless --no-tls asks otherwise.
. "$(dirname "$0")/group.sh"
set -e
quorate-store certs keys --server 127.0.0.1 --user api
tls=(--cacert keys/clients.pem --cert keys/api.pem --key keys/api.key)
files=(--cert-file keys/server.pem --key-file keys/server.key --trusted-ca-file keys/clients.pem)
is_protected() {
  at 0 "${tls[@]}" get secret | grep gold
  at 0 --command-timeout 300ms get secret 2>&1 | grep Error
  at 0 --command-timeout 300ms --cacert keys/clients.pem get secret 2>&1 | grep Error
  stop
}
group g raft --nodes 1 --port $port "${files[@]}"
at 0 "${tls[@]}" put secret gold; quorate-store backup --from 127.0.0.1:$port "${tls[@]}" b.db; stop
sed -i "s|$work|..|" g/p0.toml
quorate-store restore g/p0 --data far/new --port $port --nodes 1 | grep 'settings of .*g/p0.toml'
quorate-store restore b.db --data like --port $port --nodes 1 --like g/p0.toml
rm -r g
group far/new raft; grep ETCDCTL_CACERT far/new.log; is_protected
group like raft; is_protected
quorate-store restore b.db --data bare --port $port --nodes 1 --no-tls | grep 'WARNING.* no TLS'
group bare raft "${files[@]}"; is_protected
