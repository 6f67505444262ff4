//! A node's settings for pruning, from a valid spec.

use std::path::PathBuf;

use weft_api::{ArchiveSpec, KeepSpec, NodeSpec, SecretRef};
use weft_settings::{Archive, ArchiveBucket, Keep, Storage, duration};

use crate::quantity;

/// `secret` and `claim` return the directory that has the files of a Secret or of a volume claim.
pub fn settings(
    node: &NodeSpec,
    secret: impl Fn(&str) -> PathBuf,
    claim: impl Fn(&str) -> PathBuf,
) -> Storage {
    let Some(spec) = &node.storage else { return Storage::default() };
    Storage {
        keep: spec.keep.as_ref().map(keep).unwrap_or_default(),
        archive: spec.archive.as_ref().map(|spec| archive(spec, secret, claim)).unwrap_or_default(),
        ..Storage::default()
    }
}

/// A limit that cannot be read is 0, which validation refuses.
pub(crate) fn keep(spec: &KeepSpec) -> Keep {
    let bytes = spec.size.as_deref().and_then(quantity::bytes);
    Keep {
        age: spec.age.as_deref().and_then(|age| duration::parse(age).ok()).unwrap_or_default(),
        bytes: bytes.and_then(|bytes| u64::try_from(bytes).ok()).unwrap_or(0),
        blocks: spec.blocks.map_or(0, u64::from),
        without_archive: spec.without_archive,
    }
}

fn archive(
    spec: &ArchiveSpec,
    secret: impl Fn(&str) -> PathBuf,
    claim: impl Fn(&str) -> PathBuf,
) -> Archive {
    let file = |named: Option<&SecretRef>, key: &str| {
        named.map(|named| secret(&named.name).join(key)).unwrap_or_default()
    };
    let s3 = spec.s3.as_ref().map(|s3| {
        let [access_key_id_file, secret_access_key_file] =
            ArchiveSpec::LOGIN.map(|key| file(Some(&s3.credentials_secret_ref), key));
        ArchiveBucket {
            bucket: s3.bucket.clone(),
            prefix: s3.prefix.clone().unwrap_or_default(),
            endpoint: s3.endpoint.clone().unwrap_or_default(),
            region: s3.region.clone().unwrap_or_default(),
            virtual_hosted: s3.virtual_hosted,
            access_key_id_file,
            secret_access_key_file,
            ca_file: file(spec.ca_secret_ref.as_ref(), ArchiveSpec::CA),
        }
    });
    Archive {
        directory: spec.volume.as_ref().map(|volume| claim(&volume.claim_name)).unwrap_or_default(),
        s3: s3.unwrap_or_default(),
        key_file: file(spec.key_secret_ref.as_ref(), ArchiveSpec::KEYS),
    }
}
