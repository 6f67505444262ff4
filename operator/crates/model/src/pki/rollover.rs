//! The roll-over of an organization's two CAs, by overlap.
//!
//! | Phase | The MSP has | Certificates come from | It ends when |
//! | --- | --- | --- | --- |
//! | Trusting | old and new | old | every channel and node has that MSP, and the overlap has passed |
//! | Reissuing | old and new | new | every node uses, and every channel pins, new certificates, and the overlap has passed |
//! | Retiring | new | new | every channel and node has that MSP |
//!
//! The [`Rollover`] is recorded before anything follows from it, and everything else is derived from
//! it: it may be interrupted anywhere. Nodes and users keep their keys, unless it follows a leak: then
//! every certificate of the new CAs is for [a new key](Rollover::has_leaked).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use weft_api::{CaSpec, RolloverSpec};
use weft_base::format::{Format, JsonError};
use weft_crypto::Certificate;
use weft_msp::folder::{FolderParts, NodeOus};
use weft_types::Timestamp;

use super::chain::{CaChain, CaFault};

/// How far a roll-over is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The new CAs become known.
    Trusting,
    /// They replace every certificate.
    Reissuing,
    /// The old CAs are dropped.
    Retiring,
    /// Nothing is left to do.
    Done,
}

impl std::fmt::Display for Phase {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Phase::Trusting => "adding the new CAs",
            Phase::Reissuing => "reissuing the certificates",
            Phase::Retiring => "removing the old CAs",
            Phase::Done => "the CAs are rolled over",
        })
    }
}

/// Where a CA is kept, and which one it must be.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaRef {
    /// Name of its Secret or folder.
    pub place: String,
    /// Hash of its certificate, hexadecimal.
    pub fingerprint: String,
}

/// The record of an organization's last roll-over. Pairs are the CA for identities, then that for TLS.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rollover {
    /// The generation of the new CAs.
    pub generation: u32,
    /// How far it is.
    pub phase: Phase,
    /// When that phase began, in seconds since 1970.
    pub since: i64,
    /// The CAs that go.
    pub old: [CaRef; 2],
    /// The CAs that come.
    pub new: [CaRef; 2],
    /// The generation of the last roll-over with new keys, which may be this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_keys_at: Option<u32>,
    /// The overlap of a roll-over with new keys, so that a reverted manifest does not prolong it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overlap: Option<String>,
}

impl Rollover {
    const FORMAT: Format = Format::new("the rollover record", 1);

    /// Reads a record that is stored on its own.
    ///
    /// # Errors
    /// [`JsonError`] for a damaged record, or a newer format.
    pub fn from_json(json: &[u8]) -> Result<Rollover, JsonError> {
        Self::FORMAT.read_json(json)
    }

    /// The stored form. Version 1 is not stated, so that an upgrade changes no object.
    pub fn to_json(&self) -> String {
        // Text and numbers always have a JSON form.
        serde_json::to_string(&Self::FORMAT.stamp_after_first(self)).unwrap_or_default()
    }

    /// The generation to begin now. One roll-over ends before the next begins, and none goes back.
    pub fn due(last: Option<&Rollover>, spec: &CaSpec) -> Option<u32> {
        let reached =
            last.map_or(Some(0), |last| (last.phase == Phase::Done).then_some(last.generation))?;
        Some(spec.rollover.as_ref()?.generation).filter(|wanted| *wanted > reached)
    }

    /// One that begins now.
    pub fn begin(generation: u32, old: [CaRef; 2], new: [CaRef; 2], now: Timestamp) -> Rollover {
        let since = now.seconds();
        Rollover {
            generation,
            phase: Phase::Trusting,
            since,
            old,
            new,
            new_keys_at: None,
            overlap: None,
        }
    }

    /// The same as the successor of `last`, with new keys if the spec asks for them.
    #[must_use]
    pub fn after(self, last: Option<&Rollover>, spec: &CaSpec) -> Rollover {
        let asked = spec.rollover.as_ref().filter(|rollover| rollover.new_keys);
        let earlier = last.and_then(|last| last.new_keys_at);
        let new_keys_at = asked.map(|_| self.generation).or(earlier);
        Rollover { new_keys_at, overlap: asked.map(|one| one.overlap.clone()), ..self }
    }

    /// Whether nodes and users get new keys in it.
    pub fn has_new_keys(&self) -> bool {
        self.new_keys_at == Some(self.generation)
    }

    /// The generation of the secrets that are no keys of the MSP, such as a CA server's. They are
    /// replaced whenever it rises, which is when the new CAs begin to issue.
    pub fn secrets_generation(last: Option<&Rollover>) -> u32 {
        let is_due = |last: &&Rollover| !last.has_new_keys() || last.phase != Phase::Trusting;
        last.filter(is_due).and_then(|last| last.new_keys_at).unwrap_or(0)
    }

    /// Whether a key may be from before a leak, so that the CA `issuing` must not certify it. `found` is
    /// the key's certificate, and `beside` the other CA of that use during a roll-over.
    ///
    /// This also holds after the roll-over, for a holder that was absent or comes back from a backup.
    pub fn has_leaked(
        &self,
        found: Option<&Certificate>,
        issuing: &Certificate,
        beside: Option<&Certificate>,
    ) -> bool {
        let is_from = |ca: &Certificate| found.is_some_and(|one| one.verify_signed_by(ca).is_ok());
        if self.new_keys_at.is_none() || is_from(issuing) {
            return false;
        }
        match self.phase {
            Phase::Reissuing | Phase::Retiring if self.has_new_keys() => true,
            _ => found.is_some() && !beside.is_some_and(is_from),
        }
    }

    /// The CAs that issue.
    pub fn issuing(&self) -> &[CaRef; 2] {
        if self.phase == Phase::Trusting { &self.old } else { &self.new }
    }

    /// The CAs that are trusted beside them, and a time at which they were valid: old ones that expire
    /// meanwhile must not stop their own replacement.
    pub fn beside(&self) -> Option<(&[CaRef; 2], Timestamp)> {
        let since = Timestamp::from_seconds(self.since);
        match self.phase {
            Phase::Trusting => Some((&self.new, since)),
            Phase::Reissuing => Some((&self.old, since)),
            Phase::Retiring | Phase::Done => None,
        }
    }

    /// Follows renewals of its CAs, each from a fingerprint to the next; whether there was any.
    pub fn follow(&mut self, renewals: &BTreeMap<String, String>) -> bool {
        let mut changed = false;
        for ca in self.old.iter_mut().chain(&mut self.new) {
            if let Some(renewed) = renewals.get(&ca.fingerprint) {
                ca.fingerprint.clone_from(renewed);
                changed = true;
            }
        }
        changed
    }

    /// The next phase, for when all channels and nodes have followed this one.
    ///
    /// # Errors
    /// What applications still have time for, in words.
    pub fn next(&self, spec: &CaSpec, now: Timestamp) -> Result<Rollover, String> {
        let asked = spec.rollover.as_ref().filter(|one| one.new_keys || self.overlap.is_none());
        let overlap = asked.map(|one| &one.overlap).or(self.overlap.as_ref());
        let overlap = overlap.cloned().unwrap_or_else(RolloverSpec::default_overlap);
        let overlap = weft_base::duration::parse(&overlap).map_err(|error| error.to_string())?;
        let until = Timestamp::from_seconds(self.since).saturating_add(overlap);
        let wait = |what| Err(format!("applications have until {until} to fetch {what}"));
        let phase = match self.phase {
            Phase::Trusting if now < until => return wait("the new roots"),
            Phase::Trusting => Phase::Reissuing,
            Phase::Reissuing if now < until => return wait("their new certificates"),
            Phase::Reissuing => Phase::Retiring,
            Phase::Retiring | Phase::Done => Phase::Done,
        };
        Ok(Rollover { phase, since: now.seconds(), ..self.clone() })
    }
}

/// Whether two CAs for identities can be in one MSP, where only those at the bottom may issue.
///
/// # Errors
/// [`CaFault::Nested`].
pub fn check_overlap(old: &CaChain, new: &CaChain) -> Result<(), CaFault> {
    for (upper, lower) in [(old.certificate(), new), (new.certificate(), old)] {
        if lower.iter().skip(1).any(|above| above.public_key() == upper.public_key()) {
            return Err(CaFault::Nested { subject: upper.subject_text().to_owned() });
        }
    }
    Ok(())
}

/// Whether the keys of the TLS CA `old` stop working when it leaves the MSP. TLS accepts any chain to a
/// root that it trusts, so after a leak the new CA needs another root.
///
/// # Errors
/// [`CaFault::SameRoot`], if the spec asks for new keys.
pub fn check_tls_root(old: &CaChain, new: &CaChain, spec: &CaSpec) -> Result<(), CaFault> {
    let has_new_keys = spec.rollover.as_ref().is_some_and(|rollover| rollover.new_keys);
    match has_new_keys && old.iter().any(|ca| ca.public_key() == new.root().public_key()) {
        true => Err(CaFault::SameRoot { subject: new.root().subject_text().to_owned() }),
        false => Ok(()),
    }
}

/// The MSP with the CAs of both, the same whichever of them issue. A role can be tied to one CA alone,
/// so it is tied to none.
pub fn overlapping(mut one: FolderParts, other: FolderParts) -> FolderParts {
    for (list, more) in [
        (&mut one.roots, other.roots),
        (&mut one.intermediates, other.intermediates),
        (&mut one.tls_roots, other.tls_roots),
        (&mut one.tls_intermediates, other.tls_intermediates),
    ] {
        list.extend(more);
        list.sort_by_key(|ca| (ca.not_before(), ca.fingerprint()));
        list.dedup();
    }
    FolderParts { node_ous: Some(NodeOus::customary("")), ..one }
}

#[cfg(test)]
mod tests {
    use weft_crypto::{CaProfile, Name, Validity};
    use weft_testkit::clock::NOW;
    use weft_testkit::org::{authority, key};

    use super::*;

    fn spec(generation: u32) -> CaSpec {
        CaSpec {
            rollover: Some(RolloverSpec {
                generation,
                overlap: "10s".into(),
                new_keys: false,
                identity_subject: None,
            }),
            ..CaSpec::default()
        }
    }

    #[test]
    fn a_record_is_read_back_and_a_newer_one_is_refused() {
        let pair = || [(); 2].map(|()| CaRef { place: "ca".into(), fingerprint: "00".into() });
        let record = Rollover::begin(2, pair(), pair(), NOW);
        assert_eq!(Rollover::from_json(record.to_json().as_bytes()).unwrap(), record);
        let newer = br#"{"version": 2, "writtenBy": "9.0.0", "phase": "Crossing"}"#;
        let refusal = Rollover::from_json(newer).unwrap_err().to_string();
        assert!(refusal.contains("use Weft 9.0.0"), "{refusal}");
    }

    #[test]
    fn the_phases_follow_each_other_after_the_overlap() {
        let at = Timestamp::from_seconds;
        let pair = |place: &str| {
            [(); 2].map(|()| CaRef { place: place.into(), fingerprint: String::new() })
        };
        let mut record = Rollover::begin(2, pair("old"), pair("new"), at(0));
        for (issuing, beside, ends) in
            [("old", Some("new"), 10), ("new", Some("old"), 20), ("new", None, 20)]
        {
            assert_eq!(record.issuing()[0].place, issuing);
            assert_eq!(record.beside().map(|(pair, _)| &*pair[0].place), beside);
            assert_eq!(record.next(&spec(2), at(ends - 1)).is_err(), beside.is_some());
            assert_eq!(Rollover::due(Some(&record), &spec(3)), None);
            record = record.next(&spec(2), at(ends)).unwrap();
        }
        assert_eq!(
            [1, 2, 3].map(|wanted| Rollover::due(Some(&record), &spec(wanted))),
            [None, None, Some(3)]
        );
    }

    #[test]
    fn a_reverted_manifest_does_not_prolong_a_replacement_of_keys() {
        let pair = || [(); 2].map(|()| CaRef { place: "ca".into(), fingerprint: "00".into() });
        let mut leak = spec(1);
        if let Some(rollover) = &mut leak.rollover {
            (rollover.new_keys, rollover.overlap) = (true, "0s".into());
        }
        let record = Rollover::begin(1, pair(), pair(), NOW).after(None, &leak);
        for reverted in [CaSpec::default(), spec(0)] {
            assert_eq!(record.next(&reverted, NOW).unwrap().phase, Phase::Reissuing);
        }
    }

    #[test]
    fn no_key_from_before_a_leak_is_certified_again() {
        let pair = || [(); 2].map(|()| CaRef { place: "ca".into(), fingerprint: "00".into() });
        let mut leak = spec(1);
        leak.rollover.iter_mut().for_each(|rollover| rollover.new_keys = true);
        let first = Rollover::begin(1, pair(), pair(), NOW).after(None, &leak);
        let second = Rollover::begin(2, pair(), pair(), NOW).after(Some(&first), &spec(2));
        let ordinary = Rollover::begin(1, pair(), pair(), NOW).after(None, &spec(1));
        // A root stands for a certificate of its own.
        let cas = ["0", "1", "2"].map(|name| authority(name).certificate().clone());
        // For the keys with a certificate of each generation, and for one without any.
        let leaked = |record: &Rollover, phase, issuing: usize, beside: Option<usize>| {
            let record = Rollover { phase, ..record.clone() };
            let found = [Some(&cas[0]), Some(&cas[1]), None];
            let beside = beside.map(|at| &cas[at]);
            let leaked = found.map(|found| record.has_leaked(found, &cas[issuing], beside));
            (leaked, Rollover::secrets_generation(Some(&record)))
        };
        assert_eq!(leaked(&ordinary, Phase::Reissuing, 1, Some(0)), ([false; 3], 0));
        assert_eq!(leaked(&first, Phase::Trusting, 0, Some(1)), ([false; 3], 0));
        assert_eq!(leaked(&first, Phase::Reissuing, 1, Some(0)), ([true, false, true], 1));
        assert_eq!(leaked(&first, Phase::Done, 1, None), ([true, false, false], 1));
        assert_eq!(leaked(&second, Phase::Reissuing, 2, Some(1)), ([true, false, false], 1));

        let root = authority("root");
        let below = |name| {
            let validity = Validity { not_before: NOW, not_after: root.certificate().not_after() };
            let profile = CaProfile { name: Name::common(name), validity, max_path_len: None };
            let ca = root.new_intermediate(key(), &profile).unwrap();
            let chain = [ca.certificate().pem(), root.certificate().pem()];
            CaChain::with_key(&chain[0], &chain[1], ca.key().clone(), NOW).unwrap()
        };
        check_tls_root(&below("old"), &below("new"), &spec(1)).unwrap();
        check_tls_root(&below("old"), &authority("new").into(), &leak).unwrap();
        check_tls_root(&below("old"), &below("new"), &leak).unwrap_err();
    }

    #[test]
    fn a_ca_below_the_old_one_would_end_all_identities_at_once() {
        let root = authority("root");
        let validity = Validity { not_before: NOW, not_after: root.certificate().not_after() };
        let profile = CaProfile { name: Name::common("below"), validity, max_path_len: None };
        let below = root.new_intermediate(key(), &profile).unwrap();
        let (own, above) = (below.certificate().pem(), root.certificate().pem());
        let below = CaChain::with_key(&own, &above, below.key().clone(), NOW).unwrap();
        check_overlap(&authority("other").into(), &below).unwrap();
        assert!(matches!(check_overlap(&root.into(), &below), Err(CaFault::Nested { .. })));
    }
}
