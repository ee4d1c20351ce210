name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  RUSTUP_TOOLCHAIN: 1.95.0

defaults:
  run:
    shell: bash

jobs:
  lab:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target wasm32-wasip1
      - run: cargo xtask lab
      - uses: actions/upload-artifact@v4
        with:
          name: lab
          path: target/lab/quorate.wasm.gz
      - run: tar -czf "quorate-$GITHUB_REF_NAME-lab.tar.gz" -C target/lab index.html slides.html
      - uses: actions/upload-artifact@v4
        with:
          name: programs-lab
          path: "*.tar.gz"

  build:
    needs: lab
    strategy:
      matrix:
        include:
          - { os: ubuntu-22.04, programs: quorate quorate-test quorate-store, features: hosts }
          - { os: ubuntu-22.04-arm, programs: quorate quorate-test quorate-store, features: hosts }
          - { os: macos-15, programs: quorate quorate-test, features: "" }
          - { os: windows-2025, programs: quorate quorate-test, features: "" }
    runs-on: ${{ matrix.os }}
    env:
      PROGRAMS: ${{ matrix.programs }}
      FEATURES: ${{ matrix.features }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v5
        with:
          name: lab
          path: built
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - name: Build and pack
        env:
          QUORATE_LAB_WASM: ${{ github.workspace }}/built/quorate.wasm.gz
        run: |
          name="quorate-$GITHUB_REF_NAME-$(rustc --print host-tuple)"
          mkdir "$name"
          for program in $PROGRAMS; do
            package="$program" features=
            if [[ "$program" == quorate ]]; then package=quorate-cli features="$FEATURES"; fi
            cargo build --release --locked --package "$package" --features "$features"
            cp "target/release/$program" "$name"
          done
          env -u QUORATE_LAB_WASM "$name/quorate" lab --out lab.html
          cp README.md CHANGELOG.md LICENSE-APACHE LICENSE-MIT "$name"
          tar -czf "$name.tar.gz" "$name"
      - uses: actions/upload-artifact@v4
        with:
          name: programs-${{ matrix.os }}
          path: "*.tar.gz"

  wheels:
    needs: lab
    strategy:
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15, windows-2025]
    runs-on: ${{ matrix.os }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v5
        with:
          name: lab
          path: built
      - uses: actions/setup-python@v6
        with:
          python-version: "3.10"
      - uses: PyO3/maturin-action@v1
        env:
          QUORATE_LAB_WASM: ${{ github.workspace }}/built/quorate.wasm.gz
        with:
          docker-options: -e QUORATE_LAB_WASM
          rust-toolchain: ${{ env.RUSTUP_TOOLCHAIN }}
          manylinux: "2_28"
          args: --release --manifest-path python/Cargo.toml --out wheels
      - name: Try the wheel
        run: |
          python -m pip install wheels/*.whl
          python python/tests/wrong_solutions.py python/assignments/phase-king wrong
          quorate check wrong/one-king.py --expect violated
          quorate lab --out lab.html
      - uses: actions/upload-artifact@v4
        with:
          name: programs-wheel-${{ matrix.os }}
          path: wheels/*.whl

  draft:
    needs: [build, wheels]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          pattern: programs-*
          merge-multiple: true
      - run: sha256sum ./*.tar.gz ./*.whl >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes ./*.tar.gz ./*.whl SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
