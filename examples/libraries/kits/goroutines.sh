#!/usr/bin/env bash
# Tests the kit for goroutines, with the small nodes in ../go/goroutines.
#
#     examples/libraries/kits/goroutines.sh PATH/TO/quorate
set -euo pipefail
quorate="$(realpath "$1")"
cd "$(dirname "${BASH_SOURCE[0]}")/../go"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT
export QUORATE_PROGRESS=off
node="$scratch/node"

# expect PATTERN COMMAND...: the output of the command matches the pattern of the shell.
expect() {
    local output
    output="$("${@:2}" 2>&1)" || true
    # shellcheck disable=SC2053
    [[ "$output" == $1 ]] || { printf 'FAILED: %s\nexpected: %s\n%s\n' "${*:2}" "$1" "$output" && exit 1; }
}

# give LINE...: prints the answers of p0, without the lines that every answer has.
give() { printf '%s\n' '!boot 0 2 -' "$@" | "$node" chores | grep -v '^disk \|^\.$' | paste -sd'|'; }

# Building. Another release of Go is refused, and so is a build without the overlay.
diff /dev/null <(gofmt -l . overlay/_runtime/bubble.go)
go build -o "$scratch/overlay" ./overlay
mkdir "$scratch/other"
printf '#!/bin/sh\necho go1.24.4; echo "%s"; echo\n' "$(go env GOROOT)" >"$scratch/other/go"
chmod +x "$scratch/other/go"
expect 'overlay: this is go1.24.4, * go1.25 and go1.26: *' env PATH="$scratch/other" "$scratch/overlay" build
go build -o "$node" ./tickets-node
expect '*run `go run quorate/overlay build`*' "$node" </dev/null
"$scratch/overlay" build -o "$node" ./goroutines

# Timers. Each is named after its deadline, and one that is stopped is gone.
hour='timer at/3600000.000'
expect "timer at/250.000 250|$hour 3600000|now after 00.250|$hour 3599750|now slept 2000-01-01 01:00:00" \
    give 'call sleep 1' 'timer at/250.000' 'timer at/3600000.000'

# Requests. An answer counts once, and neither after the timeout nor after a restart.
ask=('call ask 1' '!use 1' '!boot 1 2 -' 'recv 0 "ping" #1' '!use 0')
asked='send 1 "ping" #1|timer at/1000.000 1000|send 0 "pong" re #1'
pong='recv 1 "pong" re #1'
expect "$asked"'|now answer "pong" <nil>' give "${ask[@]}" "$pong" "$pong"
expect "$asked"'|now answer "" i/o timeout' give "${ask[@]}" 'timer at/1000.000' "$pong"
expect "$asked"'|send 1 "ping" #1.1|timer at/1000.000 1000|timer at/1000.000 1000' \
    give "${ask[@]}" '!boot 0 2 value ' 'call ask 2' "$pong"

# The same events give the same answer in each process and after any other history, even if the
# garbage collector runs all the time. Another schedule gives another answer.
chaos="$(give 'call chaos 1')"
expect 'now chaos *' echo "$chaos"
expect "$chaos" give '!call chaos 1' '!call wait 2' '!boot 0 2 -' 'call chaos 1'
GOGC=1 GOMAXPROCS=8 expect "$chaos" give 'call chaos 1'
[[ "$(give '!schedule 1' '!boot 0 2 -' 'call chaos 1')" != "$chaos" ]]

# A crash ends all goroutines without their deferred calls, and takes them off a shared channel.
crashes=()
for _ in {1..200}; do crashes+=('!call wait 1' '!boot 0 2 -'); done
expect 'now goroutines 2' give "${crashes[@]}" '!call wake 2' '!boot 0 2 -' 'call count 3'

# A pool passes no timer from one node to another.
expect 'now pooled 2000' give '!call pool 1' '!boot 0 2 -' 'call pool 2'

# What a bubble cannot do is named with its line.
expect 'panic at main.go:*: in another goroutine' give 'call panic 1'
expect 'error * still busy after 100000 switches, one of them at main.go:*' give 'call spin 1'
expect 'error * real socket or pipe at main.go:*' give 'call socket 1'
expect 'error * at main.go:* is shared with another node*' give '!call wait 1' '!use 1' '!boot 1 2 -' 'call wake 2'
expect 'error Describe is blocked*' give 'call block 1'

# The search tries both orders of a select and of two goroutines. A saved run keeps its schedule.
for variant in {select,goroutine}-{first,second}; do
    for file in run.{lines,toml,jsonl}; do
        expect 'violated: agreement*' "$quorate" check --node "$node $variant" -n 2 --trace "$scratch/$file"
    done
    expect '*violated: agreement: p0 says winner = *' "$node" "$variant" "$scratch/run.lines"
    expect 'violated: agreement*' "$quorate" run "$scratch/run.toml" --node "$node $variant"
    winner="$(sed -n 's/^agree winner //p' "$scratch/run.lines" | head -1)"
    expect "*p0 says winner = $winner*" "$quorate" replay "$scratch/run.jsonl" --node "$node ${variant%-*}-none"
done

# check_repair REQUIREMENT BUGGY REPAIRED: the bug is found, and its saved run passes after the repair.
check_repair() {
    expect "violated: $1*" "$quorate" check --node "$node $2" --trace "$scratch/run.lines"
    expect "*violated: $1*" "$node" "$2" "$scratch/run.lines"
    expect 'played *' "$node" "$3" "$scratch/run.lines"
    expect "no-violation*$1*" "$quorate" check --node "$node $3" --guided 3
}
check_repair agreement counter counter-locked
check_repair mutual-exclusion lease-late lease

# A stream keeps its bytes in order, although its messages are lost, repeated and reordered.
expect 'no-violation*keys `echo`*' "$quorate" check --node "$node echo" --guided 5 -v
echo 'ok: the kit for goroutines'
