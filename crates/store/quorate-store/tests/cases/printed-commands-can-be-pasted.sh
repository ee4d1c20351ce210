#!/bin/bash
# A folder with a space once became two arguments, and an escape code in a name reached the terminal.
. "$(dirname "$0")/group.sh"
set -e
name="ann's data; x"
# `pasted FILE TEXT` prints the arguments that a shell makes of the line with TEXT, one on each line.
pasted() { eval "printf '%s\n' $(grep -e "$2" "$1")"; }

quorate-store certs "$name keys" --server 127.0.0.1 --user 'bo b' >certs.out
pasted certs.out 'up raft' | grep -Fx "$name keys/server.key"
pasted certs.out etcdctl | grep -Fx "$name keys/bo b.pem"
quorate-store certs 'a"b' | grep -Fx '  certificates = "a\"b"'

group "$name" raft --nodes 1 --port $port
pasted "$name.log" ' status ' | grep -Fx "$name"
refused 3 "status 'ann'\\''s data; x'" quorate-store up raft --keep "$name"
quorate-store backup --from 127.0.0.1:$port b.db
quorate-store join "$name/p0.toml" --learner --peers 127.0.0.1:$((port + 11)) --clients 127.0.0.1:$((port + 10)) >join.out
pasted join.out ' serve ' | grep -Fx "$name/p1.toml"
stop
refused 2 "--config 'ann'\\''s data; x/p0.toml'" quorate-store gateway --config "$name/p0.toml"
refused 2 "--keep 'ann'\\''s data; x'" quorate-store up simplex --keep "$name"

quorate-store restore b.db --data "new $name" >restore.out
pasted restore.out ' up ' | grep -Fx "new $name"
quorate-store restore b.db --data=-far --no-tls --addresses 127.0.0.1:$port >restore.out
pasted restore.out ' serve ' | grep -Fx ./-far/p0.toml

red=$'\e[31mred'
{
  quorate-store restore b.db --data "$red" --nodes 1 --port $port
  quorate-store up raft --keep "$red" --once
  quorate-store certs "$red/keys" --user "$red"
  quorate-store status "$red/missing" || quorate-store serve --config "$red/missing" || true
} >red.out 2>&1
[ "$(grep -cF '\u001b[31mred' red.out)" -ge 5 ]
refused 1 '' grep $'\e' red.out "$red/p0.log"
