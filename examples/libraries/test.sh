#!/usr/bin/env bash
# Installs the pinned libraries, and checks each through its adapter: test.sh PATH/TO/quorate
# With QUORATE_LONG=1 it also makes the searches that take minutes.
set -euo pipefail
quorate="$(realpath "$1")"
cd "$(dirname "${BASH_SOURCE[0]}")"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT

export CARGO_TARGET_DIR="${CARGO_TARGET_DIR:-$PWD/../../target}/libraries"
cargo fmt --check
cargo build --release --locked --quiet
python3 -m venv "$scratch/venv"
PATH="$CARGO_TARGET_DIR/release:$scratch/venv/bin:$PATH"
pip install --quiet --disable-pip-version-check --requirement python/requirements.txt
cp javascript/package.json "$scratch"
npm --prefix "$scratch" install --silent --ignore-scripts --no-audit --no-fund
export NODE_PATH="$scratch/node_modules"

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

pysyncobj='python3 python/pysyncobj_node.py'
expect 'violated: agreement' check --node omnipaxos-node
expect 'violated: agreement' check --node raftbare-node --budget 10m
expect 'violated: fresh-reads' check --node raft-node --budget 10m --trace "$scratch/run.jsonl"
expect 'violated: fresh-reads' replay "$scratch/run.jsonl" --node raft-node
for adapter in {noraft,raft-io,raft-consensus,simple-raft}-node "$pysyncobj" \
    'node javascript/'{tinyraft,gaggle}-node.js; do
    expect no-violation check --node "$adapter" --guided 5
done

# One election is proved, but not if `state` lacks the followers' progress or the votes.
election=(--max-timeouts 1 --max-crashes 0 --links tcp --set each=0)
without() { echo "sh -c 'raft-node | sed -uE \"/^state /s/;[^;]*//$1\"'"; }
omits='quorate: the adapter omits something'
expect 'proved: agreement' check --node raft-node "${election[@]}"
expect "$omits" check --node "$(without 1)" "${election[@]}"
expect "$omits" check --node "$(without 2)" "${election[@]}" -n 4

if [[ -n "${QUORATE_LONG:-}" ]]; then
    expect 'violated: agreement' check --node "$pysyncobj" -n 5 --rounds 4 --budget 1h
    expect 'violated: agreement' check --node 'node javascript/gaggle-node.js' -n 4 --budget 1h
fi
