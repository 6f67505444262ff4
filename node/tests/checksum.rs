//! The CRC32C that the node gives to a prebuilt RocksDB.

#![cfg(all(target_arch = "x86_64", target_os = "linux", target_env = "gnu"))]
#![allow(clippy::unwrap_used)]

use std::fs;
use std::process::Command;

const SYMBOL: &str = "_ZN7rocksdb6crc32c6ExtendEjPKcm";

/// Exits with 0 if both functions agree at every alignment, for short inputs and long ones.
const COMPARISON: &str = "
    int main(void) {
        Extend *of_library = (Extend *)dlsym(RTLD_NEXT, SYMBOL);
        static char data[70000];
        for (size_t place = 0; place < sizeof data; place++) data[place] = (char)rand();
        for (size_t offset = 0; offset < 9; offset++) {
            for (size_t length = 0; length < 69000; length += 1 + length / 20) {
                uint32_t before = (uint32_t)rand() * 3;
                if (extend(before, data + offset, length) != of_library(before, data + offset, length))
                    return 1;
            }
        }
        return extend(0, \"123456789\", 9) != 0xe3069283;
    }
";

/// The directory of the prebuilt library, if the node is linked with one.
fn prebuilt() -> Option<&'static str> {
    let is_compiled = option_env!("ROCKSDB_COMPILE").or(option_env!("ROCKSDB_STATIC")).is_some();
    option_env!("ROCKSDB_LIB_DIR").filter(|_| !is_compiled)
}

#[test]
fn the_node_offers_its_function_to_a_prebuilt_library_only() {
    let mut list = Command::new("nm");
    list.args(["--dynamic", "--defined-only", env!("CARGO_BIN_EXE_weft-node")]);
    let symbols = String::from_utf8(list.output().unwrap().stdout).unwrap();
    assert_eq!(symbols.contains(SYMBOL), prebuilt().is_some());
}

#[test]
fn it_agrees_with_the_library_with_and_without_the_instruction() {
    let Some(library) = prebuilt() else {
        return weft_skip::unavailable("RocksDB is compiled with the node");
    };
    if !weft_skip::has_program("qemu-x86_64") {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let source = [include_str!("../src/checksum.c"), COMPARISON].concat();
    fs::write(directory.path().join("main.c"), source).unwrap();
    let compiled = Command::new("cc")
        .current_dir(&directory)
        .args(["-O2", "-Wall", "-Wextra", "-Werror", "main.c", "-o", "program"])
        .arg(format!("-DSYMBOL=\"{SYMBOL}\""))
        .args([format!("-L{library}"), format!("-Wl,-rpath,{library},--no-as-needed")])
        .args(["-lrocksdb", "-ldl"])
        .status();
    assert!(compiled.unwrap().success());
    for processor in ["qemu64", "Nehalem"] {
        let mut emulator = Command::new("qemu-x86_64");
        emulator.current_dir(&directory).args(["-cpu", processor, "./program"]);
        assert!(emulator.status().unwrap().success(), "{processor}");
    }
}
