#!/bin/bash
# Compares the time and memory of a search on one host and on four hosts in network namespaces. Each
# of the four may use a quarter of the single host's memory. Then one host is partitioned, and the
# search resumes from its checkpoint. Needs root, ip and GNU time.
#
#   benches/hosts/run.sh [PROGRAM [OPTIONS OF CHECK...]]
#
# SHARE=1 gives each host the full amount, for searches whose local states take most of the memory.
#
# The program is built with `--features hosts`. Exits with 1 if counts or verdicts differ.
set -eu
program=$(realpath "${1:-$(dirname "$0")/../../target/release/quorate}")
question=("${@:2}")
((${#question[@]})) || question=(paxos -n 7 --inputs 0,-,-,-,-,-,- --set start=all --max-timeouts 0
    --timing asynchronous --max-crashes 0 --no-reduction --no-symmetry --no-theorem)
work=$(mktemp -d)
name=quorate-$$
trap 'for k in 0 1 2 3 4; do ip netns del "$name-$k"; done; rm -rf "$work"' EXIT
cd "$work"

ip netns add "$name-0"
ip -n "$name-0" link add switch up type bridge
for k in 1 2 3 4; do
    ip netns add "$name-$k"
    ip -n "$name-0" link add "port$k" up master switch type veth peer name eth netns "$name-$k"
    ip -n "$name-$k" address add "10.27.0.$k/24" dev eth
    ip -n "$name-$k" link set eth up
    echo "10.27.0.$k:2101" >>hosts
done

# Runs the search in one namespace, and writes its output and resource use to numbered files.
search() {
    ip netns exec "$name-$1" /usr/bin/time -q -f '%U %S %M' -o "cost$1" \
        "$program" check "${question[@]}" --threads 1 --budget 1h -v "${@:2}" >"out$1" 2>&1 || true
}
start() { for k in 1 2 3 4; do search "$k" --hosts hosts "$@" & done; }
answer() { grep -E '^(proved|violated|inconclusive|searched)' "out$1" | sed 's/, [0-9.]* s$//'; }
same() { for k in 1 2 3 4; do [ "$(answer "$k")" = "$(answer 0)" ] || { cat "out$k"; exit 1; }; done; }
costs() {
    awk -v what="$1" '{ cpu += $1 + $2; if ($3 > most) most = $3 }
        END { printf "%s: %.1f s of CPU in all, at most %d MiB a process\n", what, cpu, most / 1024 }' "${@:2}"
}

search 0
answer 0
costs "one host" cost0
question+=(--memory "$(awk -v share="${SHARE:-0.25}" '{ printf "%dK", $3 * share }' cost0)")
start
wait
same
costs "four hosts" cost[1-4]

start --checkpoint kept
until [ -e kept.4 ] || [ -z "$(jobs -r)" ]; do sleep 0.1; done
ip -n "$name-0" link set port4 down
wait
grep -h 'cannot be reached' out1
ip -n "$name-0" link set port4 up
start --checkpoint kept
wait
same
echo "resumed after a cut: the same counts and verdict"
