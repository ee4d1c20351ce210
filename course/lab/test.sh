#!/usr/bin/env bash
# Checks the lab. It needs Node.js, npm and Chromium, which CHROMIUM may name.
#
#     course/lab/test.sh PATH/TO/quorate [PART...]            the page that `quorate lab` serves
#     course/lab/test.sh PATH/TO/quorate --static [PART...]   the static page, with its WebAssembly
#
# A part is `lint`, or the name of a file course/lab/tests/PART.test.js. Without SOAK_SEED the tests have
# their short form. The part `firefox` runs only if it is named, and needs Firefox.
# --static runs `cargo xtask lab`, unless QUORATE_LAB_WASM names the WebAssembly.
set -euo pipefail

fail() {
    echo "course/lab/test.sh: $*" >&2
    exit 2
}

[[ -f "${1:-}" && -x "$1" ]] || fail "usage: course/lab/test.sh PATH/TO/quorate [--static] [PART...]"
QUORATE="$(realpath "$1")"
export QUORATE
shift
wasm="${QUORATE_LAB_WASM:+$(realpath "$QUORATE_LAB_WASM")}"
unset QUORATE_LAB_WASM
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

static=
known=(lint scenes page questions menus rules exercises layout course server slides)
if [[ "${1:-}" == --static ]]; then
    shift
    static=1
    known=(scenes page questions exercises layout answers drawn sheets)
fi
(($#)) || set -- "${known[@]}"
[[ -n "$static" ]] || known+=(firefox)
files=()
for part; do
    [[ " ${known[*]} " == *" $part "* ]] || fail "a part is one of: ${known[*]}"
    [[ "$part" == lint ]] || files+=("course/lab/tests/$part.test.js")
done
for tool in node npm; do
    command -v "$tool" >/dev/null || fail "install $tool"
done
CHROMIUM="$(command -v "${CHROMIUM:-chromium}" chromium-browser google-chrome | sed -n 1p)" ||
    fail "install Chromium, or name it in CHROMIUM"
export CHROMIUM

if [[ ! course/lab/node_modules/.package-lock.json -nt course/lab/package-lock.json ]]; then
    npm --prefix course/lab ci --no-audit --no-fund
fi
if [[ " $* " == *" lint "* ]]; then
    npm --prefix course/lab run lint
fi
if [[ -n "$static" ]]; then
    [[ -n "$wasm" ]] || cargo xtask lab
    QUORATE_LAB_WASM="${wasm:-$(realpath "${CARGO_TARGET_DIR:-target}/lab/quorate.wasm.gz")}"
    export QUORATE_LAB_WASM
fi
if ((${#files[@]})); then
    node --test --test-concurrency=2 --test-reporter=spec "${files[@]}"
fi
