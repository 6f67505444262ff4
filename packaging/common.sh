# What the scripts of this directory share. They run in the root of the checkout.
# shellcheck shell=bash disable=SC2034
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
umask 022

fail() {
    echo "error: $*" >&2
    exit 1
}

VERSION=$(sed -n '/^\[workspace.package\]/,/^$/s/^version = "\(.*\)"/\1/p' Cargo.toml)
INSTALLED=(weft weft-node kubectl-weft asset-contract)
# Where an installation has a prebuilt RocksDB, below its prefix.
ROCKSDB_PLACE=lib/weft/rocksdb
CLUSTER_IMAGES=(weft-node weft-operator asset-contract)
IMAGES=("${CLUSTER_IMAGES[@]}" weft-dev)
CHARTS=(weft-operator weft-network)
HELM=${HELM:-helm}
export CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$HOME/.cache/weft/target}

# The name that Debian, OCI and krew have in common.
case $(uname -m) in
x86_64) ARCH=amd64 ;;
aarch64) ARCH=arm64 ;;
*) ARCH=$(uname -m) ;;
esac

# Prints "NAME FILE" for each shared library that a program loads.
libraries_of() {
    local listed loader clean=(env -u LD_LIBRARY_PATH -u LD_PRELOAD)
    loader=$(LC_ALL=C readelf --program-headers "$1" | sed -n 's/.*program interpreter: \(.*\)]$/\1/p')
    # The loader's cache may prefer another compiler's libraries, where the distribution's suffice.
    if ! listed=$("${clean[@]}" "$loader" --inhibit-cache --list "$(realpath "$1")" 2>&1) ||
        [[ $listed == *"not found"* ]]; then
        listed=$("${clean[@]}" ldd "$1") || fail "failed to list the libraries of $1"
    fi
    # The loader, and a library that is linked by its path, have no arrow.
    sed -E -n 's/ \(0x[0-9a-f]+\)$//; s/^\t(\/.*)/\t\1 => \1/; s/^\t(.*) => /\1 /p' <<<"$listed"
}

llvm_major() {
    rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p'
}

# Prints the llvm-profdata of the compiler's LLVM: rustup's, the one of packaging/deps, or Debian's.
find_profdata() {
    command -v "$(rustc --print target-libdir)/../bin/llvm-profdata" ||
        command -v "$HOME/.cache/weft/tools/llvm-$(llvm_major)/bin/llvm-profdata" ||
        command -v "llvm-profdata-$(llvm_major)"
}
