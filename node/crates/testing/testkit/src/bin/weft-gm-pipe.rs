//! SM2, SM3, SM4 and their certificates behind standard input and output, for the tests that compare
//! them with other implementations. `e2e/clients/lib/gm-implementations.mjs` lists the operations.
//!
//! A request is a line with an operation and its arguments in hexadecimal. The answer is `ok` and the
//! results, or `refused` and the reason.

use std::{
    io::{self, BufRead as _, BufReader, BufWriter, Write as _},
    time::{Duration, SystemTime},
};

use anyhow::{Context as _, Result, bail};
use weft_crypto::{
    CaProfile, Certificate, CertificateAuthority, Crl, Csr, KeyAlgorithm, LeafProfile, LeafUsage,
    Name, PrivateKey, PublicKey, RevokedCertificate, Signer as _, Timestamp, Validity,
};
use weft_gm::{
    sm2::{Id, SigningKey, VerifyingKey},
    sm3, sm4,
};

fn main() -> Result<()> {
    let (mut input, mut output) = (BufReader::new(io::stdin()), BufWriter::new(io::stdout()));
    let mut line = String::new();
    while input.read_line(&mut line)? > 0 {
        let mut words = line.trim_end_matches('\n').split(' ');
        let operation = words.next().unwrap_or_default();
        let arguments = words.map(hex::decode).collect::<Result<Vec<_>, _>>()?;
        match answer(operation, &arguments.iter().map(Vec::as_slice).collect::<Vec<_>>()) {
            Ok(results) => {
                let results: Vec<_> = results.iter().map(hex::encode).collect();
                writeln!(output, "ok {}", results.join(" "))?;
            }
            Err(error) => writeln!(output, "refused {error:#}")?,
        }
        if input.buffer().is_empty() {
            output.flush()?;
        }
        line.clear();
    }
    Ok(())
}

fn answer(operation: &str, arguments: &[&[u8]]) -> Result<Vec<Vec<u8>>> {
    let secret = |d: &[u8]| SigningKey::new(d.try_into()?).context("not a private key");
    let result = match (operation, arguments) {
        ("sm3", &[message]) => sm3::hash(&[message]).to_vec(),
        ("hmac", &[key, message]) => sm3::Hmac::new(key).tag(&[message]).to_vec(),
        ("encrypt", &[key, iv, data]) => sm4::cbc_encrypt(key.try_into()?, iv.try_into()?, data),
        ("decrypt", &[key, iv, data]) => {
            sm4::cbc_decrypt(key.try_into()?, iv.try_into()?, data)?.to_vec()
        }
        ("seal", &[key, nonce, associated, data]) => {
            let mut data = data.to_vec();
            let tag = sm4::Gcm::new(key.try_into()?).seal(nonce.try_into()?, associated, &mut data);
            [&data[..], &tag].concat()
        }
        ("open", &[key, nonce, associated, sealed]) => {
            let (data, tag) = sealed.split_last_chunk().context("no tag")?;
            let mut data = data.to_vec();
            sm4::Gcm::new(key.try_into()?).open(nonce.try_into()?, associated, &mut data, tag)?;
            data
        }
        ("point", &[d]) => secret(d)?.verifying_key().point().to_vec(),
        ("agree", &[d, point]) => {
            let other = VerifyingKey::new(point).context("not a public key")?;
            secret(d)?.agree(&other).context("no shared secret")?.to_vec()
        }
        ("sign", &[d, _, message]) => weft_crypto::sm2::sign(&secret(d)?, Id::DEFAULT, message)?,
        ("verify", &[point, message, signature]) => {
            PublicKey::from_bits(KeyAlgorithm::Sm2, point)?.verify(message, signature)?;
            Vec::new()
        }
        ("pkcs8", &[d]) => secret(d)?.to_pkcs8()?.to_vec(),
        ("read", &[key]) => PrivateKey::from_der(key)?.public_key().bits().to_vec(),
        ("request", &[key]) => {
            Csr::create(&PrivateKey::from_der(key)?, &Name::common("张三"), &[])?.der().to_vec()
        }
        ("issue", &[request]) => return issue(&Csr::from_der(request)?),
        ("validate", &[root, ca, leaf, list]) => return validate([root, ca, leaf], list),
        _ => bail!("no operation {operation} with {} arguments", arguments.len()),
    };
    Ok(vec![result])
}

fn issue(request: &Csr) -> Result<Vec<Vec<u8>>> {
    let now = Timestamp::from_system_time(SystemTime::now());
    let validity = Validity::starting(now, Duration::from_secs(86_400));
    let key = || PrivateKey::generate_for(KeyAlgorithm::Sm2);
    let profile = |name| CaProfile { name: Name::common(name), validity, max_path_len: None };
    let root = CertificateAuthority::new_root(key()?, &profile("root"))?;
    let ca = root.new_intermediate(key()?, &profile("intermediate"))?;
    let leaf = |usage| {
        let name = Name::common(request.subject_cn().unwrap_or_default());
        let profile = LeafProfile { name, sans: vec![], usage, validity, attributes: vec![] };
        ca.issue_for(request, &profile)
    };
    let (signing, encryption) = (leaf(LeafUsage::Identity)?, leaf(LeafUsage::Encryption)?);
    let revoked = leaf(LeafUsage::Identity)?;
    let Validity { not_before, not_after } = validity;
    let serial = revoked.serial().to_vec();
    let entry = RevokedCertificate { serial, revoked_at: not_before, reason: Some(1) };
    let list = ca.issue_crl(&[entry], 1, not_before, not_after)?;
    let certificates = [root.certificate(), ca.certificate(), &signing, &encryption, &revoked];
    let all = certificates.into_iter().map(Certificate::der).chain([list.der()]);
    Ok(all.map(<[u8]>::to_vec).collect())
}

fn validate(chain: [&[u8]; 3], list: &[u8]) -> Result<Vec<Vec<u8>>> {
    let [root, ca, leaf] = chain.map(Certificate::from_der);
    let (root, ca, leaf, list) = (root?, ca?, leaf?, Crl::from_der(list)?);
    for (certificate, issuer) in [(&root, &root), (&ca, &root), (&leaf, &ca)] {
        certificate.verify_signed_by(issuer)?;
    }
    list.verify_signed_by(&ca)?;
    let usage = leaf.key_usage().context("no key usage")?;
    let flags = [usage.digital_signature, usage.key_encipherment, list.revokes(&leaf)];
    let name = leaf.subject_cn().unwrap_or_default();
    Ok(vec![leaf.public_key().bits().to_vec(), name.into(), flags.map(u8::from).to_vec()])
}
