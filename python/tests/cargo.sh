#!/bin/sh
# Stands in for Cargo while maturin packs the wheel for the tests. Maturin would build the extension
# alone, and so compile all crates again with other features. This reuses the build of the tests.
[ "$1" = rustc ] || exec cargo "$@"
unset CARGO CARGO_ENCODED_RUSTFLAGS
exec cargo build --workspace --lib --tests --features quorate-python/extension \
    --message-format json-render-diagnostics
