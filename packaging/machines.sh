#!/usr/bin/env bash
# Follows "Several machines" and the runbooks of docs/how-to/operate-the-store.md on five simulated machines. Each
# is a network namespace on one bridge, and sees only its own files. The commands come from the guide.
#
#   packaging/machines.sh [PROGRAM [HEADING...]]
#
# Needs root, ip and etcdctl, and fails without them.
set -euo pipefail
program=$(realpath "${1:-target/debug/quorate-store}")
guide=$(realpath "$(dirname "$0")/../docs/how-to/operate-the-store.md")
for need in ip etcdctl; do
    command -v "$need" >/dev/null || { echo "error: there is no $need" >&2; exit 1; }
done
# All that a runbook starts ends with these namespaces.
isolated=(unshare --net --mount --pid --fork --kill-child --mount-proc)
if ! "${isolated[@]}" true 2>/dev/null; then
    echo "error: namespaces cannot be made here" >&2
    exit 1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/bin"
ln -s "$program" "$work/bin/quorate-store"
export PATH=$work/bin:$PATH ETCDCTL_API=3 guide

# Takes the place of the runbooks' first block. The operator's machine has the bridge.
machines() {
    hosts=(10.77.0.{1..5}) port=2379
    mount -t tmpfs none /run
    ip link add switch type bridge
    ip address add 10.77.0.100/24 dev switch
    ip link set switch up
    ip link set lo up
    for n in "${!hosts[@]}"; do
        mkdir "m$n"
        ip netns add "m$n"
        ip link add "to-$n" type veth peer name eth0 netns "m$n"
        ip link set "to-$n" master switch up
        ip -n "m$n" address add "${hosts[n]}/24" dev eth0
        ip -n "m$n" link set eth0 up
        ip -n "m$n" link set lo up
    done
    on() { ip netns exec "m$1" bash -ec "mount --bind m$1 '$PWD'; cd '$PWD'; $2"; }
}

# Follows the steps of "Several machines" with its file. Then a process is killed, and comes back.
several_machines() {
    cluster=$(quorate-store certs keys --nodes 32 | grep -o 'cluster = .*')
    unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
    for n in 0 1 2; do
        sed -n '/^   protocol = /,/^   ```/p' "$guide" |
            sed "\$d; s/\"p0\"/\"p$n\"/; s/cluster = .*/$cluster/" >"p$n.toml"
        tar -c "p$n.toml" keys/{ca.pem,"p$n".*} | on $n 'tar -x'
        start $n serve --new --config "p$n.toml"
    done
    ready 0 1 2; etcdctl put greeting hello
    crash 2
    ready 0 1; etcdctl put greeting again
    start 2 serve --config p2.toml
    ready 2; etcdctl get greeting | grep again
}
export -f machines several_machines

# Prints the shared functions of the runbooks, and the commands under one heading.
commands() {
    awk -v wanted="### $1" '
        /^## / { chapter = $0 }
        /^##/ { heading = $0 }
        /^```$/ { inside = 0 }
        inside && (heading == wanted || heading == "## Runbooks" && blocks > 1)
        /^```sh$/ && chapter == "## Runbooks" { inside = 1; blocks++ }' "$guide"
    [[ $1 != "Several machines" ]] || echo several_machines
}

mapfile -t headings < <(sed -n '/^## Runbooks/,/^## /s/^### //p' "$guide")
headings+=("Several machines")
for heading in "${@:2}"; do
    printf '%s\n' "${headings[@]}" | grep -qxF -- "$heading" || { echo "no runbook: $heading"; exit 2; }
done
(($# < 2)) || headings=("${@:2}")
for heading in "${headings[@]}"; do
    cd "$(mktemp -d -p "$work")"
    if ! timeout -s KILL 300 "${isolated[@]}" bash -exc "machines; $(commands "$heading")" >output 2>&1; then
        tail -n 40 m*/log output
        echo "several machines: \"$heading\" has failed"
        exit 1
    fi
    echo "several machines: \"$heading\" works (at $SECONDS s)"
done
