# A tag such as v0.2.0 builds the release for x86-64 and ARM, signs it, and drafts it.
# docs/internals/releasing.md has the steps around it. This file's path is part of the signer's identity.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  IMAGE_SOURCE: ${{ github.server_url }}/${{ github.repository }}
  WEFT_SOURCE: ${{ github.server_url }}/${{ github.repository }}#${{ github.ref_name }}
  RELEASE_URL: ${{ github.server_url }}/${{ github.repository }}/releases/download/${{ github.ref_name }}

jobs:
  dist:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    container:
      # With a newer C library than Debian 12's, the programs would not run on RHEL 9.
      image: rust:1-bookworm
      # For the namespaces of `make dist-check`.
      options: --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # That of rust-toolchain.toml.
      - run: rustup toolchain install --no-self-update
      - uses: azure/setup-helm@v5
      # The image weft-dev gets a copy.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Check the tag
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          source packaging/common.sh
          [ "$GITHUB_REF_NAME" = "v$VERSION" ] || fail "the tag is not v$VERSION, as in Cargo.toml"
      - run: make dist
      - run: make dist-check WAYS="archive deb"
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: dist/
          if-no-files-found: error

  publish:
    needs: dist
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      # The identity for signing. The job that runs the build scripts of dependencies has none.
      id-token: write
    env:
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: azure/setup-helm@v5
      - uses: sigstore/cosign-installer@v4.1.4
        with:
          cosign-release: v3.1.7
      - uses: actions/download-artifact@v8
        with:
          path: platforms
      - name: Join the platforms
        run: |
          mkdir dist
          for platform in platforms/*; do cp "$platform"/* dist; done
          packaging/index dist
      - name: Sign the files
        run: |
          packaging/sign dist
          cosign verify-blob --bundle dist/SHA256SUMS.sigstore.json dist/SHA256SUMS \
            --certificate-oidc-issuer https://token.actions.githubusercontent.com \
            --certificate-identity "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/.github/workflows/release.yml@$GITHUB_REF"
      - name: Push and sign images and charts
        if: vars.REGISTRY != ''
        env:
          LOGIN: ${{ secrets.REGISTRY_USERNAME }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          skopeo login "${REGISTRY%%/*}" --username "$LOGIN" --password-stdin <<<"$PASSWORD"
          helm registry login "${REGISTRY%%/*}" --username "$LOGIN" --password-stdin <<<"$PASSWORD"
          cosign login "${REGISTRY%%/*}" --username "$LOGIN" --password-stdin <<<"$PASSWORD"
          make push FROM=dist PUSHED="$RUNNER_TEMP/pushed"
          packaging/sign dist "$RUNNER_TEMP/pushed"
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { wanted = $2 == version; next } wanted' CHANGELOG.md >notes.md
          test -s notes.md
          gh release create "$GITHUB_REF_NAME" dist/* --draft --verify-tag --notes-file notes.md
