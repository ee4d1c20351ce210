name: Long tier

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        part: [lint, tests, faults, clients, databases, libraries, lab, python, machines, kubernetes, reference, loads, traitors, fuzz]
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    # The script installs Debian's packages, and makes network namespaces.
    container:
      image: rust:1.95.0-trixie
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
      - run: rustup component add clippy rustfmt
      - run: .ci/run --long ${{ matrix.part }}
