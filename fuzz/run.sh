#!/usr/bin/env bash
# Runs each fuzz target for some seconds, on stable Rust. It needs a C++ compiler for libFuzzer.
#
#     fuzz/run.sh [SECONDS] [TARGET]      by default, 60 seconds for each target
#     fuzz/run.sh FILE TARGET             reproduces a failure
#
# Corpora, logs and failing inputs stay in the target folder. SOAK_SEED seeds the mutations.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
out="${CARGO_TARGET_DIR:-$here/../target}/fuzz"
host="$(rustc --print host-tuple)"
targets="${2:-$(basename -s .rs "$here"/src/bin/*.rs)}"

# With --target, build scripts and macros are not instrumented.
RUSTFLAGS="-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=3 \
-Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
-Cllvm-args=-sanitizer-coverage-trace-compares" \
    cargo build --manifest-path "$here/Cargo.toml" --target "$host" --target-dir "$out" \
    ${2:+--bin "$2"}

[[ ! -f "${1:-}" ]] || RUST_BACKTRACE=1 exec "$out/$host/debug/${2:?name the target}" "$1"
failed=0
for target in $targets; do
    corpus="$out/corpus/$target" log="$out/$target.log"
    mkdir -p "$corpus"
    if FUZZ_CORPUS="$corpus" "$out/$host/debug/$target" "$corpus" -max_total_time="${1:-60}" \
        -seed="${SOAK_SEED:-1}" -max_len=65536 -timeout=20 -rss_limit_mb=2048 \
        -artifact_prefix="$out/$target-" >"$log" 2>&1; then
        echo "$target: $(grep -a DONE "$log")"
    else
        failed=1
        echo "$target: FAILED, see $log"
        grep -a -A1 -E 'panicked at|ERROR: libFuzzer|Test unit written' "$log" || tail "$log"
    fi
done
exit "$failed"
