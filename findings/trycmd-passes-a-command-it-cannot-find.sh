#!/usr/bin/env bash
# One would expect: a transcript fails if its command prints something else than it shows.
# What happens: trycmd 1.2.1 does not look for a program on the PATH. Unless the program is one of
# the package or is registered, its step is skipped, and the test passes whatever the step claims.
set -uo pipefail
version=1.2.1

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
unset CARGO_TARGET_DIR CARGO_BUILD_TARGET_DIR

mkdir src
cat >Cargo.toml <<EOF
[package]
name = "sums"
edition = "2021"

[dependencies]
trycmd = { version = "=$version", default-features = false }
EOF
cat >src/lib.rs <<'EOF'
#[test]
fn transcript() {
    let cases = trycmd::TestCases::new();
    if let Some(path) = std::env::var_os("EXPR") {
        cases.register_bin("expr", std::path::PathBuf::from(path));
    }
    cases.case("sum.md");
}
EOF
# shellcheck disable=SC2016
printf '```console\n$ expr 2 + 2\n5\n\n```\n' >sum.md

cargo test --quiet --lib --no-run || cannot "trycmd $version cannot be built"
plain=$(cargo test --quiet --lib 2>&1) || changed "the false transcript fails: $plain"
EXPR=$(command -v expr) cargo test --quiet --lib >/dev/null 2>&1 && changed "it passes when registered"
echo "trycmd $version: '2 + 2 is 5' fails only if expr is registered. Otherwise:"
grep -E 'sum.md|test result' <<<"$plain"
