//! What differs between two versions of a channel's config. Pure.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use prost::Message as _;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::Value;
use weft_config::inspect::GroupView;
use weft_config::{Bundle, keys};
use weft_crypto::Certificate;
use weft_model::membership::fingerprint;
use weft_protos::common::ConfigGroup;
use weft_protos::msp::{FabricMspConfig, FabricOuIdentifier, MspConfig};

use super::issued::Record;
use super::revocations::{Entry, Revocations, name_of};
use super::standing::Holder;

/// The bytes of a hash that are shown.
const SHOWN_HASH_BYTES: usize = 8;

/// One thing that was added, removed or changed.
#[derive(Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub(crate) struct Difference {
    /// Where it is, such as `/Channel/Orderer/BatchSize.maxMessageCount`.
    pub path: String,
    /// What it was; `null` if it was added.
    pub before: Option<String>,
    /// What it is; `null` if it was removed.
    pub after: Option<String>,
    /// The certificate that is revoked, or, if `after` is `null`, that is so no longer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revoked: Option<RevokedCertificate>,
}

/// A certificate on a revocation list.
#[derive(Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RevokedCertificate {
    /// Its serial number, hexadecimal.
    pub serial: String,
    /// Its organization.
    pub msp_id: String,
    /// The CA that issued it; for an unknown certificate, each CA that lists the number.
    pub issuer: String,
    /// Its common name. A list has none, so it is absent unless the ledger or the record of issued
    /// certificates has the certificate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The id of its identity in the index.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub identity: Option<String>,
}

/// An earlier config and a later one.
pub(super) struct Change {
    bundles: [Bundle; 2],
    trees: [GroupView; 2],
    revoked: Vec<Entry>,
    lifted: Vec<Entry>,
}

/// A group as it is shown, and as it is stored.
type Group<'a> = (&'a GroupView, &'a ConfigGroup);

struct Differences<'a> {
    change: &'a Change,
    /// Identities with their ids.
    known: &'a [(String, Holder)],
    record: &'a Record,
    found: Vec<Difference>,
}

impl Change {
    pub(super) fn new(bundles: [Bundle; 2], trees: [GroupView; 2]) -> Self {
        let [before, after] = bundles.each_ref().map(Revocations::of);
        let mut lifted = before.beyond(&after);
        // A list that leaves with its CA makes nobody valid again.
        lifted.retain(|entry| entry.has_issuer_in(&bundles[1]));
        Self { revoked: after.beyond(&before), lifted, bundles, trees }
    }

    /// The serial numbers that it revokes, or revokes no longer.
    pub(super) fn serials(&self) -> Vec<String> {
        self.revoked.iter().chain(&self.lifted).map(|entry| hex::encode(&entry.serial)).collect()
    }

    /// `known` and `record` give names to serial numbers.
    pub(super) fn differences(
        &self,
        known: &[(String, Holder)],
        record: &Record,
    ) -> Vec<Difference> {
        let mut all = Differences { change: self, known, record, found: Vec::new() };
        if let [Some(before), Some(after)] =
            self.bundles.each_ref().map(|bundle| bundle.config().channel_group.as_ref())
        {
            all.of_group("/Channel", (&self.trees[0], before), (&self.trees[1], after));
        }
        all.found
    }

    /// The name of a revoked CA or administrator, which only a config has.
    fn name_in_configs(&self, entry: &Entry) -> Option<String> {
        let msps = self.bundles.iter().filter_map(|bundle| bundle.msps().get(&entry.msp_id));
        let mut all = msps.flat_map(|msp| msp.cas().chain(msp.admins()));
        all.find(|certificate| entry.names(certificate)).map(name_of)
    }
}

/// A group that is added or removed. An organization is told from another of its name by its fingerprint.
fn named(name: &str, group: &ConfigGroup) -> String {
    match group.values.get(keys::MSP).and_then(|msp| definition(&msp.value)) {
        Some(msp) => format!("{name} (fingerprint {})", fingerprint(&msp)),
        None => name.to_owned(),
    }
}

impl Differences<'_> {
    fn note(&mut self, path: String, before: Option<String>, after: Option<String>) {
        if before != after {
            self.found.push(Difference { path, before, after, revoked: None });
        }
    }

    fn of_group(&mut self, path: &str, (before, old): Group<'_>, (after, new): Group<'_>) {
        self.of_guard(path, &before.mod_policy, &after.mod_policy);
        for (name, [before, after]) in paired(&before.groups, &after.groups) {
            let path = format!("{path}/{name}");
            match (before.zip(old.groups.get(name)), after.zip(new.groups.get(name))) {
                (Some(before), Some(after)) => self.of_group(&path, before, after),
                _ => {
                    let [before, after] = [old, new].map(|parent| parent.groups.get(name));
                    self.note(
                        path,
                        before.map(|it| named(name, it)),
                        after.map(|it| named(name, it)),
                    );
                }
            }
        }
        for (name, [before, after]) in paired(&before.values, &after.values) {
            let path = format!("{path}/{name}");
            let count = self.found.len();
            self.of_value(&path, before.map(|one| &one.value), after.map(|one| &one.value));
            if let Some((old, new)) = old.values.get(name).zip(new.values.get(name)) {
                if name == keys::MSP {
                    self.of_msp(&path, &old.value, &new.value);
                }
                self.of_rest(&path, count, &old.value, &new.value);
                self.of_guard(&path, &old.mod_policy, &new.mod_policy);
            }
        }
        for (name, [before, after]) in paired(&before.policies, &after.policies) {
            let path = format!("{path}/{name}");
            let count = self.found.len();
            let [before, after] = [before, after].map(|view| view.map(|one| one.rule.clone()));
            self.note(path.clone(), before, after);
            if let Some((old, new)) = old.policies.get(name).zip(new.policies.get(name)) {
                let rules = [old, new].map(|one| one.policy.clone().unwrap_or_default().value);
                self.of_rest(&path, count, &rules[0], &rules[1]);
                self.of_guard(&path, &old.mod_policy, &new.mod_policy);
            }
        }
    }

    /// What the view leaves out of an MSP.
    fn of_msp(&mut self, path: &str, before: &Bytes, after: &Bytes) {
        let Some((before, after)) = definition(before).zip(definition(after)) else { return };
        let [old, new] = [&before, &after].map(unshown);
        for (name, [old, new]) in paired(&old, &new) {
            self.note(format!("{path}.{name}"), old.cloned(), new.cloned());
        }
        let change = self.change;
        for (entries, is_revoked) in [(&change.revoked, true), (&change.lifted, false)] {
            // Some tools put each serial number on the lists of all of an organization's CAs.
            let mut by_serial = BTreeMap::<&[u8], Vec<&Entry>>::new();
            for entry in entries.iter().filter(|entry| entry.msp_id == after.name) {
                by_serial.entry(&entry.serial).or_default().push(entry);
            }
            for same in by_serial.values() {
                for revoked in self.certificates(same) {
                    self.of_revocation(path, revoked, is_revoked);
                }
            }
        }
    }

    /// The known certificates with one serial number, or else the number alone.
    fn certificates(&self, same: &[&Entry]) -> Vec<RevokedCertificate> {
        let unnamed = |entry: &Entry, issuer: String| RevokedCertificate {
            serial: hex::encode(&entry.serial),
            msp_id: entry.msp_id.clone(),
            issuer,
            name: None,
            identity: None,
        };
        let named = |entry: &&Entry| {
            let known = self.known.iter().find(|(_, holder)| {
                holder.msp_id == entry.msp_id && entry.names(&holder.certificate)
            });
            let name = known.map(|(_, holder)| name_of(&holder.certificate));
            Some(RevokedCertificate {
                name: Some(name.or_else(|| self.change.name_in_configs(entry))?),
                identity: known.map(|(id, _)| id.clone()),
                ..unnamed(entry, name_of(&entry.issuer))
            })
        };
        let mut found: Vec<_> = same.iter().filter_map(named).collect();
        if found.is_empty() {
            let issuers: Vec<_> = same.iter().map(|entry| name_of(&entry.issuer)).collect();
            let mut revoked = same.first().map(|entry| unnamed(entry, issuers.join(" / ")));
            if let Some(RevokedCertificate { msp_id, serial, name, .. }) = &mut revoked {
                *name = self.record.find(msp_id, serial).map(|entry| entry.name().to_owned());
            }
            found.extend(revoked);
        }
        found
    }

    fn of_revocation(&mut self, path: &str, revoked: RevokedCertificate, is_revoked: bool) {
        let RevokedCertificate { serial, issuer, name, .. } = &revoked;
        let text = match name {
            Some(name) => format!("{name} (serial {serial})"),
            None => format!("serial {serial} of {issuer}"),
        };
        let (before, after) = if is_revoked { (None, Some(text)) } else { (Some(text), None) };
        let path = format!("{path}.revoked");
        self.found.push(Difference { path, before, after, revoked: Some(revoked) });
    }

    /// Bytes that differ are a difference, also if nothing was found after the first `count`: the
    /// view lacks some fields, the order of lists, and the dates of revocation lists.
    fn of_rest(&mut self, path: &str, count: usize, before: &[u8], after: &[u8]) {
        if self.found.len() == count {
            self.note(format!("{path} (bytes)"), Some(hash(before)), Some(hash(after)));
        }
    }

    fn of_guard(&mut self, path: &str, before: &str, after: &str) {
        self.note(format!("{path} (mod_policy)"), Some(before.to_owned()), Some(after.to_owned()));
    }

    fn of_value(&mut self, path: &str, before: Option<&Value>, after: Option<&Value>) {
        match (before, after) {
            (Some(Value::Object(before)), Some(Value::Object(after))) => {
                for name in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
                    self.of_value(&format!("{path}.{name}"), before.get(name), after.get(name));
                }
            }
            (Some(Value::Array(before)), Some(Value::Array(after))) => {
                for gone in before.iter().filter(|item| !after.contains(item)) {
                    self.note(path.to_owned(), Some(in_brief(gone)), None);
                }
                for new in after.iter().filter(|item| !before.contains(item)) {
                    self.note(path.to_owned(), None, Some(in_brief(new)));
                }
            }
            _ => self.note(path.to_owned(), before.map(in_brief), after.map(in_brief)),
        }
    }
}

fn definition(value: &Bytes) -> Option<FabricMspConfig> {
    let config = MspConfig::decode(value.clone()).ok().filter(|config| config.r#type == 0)?;
    FabricMspConfig::decode(config.config).ok()
}

/// The CAs to which an MSP ties its organizational units, by their paths.
fn unshown(msp: &FabricMspConfig) -> BTreeMap<String, String> {
    let roles = msp.fabric_node_ous.iter().flat_map(|units| {
        [
            ("client", &units.client_ou_identifier),
            ("peer", &units.peer_ou_identifier),
            ("admin", &units.admin_ou_identifier),
            ("orderer", &units.orderer_ou_identifier),
        ]
    });
    let roles = roles.filter_map(|(role, unit)| Some((format!("nodeOus.{role}"), unit.as_ref()?)));
    let units = msp
        .organizational_unit_identifiers
        .iter()
        .map(|unit| (format!("organizationalUnits.{}", unit.organizational_unit_identifier), unit));
    let mut all = BTreeMap::<String, Vec<String>>::new();
    for (path, FabricOuIdentifier { certificate, .. }) in roles.chain(units) {
        if let Ok(ca) = Certificate::from_channel_pem(certificate) {
            let text = format!("{} ({})", name_of(&ca), hash(ca.der()));
            all.entry(format!("{path}.certificate")).or_default().push(text);
        }
    }
    all.into_iter().map(|(path, cas)| (path, cas.join(", "))).collect()
}

fn hash(bytes: &[u8]) -> String {
    format!("SHA-256 {}…", hex::encode(&weft_crypto::sha256(bytes)[..SHOWN_HASH_BYTES]))
}

fn paired<'a, T>(
    before: &'a BTreeMap<String, T>,
    after: &'a BTreeMap<String, T>,
) -> impl Iterator<Item = (&'a String, [Option<&'a T>; 2])> {
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    names.into_iter().map(|name| (name, [before.get(name), after.get(name)]))
}

/// A value as text, without the punctuation of JSON.
fn in_brief(value: &Value) -> String {
    let nested = |value: &Value| match value {
        Value::Object(_) | Value::Array(_) => format!("({})", in_brief(value)),
        _ => in_brief(value),
    };
    let parts: Vec<String> = match value {
        Value::String(text) => return text.clone(),
        Value::Array(items) => items.iter().map(nested).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, field)| format!("{name} {}", nested(field))).collect()
        }
        other => return other.to_string(),
    };
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use weft_config::inspect;
    use weft_msp::NodeRole;
    use weft_testkit::Network;

    use super::super::standing::tests::version;
    use super::*;

    fn between(before: &Network, after: &Network, known: &[(String, Holder)]) -> Vec<Difference> {
        let bundles = [before, after].map(|network| version(network, 0).1);
        let tree = |one: &Bundle| inspect::view(one.channel_id(), one.config()).channel.unwrap();
        let trees = bundles.each_ref().map(tree);
        Change::new(bundles, trees).differences(known, &Record::default())
    }

    #[test]
    fn each_revoked_serial_is_a_difference_although_the_lists_are_as_many() {
        let mut before = Network::new(1, 1);
        let [ann, ben] = ["ann", "ben"]
            .map(|name| before.org(1).identity(name, NodeRole::Client).certificate().clone());
        before.orgs[0].revoke(std::slice::from_ref(&ann));
        let mut after = before.clone();
        after.orgs[0].revoke(std::slice::from_ref(&ben));
        let holder = Holder { msp_id: "Org1MSP".to_owned(), certificate: ben, is_identity: true };
        let [revoked, lifted] = &between(&before, &after, &[("1f".to_owned(), holder)])[..] else {
            panic!("not two differences");
        };
        assert!(revoked.after.as_ref().unwrap().starts_with("ben (serial "));
        assert_eq!(revoked.revoked.as_ref().unwrap().identity.as_deref(), Some("1f"));
        assert_eq!(lifted.after, None);
        assert_eq!(lifted.revoked.as_ref().unwrap().serial, hex::encode(ann.serial()));
    }

    #[test]
    fn an_added_organization_has_its_fingerprint() {
        let after = Network::new(2, 1);
        let mut before = after.clone();
        before.orgs.pop();
        let added = between(&before, &after, &[]).into_iter().find_map(|one| one.after).unwrap();
        assert!(added.starts_with("Org2MSP (fingerprint "), "{added}");
    }

    #[test]
    fn a_change_that_the_view_hides_is_a_difference() {
        let mut before = Network::new(1, 1);
        before.orgs[0].revoke(&[]);
        let mut after = before.clone();
        assert_eq!(between(&before, &after, &[]), []);
        after.orgs[0].revoke(&[]);
        let paths: Vec<_> = between(&before, &after, &[]).into_iter().map(|one| one.path).collect();
        assert_eq!(paths, ["/Channel/Application/Org1MSP/MSP (bytes)"]);
    }
}
