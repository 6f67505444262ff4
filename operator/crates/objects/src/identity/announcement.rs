//! How an orderer's next certificates and keys lie in its Secret, beside the ones in use.

use k8s_openapi::ByteString;
use weft_crypto::{Certificate, LeafUsage};
use weft_model::pki::external::KeyPair;

use super::SecretData;
use super::error::IdentityError;
use super::stored::{names, read_certificate};
use crate::names::key;

/// The certificate of a use that an orderer announces in place of the one that it has.
pub fn announced(data: &SecretData, usage: LeafUsage) -> Option<Certificate> {
    read_certificate(&announced_part(data), usage)
}

/// Puts these in place of what the Secret has announced.
pub(super) fn announce<'a>(
    data: &mut SecretData,
    next: impl Iterator<Item = (LeafUsage, &'a KeyPair)>,
) -> Result<(), IdentityError> {
    data.retain(|name, _| !name.starts_with(key::NEXT));
    for (usage, pair) in next {
        let subject = pair.certificate.subject_text().to_owned();
        let key = pair.key.to_stored();
        let key =
            key.map_err(|source| IdentityError::WriteKey { subject, which: usage, source })?;
        let (certificate_name, key_name) = names(usage);
        let certificate = pair.certificate.pem();
        for (name, pem) in [(certificate_name, certificate.as_bytes()), (key_name, key.as_bytes())]
        {
            data.insert(format!("{}{name}", key::NEXT), ByteString(pem.to_vec()));
        }
    }
    Ok(())
}

/// The announced certificates and keys, under their usual names.
pub(super) fn announced_part(data: &SecretData) -> SecretData {
    let entry = |(name, value): (&String, &ByteString)| {
        Some((name.strip_prefix(key::NEXT)?.to_owned(), value.clone()))
    };
    data.iter().filter_map(entry).collect()
}
