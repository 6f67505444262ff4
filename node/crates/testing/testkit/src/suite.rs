//! The suite that a test runs on.

use std::process::Command;

use weft_crypto::Suite;

/// The suite of the organizations and channels that this crate makes: `WEFT_SUITE` is `P256`, the
/// default, or `GM`.
///
/// # Panics
/// On another value.
#[must_use]
pub fn suite() -> Suite {
    match std::env::var("WEFT_SUITE").as_deref() {
        Err(_) | Ok("" | "P256") => Suite::P256Sha256,
        Ok("GM") => Suite::Sm2Sm3,
        Ok(other) => panic!("WEFT_SUITE is {other:?}, not P256 or GM"),
    }
}

/// Runs the calling test once more on GM, in a process of its own, and returns `true`; on GM it does
/// nothing and returns `false`. A test for both suites goes on, one for GM alone returns.
///
/// # Panics
/// If the test fails on GM.
#[allow(clippy::must_use_candidate)]
pub fn rerun_on_gm() -> bool {
    if suite() == Suite::Sm2Sm3 {
        return false;
    }
    let thread = std::thread::current();
    let test = thread.name().expect("a test's thread has its name");
    let mut again = Command::new(std::env::current_exe().expect("the test's program"));
    let done = again.args([test, "--exact"]).env("WEFT_SUITE", "GM").output().expect("it starts");
    let (out, errors) = (String::from_utf8_lossy(&done.stdout), &done.stderr);
    assert!(out.contains("ok. 1 passed"), "on GM: {out}{}", String::from_utf8_lossy(errors));
    true
}
