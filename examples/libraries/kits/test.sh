#!/usr/bin/env bash
# Gives the same events to one small node in each language. story.txt has them after `>`, with the
# answers that each kit must give. Then the node plays each file in saved_runs.txt. The kit for Rust
# gets both in the tests of its crate.
#
#     examples/libraries/kits/test.sh python|javascript|c|go
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT
export PYTHONPATH=../python PYTHONDONTWRITEBYTECODE=1

node=("$scratch/story")
case "${1:-}" in
python) node=(python3 story.py) && python3 event_loop_test.py ;;
javascript) node=(node story.js) && node timers_test.js ;;
c) cc -std=c11 -Wall -Werror story.c -o "${node[0]}" ;;
go) go -C ../go vet ./node ./story && go -C ../go build -o "${node[0]}" ./story ;;
*) echo 'name one of python, javascript, c and go' >&2 && exit 2 ;;
esac
sed -n 's/^> //p' story.txt | "${node[@]}" | sed -E 's/^(panic|error) .+/\1/' |
    diff <(grep -v '^> ' story.txt) -

awk -v folder="$scratch" '/^== / { file = folder "/" NR ".lines" } file { print > file }' saved_runs.txt
for file in "$scratch"/*.lines; do
    wanted="$(sed -n '1s/^== //p' "$file")"
    sed -i '1s/.*//' "$file"
    result="$("${node[@]}" "$file" 2>&1)" && status=passes || status=fails
    [[ "$status $result" == "passes $wanted" || "$status" == fails && "$result" == *"$wanted"* ]] ||
        { echo "saved_runs.txt:$(basename "$file" .lines): expected \"$wanted\", but it $status: $result" && exit 1; }
done
echo "ok: the kit for $1"
