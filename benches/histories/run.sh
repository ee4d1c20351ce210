#!/bin/sh
# Checks histories with this build of Quorate and with other checkers, and prints a table.
#
#   benches/histories/run.sh [--recorded FOLDER]... [--system NAME=COMMAND]... [OPTIONS]
#
# make.py generates histories with known verdicts. --recorded adds a folder of recorded histories.
# --system adds another checker, such as Porcupine or an earlier build of Quorate. beside.py
# documents the interface of a checker, and the other options.
set -eu
here=$(dirname "$0")

(cd "$here/../.." && cargo build --release --quiet --locked -p quorate-test)
ours=$(realpath "${CARGO_TARGET_DIR:-$here/../../target}/release/quorate-test")
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
mkdir "$logs/made"
python3 "$here/make.py" "$logs/made"

python3 "$here/beside.py" --logs "$logs/made" \
    --system "quorate=$ours judge --budget 1h --memory 8G -q" "$@"
