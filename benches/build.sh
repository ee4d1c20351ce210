#!/usr/bin/env bash
# Times README's four installations in their order, and then a release build of examples/mutex.
# Each commit gets a fresh clone with an empty target folder. It needs GNU time, and about an hour of
# CPU time for each commit.
#
#     benches/build.sh COMMIT...
set -euo pipefail
if (($# == 0)); then
    echo 'usage: benches/build.sh COMMIT...' >&2
    exit 2
fi
repository="$(git -C "$(dirname "${BASH_SOURCE[0]}")" rev-parse --show-toplevel)"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT
unset CARGO_TARGET_DIR

# timed NAME COMMAND...: prints the times of a command, and its output only if it fails.
timed() {
    if ! /usr/bin/time -o "$scratch/time" -f '%e s, CPU %U s + %S s' "${@:2}" >"$scratch/log" 2>&1; then
        cat "$scratch/log" >&2
        exit 1
    fi
    printf '%-12s %-14s %s\n' "$commit" "$1" "$(<"$scratch/time")"
}

for commit in "$@"; do
    folder="$(mktemp -d -p "$scratch")"
    git clone --quiet "$repository" "$folder/clone"
    cd "$folder/clone"
    git checkout --quiet "$(git -C "$repository" rev-parse --verify "$commit^{commit}")"
    cargo fetch --quiet --locked
    python3 -m venv "$folder/venv"

    install=(cargo install --locked --root "$folder/programs" --path)
    timed quorate "${install[@]}" crates/front/cli
    timed python "$folder/venv/bin/pip" install ./python
    timed quorate-test "${install[@]}" crates/judge/quorate-test
    timed quorate-store "${install[@]}" crates/store/quorate-store

    rm -rf target
    timed mutex cargo build --release --locked --package mutex
    cd "$scratch"
    rm -rf "$folder"
done
