# The checks of .ci/run, side by side, and the oldest Rust that the README names.
name: pull request

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  make:
    name: make ${{ matrix.goal }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { goal: check, cache: check }
          - { goal: check-compiler, cache: oldest-rust }
          - { goal: verify, cache: verify }
          - { goal: test-rust, cache: test }
          - { goal: test-clients, cache: test }
          - { goal: e2e-core, cache: test }
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v4
        with:
          # Tests read the files of earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/set-up
        with:
          cache: ${{ matrix.cache }}
      - run: .github/as-root make ${{ matrix.goal }}
