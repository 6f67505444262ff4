//! How the indexes of a chaincode's peers differ from each other, and from those of a package.
//!
//! An index decides the order of a query's rows, so peers endorse alike only with equal indexes. A
//! peer keeps an index that a later package leaves out, and a new peer never gets that *leftover*.

use weft_model::{Chaincode, Program};
use weft_package::IndexFile;
use weft_protos::inspection::{IndexName, IndexStatus};
use weft_query::IndexDefinition;

/// What to do about a leftover.
const LEFTOVER_REMEDY: &str = "add it to the package again, or drop it with \
                               `dropLeftoverIndexes: true` in the Chaincode or `weft index drop`";
/// What to do about packages that differ.
const PACKAGE_REMEDY: &str = "give all organizations' packages the same indexes";
/// Longest name that a message repeats, in characters.
const SHOWN_CHARS: usize = 100;

/// The indexes of one chaincode at one peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerIndexes {
    /// The peer's name.
    pub peer: String,
    /// What it lists.
    pub indexes: Vec<IndexStatus>,
}

/// What is wrong with the peers' indexes, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Concern {
    /// Peers have different indexes, until somebody acts.
    Differ,
    /// A peer is building an index.
    Building,
    /// All peers have an index that the next new one will lack.
    Leftover,
    /// A peer could not be compared with the others.
    Unknown,
}

/// One thing that is wrong with the peers' indexes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// Its kind.
    pub concern: Concern,
    /// A user-facing sentence, without a full stop.
    pub message: String,
}

/// Compares peers that each run their organization's current package. The gravest warning is first.
pub fn compare(peers: &[PeerIndexes]) -> Vec<Warning> {
    let names = distinct_names(peers.iter().flat_map(|peer| &peer.indexes));
    let mut warnings: Vec<Warning> =
        names.iter().filter_map(|name| compare_index(peers, name)).collect();
    warnings.sort_by_key(|warning| warning.concern);
    warnings
}

fn compare_index(peers: &[PeerIndexes], name: &IndexName) -> Option<Warning> {
    let mut holders: Vec<(&str, &IndexStatus)> = Vec::new();
    let mut lacking: Vec<&str> = Vec::new();
    for PeerIndexes { peer, indexes } in peers {
        match indexes.iter().find(|status| name_of(status) == *name) {
            Some(status) => holders.push((peer.as_str(), status)),
            None => lacking.push(peer.as_str()),
        }
    }
    let (_, first) = *holders.first()?;
    let holders_where = |is_wanted: &dyn Fn(&IndexStatus) -> bool| {
        let wanted = holders.iter().filter(|(_, status)| is_wanted(status));
        wanted.map(|(peer, _)| *peer).collect::<Vec<&str>>().join(", ")
    };
    let all = holders_where(&|_| true);
    let alike = holders_where(&|status| has_same_entries(status, first));
    let unlike = holders_where(&|status| !has_same_entries(status, first));
    let building = holders_where(&|status| !status.is_complete);
    let leftover = holders_where(&|status| status.is_leftover);
    let remedy = if leftover == all { LEFTOVER_REMEDY } else { PACKAGE_REMEDY };
    let differ = |how: String| format!("{how}, so their endorsements can differ: {remedy}");
    let (concern, what) = if !lacking.is_empty() {
        (Concern::Differ, differ(format!("is at {all} but not at {}", lacking.join(", "))))
    } else if !unlike.is_empty() {
        (Concern::Differ, differ(format!("is defined differently at {alike} than at {unlike}")))
    } else if !building.is_empty() {
        let what =
            format!("is still being built at {building}, where queries that need it can fail");
        (Concern::Building, what)
    } else if !leftover.is_empty() {
        let what = format!(
            "is left over from an earlier package at {leftover}; a new or restored peer will lack \
             it, and can endorse differently: {LEFTOVER_REMEDY}"
        );
        (Concern::Leftover, what)
    } else {
        return None;
    };
    Some(Warning { concern, message: format!("{} {what}", describe(name)) })
}

fn has_same_entries(status: &IndexStatus, other: &IndexStatus) -> bool {
    status.index == other.index && status.partial_filter == other.partial_filter
}

/// For the plan of a new package with the index files `package`: a line for each index that a peer
/// has and the package lacks.
pub fn left_out(
    chaincode: &Chaincode,
    package: &[IndexFile],
    peers: &[PeerIndexes],
) -> Vec<String> {
    let present = distinct_names(peers.iter().flat_map(|peer| &peer.indexes));
    lines_for_missing(chaincode, &present, package)
}

/// The same from two manifests alone. Empty where `new` does not list all indexes of its package.
pub fn left_out_between(old: &Chaincode, new: &Chaincode) -> Vec<String> {
    let has_files = matches!(new.program, Program::Source(_) | Program::Package(_))
        || new.working_dir.is_some();
    if has_files {
        return Vec::new();
    }
    lines_for_missing(new, &names_in(&old.indexes), &new.indexes)
}

/// For the plan of a chaincode that keeps its package and drops leftovers: a line for each.
pub fn drops(peers: &[PeerIndexes]) -> Vec<String> {
    let all = peers.iter().flat_map(|peer| &peer.indexes);
    distinct_names(all.filter(|status| status.is_leftover)).iter().map(drop_line).collect()
}

fn lines_for_missing(
    chaincode: &Chaincode,
    present: &[IndexName],
    package: &[IndexFile],
) -> Vec<String> {
    let kept = names_in(package);
    let is_kept =
        |name: &IndexName| kept.contains(&IndexName { chaincode: String::new(), ..name.clone() });
    let line = if chaincode.drops_leftover_indexes { drop_line } else { warning_line };
    present.iter().filter(|name| !is_kept(name)).map(line).collect()
}

fn drop_line(name: &IndexName) -> String {
    format!("drop {}, which the package lacks; a sort that needs it will fail", describe(name))
}

fn warning_line(name: &IndexName) -> String {
    format!(
        "warning: the new package leaves out {}; peers keep it, but a new or restored peer will lack \
         it, and can endorse differently: {LEFTOVER_REMEDY}",
        describe(name)
    )
}

/// The names of the valid index files, without a chaincode. Peers leave out the other files.
fn names_in(files: &[IndexFile]) -> Vec<IndexName> {
    let name = |file: &IndexFile| {
        let definition = IndexDefinition::parse(&file.content).ok()?;
        Some(IndexName {
            chaincode: String::new(),
            collection: file.collection.clone().unwrap_or_default(),
            design_document: definition.design().to_owned(),
            name: definition.name().to_owned(),
        })
    };
    files.iter().filter_map(name).collect()
}

/// The name of each index once, in the order of first appearance.
pub fn distinct_names<'a>(statuses: impl Iterator<Item = &'a IndexStatus>) -> Vec<IndexName> {
    let mut names = Vec::new();
    for name in statuses.map(name_of) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// The name by which a listed index is dropped.
pub fn name_of(status: &IndexStatus) -> IndexName {
    let index = status.index.clone().unwrap_or_default();
    IndexName {
        chaincode: status.chaincode.clone(),
        collection: status.collection.clone(),
        design_document: index.design_document,
        name: index.name,
    }
}

/// `index "DDOC/NAME"` with its collection, shortened and with control characters escaped.
pub fn describe(name: &IndexName) -> String {
    let short = |text: &str| text.chars().take(SHOWN_CHARS).collect::<String>();
    let full = format!("{}/{}", short(&name.design_document), short(&name.name));
    match name.collection.as_str() {
        "" => format!("index {full:?}"),
        collection => format!("index {full:?} of collection {:?}", short(collection)),
    }
}

#[cfg(test)]
#[path = "indexes_tests.rs"]
mod tests;
