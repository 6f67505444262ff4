# `make test-all`, with a job for each of its parts. Each job keeps the record of its own part. A
# scheduled run leaves out what has passed on the same code; a run by hand does not.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(.ci/test-all --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  test-all:
    name: ${{ matrix.part }}
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
        exclude:
          - part: dist
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    env:
      WEFT_RECORD: ${{ github.workspace }}/target/test-all.tsv
      RESUME: ${{ github.event_name == 'schedule' && '1' || '0' }}
    steps:
      - uses: actions/checkout@v6
        with:
          # The upgrade test builds the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/set-up
        with:
          cache: nightly
      # A cache never changes, so each run saves its own, and the next restores the newest.
      - id: record
        uses: actions/cache/restore@v5
        with:
          path: ${{ env.WEFT_RECORD }}
          key: record-${{ matrix.part }}.${{ github.run_id }}.${{ github.run_attempt }}
          restore-keys: record-${{ matrix.part }}.
      - run: .github/as-root make test-all PARTS=${{ matrix.part }}
      - if: always()
        uses: actions/cache/save@v5
        with:
          path: ${{ env.WEFT_RECORD }}
          key: ${{ steps.record.outputs.cache-primary-key }}

  dist:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    container:
      # The programs are tried on Debian 12, and need at least the C library that they were built with.
      image: rust:1-bookworm
      # For the namespaces of `make dist-check`.
      options: --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      # That of rust-toolchain.toml.
      - run: rustup toolchain install --no-self-update
      - uses: azure/setup-helm@v4
      # The image weft-dev gets a copy.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: git config --global --add safe.directory '*'
      - run: make dist dist-check
