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
# The variable `as` may name another node.
give() { printf '%s\n' '!boot 0 2 -' "$@" | "$node" "${as:-chores}" | grep -v '^disk \|^\.$' | paste -sd'|'; }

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
slept='now slept 2000-01-01 01:00:00|timer at/4200000.000 600000'
woken="now after 00.250|timer at/1250.000 1000|$hour 3599750"
expect "timer at/250.000 250|$hour 3600000|$woken|$slept" \
    give 'call sleep 1' 'timer at/250.000' 'timer at/3600000.000'

# If a node reads the clock, its time does not only jump to a timer that is far away.
expect "*|timer at/1250.000 1000|$hour 3599750|timer at/2500.000 1250|$hour 3598750" \
    give 'call sleep 1' 'timer at/250.000' 'timer at/1250.000'

# When a timer has fired, its deadline is past, however time passes.
as=chores-tick expect '*|now late true|now late true|*' give 'call late 1' 'timer tick'
as=chores-clock expect 'timer at/1.000 at 1.001|now late true|timer at/2.001 at 2.002' \
    give '!clock 0' 'call late 1' '!clock 1.001' 'timer at/1.000'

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

# A global variable may keep the channels and conditions of a crashed node alive. The garbage collector
# once followed their waiters into freed stacks, and a signal woke the goroutines of another node.
as=registry expect 'now waiter true|*' give '!call offer 1' 'call collect 2'
as=registry expect 'now waiter false|*' give '!call offer 1' '!boot 0 2 -' 'call collect 2'
as=registry expect 'now signalled p0|timer at/1000.000 1000' give '!boot 0 2 -' '!boot 0 2 -' 'call broadcast 1'
expect 'no-violation*' "$quorate" check --node "$node registry" --guided 2

# A pool passes no timer from one node to another.
expect 'now pooled 2000|timer *' give '!call pool 1' '!boot 0 2 -' 'call pool 2'

# A node's own pool keeps its items, whatever other nodes and the garbage collector do.
expect 'now uses 2' give '!call reuse 1' '!use 1' '!boot 1 2 -' '!use 0' 'call reuse 2'

# Each iteration over a map has its own start, and a replay or a filled cache does not shift it.
expect '*|now firsts 3|now seeds differ true' give 'call maps 1'
order="$(give 'call maps 1' 'call order 2')"
expect "${order##*|}" give '!call maps 1' '!boot 0 2 -' '!call maps 1' 'call order 2'

# No two events, nodes or boots see the same time, and a restart sets no clock back.
expect 'now time 00:00:00.000000001|*|now time 00:00:00.000000002|*|now time 00:00:01.001001001|*' \
    give 'call time 1' 'call time 2' '!use 1' '!boot 1 2 -' 'call time 3'
expect '*|now time 01:00:00.000000001|*' give 'call nap 1' '!boot 0 2 value' 'call time 2'
expect 'now time 03:00:00.000000001|*' give '!call nap 1' 'timer at/9000000.000' '!boot 0 2 value  (hour 2)' 'call time 2'
as=chores-clock expect 'now time 00:00:00.000000000|now time 00:00:00.000000001' \
    give '!clock 0' 'call time 1' '!use 1' '!boot 1 2 -' 'call time 2'

# A node may also restart at once, so an id from the second of its boot can repeat.
as=chores-restarts expect '*|now time 00:00:01.001000001|*' give '!schedule 2' '!boot 0 2 -' \
    '!call time 1' 'timer at/1000.000' '!boot 0 2 value  (clock 1s)' 'call time 3'
expect 'violated: agreement*(restart 1 at 1ms)*' "$quorate" check --node "$node epoch"
expect 'no-violation*' "$quorate" check --node "$node epoch-stored" --guided 3

# Time passes for a node that only polls, and for one with a Tick whose Describe names no timer.
expect 'timer at/1000.000 1000|timer at/2000.000 1000|timer at/4000.000 2000|timer at/8000.000 4000|now expired yes|*' \
    give 'call poll 1' 'timer at/'{1,2,4}000.000 'call poll 2'
as=chores-tick expect 'timer tick 1000|now after 00.250|timer tick 1000' give 'call sleep 1' 'timer tick'

# Threads, signals, finalizers and logs have no effect, and a node may wait for its own locks.
expect '' give 'call thread 1' 'call signal 2' 'call finalize 3' 'call queue 4'
expect 'done with it*' give 'call log 1'
[[ "$(give 'call log 1' 2>/dev/null)" != *done* ]]
expect 'now ask 1, 1, ?ask(1) grant(1)?' give 'call types 1'

# A lock that a crashed node has left is not waited for in silence.
for calls in hold:hold hold:try read:write write:read slot:slot; do
    expect 'error * at habits.go:* is shared with another node*' give "!call ${calls%:*} 1" '!boot 0 2 -' "call ${calls#*:} 2"
done

# A second installation of Go once got the first one's runtime from the cache, with its paths. The
# kit then took the standard library for the user's code. This compiles the runtime again, so it is slow.
if [[ -n "${SOAK_SEED:-}" ]]; then
    ln -s "$(go env GOROOT)" "$scratch/goroot"
    GOROOT="$scratch/goroot" "$scratch/overlay" build -o "$scratch/moved" ./goroutines
    node="$scratch/moved" expect 'error * at habits.go:*' give '!call hold 1' '!boot 0 2 -' 'call hold 2'
fi

# Each node gets its own disk back. A disk that its text does not name is refused.
as=keeper expect 'now owner 1' give 'call keep 1' '!use 1' 'boot 1 2 -' 'boot 1 2 first'
as=keeper expect 'error the disk "first" has changed since Describe*' give 'call keep 1' 'call alias 2' 'boot 0 2 first'
as=keeper expect 'error the text "first" must tell these disks apart*' give 'call keep 1' 'call omit 2'
as=keeper expect 'error the text of a disk cannot be ""*' give 'call empty 1'

# What a bubble cannot do is named with its line.
expect 'panic at main.go:*: in another goroutine' give 'call panic 1'
expect 'panic at habits.go:*: fatal error: sync: unlock of unlocked mutex' give 'call unlock 1'
expect 'panic at habits.go:*: it calls os.Exit*' give 'call exit 1'
expect 'error encoding/gob numbers its types*' give 'call gob 1'
as=chores-tcp expect 'error with Links "tcp" no connection could overtake another*' give 'call gob 1'
as=chores-restarts expect 'error * could accept a connection twice*' give 'call gob 1'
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

# The search also switches between two locked sections.
expect 'violated: agreement*' "$quorate" check --node "$node sections"
expect 'no-violation*' "$quorate" check --node "$node sections-unswitched" --guided 1

# The handlers of two messages can race, unless both are from one sender, whose order must be kept.
expect 'violated: agreement*' "$quorate" check --node "$node handlers"
expect 'no-violation*' "$quorate" check --node "$node handlers-apart" --guided 1
sent=() received=() numbered=''
for id in {1..40}; do
    sent+=("!use 1" "call go $id") received+=("recv 1 \"$id\"") numbered+="agree number/$id $id|"
done
boots=('!schedule 1' '!boot 0 2 -' '!use 1' '!boot 1 2 -')
numbers="$(as=handlers give "${boots[@]}" "${sent[@]}" '!use 0' "${received[@]}")"
numbers="${numbers//task dispatch|/}"
expect "*|$numbered" echo "$numbers|"

# A few schedules once gave a proof, and the kit's own delays gave false alarms under synchrony.
expect '*would prove nothing*' "$quorate" check --node "$node handlers" --max-timeouts 1
expect '*set NoOverlap: true*' "$quorate" check --node "$node handlers" --timing synchronous --guided 1
expect '*set Clock: true*' "$quorate" check --node "$node epoch" --timing synchronous

# A message can also race with a timer, whose function then runs although it was stopped.
renewals=()
for earlier in {1..8}; do
    renewals+=('!schedule 1' '!boot 0 2 -')
    for id in $(seq "$earlier"); do renewals+=("call go $id"); done
    renewals+=('recv 0 "renew"' 'timer at/1000.000')
done
as=renewal expect '*now expired renewed=true*' give "${renewals[@]}"

# A later write may be done before an earlier one.
as=writes expect '*|now written 2|task write|now written 1' \
    give 'call go 1' 'call go 2' 'task write/2' 'task write'

# check_repair REQUIREMENT BUGGY REPAIRED: the bug is found, and its saved run passes after the repair.
check_repair() {
    expect "violated: $1*" "$quorate" check --node "$node $2" --trace "$scratch/run.lines"
    expect "*violated: $1*" "$node" "$2" "$scratch/run.lines"
    "$node" "$3" "$scratch/run.lines" | sed -n 's/.*add the line `\(.*\)` to the file/\1/p' >"$scratch/end" || true
    cat "$scratch/end" >>"$scratch/run.lines"
    expect 'played *' "$node" "$3" "$scratch/run.lines"
    expect "*violated: $1*" "$node" "$2" "$scratch/run.lines"
    expect "no-violation*$1*" "$quorate" check --node "$node $3" --guided 3
}
check_repair agreement counter counter-locked
check_repair mutual-exclusion lease-late lease

# An exit is a panic, unless the adapter says that it is meant.
expect '*violated: no-panic*MayExit*' "$quorate" check --node "$node controller" --guided 3
for variant in exits stops; do
    expect '*no-violation*mutual-exclusion*' "$quorate" check --node "$node controller-$variant" --guided 3
done

# A dial fails if the other node is down, so a health check by connecting sees that.
expect 'no-violation*converges*' "$quorate" check --node "$node prober" --guided 10

# A stream keeps its bytes in order, although its messages are lost, repeated and reordered.
expect 'no-violation*keys `echo`*' "$quorate" check --node "$node echo" --guided 5 -v

# A read may return a part of a write. A stream that has lost a message or its other end fails.
expect 'violated: agreement*frame = *' "$quorate" check --node "$node frames"
expect 'no-violation*converges*' "$quorate" check --node "$node subscriber" --guided 3

# A stream that is only idle stays open, because each probe gets its echo.
probe='KeepAlive probe part 2 stream #1' published='Bytes "published\n" re stream #1'
idle=('!use 1' 'boot 1 2 -' '!use 0' 'recv 1 Open stream #1' '!use 1' "recv 0 $published"
    'timer at/15000.000' '!use 0' "recv 1 $probe" '!use 1')
as=subscriber expect '*|send 0 KeepAlive probe part 3 stream #1|now value published|timer *' \
    give "${idle[@]}" 'recv 0 KeepAlive echo part 2 re stream #1' 'timer at/30000.000'
as=subscriber expect '*|send 0 Open stream #2|now value none|timer *' \
    give "${idle[@]}" 'timer at/30000.000'
echo 'ok: the kit for goroutines'
