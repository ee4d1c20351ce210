#!/bin/bash
# Any web page could once use the store, even as the user of the certificate in the browser.
. "$(dirname "$0")/group.sh"
set -e
quorate-store certs keys --server 127.0.0.1 --user root
tls=(--cacert keys/clients.pem --cert keys/root.pem --key keys/root.key)
post() { curl -s --noproxy '*' "${tls[@]}" -w ' %{http_code}' "https://127.0.0.1:$port/v3/$1" -d "${@:2}"; }
page=(-H 'Origin: https://page.invalid') a='{"key":"YQ=="}' root='{"name":"root","password":"secret"}'

group g raft --nodes 1 --port $port --cert-file keys/server.pem --key-file keys/server.key --trusted-ca-file keys/clients.pem
post kv/put '{"key":"YQ==","value":"R09MRA=="}'
post kv/range "$a" "${page[@]}" | grep 'cors.*' ; post kv/range "$a" "${page[@]}" | grep ' 403$'
post auth/user/add "$root"; post auth/user/grant '{"user":"root","role":"root"}'; post auth/enable '{}'
stop

group g raft --cors https://page.invalid
post kv/deleterange "$a" "${page[@]}" | grep 'user name is empty.* 400$'
post kv/deleterange "$a" | grep 'user name is empty.* 400$'
printf '\0\0\0\0\3\n\1a' | curl -si --http1.1 --noproxy '*' "${tls[@]}" "${page[@]}" --data-binary @- \
  "https://127.0.0.1:$port/etcdserverpb.KV/DeleteRange" | grep -a 'grpc-status: 3'
token=(-H "Authorization: $(post auth/authenticate "$root" | sed 's/.*token":"//; s/".*//')")
post kv/range "$a" "${page[@]}" "${token[@]}" | grep R09MRA==
stop
grep -x 'cors = \["https://page.invalid"\]' g/p0.toml

quorate-store serve --config g/p0.toml --cors '' 2>serve.log & up=$!
until_ok grep -q 'serving clients' serve.log
post kv/range "$a" "${page[@]}" | grep ' 403$'
refused 2 'name an origin' quorate-store up raft --cors page.invalid
