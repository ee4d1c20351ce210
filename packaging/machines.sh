#!/usr/bin/env bash
# Tests the section "Several machines" of docs/operators.md on three simulated machines: network
# namespaces on one bridge, each with the files that the guide prescribes.
#
#   packaging/machines.sh [PROGRAM]
#
# Needs root, ip and etcdctl, and reports a skip without them.
set -euo pipefail
program=$(realpath "${1:-target/debug/quorate-store}")
for need in ip etcdctl; do
    command -v "$need" >/dev/null || { echo "skipped: three machines: there is no $need"; exit 0; }
done
net=quorate$$
if ! ip netns add "$net-0" 2>/dev/null; then
    echo "skipped: three machines: network namespaces cannot be made here"
    exit 0
fi
work=$(mktemp -d)
declare -A running=()
end() {
    for process in "${running[@]}"; do
        kill "$process" 2>/dev/null || true
        while [[ -d /proc/$process ]]; do sleep 0.1; done
    done
    for at in 0 1 2; do ip netns del "$net-$at" 2>/dev/null || true; done
    rm -rf "$work"
}
trap end EXIT

# The first machine hosts the bridge, and runs the client.
on() { local at=$1; shift; ip netns exec "$net-$at" "$@"; }
on 0 ip link add switch type bridge
on 0 ip address add 10.83.0.1/24 dev switch
on 0 ip link set switch up
on 0 ip link set lo up
for at in 1 2; do
    ip netns add "$net-$at"
    on 0 ip link add "to-$at" type veth peer name eth0 netns "$net-$at"
    on 0 ip link set "to-$at" master switch up
    on "$at" ip address add "10.83.0.$((at + 1))/24" dev eth0
    on "$at" ip link set eth0 up
    on "$at" ip link set lo up
done

"$program" certs "$work/keys" --nodes 32 >"$work/said"
cluster=$(sed -n 's/^ *cluster = "\(.*\)"/\1/p' "$work/said")
for at in 0 1 2; do
    machine=$work/machine-$at
    mkdir -p "$machine/keys"
    cp "$work/keys/ca.pem" "$work/keys/p$at.pem" "$work/keys/p$at.key" "$machine/keys"
    cat >"$machine/process.toml" <<TOML
protocol = "raft"
process = "p$at"
cluster = "$cluster"
certificates = "keys"
data = "data"
member_slots = 32

[[members]]
peers = "10.83.0.1:2380"
clients = "10.83.0.1:2379"

[[members]]
peers = "10.83.0.2:2380"
clients = "10.83.0.2:2379"

[[members]]
peers = "10.83.0.3:2380"
clients = "10.83.0.3:2379"
TOML
done

begin() {
    local at=$1
    shift
    # Do not use `on` here: the background process would be a subshell, not the server.
    ip netns exec "$net-$at" "$program" serve --config "$work/machine-$at/process.toml" "$@" \
        2>>"$work/machine-$at/log" &
    running[$at]=$!
    disown
}
export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=10.83.0.1:2379,10.83.0.2:2379,10.83.0.3:2379
# Retries a client command until the group responds, for at most 30 seconds.
client() {
    for _ in $(seq 60); do
        if on 0 etcdctl "$@" 2>"$work/errors"; then return; fi
        sleep 0.5
    done
    cat "$work/errors" "$work"/machine-*/log
    return 1
}

for at in 0 1 2; do begin "$at" --new; done
client put greeting hello
kill -9 "${running[2]}"
while [[ -d /proc/${running[2]} ]]; do sleep 0.1; done
client put greeting "hello again"
begin 2
ETCDCTL_ENDPOINTS=10.83.0.3:2379
[[ "$(client get greeting --print-value-only)" == "hello again" ]]
echo "three machines: a process was killed and came back, and nothing was lost"
