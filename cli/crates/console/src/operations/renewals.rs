//! Tells which of the ledger's certificates a later one has replaced.
//!
//! Any member can put a certificate with any name into a transaction, as an endorser. So a later
//! certificate counts only if the channel accepts it.

use std::collections::BTreeMap;

use weft_index::read::{Identity, Name, Page, Paging};
use weft_index::{IndexError, Reader};

use super::issued::Record;
use super::standing::{self, Known, Standing, holder};
use crate::app::now;
use crate::channel::Survey;

/// So many of a name's last certificates are judged. If none is accepted, the earlier ones stay listed.
const JUDGED_CERTIFICATES: usize = 8;

/// The readable identities that are neither expired nor replaced, the first to expire first. The page may
/// be longer than its limit.
pub(super) fn current(
    reader: &mut Reader<'_>,
    survey: &Survey,
    paging: &Paging,
) -> Result<Page<Identity>, IndexError> {
    let mut items = Vec::new();
    let mut cursor = paging.cursor.clone();
    loop {
        let page = reader.expiring(now(), &Paging { limit: paging.limit, cursor })?;
        items.extend(unreplaced(reader, survey, page.items)?);
        cursor = page.next;
        if cursor.is_none() || items.len() >= paging.limit {
            return Ok(Page { items, next: cursor });
        }
    }
}

/// `all` are in the order of their expiry.
fn unreplaced(
    reader: &mut Reader<'_>,
    survey: &Survey,
    mut all: Vec<Identity>,
) -> Result<Vec<Identity>, IndexError> {
    all.retain(|one| holder(one).is_some());
    let first_ends: BTreeMap<_, _> = all.iter().rev().map(|it| (name(it), it.not_after)).collect();
    let names = Vec::from_iter(first_ends.keys().cloned());
    let lasts = reader.last_identities(&names, JUDGED_CERTIFICATES)?;
    let mut later = Vec::new();
    for (last, first_end) in lasts.into_values().zip(first_ends.values()) {
        let is_later = |it: &Identity| it.not_after > *first_end && holder(it).is_some();
        later.extend(last.into_iter().rev().filter(is_later));
    }
    let known: Vec<Known<'_>> = later.iter().map(Known::of).collect();
    let judgements = standing::judge(reader, (survey, &Record::default()), known.iter())?;
    // A valid certificate is unknown while the index may lack the config in force.
    let is_accepted = |standing| matches!(standing, Standing::Valid | Standing::Unknown);
    let trusted = later.iter().zip(judgements).filter(|(_, it)| is_accepted(it.standing));
    let last_ends: BTreeMap<_, _> = trusted.map(|(it, _)| (name(it), it.not_after)).collect();
    all.retain(|one| last_ends.get(&name(one)).is_none_or(|end| one.not_after >= *end));
    Ok(all)
}

fn name(identity: &Identity) -> Name {
    Name::new(&identity.signer.msp_id, &identity.signer.name)
}
