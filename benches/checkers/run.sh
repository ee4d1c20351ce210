#!/bin/sh
# Compares the search with Stateright's on one core, and prints a table of medians.
#
#   benches/checkers/run.sh [REPEATS]
#
# "each" is the time per state, and bytes are peak memory per state.
set -eu
cd "$(dirname "$0")/.."
repeats=${1:-5}

cargo build --release --quiet --locked -p bench-checkers

core=$(($(nproc) - 1))
found=$(mktemp)
trap 'rm -f "$found"' EXIT

for repeat in $(seq "$repeats"); do
    for model in two-phase-7 two-phase-8 paxos-register-2 paxos-register-3; do
        for system in quorate stateright-dfs stateright-bfs; do
            taskset -c "$core" target/release/bench-checkers "$system" "$model"
        done
    done
    echo "repeat $repeat of $repeats" >&2
done >"$found"

# Each line has: case, system, CPU nanoseconds per state, number of states, and bytes if known.
sort -k1,1 -k2,2 -k3,3n "$found" | awk '
    function close_group() {
        if (count) {
            median = count % 2 ? time[(count + 1) / 2] \
                : (time[count / 2] + time[count / 2 + 1]) / 2
            medians[key] = median
            span[key] = sprintf("%.0f-%.0f", time[1], time[count])
            counted[key] = states
            held[key] = bytes
        }
        count = 0
    }
    { if ($1 " " $2 != key) { close_group(); key = $1 " " $2; keys[++total] = key } }
    { time[++count] = $3; states = $4; bytes = NF > 4 ? $5 : "-" }
    END {
        close_group()
        printf "| %-16s | %-15s | %9s | %13s | %9s | %10s | %9s | %6s |\n", \
            "case", "system", "ns each", "range", "each/s", "to quorate", "states", "bytes"
        print "| - | - | -: | -: | -: | -: | -: | -: |"
        for (at = 1; at <= total; at++) {
            split(keys[at], part, " ")
            printf "| %-16s | %-15s | %9.0f | %13s | %9.3g | %10.2f | %9d | %6s |\n", part[1], \
                part[2], medians[keys[at]], span[keys[at]], 1e9 / medians[keys[at]], \
                medians[keys[at]] / medians[part[1] " quorate"], counted[keys[at]], held[keys[at]]
        }
    }'
