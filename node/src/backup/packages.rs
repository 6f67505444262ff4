//! A peer's installed packages as records, out of its store and into another.

use anyhow::{Context, bail, ensure};
use weft_package::PackageId;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{PackagePart, Store};
use weft_runtime::package::{PackageStore, StoreError};

/// Bytes of a part.
const PART_BYTES: usize = 512 * 1024;

/// Bytes of the largest package that is imported, far above what a peer installs by default.
const LARGEST_PACKAGE: usize = 1 << 30;

/// The records of a package, whose bytes match its id. It blocks.
pub fn export(store: &PackageStore, id: &PackageId) -> Result<Vec<Kind>, StoreError> {
    let bytes = store.load(id)?;
    let is_built = store.is_marked_built(id);
    let parts = bytes
        .chunks(PART_BYTES)
        .map(|chunk| Kind::PackagePart(PackagePart { data: bytes.slice_ref(chunk), is_built }));
    let heading = Kind::Store(Store { name: id.to_string(), ..Store::default() });
    Ok(std::iter::once(heading).chain(parts).collect())
}

/// Stores each package of a copy, whole or not at all. It blocks, and may be repeated.
pub fn import(store: &PackageStore, records: impl Iterator<Item = Kind>) -> anyhow::Result<()> {
    let mut current: Option<Arriving> = None;
    for record in records {
        match (record, &mut current) {
            (Kind::Store(Store { name, .. }), _) => {
                current.take().map(|package| package.save(store)).transpose()?;
                let id = name.parse::<PackageId>().context("the copy is not of packages")?;
                current = Some(Arriving { id, bytes: Vec::new(), is_built: false });
            }
            (Kind::PackagePart(part), Some(package)) => {
                let size = package.bytes.len() + part.data.len();
                ensure!(size <= LARGEST_PACKAGE, "the package {} is too large", package.id);
                package.bytes.extend_from_slice(&part.data);
                package.is_built = part.is_built;
            }
            (Kind::End(_), _) => return current.map_or(Ok(()), |package| package.save(store)),
            _ => bail!("the copy is not of packages"),
        }
    }
    bail!("the copy breaks off")
}

/// The package that is being received.
struct Arriving {
    id: PackageId,
    bytes: Vec<u8>,
    is_built: bool,
}

impl Arriving {
    fn save(self, store: &PackageStore) -> anyhow::Result<()> {
        Ok(store.restore(&self.id, &self.bytes, self.is_built)?)
    }
}

#[cfg(test)]
mod tests {
    use weft_crypto::Suite;
    use weft_package::Label;
    use weft_protos::backup::End;

    use super::*;

    /// A store with a package of three parts, and its copy.
    fn copy(directory: &std::path::Path, suite: Suite) -> (PackageId, Vec<u8>, Vec<Kind>) {
        let bytes: Vec<u8> = (0..=250).cycle().take(2 * PART_BYTES + 7).collect();
        let id = PackageId::of(suite, &Label::new("asset").unwrap(), &bytes);
        let source = PackageStore::open(directory.join("source"), suite).unwrap();
        source.restore(&id, &bytes, true).unwrap();
        let mut records = export(&source, &id).unwrap();
        records.push(Kind::End(End {}));
        (id, bytes, records)
    }

    #[test]
    fn a_package_keeps_its_id_and_its_mark_in_a_store_of_any_suite() {
        for &own in Suite::ALL {
            for &other in Suite::ALL {
                let directory = tempfile::tempdir().unwrap();
                let (id, bytes, records) = copy(directory.path(), own);
                assert_eq!(records.len(), 5);
                let target = PackageStore::open(directory.path().join("target"), other).unwrap();
                for _ in 0..2 {
                    import(&target, records.iter().cloned()).unwrap();
                }
                assert!(target.load(&id).unwrap() == bytes && target.is_marked_built(&id));
            }
        }
    }

    #[test]
    fn a_package_that_lacks_a_part_is_not_stored() {
        let directory = tempfile::tempdir().unwrap();
        let suite = weft_testkit::suite();
        let (id, _, mut records) = copy(directory.path(), suite);
        let target = PackageStore::open(directory.path().join("target"), suite).unwrap();
        let cut = import(&target, records[..4].iter().cloned()).unwrap_err();
        assert_eq!(cut.to_string(), "the copy breaks off");
        records.remove(2);
        let error = import(&target, records.into_iter()).unwrap_err();
        assert!(error.to_string().contains("its hash differs"), "{error}");
        assert!(!target.is_installed(&id));
    }
}
