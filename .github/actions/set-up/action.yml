name: Set up
description: Installs Helm and micromamba, and restores the compiled dependencies.

inputs:
  cache:
    description: The name of the cache, which jobs with the same build share.
    required: true

runs:
  using: composite
  steps:
    - uses: azure/setup-helm@v4
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: |
          ~/.cache/weft
          ~/.cargo/registry
        key: ${{ inputs.cache }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', '.ci/deps') }}
