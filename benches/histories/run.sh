#!/bin/sh
# Judges histories with this build of Quorate and with other programs, and prints a table.
#
#   benches/histories/run.sh [--recorded FOLDER]... [--system NAME=COMMAND]... [OPTIONS]
#
# The histories are made for the run, so that the right answer is known (make.py). --recorded adds a
# folder of others. --system adds another program, such as porcupine or an earlier build of Quorate.
# beside.py tells what is expected of it, and has the other options.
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
