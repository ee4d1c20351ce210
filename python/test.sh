#!/usr/bin/env bash
# Builds the wheel, installs it in a new virtual environment, and runs the package's checks there.
# Further arguments go to pytest. With QUORATE_LONG=1 the wheel is the release that users get, and
# the tests have their full size.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT

python3 -m venv "$scratch/venv"
bin="$scratch/venv/bin"
wheel=("$bin/pip" wheel --quiet --no-deps --wheel-dir "$scratch" .)
if [[ -n "${QUORATE_LONG:-}" ]]; then "${wheel[@]}"; else CARGO="$PWD/tests/cargo.sh" "${wheel[@]}"; fi
"$bin/pip" install --quiet "$scratch"/*.whl --requirement tests/requirements.txt
"$bin/ruff" check .
"$bin/ruff" format --check .
"$bin/mypy" --cache-dir "$scratch/mypy"

# The example that prints generated protocols is built with the workspace's tests.
(cd .. && cargo test --workspace --no-run --quiet)
QUORATE_EXAMPLES="$(cd .. && cd "${CARGO_TARGET_DIR:-target}/debug/examples" && pwd)"
export QUORATE_EXAMPLES
# The tests get no Rust on their PATH.
PATH="$bin:/usr/bin:/bin" pytest -p no:cacheprovider --numprocesses auto "$@"
