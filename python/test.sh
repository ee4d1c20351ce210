#!/usr/bin/env bash
# Builds the wheel, installs it in a new virtual environment, and runs the package's checks there.
# Further arguments go to pytest.
#
# `test.sh --install DIR` only makes that environment, in DIR. Then `DIR/bin/pytest python/tests`
# runs the tests, at full size if SOAK_SEED is set.
#
# Without arguments, it also runs some tests with the oldest and the newest Python that the package
# claims, if they are on the PATH. `test.sh --versions` prints those two.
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

versions() {
    sed -n 's/.*"Programming Language :: Python :: \(.*\)",/\1/p' "$package/pyproject.toml" | sed -n '1p;$p'
}

# The package reads the bytecode and the source of handlers, and traces them. Those differ between
# versions of Python, whereas the engines do not. So these tests are the ones about such things.
test_with() {
    local environment="$scratch/$1"
    "$1" -m venv "$environment"
    "$environment/bin/pip" install --quiet --no-compile "$scratch"/*.whl \
        --constraint tests/requirements.txt attrs pytest pytest-xdist
    "$environment/bin/pytest" --quiet tests/test_{confined_solutions,coverage,empty_checks,identity,imports,source}.py \
        tests/test_protocols.py::test_a_traitor_keeps_signed_bodies_apart_that_compare_equal \
        "tests/test_book.py::test_a_page_does_what_it_shows[tutorials/check-a-design.md]"
}

if [[ "${1:-}" == --versions ]]; then
    versions
    exit
fi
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

(($# == 0)) || exit 0
for version in $(versions); do
    if lacks="$(../.ci/has "python$version")"; then
        test_with "python$version"
    else
        echo "== skipped: the tests with Python $version: $lacks"
    fi
done
