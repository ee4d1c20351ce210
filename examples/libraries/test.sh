#!/usr/bin/env bash
# Installs the pinned libraries into the target folder, and checks each through its adapter.
#
#     examples/libraries/test.sh PATH/TO/quorate [PART...]
#
# A part is one of the functions `part_*` below. Without one, all run, which takes some minutes.
set -euo pipefail
quorate="$(realpath "$1")"
cd "$(dirname "${BASH_SOURCE[0]}")"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT

export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-$PWD/../../target}/libraries"
export NODE_PATH="$CARGO_TARGET_DIR/node_modules"
# Whether a check prints interim verdicts depends on the speed of the machine.
export QUORATE_PROGRESS=off
PATH="$CARGO_TARGET_DIR/release:$CARGO_TARGET_DIR/venv/bin:$PATH"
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

part_install() {
    cargo fmt --check
    cargo build --release --locked --quiet
    python3 -m venv "$CARGO_TARGET_DIR/venv"
    "$CARGO_TARGET_DIR/venv/bin/pip" install --quiet --requirement python/requirements.txt
    cp javascript/package.json "$CARGO_TARGET_DIR"
    npm --prefix "$CARGO_TARGET_DIR" install --silent --ignore-scripts --no-audit --no-fund
}

part_violations() {
    expect 'violated: agreement' check --node omnipaxos-node
    expect 'violated: agreement' check --node raftbare-node --budget 10m
    expect 'violated: fresh-reads' check --node raft-node --budget 10m --trace "$scratch/run.jsonl"
    expect 'violated: fresh-reads' replay "$scratch/run.jsonl" --node raft-node
}

part_others() {
    for adapter in {noraft,raft-io,raft-consensus,simple-raft}-node "$pysyncobj" \
        'node javascript/'{tinyraft,gaggle}-node.js; do
        expect no-violation check --node "$adapter" --guided 5
    done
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
(($#)) || set -- install violations others election pysyncobj gaggle
for part in "$@"; do
    "part_$part"
done
