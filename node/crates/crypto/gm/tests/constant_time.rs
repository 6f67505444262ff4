//! The compiled code runs the same instructions and touches the same addresses, whatever the secrets.
//!
//! The program runs itself under valgrind's `lackey`, which lists both, with one secret after another.
//! `make crosscheck` runs it. It shows nothing about instructions whose own time depends on their
//! operands, nor about other compilers and processors.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

use std::{
    env,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    hint::black_box,
    io::{BufRead as _, BufReader, Read as _, Write as _, stdin},
    process::{Command, Stdio},
};

use sm4::cipher::KeyInit as _;
use weft_gm::{
    sm2::SigningKey,
    sm3::Hmac,
    sm4::{Gcm, cbc_decrypt, cbc_encrypt},
};

fn main() {
    if let Ok(subject) = env::var("WEFT_TRACED") {
        let mut secret = [0; 32];
        stdin().read_exact(&mut secret).unwrap();
        eprintln!("secret read");
        return if subject == "ours" { ours(&secret) } else { with_a_table(&secret) };
    }
    let one = std::array::from_fn(|at| u8::from(at == 31));
    let secrets = [one, [0xfe; 32], [0x10; 32], weft_gm::sm3::hash(&[b"any"])];
    let traces = secrets.map(|secret| trace("ours", &secret));
    assert_eq!(traces, [traces[0]; 4], "a branch or an address depends on a secret");
    assert_ne!(trace("table", &secrets[0]), trace("table", &secrets[1]), "the trace shows nothing");
    println!("4 secrets, one trace of {} instructions and accesses", traces[0].0);
}

fn ours(secret: &[u8; 32]) {
    let key = SigningKey::new(secret).unwrap();
    black_box((key.sign(&[1; 32], secret), key.sign_with_nonce(&[1; 32], secret)));
    black_box(key.agree(SigningKey::new(&[7; 32]).unwrap().verifying_key()));
    black_box(Hmac::new(secret).tag(&[secret]));
    let (key, mut data) = (secret.last_chunk().unwrap(), secret.repeat(40));
    let gcm = Gcm::new(key);
    let tag = gcm.seal(&[0; 12], b"", &mut data);
    gcm.open(&[0; 12], b"", &mut data, &tag).unwrap();
    black_box(cbc_decrypt(key, &[0; 16], &cbc_encrypt(key, &[0; 16], secret)).unwrap());
}

fn with_a_table(secret: &[u8; 32]) {
    black_box(sm4::Sm4::new(secret.last_chunk::<16>().unwrap().into()));
}

/// The length of the trace, and its hash.
fn trace(subject: &str, secret: &[u8; 32]) -> (usize, u64) {
    let mut command = Command::new("valgrind");
    command.args(["-q", "--tool=lackey", "--trace-mem=yes", "--basic-counts=no", "--vgdb=no"]);
    command.arg(env::current_exe().unwrap()).env("WEFT_TRACED", subject);
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("valgrind");
    child.stdin.take().unwrap().write_all(secret).unwrap();
    let mut hasher = DefaultHasher::new();
    let lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    // What the dynamic loader reads differs from run to run.
    let lines = lines.skip_while(|line| line != "secret read");
    let length = lines.map(|line| line.hash(&mut hasher)).count();
    assert!(child.wait().unwrap().success());
    (length, hasher.finish())
}
