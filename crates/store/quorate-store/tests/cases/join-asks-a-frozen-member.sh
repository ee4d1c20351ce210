#!/bin/bash
# p0 stands still, as on a bad disk. join and backup must ask the others.
. "$(dirname "$0")/group.sh"
trap 'kill -9 $frozen; stop; rm -rf "$work"' EXIT
group g raft --port $port
frozen=$(pid_of g/p0); kill -STOP $frozen
quorate-store join g/p1.toml --peers 127.0.0.1:$((port + 31)) --clients 127.0.0.1:$((port + 30)) &&
  quorate-store backup --from 127.0.0.1:$port,127.0.0.1:$((port + 10)) b.db
