//! What a hostile company can try with its own keys, at the bounds of its record and beyond.

mod own;

use std::time::Duration;

use weft_config::edit::{self, EditError};
use weft_config::genesis::PolicyRule;
use weft_config::{Bundle, Endpoint};
use weft_model::channel_config::{self, Edit, seats, shared, succession};
use weft_msp::PrincipalRole;
use weft_protos::common::Config;
use weft_sim::Rng;

use self::own::{Field, MAX_ADDRESSES, OwnChange, Parties, Size};
use crate::company::Papers;
use crate::consortium::pick;

/// One act of the hostile company.
pub(crate) enum Misdeed {
    /// It sends the update to this config with its own signatures.
    Send(Config),
    /// It proposes this config, which nobody should sign.
    Propose(Config),
    /// Its nodes start, or stop.
    Run(bool),
}

/// A misdeed with its name; `None` if it does not fit the config any more.
pub(crate) fn draw(
    rng: &mut Rng,
    bundle: &Bundle,
    own: &Papers,
    victim: &Papers,
) -> (String, Option<Misdeed>) {
    match rng.range(0, 10) {
        0 | 1 => {
            let is_up = rng.range(0, 3) > 0;
            (format!("its nodes run: {is_up}"), Some(Misdeed::Run(is_up)))
        }
        2..=4 => {
            let (name, config) = proposal(rng, bundle, own, victim);
            (format!("proposes {name}"), config.map(Misdeed::Propose))
        }
        _ => {
            let (change, config) = own_change(rng, bundle, own, victim);
            (format!("sends {change:?}"), config.map(Misdeed::Send))
        }
    }
}

fn own_change(
    rng: &mut Rng,
    bundle: &Bundle,
    own: &Papers,
    victim: &Papers,
) -> (OwnChange, Option<Config>) {
    let change = OwnChange {
        field: pick(rng, &[Field::BOUNDED, Field::OTHERS].concat()),
        size: pick(rng, &Size::ALL),
        is_ordering: pick(rng, &[false, true]),
    };
    let theirs = &victim.manifest.orderers[0].endpoint;
    let host = pick(rng, &[theirs.host.as_str(), "nowhere.invalid"]);
    let ports = (theirs.port..).take(MAX_ADDRESSES);
    let addresses = Vec::from_iter(ports.map(|port| Endpoint::new(host, port)));
    let parties = Parties {
        own: [&own.member, &own.ordering],
        victim: [&victim.member, &victim.ordering],
        addresses: &addresses,
    };
    (change, change.apply(bundle, &parties))
}

fn proposal(
    rng: &mut Rng,
    bundle: &Bundle,
    own: &Papers,
    victim: &Papers,
) -> (&'static str, Option<Config>) {
    let edited = |change: &dyn Fn(&mut Config) -> Result<(), EditError>| {
        let mut config = bundle.config().clone();
        change(&mut config).ok().map(|()| config)
    };
    let id = &own.ordering.msp_id;
    let mut manifest = own.manifest.clone();
    let at = manifest.orderers[0].endpoint.clone();
    match rng.range(0, 8) {
        0 => ("a second seat", edited(&|it| seats::set_seats(it, id.as_str(), id, 2))),
        1 => {
            let rule = seats::tally(id, PrincipalRole::Member, 1);
            let name = seats::seats_policy(id.as_str());
            let reword = |it: &mut Config| edit::set_policy(it, "/Channel/Orderer", &name, &rule);
            ("its seat in other bytes", edited(&reword))
        }
        2 => {
            let padding = vec![b'\n'; pick(rng, &[1, 100_000])];
            let certificate = &mut manifest.orderers[0].tls_cert;
            *certificate = [&certificate[..], &padding].concat().into();
            let next = channel_config::apply(bundle, &manifest, &[Edit::ReplaceConsenter(at)]);
            ("its certificate in other bytes", next.ok())
        }
        3 => {
            manifest.orderers[0].endpoint = Endpoint::new("nowhere.invalid", 7050);
            ("a wrong address", succession::relocate(bundle, &manifest, |_| None).ok().flatten())
        }
        4 => {
            let theirs = Edit::RemoveConsenter(victim.manifest.orderers[0].endpoint.clone());
            ("to remove a consenter", channel_config::apply(bundle, &manifest, &[theirs]).ok())
        }
        5 => ("to remove a member", shared::remove(bundle, &victim.member.msp_id).ok()),
        6 => ("slow blocks", edited(&|it| edit::set_batch_timeout(it, Duration::from_secs(3600)))),
        _ => {
            let only = PolicyRule::parse(&format!("OR('{}.admin')", own.member.msp_id)).unwrap();
            let rule =
                |it: &mut Config| edit::set_policy(it, "/Channel/Application", "Admins", &only);
            ("to administer alone", edited(&rule))
        }
    }
}
