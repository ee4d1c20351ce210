#!/bin/sh
# Runs Kubernetes' apiserver and controller manager on a Quorate group: see docs/how-to/kubernetes.md.
#
#   benches/kubernetes/run.sh [PROGRAM [TRAITOR]]
#
# With a TRAITOR, such as worst, the group runs Simplex, and Kubernetes uses its gateway.
# Installs Kubernetes from conda-forge into the target directory on first use, unless KUBERNETES_BIN
# names a directory with its binaries. Also needs Python, openssl, and etcd for the migration tests.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
version=1.34.3
if [ -z "${KUBERNETES_BIN:-}" ]; then
    prefix=$(realpath -m "${CARGO_TARGET_DIR:-$here/../../target}/kubernetes-$version")
    if [ ! -x "$prefix/bin/kubectl" ] || [ ! -x "$prefix/bin/kube-apiserver" ]; then
        if ! command -v micromamba >/dev/null; then
            echo "error: install micromamba, or name Kubernetes' programs in KUBERNETES_BIN" >&2
            exit 1
        fi
        micromamba create -q -y -p "$prefix" -c conda-forge \
            "kubernetes-server=$version" "kubernetes-client=$version"
    fi
    export KUBERNETES_BIN="$prefix/bin"
fi
exec python3 "$here/test.py" "${1:-$here/../../target/release/quorate-store}" "${2:-}"
