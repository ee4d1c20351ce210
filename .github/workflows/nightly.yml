name: Soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    runs-on: ubuntu-24.04
    # Together the shards run every unit once. Each has about 75 minutes of CPU time beside its builds,
    # and GitHub ends a job after 360 minutes.
    timeout-minutes: 300
    # The units need Debian's packages, network namespaces and loop devices.
    container:
      image: rust:1.95.0-trixie
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: .ci/install --soak
      - run: cargo xtask soak --shard ${{ matrix.shard }}/${{ strategy.job-total }} --deny-skips
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: soak-${{ matrix.shard }}
          include-hidden-files: true
          path: |
            .ci/soak-failures.tsv
            target/soak/logs
