//! `weft key`: files with private keys, encrypted with a password.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use weft_crypto::{PrivateKey, Suite};
use weft_keyfile::PASSWORD_FILE;
use weft_keyfile::pkcs8::{self, Cipher, Prf};

use crate::answer::{CommandError, save};

/// Commands on key files.
#[derive(Debug, Subcommand)]
pub enum KeyCommand {
    /// Encrypt a private key (PKCS#8, PBES2), or give an encrypted one another password.
    Encrypt(EncryptArgs),
    /// Decrypt a private key.
    Decrypt(DecryptArgs),
}

/// Arguments of `key encrypt`.
#[derive(Debug, Args)]
pub struct EncryptArgs {
    #[command(flatten)]
    files: Files,
    /// A file whose first line is the password. The key file names it, so that nodes, CAs and `weft` find it.
    #[arg(long, value_name = "FILE")]
    password_file: PathBuf,
    /// The cipher. When absent, sm4-cbc for a key of SM2, and aes-256-cbc for others. OpenSSL does not read sm4-gcm.
    #[arg(long, value_enum)]
    cipher: Option<CipherName>,
    /// The function by which PBKDF2 derives the cipher's key from the password. When absent, hmac-sha256 with AES, and hmac-sm3 with SM4.
    #[arg(long, value_enum)]
    prf: Option<PrfName>,
    /// Iterations of PBKDF2.
    #[arg(long, value_name = "N", default_value_t = pkcs8::ITERATIONS)]
    #[arg(value_parser = clap::value_parser!(u32).range(1000..=i64::from(pkcs8::MAX_ITERATIONS)))]
    iterations: u32,
}

/// Arguments of `key decrypt`.
#[derive(Debug, Args)]
pub struct DecryptArgs {
    #[command(flatten)]
    files: Files,
    /// A file whose first line is the password. When absent, the one that the key file names.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

#[derive(Debug, Args)]
struct Files {
    /// The key file.
    #[arg(value_name = "KEY")]
    key: PathBuf,
    /// Write this file. When absent, the key file is replaced.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum CipherName {
    #[value(name = "aes-256-cbc")]
    Aes256Cbc,
    Sm4Cbc,
    Sm4Gcm,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum PrfName {
    /// HMAC-SM3 by the identifier of GM/T 0006.
    #[value(name = "hmac-sm3")]
    Sm3,
    /// HMAC-SM3 by the identifier of OpenSSL 3.5.
    #[value(name = "hmac-sm3-openssl")]
    Sm3OpenSsl,
    /// HMAC-SHA256, for OpenSSL 3.0 as well.
    #[value(name = "hmac-sha256")]
    Sha256,
}

/// Carries out a command.
///
/// # Errors
/// When a file cannot be read, decrypted or written.
pub fn run(command: KeyCommand) -> Result<(), CommandError> {
    match command {
        KeyCommand::Encrypt(args) => encrypt(&args),
        KeyCommand::Decrypt(DecryptArgs { files, password_file }) => {
            let text = weft_keyfile::read_with(&files.key, password_file.as_deref())?;
            files.write(&PrivateKey::from_pkcs8_pem(&text)?.to_pkcs8_pem()?)
        }
    }
}

fn encrypt(args: &EncryptArgs) -> Result<(), CommandError> {
    let key = PrivateKey::from_pkcs8_pem(&weft_keyfile::read(&args.files.key)?)?;
    let password = weft_keyfile::read_password(&args.password_file)?;
    if !args.password_file.is_file() {
        return Err("the password must be in a regular file: nodes read it at each start".into());
    }
    let (cipher, prf) = algorithms(key.suite(), args.cipher, args.prf);
    let block = pkcs8::encrypt(&key, password.as_bytes(), prf, args.iterations, cipher)?;
    let named = std::path::absolute(&args.password_file)?;
    args.files.write(&format!("{PASSWORD_FILE} {}\n{block}", named.display()))
}

/// The chosen algorithms, or else those of the key's suite.
fn algorithms(suite: Suite, cipher: Option<CipherName>, prf: Option<PrfName>) -> (Cipher, Prf) {
    let cipher = match (cipher, suite) {
        (Some(CipherName::Aes256Cbc), _) | (None, Suite::P256Sha256) => Cipher::Aes256Cbc,
        (Some(CipherName::Sm4Cbc), _) | (None, Suite::Sm2Sm3) => Cipher::Sm4Cbc,
        (Some(CipherName::Sm4Gcm), _) => Cipher::Sm4Gcm,
    };
    let prf = match (prf, cipher) {
        (Some(PrfName::Sha256), _) | (None, Cipher::Aes256Cbc) => Prf::HmacSha256,
        (Some(PrfName::Sm3), _) | (None, Cipher::Sm4Cbc | Cipher::Sm4Gcm) => Prf::HmacSm3,
        (Some(PrfName::Sm3OpenSsl), _) => Prf::HmacSm3OpenSsl,
    };
    (cipher, prf)
}

impl Files {
    fn write(&self, text: &str) -> Result<(), CommandError> {
        // Replacing a link would leave the key behind it as it was.
        let path = self.out.clone().map_or_else(|| self.key.canonicalize(), Ok)?;
        save(&path, text.as_bytes(), false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_encrypted_with_the_algorithms_of_its_suite() {
        let p256 = |cipher| algorithms(Suite::P256Sha256, cipher, None);
        assert_eq!(p256(None), (Cipher::Aes256Cbc, Prf::HmacSha256));
        assert_eq!(p256(Some(CipherName::Sm4Gcm)), (Cipher::Sm4Gcm, Prf::HmacSm3));
        assert_eq!(algorithms(Suite::Sm2Sm3, None, None), (Cipher::Sm4Cbc, Prf::HmacSm3));
    }

    #[test]
    fn the_file_behind_a_link_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let [file, link] = ["key.pem", "link"].map(|name| folder.path().join(name));
        std::fs::write(&file, "clear").unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();
        Files { key: link, out: None }.write("encrypted").unwrap();
        assert_eq!(std::fs::read_to_string(file).unwrap(), "encrypted");
    }
}
