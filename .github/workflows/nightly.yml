# `make test-all`, with a job for each of its parts.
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
      - uses: actions/checkout@v4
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
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade test builds the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/set-up
        with:
          cache: test
      - run: .github/as-root make test-all PARTS=${{ matrix.part }}

  dist:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    container:
      # The programs are tried on Debian 12, and need at least the C library that they were built with.
      image: rust:1-bookworm
      # For the namespaces of `make dist-check`.
      options: --privileged
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v4
      # The image weft-dev gets a copy.
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      - run: git config --global --add safe.directory '*'
      - run: make dist dist-check
