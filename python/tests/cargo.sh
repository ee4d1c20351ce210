#!/bin/sh
# Stands in for Cargo while maturin packs the wheel for the tests. Maturin would build the extension
# alone, and so compile all crates again with other features. This reuses the build of the tests:
# an example has their features, and test_generated.py needs this one.
[ "$1" = rustc ] || exec cargo "$@"
unset CARGO CARGO_ENCODED_RUSTFLAGS
exec cargo build --workspace --lib --example generated_verdicts --profile "$CARGO_PROFILE" \
    --features quorate-python/extension --message-format json-render-diagnostics
