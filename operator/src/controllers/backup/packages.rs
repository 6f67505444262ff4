//! The packages that only peers have, as a copy of its own beside each organization's ledgers. An
//! earlier release restores the rest of such a backup.

use std::collections::BTreeMap;

use futures::{TryStreamExt, stream};
use weft_archive::{CopyWriter, Segment};
use weft_converge::{Access, NodeRef, copies};
use weft_model::text::report;
use weft_protos::backup::record::Kind;
use weft_protos::backup::{End, Record};

use super::error::BackupError;
use super::holders::Holder;
use crate::controllers::context::Context;
use crate::controllers::packages::{irreplaceable, named};
use crate::controllers::snapshot::Snapshot;

/// No Service has a slash in its name.
const SUFFIX: &str = "/packages";

/// Name of the copy with the packages of the peers that `copy` is for.
pub(super) fn copy_name(copy: &str) -> String {
    format!("{copy}{SUFFIX}")
}

/// Name of the copy that one is restored with: its own, unless it has packages.
pub(super) fn restored_with(copy: &str) -> &str {
    copy.strip_suffix(SUFFIX).unwrap_or(copy)
}

/// Packages by id, each with the peers that have it.
pub(super) type Wanted<'a> = BTreeMap<String, Vec<&'a Holder>>;

/// The packages that an organization's peers need after a restore. `source` is the peer whose
/// ledgers are copied; if it cannot list its packages, that is added to `lacks`.
pub(super) async fn wanted<'a>(
    context: &Context,
    snapshot: &Snapshot,
    access: &Access,
    peers: &[&'a Holder],
    source: &NodeRef,
    lacks: &mut Vec<String>,
) -> Wanted<'a> {
    let ids = named(context, snapshot, source);
    let mut wanted: Wanted<'a> = ids.into_iter().map(|id| (id, Vec::new())).collect();
    for peer in peers {
        match irreplaceable(context, snapshot, access, &peer.node).await {
            Ok(packages) => {
                for package in packages {
                    wanted.entry(package.package_id).or_default().push(*peer);
                }
            }
            Err(error) if peer.node.name == source.name => {
                lacks.push(format!(
                    "{} did not list its packages: {}",
                    source.name,
                    report(&error)
                ));
            }
            Err(_) => {}
        }
    }
    wanted
}

/// Writes each package from the first peer that gives it. One that none gives is added to `lacks`:
/// the ledgers are worth a backup without it.
pub(super) async fn write(
    access: &Access,
    organization: &str,
    wanted: &Wanted<'_>,
    mut writer: CopyWriter<'_>,
    lacks: &mut Vec<String>,
) -> Result<Vec<Segment>, BackupError> {
    for (id, peers) in wanted {
        let mut lack = Some(format!("no peer of {organization} has the package {id}"));
        for peer in peers {
            match copies::package(access, &peer.for_copies(), id).await {
                Ok(records) => {
                    writer.extend(records.err_into::<BackupError>()).await?;
                    lack = None;
                    break;
                }
                Err(error) => {
                    let name = &peer.node.name;
                    lack =
                        Some(format!("{name} did not give the package {id}: {}", report(&error)));
                }
            }
        }
        lacks.extend(lack);
    }
    let end = Record { kind: Some(Kind::End(End {})) };
    writer.extend(stream::iter([Ok::<_, BackupError>(end)])).await?;
    Ok(writer.finish().await?)
}
