//! The check of the processor, in a small program on emulated processors.
//!
//! The tests' node has a prebuilt RocksDB, and so no check. `make dist-check` tries the real one.

#![cfg(target_arch = "x86_64")]
#![allow(clippy::unwrap_used)]

use std::fs;
use std::process::Command;

const SHIPPED_FLAGS: &[&str] = &["-msse4.2", "-mpclmul"];

/// Like RocksDB, it uses SSE4.2 before `main` if it is compiled for that.
const PROGRAM: &str = "
    #ifdef __SSE4_2__
    volatile unsigned input = 1;
    unsigned checksum = __builtin_ia32_crc32si(0, input);
    #endif
    int main() {}
";

/// The exit code and the standard error on each of these processors.
fn run_on<const N: usize>(flags: &[&str], processors: [&str; N]) -> [(Option<i32>, String); N] {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("main.cc"), PROGRAM).unwrap();
    fs::write(directory.path().join("check.cc"), include_str!("../src/processor.cc")).unwrap();
    let compiled = Command::new("c++")
        .current_dir(&directory)
        .args(["-O3", "-Wall", "-Wextra", "-Werror", "main.cc", "check.cc", "-o", "program"])
        .args(flags)
        .status();
    assert!(compiled.unwrap().success());
    processors.map(|processor| {
        let mut emulator = Command::new("qemu-x86_64");
        emulator.current_dir(&directory).args(["-cpu", processor, "./program"]);
        let output = emulator.output().unwrap();
        (output.status.code(), String::from_utf8(output.stderr).unwrap())
    })
}

#[test]
fn missing_instructions_are_named_before_any_initializer_uses_them() {
    if !weft_skip::has_program("qemu-x86_64") {
        return;
    }
    let [generic, nehalem, westmere] = run_on(SHIPPED_FLAGS, ["qemu64", "Nehalem", "Westmere"]);
    for ((code, error), names) in [(generic, "SSE4.2 and PCLMULQDQ"), (nehalem, "PCLMULQDQ")] {
        assert_eq!(code, Some(1), "{error}");
        assert!(error.contains(&format!("error: the processor lacks {names},")), "{error}");
    }
    assert_eq!(westmere.0, Some(0), "{}", westmere.1);
}

#[test]
fn only_instructions_that_are_compiled_in_are_demanded() {
    if !weft_skip::has_program("qemu-x86_64") {
        return;
    }
    let [generic, nehalem] = run_on(&["-msse4.2"], ["qemu64", "Nehalem"]);
    assert!(generic.1.contains("error: the processor lacks SSE4.2,"), "{}", generic.1);
    assert_eq!(nehalem.0, Some(0), "{}", nehalem.1);
    let [(code, error)] = run_on(&[], ["qemu64"]);
    assert_eq!(code, Some(0), "{error}");
}
