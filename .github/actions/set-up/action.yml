name: Set up
description: Installs the toolchains, Helm and micromamba, and restores the compiled dependencies.

inputs:
  cache:
    description: The name of the cache, which jobs with the same build share. Without it, none is used.
    default: ""

runs:
  using: composite
  steps:
    # That of rust-toolchain.toml.
    - run: rustup toolchain install --no-self-update
      shell: bash
    # That of .python-version.
    - uses: actions/setup-python@v6
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: azure/setup-helm@v4
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v5
      if: inputs.cache != ''
      with:
        path: |
          ~/.cache/weft
          ~/.cargo/registry
        key: ${{ inputs.cache }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'rust-toolchain.toml', '.cargo/config.toml', '.ci/deps', '.python-version') }}
