//! Links the check of the processor into a node whose RocksDB is compiled with it.

use std::env;

const CHECK: &str = "src/processor.cc";

fn main() -> Result<(), cc::Error> {
    println!("cargo::rerun-if-changed={CHECK}");
    println!("cargo::rerun-if-env-changed=ROCKSDB_LIB_DIR");
    println!("cargo::rerun-if-env-changed=ROCKSDB_COMPILE");
    if is_rocksdb_prebuilt() {
        return Ok(());
    }
    // RocksDB is compiled by `cc` too, so both get the same CXXFLAGS.
    cc::Build::new()
        .cpp(true)
        .file(CHECK)
        // Nothing calls the check, so the linker would leave it out.
        .link_lib_modifier("+whole-archive")
        .try_compile("processor")
}

/// The rule of `librocksdb-sys`.
fn is_rocksdb_prebuilt() -> bool {
    let compile = env::var("ROCKSDB_COMPILE").unwrap_or_default();
    let is_compiled = compile == "1" || compile.eq_ignore_ascii_case("true");
    env::var_os("ROCKSDB_LIB_DIR").is_some() && !is_compiled
}
