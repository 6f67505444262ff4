//! Signatures that a caller has collected by other means than the board.
//!
//! An update that an owner carries is an open proposal. So these are carried only while somebody
//! proposes their change: otherwise two owners would keep a withdrawn proposal open for each other.

use prost::Message as _;
use weft_config::Bundle;
use weft_model::sharing::Decision;
use weft_protos::board::Stance;
use weft_protos::common::ConfigUpdateEnvelope;
use weft_types::Timestamp;

use super::change::Change;
use super::docket::Docket;
use super::statements::{CONFIG_TOPIC, Statements};
use crate::signatures::SignedUpdate;

/// The decisions that pass on the signatures whose change is proposed.
pub fn to_carry(
    collected: &[SignedUpdate],
    bundle: &Bundle,
    statements: &Statements,
    now: Timestamp,
) -> Vec<Decision> {
    if collected.is_empty() {
        return Vec::new();
    }
    let mut open = Docket::read(bundle, statements.on(CONFIG_TOPIC), now).into_open();
    open.retain(|proposal| proposal.stances.values().any(|stance| *stance == Stance::Propose));
    let is_proposed = |signed: &&SignedUpdate| {
        let change = Change::of_update(bundle, &signed.update);
        change.is_some_and(|change| open.iter().any(|proposal| proposal.id() == change.id()))
    };
    let carry = |signed: &SignedUpdate| {
        let envelope = ConfigUpdateEnvelope {
            config_update: signed.update.clone(),
            signatures: signed.signatures.clone(),
        };
        Decision::Carry(envelope.encode_to_vec().into())
    };
    collected.iter().filter(is_proposed).map(carry).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use weft_config::edit;
    use weft_config::statement::Statement;
    use weft_protos::board::{self, Vote};
    use weft_testkit::Network;
    use weft_testkit::clock::NOW;

    use super::*;

    #[test]
    fn signatures_travel_only_while_somebody_proposes_their_change() {
        let network = Network::new(2, 1);
        let bundle = network.bundle("supply");
        let change_to = |seconds| {
            let mut config = bundle.config().clone();
            edit::set_batch_timeout(&mut config, Duration::from_secs(seconds)).unwrap();
            Change::to(&bundle, config).unwrap()
        };
        let change = change_to(17);
        let mut signed = SignedUpdate { update: change.update().clone(), signatures: Vec::new() };
        signed.sign(&network.orgs[1].admin).unwrap();
        let carried = |stance: Stance, change: &Change| {
            let steps = Some(change.steps().clone());
            let vote = Vote { stance: stance.into(), change: steps, ..Vote::default() };
            let body = board::Statement { votes: vec![vote], ..board::Statement::default() };
            let author = &network.orgs[0];
            let mut statements = Statements::default();
            statements.insert(Statement::sign(&author.msp_id, body, &author.admin).unwrap());
            to_carry(std::slice::from_ref(&signed), &bundle, &statements, NOW)
        };

        let decisions = carried(Stance::Propose, &change);
        let [Decision::Carry(file)] = decisions.as_slice() else { panic!("{decisions:?}") };
        assert_eq!(SignedUpdate::read(file).unwrap(), signed);
        for stance in [Stance::Carry, Stance::Approve, Stance::Reject] {
            assert!(carried(stance, &change).is_empty(), "{stance:?}");
        }
        assert!(carried(Stance::Propose, &change_to(18)).is_empty());
    }
}
