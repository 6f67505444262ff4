//! The views of `status` as text. Pure.

use weft_api::CryptoSuite;
use weft_cli::table::Table;

use super::super::times::{parse, span, when};
use super::sharing;
use super::view::{
    ChaincodeView, ChannelView, LedgerView, NetworkView, NodeView, OrganizationView, ProblemView,
};

/// The networks as text. `now` in seconds since 1970.
pub(super) fn render(networks: &[NetworkView], now: i64) -> String {
    let texts: Vec<String> = networks.iter().map(|network| text(network, now)).collect();
    texts.join("\n")
}

fn text(view: &NetworkView, now: i64) -> String {
    let parts = [
        head(view),
        node_table(&view.nodes),
        organization_table(&view.organizations, now),
        channel_table(&view.channels) + &heights_note(&view.channels, now),
        chaincode_table(&view.chaincodes),
        sharing::text(&view.shared_channels),
        problem_list(view, now),
        expiry(view, now),
    ];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
}

fn head(view: &NetworkView) -> String {
    let ready = match view.ready.as_str() {
        _ if view.stopped.is_some() => "not ready",
        "True" => "ready",
        "False" => "not ready",
        _ => "no status yet: is the operator running?",
    };
    let mut text = format!("network {} in {}: {ready}", view.network, view.namespace);
    if let Some(message) = view.stopped.as_ref().or(view.message.as_ref()) {
        text.push_str(&format!(", {message}"));
    }
    text.push('\n');
    let leader = view.leader.as_ref().map(|leader| format!("leader {leader}"));
    let term = view.term.map(|term| format!("term {term}"));
    let orderers = view.orderers.as_ref().map(|orderers| format!("orderers {orderers}"));
    let crypto = (view.crypto != CryptoSuite::P256).then(|| format!("crypto {}", view.crypto));
    let facts: Vec<String> = [orderers, leader, term, crypto].into_iter().flatten().collect();
    if !facts.is_empty() {
        text.push_str(&format!("{}\n", facts.join(", ")));
    }
    text
}

fn node_table(nodes: &[NodeView]) -> String {
    let mut table = Table::new(&["NODE", "STATE", ">RESTARTS", "LEDGERS"]);
    for node in nodes {
        let ledgers: Vec<String> = node.ledgers.iter().map(ledger_text).collect();
        let state = node.state.clone().unwrap_or_else(|| "-".to_owned());
        let restarts = node.restarts.map(|count| count.to_string()).unwrap_or_default();
        let leads = node.leads.then(|| "leads".to_owned());
        let last: Vec<String> = ledgers.into_iter().chain(leads).collect();
        table.row(vec![node.name.clone(), state, restarts, last.join(", ")]);
    }
    table.render()
}

fn ledger_text(ledger: &LedgerView) -> String {
    let channel = &ledger.channel;
    let text = match (ledger.height, ledger.lag) {
        (Some(height), _) if ledger.stale => format!("{channel} {height} (stale)"),
        (Some(height), None | Some(0)) => format!("{channel} {height}"),
        (Some(height), Some(lag)) => format!("{channel} {height} ({lag} behind)"),
        (None, _) => format!("{channel} ?"),
    };
    match &ledger.lacks {
        Some(lacks) => format!("{text} (lacks {lacks})"),
        None => text,
    }
}

fn organization_table(organizations: &[OrganizationView], now: i64) -> String {
    let mut table = Table::new(&["ORGANIZATION", "MSP", "PEERS", "READY", "CERTIFICATES END"]);
    for one in organizations {
        let peers = match (&one.peers, one.external) {
            (_, true) => "external".to_owned(),
            (peers, false) => peers.clone().unwrap_or_default(),
        };
        let end = one.soonest_expiry.as_deref().and_then(parse);
        let end = end.map(|end| when(end, now)).unwrap_or_default();
        table.row(vec![one.name.clone(), one.msp_id.clone(), peers, one.ready.clone(), end]);
    }
    table.render()
}

fn channel_table(channels: &[ChannelView]) -> String {
    let mut table = Table::new(&["CHANNEL", "MEMBERS", ">HEIGHT", ">CONFIG", "IN SYNC", "READY"]);
    for one in channels {
        let number = |value: Option<u64>| value.map(|value| value.to_string()).unwrap_or_default();
        table.row(vec![
            one.name.clone(),
            one.organizations.join(","),
            number(one.height) + if one.stale { " (stale)" } else { "" },
            number(one.config_sequence),
            one.in_sync.clone(),
            one.ready.clone(),
        ]);
    }
    table.render()
}

/// No status says whether the operator still runs. The age of its last record lets the reader judge.
fn heights_note(channels: &[ChannelView], now: i64) -> String {
    if channels.iter().all(|one| one.height.is_none()) {
        return String::new();
    }
    let latest = channels.iter().filter_map(|one| parse(one.recorded_at.as_ref()?)).max();
    let age = latest.map(|time| format!(" {}", when(time.min(now - 1), now))).unwrap_or_default();
    format!("heights as the operator last recorded them{age}; `kubectl weft top` asks the nodes\n")
}

fn chaincode_table(chaincodes: &[ChaincodeView]) -> String {
    let mut table =
        Table::new(&["CHAINCODE", "CHANNEL", "VERSION", ">SEQUENCE", "APPROVED", "READY"]);
    for one in chaincodes {
        let all = one.approved.len() + one.unapproved.len();
        let approved = match all {
            0 => String::new(),
            all => format!("{}/{all}", one.approved.len()),
        };
        table.row(vec![
            one.name.clone(),
            one.channel.clone(),
            one.version.clone(),
            one.sequence.map(|sequence| sequence.to_string()).unwrap_or_default(),
            approved,
            one.ready.clone(),
        ]);
    }
    table.render()
}

fn problem_list(view: &NetworkView, now: i64) -> String {
    let conditions = view.problems.iter().map(|problem| problem_text(problem, now));
    conditions.chain(view.expiring_cas.iter().map(|ca| ca.line(now))).collect()
}

fn problem_text(problem: &ProblemView, now: i64) -> String {
    let ProblemView { object, condition, status, reason, message, since } = problem;
    let since = since.as_deref().and_then(parse);
    let since = since.map(|since| format!(" for {}", span(now - since))).unwrap_or_default();
    format!("! {object}: {condition} is {status}{since} ({reason}): {message}\n")
}

fn expiry(view: &NetworkView, now: i64) -> String {
    match (&view.soonest_expiry, &view.soonest_expiry_of) {
        (Some(end), Some(group)) => {
            let when = parse(end).map(|end| format!(" ({})", when(end, now))).unwrap_or_default();
            format!("first certificate to expire: {group}, {end}{when}\n")
        }
        _ => String::new(),
    }
}
