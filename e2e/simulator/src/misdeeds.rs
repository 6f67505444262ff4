//! What a hostile company can try with its own keys, at the bounds of its record and beyond.

use std::time::Duration;

use weft_config::company::{OWNER_POLICY, bounds};
use weft_config::edit::{self, EditError};
use weft_config::genesis::PolicyRule;
use weft_config::{AnchorPeer, Bundle, Endpoint};
use weft_model::channel_config::{self, Edit, seats, shared, succession};
use weft_msp::PrincipalRole;
use weft_protos::common::Config;
use weft_protos::msp::FabricMspConfig;
use weft_sim::Rng;
use weft_testkit::Org;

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
            let mut config = bundle.config().clone();
            let (name, edited) = own_change(rng, bundle, &mut config, own, victim);
            (format!("sends {name}"), edited.ok().map(|()| Misdeed::Send(config)))
        }
    }
}

/// None, one, the bound, or more.
fn around(rng: &mut Rng, bound: usize) -> usize {
    pick(rng, &[0, 1, bound - 1, bound, bound + 1, 7 * bound])
}

fn own_change(
    rng: &mut Rng,
    bundle: &Bundle,
    config: &mut Config,
    own: &Papers,
    victim: &Papers,
) -> (String, Result<(), EditError>) {
    let (org, section) = pick(rng, &[(&own.member, "Application"), (&own.ordering, "Orderer")]);
    let id = &org.msp_id;
    let group = format!("/Channel/{section}/{id}");
    let count = around(rng, bounds::MAX_ENTRIES);
    let theirs = victim.manifest.orderers[0].endpoint.clone();
    let host = pick(rng, &[theirs.host.as_str(), "nowhere.invalid"]).to_owned();
    let ports = (0..count).map(|offset| theirs.port + offset as u16);
    match rng.range(0, 7) {
        0 => {
            let peers = ports.map(|port| AnchorPeer { host: host.clone(), port: port.into() });
            let set =
                edit::set_anchor_peers(config, own.member.msp_id.as_str(), &Vec::from_iter(peers));
            (format!("{count} anchor peers at {host}"), set)
        }
        1 => {
            let endpoints = Vec::from_iter(ports.map(|port| Endpoint::new(host.clone(), port)));
            let set = edit::set_endpoints(config, own.ordering.msp_id.as_str(), &endpoints);
            (format!("{count} orderers at {host}"), set)
        }
        2 => {
            let name = pick(rng, &["Readers", "Admins", "BlockValidation", OWNER_POLICY, "Other"]);
            let rule = seats::tally(&victim.member.msp_id, PrincipalRole::Admin, count.min(1));
            (format!("the policy {group}/{name}"), edit::set_policy(config, &group, name, &rule))
        }
        3 => {
            let name = pick(rng, &["Writers", "Admins", "Endorsement", OWNER_POLICY]);
            (format!("no policy {group}/{name}"), edit::remove_policy(config, &group, name))
        }
        _ => {
            let (name, msp) = msp(rng, bundle, org, &victim.ordering);
            (format!("{name} in {id}"), edit::set_msp(config, id, &msp).map(drop))
        }
    }
}

fn msp(rng: &mut Rng, bundle: &Bundle, own: &Org, victim: &Org) -> (String, FabricMspConfig) {
    let mut msp = own.msp_config();
    let count = around(rng, bounds::MAX_CERTIFICATES);
    let namesakes = (0..count).map(|_| weft_testkit::org::authority(victim.msp_id.as_str()));
    let namesakes = namesakes.map(|ca| ca.certificate().pem().into());
    let name = match rng.range(0, 12) {
        0..=2 => {
            msp.tls_root_certs.extend(namesakes);
            format!("{count} more TLS CAs")
        }
        3 | 4 => {
            msp.root_certs.extend(namesakes);
            format!("{count} more CAs")
        }
        5 | 6 => {
            msp.tls_root_certs.extend(victim.msp_config().tls_root_certs);
            msp.root_certs.extend(victim.msp_config().root_certs);
            "the victim's CAs".to_owned()
        }
        7 => {
            msp = Org::new(own.msp_id.as_str()).msp_config();
            "other CAs".to_owned()
        }
        8 => {
            let mut own = own.clone();
            own.revoke(&[own.orderer.certificate().clone()]);
            msp = own.msp_config();
            let share = bounds::share(bundle);
            let bytes = pick(rng, &[share - bounds::MAX_DEFINITION_BYTES, share, 4 * share]);
            msp.revocation_list[0] =
                [&msp.revocation_list[0][..], &vec![b'\n'; bytes]].concat().into();
            format!("a revocation list of {bytes} bytes")
        }
        9 => {
            msp.tls_root_certs.clear();
            "no TLS CA".to_owned()
        }
        10 => {
            msp.fabric_node_ous = None;
            msp.admins = vec![own.admin.certificate().pem().into(); count];
            format!("{count} administrators and no roles")
        }
        _ => "its first MSP".to_owned(),
    };
    (name, msp)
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
