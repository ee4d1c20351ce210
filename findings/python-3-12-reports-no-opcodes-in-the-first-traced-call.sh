#!/usr/bin/env bash
# One would expect: a trace function that sets `frame.f_trace_opcodes` in its "call" event, and
# returns a local trace function, gets an "opcode" event for each instruction of that call.
# What happens: Python 3.11.9 does so. Python 3.12.15, 3.13.16 and 3.14.8 report no opcode in the
# first call of the function, and all four in the second. A tool that traces each step once, as a
# model checker does for its coverage, misses code without any error.
set -euo pipefail

cannot() { echo "not tried: $*" >&2; exit 2; }
folder="$(mktemp -d)"
trap 'rm -rf "$folder"' EXIT

cat > "$folder/count.py" <<'PYTHON'
import sys

def add(number):
    return number + 1

def on_call(frame, event, argument):
    frame.f_trace_opcodes = True
    return on_event

def on_event(frame, event, argument):
    counts[-1] += event == "opcode"
    return on_event

counts = []
for _ in range(2):
    counts.append(0)
    sys.settrace(on_call)
    add(1)
    sys.settrace(None)
print(*counts)
PYTHON

for case in "3.11.9 4 4" "3.12.15 0 4" "3.13.16 0 4" "3.14.8 0 4"; do
    read -r version expected <<< "$case"
    micromamba create --quiet --yes --prefix "$folder/$version" --channel conda-forge \
        "python=$version" > /dev/null || cannot "micromamba does not install Python $version"
    seen="$("$folder/$version/bin/python" "$folder/count.py")"
    [[ "$seen" == "$expected" ]] || { echo "changed: $version counts $seen" >&2; exit 1; }
    all+="; $version: $seen"
done
echo "opcode events in the first and the second call${all/;/:}"
