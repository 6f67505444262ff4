use std::collections::BTreeSet;
use std::sync::LazyLock;

use weft_msp::Authenticated;
use weft_testkit::Org;

use super::*;

const EXPIRY: Duration = Duration::from_secs(25);

/// One identity for each of two organizations: the table does not look into them.
static IDENTITIES: LazyLock<Vec<Authenticated>> = LazyLock::new(|| {
    let of = |name| {
        let org = Org::new(name);
        org.peer.authenticated()
    };
    vec![of("Org1MSP"), of("Org2MSP")]
});

fn member(org: usize, number: u8, address: &str) -> Member {
    Member {
        id: PkiId([number; 32]),
        identity: IDENTITIES[org - 1].clone(),
        endpoint: address.to_owned(),
        alive: Envelope::default(),
        is_self: false,
    }
}

fn at(sequence: u64) -> Time {
    Time { started: 1, sequence }
}

struct Fixture {
    table: Table,
    now: Instant,
}

impl Fixture {
    fn new(capacity: usize) -> Self {
        Self { table: Table::new(capacity, EXPIRY), now: Instant::now() }
    }

    fn alive(&mut self, member: Member, sequence: u64, source: Source) -> bool {
        self.table.alive(member, at(sequence), source, self.now)
    }

    fn wait(&mut self, expiries: u32) -> bool {
        self.now += EXPIRY * expiries + Duration::from_secs(1);
        self.table.expire(self.now)
    }

    fn ids(&self) -> Vec<u8> {
        self.table.members().map(|member| member.id.0[0]).collect()
    }

    fn probes(&mut self) -> BTreeSet<String> {
        let probes = self.table.probes(self.now, |_| Some(()));
        probes.into_keys().map(|address| address.endpoint).collect()
    }
}

#[test]
fn relayed_messages_make_no_member_without_a_proof() {
    let mut all = Fixture::new(10);
    assert!(!all.alive(member(1, 7, "p:1"), 5, Source::Relayed));
    assert!(all.ids().is_empty());
    assert_eq!(all.probes(), ["p:1".to_owned()].into());
    assert!(all.probes().is_empty(), "not again at once");
    // Another peer answers there, or this one elsewhere.
    assert!(!all.table.confirm(PkiId([8; 32]), "p:1", all.now));
    assert!(!all.table.confirm(PkiId([7; 32]), "p:2", all.now));
    assert!(all.table.confirm(PkiId([7; 32]), "p:1", all.now));
    assert_eq!(all.ids(), [7]);
    assert!(all.alive(member(2, 9, "q:1"), 1, Source::Own));
    assert_eq!(all.ids(), [7, 9]);
}

#[test]
fn no_message_brings_back_a_peer_that_is_gone() {
    let mut all = Fixture::new(10);
    all.alive(member(1, 7, "p:1"), 5, Source::Own);
    assert!(all.wait(1));
    // Earlier messages, and some that this peer has not seen.
    for sequence in [5, 3, 6, 100] {
        assert!(!all.alive(member(1, 7, "p:1"), sequence, Source::Relayed));
        all.wait(0);
        assert!(all.ids().is_empty());
    }
    // It returns, with a message that was relayed before.
    assert!(all.alive(member(1, 7, "p:1"), 100, Source::Own));
}

#[test]
fn relayed_messages_keep_a_member_for_a_limited_time() {
    let mut all = Fixture::new(10);
    all.alive(member(1, 7, "p:1"), 0, Source::Own);
    let mut sequence = 0;
    while all.ids() == [7] {
        sequence += 1;
        all.alive(member(1, 7, "p:1"), sequence, Source::Relayed);
        all.wait(0);
        all.now += EXPIRY / 2;
        assert!(sequence < 100, "it is kept for ever");
    }
    assert!(sequence > 5);
    // A peer that answers probes stays.
    all.alive(member(1, 8, "p:2"), 0, Source::Own);
    for sequence in 1..100 {
        all.alive(member(1, 8, "p:2"), sequence, Source::Relayed);
        all.wait(0);
        all.now += EXPIRY / 2;
        for address in all.probes() {
            all.table.confirm(PkiId([8; 32]), &address, all.now);
        }
        assert!(all.ids().contains(&8));
    }
}

#[test]
fn an_address_belongs_to_the_peer_that_answers_there() {
    let mut all = Fixture::new(10);
    all.alive(member(1, 7, "p:1"), 5, Source::Own);
    // Older than the member there.
    assert!(!all.alive(member(1, 8, "p:1"), 4, Source::Own));
    assert!(!all.table.confirm(PkiId([8; 32]), "p:1", all.now));
    // Newer, as after a renewal.
    assert!(!all.alive(member(1, 9, "p:1"), 6, Source::Own));
    assert_eq!(all.ids(), [7]);
    assert!(all.table.confirm(PkiId([9; 32]), "p:1", all.now));
    assert_eq!(all.ids(), [9]);
    // At the same address, of another organization.
    assert!(all.alive(member(2, 1, "p:1"), 1, Source::Own));
    assert_eq!(all.ids(), [1, 9]);
}

#[test]
fn a_member_that_moves_is_probed_first() {
    let mut all = Fixture::new(10);
    all.alive(member(1, 7, "p:1"), 5, Source::Own);
    assert!(!all.alive(member(1, 7, "p:2"), 6, Source::Relayed));
    let address = |all: &Fixture| all.table.members().next().unwrap().endpoint.clone();
    assert_eq!(address(&all), "p:1");
    assert!(all.table.confirm(PkiId([7; 32]), "p:2", all.now));
    assert_eq!(address(&all), "p:2");
    assert!(all.alive(member(1, 7, "p:3"), 7, Source::Own));
    assert_eq!(address(&all), "p:3");
}

#[test]
fn one_organization_fills_neither_table() {
    for source in [Source::Own, Source::Relayed] {
        let mut all = Fixture::new(20);
        for number in 0..100 {
            all.alive(member(1, number, &format!("p:{number}")), 1, source);
        }
        all.alive(member(2, 200, "q:1"), 1, source);
        let addresses: Vec<_> = all.table.addresses().collect();
        assert_eq!(addresses.len(), 17, "{source:?}");
        assert!(addresses.iter().any(|address| address.endpoint == "q:1"));
    }
    // A peer with a renewed certificate keeps its slot when others have taken all free ones.
    let mut all = Fixture::new(20);
    for number in 0..100 {
        all.alive(member(1, number, &format!("p:{number}")), 1, Source::Own);
        all.alive(member(2, 100 + number, &format!("q:{number}")), 1, Source::Own);
    }
    let before = all.ids().len();
    all.alive(member(1, 250, "p:0"), 2, Source::Relayed);
    assert!(all.table.confirm(PkiId([250; 32]), "p:0", all.now));
    assert_eq!(all.ids().len(), before);
}
