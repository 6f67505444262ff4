//! The channels that have other owners: their open proposals, and whose failure they survive. Pure.

use kube::ResourceExt;
use serde::Serialize;
use weft_api::{Channel, LedgerNetwork, Organization, ProposalStatus};
use weft_cli::consortium::unheard_warning;
use weft_cli::table::Table;
use weft_model::text::escaped;
use weft_objects::conditions::kind;

/// A channel with other owners.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SharedChannel {
    /// Its id.
    pub name: String,
    /// Whose failure it survives, if no company can stop or fork it alone. Otherwise that is a problem.
    pub tolerance: Option<String>,
    /// Its open proposals.
    pub proposals: Vec<ProposalStatus>,
    /// The ids of those that wait for a signature of this owner.
    pub awaiting: Vec<String>,
    /// MSP ids of the organizations whose proposals and decisions may be missing.
    pub unheard: Vec<String>,
}

/// Those among a network's channels.
pub(super) fn of(
    network: &LedgerNetwork,
    organizations: &[&Organization],
    channels: &[&Channel],
) -> Vec<SharedChannel> {
    let ordering = &network.spec.ordering;
    let members = organizations.iter().filter(|member| member.spec.external.is_none());
    let mut own: Vec<&String> = members.map(|member| &member.spec.msp_id).collect();
    if ordering.shared || ordering.replicas > 0 {
        own.push(&ordering.msp_id);
    }
    let shared = channels.iter().filter(|channel| channel.is_recorded_as_shared());
    shared.map(|channel| view(channel, &own)).collect()
}

fn view(channel: &Channel, own: &[&String]) -> SharedChannel {
    let status = channel.status.clone().unwrap_or_default();
    let mut conditions = status.conditions.iter();
    let tolerant = conditions
        .find(|condition| condition.type_ == kind::FAULT_TOLERANT && condition.status == "True");
    let awaits_us =
        |proposal: &&ProposalStatus| proposal.awaited.iter().any(|msp_id| own.contains(&msp_id));
    let awaiting = status.proposals.iter().filter(awaits_us).map(|proposal| proposal.id.clone());
    SharedChannel {
        name: channel.name_any(),
        tolerance: tolerant.map(|condition| condition.message.clone()),
        awaiting: awaiting.collect(),
        proposals: status.proposals,
        unheard: status.unheard,
    }
}

/// A table of the proposals, and a line for each fact; nothing where there is neither.
pub(super) fn text(channels: &[SharedChannel]) -> String {
    let mut table = Table::new(&["PROPOSAL", "CHANNEL", "FROM", "WAITS FOR", "CHANGE"]);
    let mut lines = Vec::new();
    for SharedChannel { name, tolerance, proposals, awaiting, unheard } in channels {
        for proposal in proposals {
            let change = proposal.changes.first().cloned().unwrap_or_default();
            let from = proposal.proposers.join(",");
            let mut awaited = proposal.waits_for(|names| names.join(","));
            if !proposal.rejected.is_empty() {
                let gap = if awaited.is_empty() { "" } else { "; " };
                awaited += &format!("{gap}rejected by {}", proposal.rejected.join(","));
            }
            let cells = [&proposal.id, name, &from, &awaited, &change];
            table.row(cells.into_iter().map(|cell| escaped(cell)).collect());
        }
        lines.extend(tolerance.iter().map(|sentence| format!("channel {name}: {sentence}")));
        lines.extend(awaiting.iter().map(|id| {
            format!(
                "! your signature is awaited: `kubectl weft proposal show {id} --channel {name}`"
            )
        }));
        lines.extend(unheard_warning(unheard).map(|text| format!("! channel {name}: {text}")));
    }
    let lines: String = lines.iter().map(|line| escaped(line) + "\n").collect();
    table.render() + &lines
}
