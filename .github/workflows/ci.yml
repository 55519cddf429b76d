name: CI

on:
  push:
    branches: [main]
  pull_request:
  # For a release.
  workflow_call:
  # Advisories appear without a commit.
  schedule:
    - cron: "17 4 * * 1"

permissions:
  contents: read

jobs:
  # Together, these are the parts of .ci/run.
  check:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { parts: sources client dependencies, cache: check }
          - { parts: on_loopback, cache: tests }
          - { parts: on_a_lan, cache: tests }
          - { parts: within_a_process examples, cache: tests }
          - { parts: under_faults timed, cache: tests }
    name: ${{ matrix.parts }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    container:
      image: rust:1.100-bookworm
      # The tests mount disks and make network namespaces, and leave orphans for an init to reap.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - if: contains(matrix.parts, 'sources')
        uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: rustup component add clippy rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          shared-key: ${{ matrix.cache }}
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: bash .ci/run ${{ matrix.parts }}

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v7
      - uses: Swatinem/rust-cache@v2
        with:
          cache-targets: false
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: cargo install --debug --locked --version 0.22.3 cargo-deny
      - run: cargo deny --workspace check advisories
