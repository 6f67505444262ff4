//! The record of the certificates that a group's CAs have issued, and whose access has ended.
//!
//! The caller keeps it beside the CAs, and takes three steps with it:
//!
//! 1. [`Register::note`] what each holder has, before anything is replaced or deleted, and again
//!    after certificates were issued.
//! 2. [`Register::settle`] it with the manifest, and store it before anything acts on it.
//! 3. Put its [`Register::revocations`] into the lists, and issue nothing to a user that is
//!    [`Register::barred`].
//!
//! Every decision follows from the record and the present manifest, never from the difference between
//! two manifests: no edit can be missed, and none is undone by an older manifest.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use weft_api::UserSpec;
use weft_base::Format;
use weft_base::format::JsonError;
use weft_crypto::{Certificate, Crl, LeafUsage};
use weft_types::Timestamp;

use super::revocation::{Cause, canonical, cause_in, serial_of};
use super::{Role, stated_attributes};

/// The user that every group has. It signs the revocations, so it gets new keys instead of a bar.
const ADMIN: &str = "admin";

/// Beyond this number the oldest expired certificates are forgotten: a Secret holds 1 MiB.
const MAX_ENTRIES: usize = 2500;

/// How many of a user's expired signing certificates are revoked with the valid ones. A restored
/// backup knows the user by one of them. With the default lifetimes they cover a year.
const EXPIRED_REVOKED: usize = 6;

/// The certificates of a group, in the order in which they became known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Register {
    certificates: Vec<Entry>,
}

/// One certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Entry {
    /// Its number, as `spec.ca.revoked` takes it.
    pub serial: String,
    /// The user; `None` for a node or a contract.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Its subject.
    pub subject: String,
    /// Its organizational units, with commas between them.
    role: String,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    attributes: BTreeMap<String, String>,
    kind: Kind,
    /// The key identifier of its CA, hexadecimal; empty if it names none.
    issuer: String,
    /// In seconds since 1970; `None` if only its number and its end are known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    not_before: Option<i64>,
    /// In seconds since 1970.
    not_after: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    revoked: Option<Cause>,
    /// Revoked on purpose, and no longer a reason to refuse its user a new one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    replaced: bool,
    /// Its CA is not in the MSP.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    untrusted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum Kind {
    Signing,
    Tls,
    Encryption,
    /// Known from [`Holding::REPLACED`] alone, so it may be one that signs.
    Unknown,
}

/// What the folder or Secret of a user, node or contract has.
#[derive(Clone, Debug, Default)]
pub struct Holding {
    /// The user; `None` for a node or a contract.
    pub user: Option<String>,
    /// Its certificates, the one that signs first.
    pub certificates: Vec<(LeafUsage, Certificate)>,
    /// The text of [`Holding::REPLACED`].
    pub replaced: Option<String>,
}

impl Holding {
    /// Where releases without a register kept a holder's earlier certificates. Each has a line: its
    /// serial number, and its end in seconds since 1970.
    pub const REPLACED: &str = "replaced.txt";

    fn earlier(&self) -> impl Iterator<Item = (String, i64)> {
        self.replaced.iter().flat_map(|text| text.lines()).filter_map(|line| {
            let (serial, end) = line.split_once(' ')?;
            Some((canonical(serial)?, end.parse().ok()?))
        })
    }
}

/// A user who was revoked on purpose, and gets no certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Barred {
    /// The user.
    pub user: String,
    /// A number that lifts the bar as the user's `replaces`.
    pub serial: String,
}

impl fmt::Display for Barred {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Barred { user, serial } = self;
        write!(
            f,
            "user {user} is revoked and gets no certificate: remove the user from spec.users, or \
             allow a new key with `replaces: \"{serial}\"`"
        )
    }
}

impl Register {
    /// Its name in the group's folder or Secret.
    pub const FILE: &str = "issued.json";

    const FORMAT: Format = Format::new("record of issued certificates", 1);

    /// Reads the stored form.
    ///
    /// # Errors
    /// [`JsonError`] for a damaged record, and for one of a newer release.
    pub fn from_json(json: &[u8]) -> Result<Register, JsonError> {
        Self::FORMAT.read_json(json)
    }

    /// The stored form.
    pub fn to_json(&self) -> String {
        // Text and numbers always have a JSON form.
        serde_json::to_string(&Self::FORMAT.stamp(self)).unwrap_or_default()
    }

    /// Adds the certificates of a holder that are new. `users` and `lists` are those of `group`.
    pub fn note(&mut self, holding: &Holding, group: &str, users: &[UserSpec], lists: &[Crl]) {
        let user = holding.user.as_deref();
        let spec = users.iter().find(|spec| Some(spec.name.as_str()) == user);
        let entry = |(usage, certificate): &(LeafUsage, Certificate)| {
            let mut entry = Entry::new(user, *usage, certificate, spec);
            entry.revoked = cause_in(lists, &entry.serial);
            if user.is_some_and(|user| certificate.subject_cn() != Some(&format!("{user}@{group}")))
            {
                // It was issued elsewhere, and stands for what the manifest says of its user now.
                entry.grant(spec?);
            }
            Some(entry)
        };
        let present: Vec<Entry> = holding.certificates.iter().filter_map(entry).collect();
        let Some(first) = present.first() else { return };
        let earlier = holding.earlier().map(|(serial, not_after)| {
            let revoked = cause_in(lists, &serial);
            // Those releases gave a revoked user a new key unasked.
            let replaced = revoked == Some(Cause::OnPurpose) && first.revoked.is_none();
            let not_before = None;
            let kind = Kind::Unknown;
            Entry { serial, not_before, not_after, revoked, replaced, kind, ..first.clone() }
        });
        for entry in earlier.chain(present.iter().cloned()) {
            if self.certificates.iter().all(|known| known.serial != entry.serial) {
                self.certificates.push(entry);
            }
        }
    }

    /// Takes over what these lists of the group's own CAs revoke. After a restore, those of a channel
    /// know more than the record.
    pub fn follow(&mut self, lists: &[Crl]) {
        for entry in &mut self.certificates {
            entry.revoked = entry.revoked.max(cause_in(lists, &entry.serial));
        }
    }

    /// Decides what is revoked, and whose bar is lifted. `named` is `spec.ca.revoked`, and `cas` are
    /// those of the MSP.
    pub fn settle<'a>(
        &mut self,
        users: &[UserSpec],
        named: &[String],
        cas: impl IntoIterator<Item = &'a Certificate>,
        now: Timestamp,
    ) {
        let named: Vec<String> = named.iter().filter_map(|serial| canonical(serial)).collect();
        let cas: Vec<String> =
            cas.into_iter().filter_map(Certificate::ski).map(hex::encode).collect();
        let spec_of = |name: &str| users.iter().find(|spec| spec.name == name);
        for entry in &mut self.certificates {
            let withdrawn = entry.user.as_deref().and_then(|user| match spec_of(user) {
                Some(spec) => Cause::of_edit(entry.is_admin(), &entry.attributes, spec),
                None => Some(Cause::UserRemoved),
            });
            let on_purpose = named.contains(&entry.serial).then_some(Cause::OnPurpose);
            entry.revoked = entry.revoked.max(withdrawn).max(on_purpose);
            entry.untrusted = !entry.issuer.is_empty() && !cas.contains(&entry.issuer);
        }
        let barring = self.certificates.iter().filter(|entry| entry.bars());
        let mut revoked: Vec<String> = barring.filter_map(|entry| entry.user.clone()).collect();
        revoked.dedup();
        for user in revoked {
            let replaces = spec_of(&user).and_then(|spec| spec.replaces.as_deref());
            self.revoke_all(&user, replaces);
        }
        self.forget_expired(now);
    }

    /// A revocation on purpose is one of the person.
    fn revoke_all(&mut self, user: &str, replaces: Option<&str>) {
        let is_users = |entry: &&mut Entry| entry.user.as_deref() == Some(user);
        for entry in self.certificates.iter_mut().filter(is_users) {
            entry.revoked = Some(Cause::OnPurpose);
        }
        if user == ADMIN || replaces.is_some_and(|serial| self.lifts_bar(user, serial)) {
            self.certificates.iter_mut().filter(is_users).for_each(|entry| entry.replaced = true);
        }
    }

    fn forget_expired(&mut self, now: Timestamp) {
        let mut surplus = self.certificates.len().saturating_sub(MAX_ENTRIES);
        self.certificates.retain(|entry| {
            let goes = surplus > 0 && entry.has_expired(now) && !entry.bars();
            surplus -= usize::from(goes);
            !goes
        });
    }

    /// What the revocation lists have to contain. Expired certificates are refused anyway, so only
    /// the newest of them are listed: by those a folder, a Secret or a backup may still know the user.
    pub fn revocations(&self, now: Timestamp) -> Vec<(String, Cause)> {
        let mut expired = BTreeMap::new();
        let mut listed = Vec::new();
        for entry in self.certificates.iter().rev() {
            let Some(cause) = entry.revoked else { continue };
            let holder = entry.user.as_ref().unwrap_or(&entry.subject);
            let count = expired.entry((holder, entry.kind)).or_insert(0);
            *count += usize::from(entry.has_expired(now));
            if !entry.has_expired(now) || *count <= if entry.signs() { EXPIRED_REVOKED } else { 1 }
            {
                listed.push((entry.serial.clone(), cause));
            }
        }
        listed
    }

    /// Whether the user was revoked on purpose, and nothing has replaced that.
    pub fn barred(&self, user: &str) -> Option<Barred> {
        let barring = || self.of(user).filter(|entry| entry.bars());
        let newest = barring().rfind(|entry| entry.signs()).or_else(|| barring().next_back())?;
        Some(Barred { user: user.to_owned(), serial: newest.serial.clone() })
    }

    /// Whether this number, as the user's `replaces`, is one of the present revocation. That of an
    /// earlier revocation lifts no later one.
    pub fn lifts_bar(&self, user: &str, serial: &str) -> bool {
        let serial = canonical(serial);
        self.of(user).any(|entry| entry.bars() && Some(&entry.serial) == serial.as_ref())
    }

    /// Whether the record has this certificate as revoked.
    pub fn has_revoked(&self, certificate: &Certificate) -> bool {
        let serial = canonical(&serial_of(certificate));
        let mut revoked = self.certificates.iter().filter(|entry| entry.revoked.is_some());
        revoked.any(|entry| Some(&entry.serial) == serial.as_ref())
    }

    /// Whether a number belongs to this certificate, or to another one with its subject.
    pub fn is_like(&self, serial: &str, certificate: &Certificate) -> bool {
        let serial = canonical(serial);
        let mut alike =
            self.certificates.iter().filter(|it| it.subject == certificate.subject_text());
        serial == canonical(&serial_of(certificate))
            || alike.any(|entry| Some(&entry.serial) == serial.as_ref())
    }

    /// The numbers by which a manifest revokes a user: the newest, and all that have not expired.
    pub fn serials_of(&self, user: &str, now: Timestamp) -> Vec<String> {
        let newest = self.of(user).rfind(|entry| entry.signs());
        let is_open = |entry: &&Entry| !entry.replaced && !entry.has_expired(now);
        let all = self.of(user).filter(|entry| is_open(entry) || Some(*entry) == newest);
        all.map(|entry| entry.serial.clone()).collect()
    }

    /// The certificates with which users can sign now, the newest first.
    pub fn acting(&self, now: Timestamp) -> impl Iterator<Item = &Entry> {
        self.certificates.iter().rev().filter(move |entry| {
            let is_accepted = entry.revoked.is_none() && !entry.untrusted;
            entry.user.is_some() && entry.signs() && is_accepted && !entry.has_expired(now)
        })
    }

    /// All certificates, in the order in which they became known.
    pub fn entries(&self) -> &[Entry] {
        &self.certificates
    }

    fn of(&self, user: &str) -> impl DoubleEndedIterator<Item = &Entry> {
        self.certificates.iter().filter(move |entry| entry.user.as_deref() == Some(user))
    }
}

impl Entry {
    fn new(
        user: Option<&str>,
        usage: LeafUsage,
        certificate: &Certificate,
        spec: Option<&UserSpec>,
    ) -> Entry {
        let serial = serial_of(certificate);
        let is_named = |name: &str| spec.is_some_and(|spec| spec.attributes.contains_key(name));
        Entry {
            serial: canonical(&serial).unwrap_or(serial),
            user: user.map(str::to_owned),
            subject: certificate.subject_text().to_owned(),
            role: certificate.subject_ous().join(","),
            attributes: stated_attributes(certificate, is_named),
            kind: match usage {
                LeafUsage::Identity => Kind::Signing,
                LeafUsage::Tls => Kind::Tls,
                LeafUsage::Encryption => Kind::Encryption,
            },
            issuer: certificate.aki().map(hex::encode).unwrap_or_default(),
            not_before: Some(certificate.not_before().seconds()),
            not_after: certificate.not_after().seconds(),
            revoked: None,
            replaced: false,
            untrusted: false,
        }
    }

    /// When it becomes valid, unless an earlier release has recorded only its number.
    pub fn not_before(&self) -> Option<Timestamp> {
        self.not_before.map(Timestamp::from_seconds)
    }

    /// When it expires.
    pub fn not_after(&self) -> Timestamp {
        Timestamp::from_seconds(self.not_after)
    }

    /// Its organizational units, unless an earlier release has recorded only its number.
    pub fn known_role(&self) -> Option<&str> {
        (self.kind != Kind::Unknown).then_some(&self.role)
    }

    /// The common name in its subject.
    pub fn name(&self) -> &str {
        let mut parts = self.subject.split(", ");
        parts.find_map(|part| part.strip_prefix("CN=")).unwrap_or(&self.subject)
    }

    /// The attributes that it states.
    pub fn attributes(&self) -> &BTreeMap<String, String> {
        &self.attributes
    }

    /// Why it is revoked, if it is.
    pub fn revoked(&self) -> Option<Cause> {
        self.revoked
    }

    /// Whether its CA is in the MSP.
    pub fn is_trusted(&self) -> bool {
        !self.untrusted
    }

    fn grant(&mut self, spec: &UserSpec) {
        Role::from(spec.role).unit().clone_into(&mut self.role);
        self.attributes = if self.signs() { spec.attributes.clone() } else { BTreeMap::new() };
    }

    fn is_admin(&self) -> bool {
        self.role.split(',').any(|unit| unit == Role::Admin.unit())
    }

    /// Whether it may be one that signs.
    pub fn signs(&self) -> bool {
        matches!(self.kind, Kind::Signing | Kind::Unknown)
    }

    fn has_expired(&self, now: Timestamp) -> bool {
        self.not_after < now.seconds()
    }

    fn bars(&self) -> bool {
        self.user.is_some() && self.revoked == Some(Cause::OnPurpose) && !self.replaced
    }
}

#[cfg(test)]
#[path = "register_tests.rs"]
mod tests;
