#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| weft_fuzzing::run("console_values", data));
