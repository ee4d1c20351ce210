#!/usr/bin/env bash
# One would expect: the term of a Raft member never falls, and a heartbeat of an earlier term is
# refused.
# What happens: a candidate of pyraftlog 3.0.0 takes the term of any heartbeat, even a lower one. It
# has forgotten its vote of that term by then and votes again, so that the term gets two leaders.
set -uo pipefail
package=pyraftlog version=3.0.0

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
# From 24.1 on, pip refuses the way in which the package names its dependencies.
pip() { python3 -m pip -qq --disable-pip-version-check install "$@"; }
pip --target old pip==24.0 && PYTHONPATH=old pip --target lib "$package==$version" ||
  cannot "pip cannot install $package $version"

cat >group.py <<'EOF'
import logging, sys
import pyraftlog

logging.disable()
names, wire = ["a", "b", "c"], pyraftlog.InMemoryTransport()
group = [pyraftlog.Node(pyraftlog.NODE_MODE_ACTIVE, it, names, pyraftlog.Storage()) for it in names]
for node in group:
    wire.subscribe(node)
a, b, c = group

# Each call is what a node's thread for the named neighbour does at a timeout.
a.on_timeout_follower(wire, "b")
a.on_timeout_candidate(wire, "b")  # b elects a in term 1.
b.on_timeout_follower(wire, "a")  # The first heartbeat is late, so b stands for term 2.
before = b.state.current_term
a.on_timeout_leader(wire, "b")
after = b.state.current_term
c.on_timeout_follower(wire, "b")
c.on_timeout_candidate(wire, "b")  # b elects c in term 1.
leaders = {node.name: node.state.current_term for node in group if node.is_leader()}
print(f"a heartbeat took b from term {before} to {after}; leaders and their terms: {leaders}")
sys.exit((before, after, leaders) != (2, 1, {"a": 1, "c": 1}))
EOF
result=$(PYTHONPATH=lib python3 group.py) || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
