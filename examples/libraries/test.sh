#!/usr/bin/env bash
# Installs the pinned libraries into the target folder, and checks each through its adapter.
#
#     examples/libraries/test.sh PATH/TO/quorate [PART...]
#
# It needs what `.ci/install --soak` installs.
# A part is one of the functions `part_*` below. Without one, all run, which takes some minutes.
set -euo pipefail
quorate="$(realpath "$1")"
cd "$(dirname "${BASH_SOURCE[0]}")"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT

tools="$(realpath -m "${CARGO_TARGET_DIR:-../../target}/tools")"
export CARGO_TARGET_DIR="${tools%/tools}/libraries" PYTHONDONTWRITEBYTECODE=1
export NODE_PATH="$CARGO_TARGET_DIR/node_modules"
# Whether a check prints interim verdicts depends on the speed of the machine.
export QUORATE_PROGRESS=off
PATH="$CARGO_TARGET_DIR/release:$CARGO_TARGET_DIR/venv/bin:$tools/bin:$PATH"
pysyncobj='python3 python/pysyncobj_node.py'

# expect START ARGUMENT...: the answer begins like that, and the library has not panicked.
expect() {
    local answer
    answer="$("$quorate" "${@:2}" 2>&1)" || true
    if [[ "$answer" != "$1"* || "$answer" == *'library panicked'* ]]; then
        printf 'FAILED: quorate %s\nexpected: %s\n%s\n' "${*:2}" "$1" "$answer"
        exit 1
    fi
    printf 'ok: %s: %s\n' "${*:2}" "$1"
}

# Debian's sources for Go are no modules, so the adapters are built in a GOPATH of their own.
go_with_debian() {
    mkdir -p "$scratch/src" && ln -sfn "$PWD/go" "$scratch/src/quorate"
    GO111MODULE=off GOPATH="$scratch:$tools/raft/usr/share/gocode" go "$@"
}

part_install() {
    cargo fmt --check
    cargo build --release --locked --quiet
    python3 -m venv "$CARGO_TARGET_DIR/venv"
    "$CARGO_TARGET_DIR/venv/bin/pip" install --quiet --requirement python/requirements.txt
    cp javascript/package.json "$CARGO_TARGET_DIR"
    npm --prefix "$CARGO_TARGET_DIR" install --silent --ignore-scripts --no-audit --no-fund --legacy-peer-deps
    local debian="$tools/raft/usr" library
    go_with_debian build -o "$CARGO_TARGET_DIR/release/etcd-raft-node" quorate/etcd-raft
    for library in hashicorp-raft memberlist serf client-go; do
        go_with_debian run quorate/overlay build -o "$CARGO_TARGET_DIR/release/$library-node" "quorate/$library"
    done
    cc -O2 -Wall -Werror -I"$debian/include" c/cowsql_raft.c "$debian"/lib/*/libraft.a \
        -o "$CARGO_TARGET_DIR/release/cowsql-raft-node"
}

part_violations() {
    expect 'violated: agreement' check --node omnipaxos-node
    expect 'violated: agreement' check --node raftbare-node --budget 10m
    expect 'violated: fresh-reads' check --node raft-node --budget 10m --trace "$scratch/run.jsonl"
    expect 'violated: fresh-reads' replay "$scratch/run.jsonl" --node raft-node
}

# These need changes of members. The split of etcd's log also needs its early `Advance`.
part_members() {
    local changes=(--set calls=put,remove --require agreement)
    expect 'violated: fresh-reads' check --node etcd-raft-node --set calls=put,read,remove
    expect 'violated: agreement' check --node 'etcd-raft-node -slow-apply -early-advance' "${changes[@]}"
    expect no-violation check --node 'etcd-raft-node -slow-apply' "${changes[@]}" --guided 30
    expect 'violated: agreement' check --node cowsql-raft-node -n 4 --set calls=put,remove
    expect 'violated: progress' check --node etcd-raft-node --set calls=put,remove --require progress
    expect no-violation check --node etcd-raft-node --set calls=put --require progress --guided 30
}

# The search by scenes alone misses these.
part_missed() {
    expect 'violated: agreement' check --node raft-consensus-node --budget 10m
    expect 'violated: fresh-reads' check --node raft-io-node --set calls=put,read --budget 10m
}

# Two traitors among four are beyond the bound of any protocol, and one is not.
part_traitors() {
    expect 'violated: agreement' check --node malachite-node --faults byzantine -n 4 -f 2 --budget 10m
    expect no-violation check --node malachite-node --faults byzantine -n 4 -f 1
}

part_gossip() {
    expect 'no-violation' check --node foca-node --require converges --guided 30
    expect 'violated: agreement' check --node chitchat-node --require agreement --budget 10m
    expect 'violated: agreement' check --node 'python3 python/swim_protocol_node.py'
    expect 'violated: converges' check --node 'node javascript/democracy-node.js' \
        --require converges --budget 10m
    expect 'violated: agreement' check --node 'node javascript/broadcast-channel-node.js' \
        --timing synchronous
}

# The test of the adapter plays a saved run, as one of the library's own would.
part_hashicorp() {
    expect 'violated: fresh-reads' check --node hashicorp-raft-node
    expect 'violated: agreement' check --node hashicorp-raft-node --set calls=put --require agreement
    go_with_debian run quorate/overlay test quorate/hashicorp-raft
}

# The guide's way to read a library's coverage.
part_coverage() {
    local program="$scratch/covered-node"
    go -C go run quorate/overlay build -cover -coverpkg=./tickets,./tickets-node -o "$program" ./tickets-node
    GOCOVERDIR="$scratch" expect 'violated: agreement' check --node "$program"
    go tool covdata percent -i "$scratch" | grep -E 'quorate/tickets\s+coverage: 100'
}

part_membership() {
    expect 'no-violation' check --node memberlist-node
    expect 'no-violation' check --node serf-node
}

# The fast tier tests the kit for goroutines with the newer of its two releases of Go.
part_older_go() {
    PATH="$tools/go-1.25/bin:$PATH"
    [[ "$(go env GOVERSION)" == go1.25.* ]] || { echo 'FAILED: .ci/install --soak has not installed Go 1.25' && exit 1; }
    kits/goroutines.sh "$quorate"
}

# Each clean check uses the same library in a way that is safe.
part_locks() {
    local two='violated: mutual-exclusion' kubernetes='python3 python/kubernetes_node.py'
    expect "$two" check --node 'node javascript/redlock-node.js' --trace "$scratch/lock.jsonl"
    expect "$two" replay "$scratch/lock.jsonl" --node 'node javascript/redlock-node.js'
    expect no-violation check --node 'node javascript/redlock-node.js no-extend' --guided 30
    expect "$two" check --node 'node javascript/redlock5-node.js'
    expect no-violation check --node 'node javascript/redlock5-node.js acquire' --guided 30
    expect "$two" check --node 'node javascript/redis-semaphore-node.js'
    expect "$two" check --node "$kubernetes"
    expect no-violation check --node "$kubernetes" --timing synchronous --guided 30
}

# Two candidates lead with the usual settings, also if all times are longer. A lease of 18 s is safe.
part_client_go() {
    local two='violated: mutual-exclusion' seed=(--seed "${SOAK_SEED:-1}")
    expect "$two" check --node client-go-node "${seed[@]}"
    expect "$two" check --node 'client-go-node -release' "${seed[@]}"
    expect "$two" check --node 'client-go-node -lease 100s -renew 90s -retry 20s -timeout 45s' "${seed[@]}"
    expect no-violation check --node 'client-go-node -lease 18s' "${seed[@]}"
}

part_others() {
    for adapter in {noraft,simple-raft,openraft}-node 'node javascript/tinyraft-node.js'; do
        expect no-violation check --node "$adapter" --require agreement --guided 5
    done
    expect 'violated: progress' check --node openraft-node --set calls=put --require progress --budget 10m
}

without() { echo "sh -c 'raft-node | sed -uE \"/^state /s/;[^;]*//$1\"'"; }

# One election is proved, but not if `state` lacks the followers' progress or the votes.
part_election() {
    local election=(--max-timeouts 1 --max-crashes 0 --links tcp --set each=0)
    local omits='quorate: the adapter omits something'
    expect 'proved: agreement' check --node raft-node "${election[@]}"
    expect "$omits" check --node "$(without 1)" "${election[@]}"
    expect "$omits" check --node "$(without 2)" "${election[@]}" -n 4
}

part_pysyncobj() {
    expect 'violated: agreement' check --node "$pysyncobj" -n 5 --rounds 4 --budget 1h
}

part_gaggle() {
    expect 'violated: agreement' check --node 'node javascript/gaggle-node.js' -n 4 --budget 1h
}

shift
(($#)) || set -- install violations members missed traitors gossip locks others election pysyncobj gaggle \
    hashicorp coverage membership older_go client_go
for part in "$@"; do
    "part_$part"
done
