# The checks of .ci/run, side by side, and the node without Kafka. One job compiles the
# programs and tests, and the jobs that test unpack them.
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
  # These need no built program.
  check:
    name: make ${{ matrix.goal }}
    strategy:
      fail-fast: false
      matrix:
        goal: [check, clippy, check-no-kafka]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/set-up
        with:
          cache: ${{ matrix.goal }}
      - run: .github/as-root make ${{ matrix.goal }}

  build:
    name: build and verify
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    outputs:
      artifact: ${{ steps.upload.outputs.artifact-id }}
    steps:
      - uses: actions/checkout@v6
        with:
          # The check of the public surface reads the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/set-up
        with:
          cache: build
      # An artifact would lose the executable bits of single files.
      - run: .github/as-root make test-archive ARCHIVE="$RUNNER_TEMP/programs.tar.zst"
      - id: upload
        uses: actions/upload-artifact@v7
        with:
          name: programs
          path: ${{ runner.temp }}/programs.tar.zst
          compression-level: 0
          retention-days: 3
          if-no-files-found: error
          overwrite: true
      # These need the compiled libraries, which are not packed. Clippy has a job of its own.
      - run: .github/as-root make --keep-going verify-tools test-docs verify-programs CLIPPY=true
      - name: Keep only the dependencies in the cache
        run: cargo clean --workspace --target-dir ~/.cache/weft/target

  test:
    name: ${{ matrix.name }}
    needs: build
    # Also after a failure of the steps that verify.
    if: ${{ !cancelled() && needs.build.outputs.artifact != '' }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: Rust tests 1, goal: test-rust, tests: "-E 'default()' --partition hash:1/3" }
          - { name: Rust tests 2, goal: test-rust, tests: "-E 'default()' --partition hash:2/3" }
          - { name: Rust tests 3, goal: test-rust, tests: "-E 'default()' --partition hash:3/3" }
          - { name: client suites, goal: test-suites }
          - { name: cluster core, goal: e2e-core }
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          # Tests read the files of earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/set-up
      - uses: actions/download-artifact@v8
        with:
          name: programs
          path: ${{ runner.temp }}
      # Every runner has the same paths.
      - run: tar -xf "$RUNNER_TEMP/programs.tar.zst" -C / && rm "$RUNNER_TEMP/programs.tar.zst"
      - run: .github/as-root make --assume-old=test-rust-programs ${{ matrix.goal }} TESTS="${{ matrix.tests }}"
