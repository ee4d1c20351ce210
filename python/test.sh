#!/usr/bin/env bash
# Builds the wheel, installs it in a new virtual environment, and runs the package's checks there.
# Further arguments go to pytest.
#
# `test.sh --install DIR` only makes that environment, in DIR. Then `DIR/bin/pytest python/tests`
# runs the tests, at full size if SOAK_SEED is set.
#
# The wheel reuses the workspace's build in the profile CARGO_PROFILE, which is dev by default.
set -euo pipefail
package="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
export CARGO_PROFILE="${CARGO_PROFILE:-dev}"
scratch="$(mktemp -d)"
trap 'rm -rf "$scratch"' EXIT

make_environment() {
    local pip="$1/bin/pip" built
    python3 -m venv "$1"
    CARGO="$package/tests/cargo.sh" "$pip" wheel --quiet --no-deps --wheel-dir "$scratch" "$package"
    # In an environment that exists already, pip would keep an older wheel of the same version.
    "$pip" install --quiet --force-reinstall "$scratch"/*.whl
    "$pip" install --quiet --requirement "$package/tests/requirements.txt"
    built="$(cd "$package/.." && cd "${CARGO_TARGET_DIR:-target}/${CARGO_PROFILE/#dev/debug}" && pwd)"
    cp "$built/examples/generated_verdicts" "$1/bin"
}

if [[ "${1:-}" == --install ]]; then
    make_environment "${2:?name the folder of the virtual environment}"
    exit
fi

make_environment "$scratch/venv"
bin="$scratch/venv/bin"
cd "$package"
"$bin/ruff" check .
"$bin/ruff" format --check .
"$bin/mypy" --cache-dir "$scratch/mypy"
"$bin/pytest" "$@"
