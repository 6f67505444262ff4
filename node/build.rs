//! Links what RocksDB needs to use the processor's CRC32C: a check of the processor if it is compiled
//! with the node, and the function itself if it is prebuilt.

use std::env;

const CHECK: &str = "src/processor.cc";
const CHECKSUM: &str = "src/checksum.c";
/// `rocksdb::crc32c::Extend(unsigned int, char const*, unsigned long)`.
const CHECKSUM_SYMBOL: &str = "_ZN7rocksdb6crc32c6ExtendEjPKcm";

fn main() -> Result<(), cc::Error> {
    println!("cargo::rerun-if-changed={CHECK}");
    println!("cargo::rerun-if-changed={CHECKSUM}");
    println!("cargo::rerun-if-env-changed=ROCKSDB_LIB_DIR");
    println!("cargo::rerun-if-env-changed=ROCKSDB_COMPILE");
    if is_rocksdb_prebuilt() {
        return link_checksum();
    }
    // RocksDB is compiled by `cc` too, so both get the same CXXFLAGS.
    cc::Build::new()
        .cpp(true)
        .file(CHECK)
        // Nothing calls the check, so the linker would leave it out.
        .link_lib_modifier("+whole-archive")
        .try_compile("processor")
}

fn link_checksum() -> Result<(), cc::Error> {
    let is_known_target = env::var("TARGET").is_ok_and(|name| name == "x86_64-unknown-linux-gnu");
    // A static library would bring a second definition.
    if !is_known_target || env::var_os("ROCKSDB_STATIC").is_some() {
        return Ok(());
    }
    cc::Build::new()
        .file(CHECKSUM)
        .define("SYMBOL", format!("\"{CHECKSUM_SYMBOL}\"").as_str())
        .opt_level(2)
        // Only RocksDB calls it, so the linker would leave it out.
        .link_lib_modifier("+whole-archive")
        .try_compile("checksum")
}

/// The rule of `librocksdb-sys`.
fn is_rocksdb_prebuilt() -> bool {
    let compile = env::var("ROCKSDB_COMPILE").unwrap_or_default();
    let is_compiled = compile == "1" || compile.eq_ignore_ascii_case("true");
    env::var_os("ROCKSDB_LIB_DIR").is_some() && !is_compiled
}
