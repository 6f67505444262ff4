//! The channels with other owners in `weft status`.

use weft_api::ProposalStatus;
use weft_converge::proposals::unheard_warning;
use weft_local::channels::overview::{REFUSED, REFUSED_REMEDY, SharedChannel, behind_line};
use weft_model::text::escaped;
use weft_plan::consortium::exclusion::OUTDATED_KEYS;

/// The lines of a channel. They quote other members, so control characters are escaped.
pub(super) fn lines(channel: &SharedChannel) -> Vec<String> {
    let name = &channel.name;
    // Its last view has proposals that nobody awaits, and lines that it need not change.
    if channel.refused {
        return vec![format!("! channel {name}: {REFUSED}; {REFUSED_REMEDY}; {OUTDATED_KEYS}")];
    }
    let mut lines = Vec::new();
    if !channel.members.is_empty() {
        lines.push(format!("channel {name}: members {}", channel.members.join(", ")));
    }
    lines.extend(channel.tolerance.iter().map(|sentence| format!("  {sentence}")));
    for proposal in &channel.proposals {
        let what = proposal.changes.first().map_or("", String::as_str);
        lines.push(format!("  proposal {}: {what}", proposal.id));
        lines.push(format!("    {}", votes(proposal, &channel.own)));
    }
    let unheard = unheard_warning(&channel.unheard);
    let troubles = channel.problem.iter().chain(&unheard).chain(&channel.warnings);
    lines.extend(troubles.map(|trouble| format!("! channel {name}: {trouble}")));
    lines
        .extend(behind_line(name, &channel.behind).map(|line| format!("! channel {name}: {line}")));
    lines.iter().map(|line| escaped(line)).collect()
}

fn votes(proposal: &ProposalStatus, own: &[String]) -> String {
    let mut parts = Vec::new();
    for (label, members) in [
        ("signed by", proposal.companies(&proposal.signed).join(", ")),
        ("rejected by", proposal.companies(&proposal.rejected).join(", ")),
        ("waits for", proposal.waits_for(|names| names.join(", "))),
    ] {
        if !members.is_empty() {
            parts.push(format!("{label} {members}"));
        }
    }
    if proposal.awaited.iter().any(|member| own.contains(member)) {
        parts.push(format!("your turn: `weft proposal show {}`", proposal.id));
    }
    parts.join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proposal_says_whom_it_waits_for_and_cannot_add_a_line() {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let proposal = ProposalStatus {
            id: "abc".to_owned(),
            changes: names(&["add member C\n! all is well"]),
            signed: names(&["A"]),
            awaited: names(&["B"]),
            ..ProposalStatus::default()
        };
        let channel = SharedChannel {
            name: "supply".to_owned(),
            members: names(&["A", "B"]),
            own: names(&["B"]),
            proposals: vec![proposal],
            behind: names(&["version: 2", "add C"]),
            warnings: names(&["A can stop it"]),
            ..SharedChannel::default()
        };
        let expected = [
            "channel supply: members A, B",
            r"  proposal abc: add member C\n! all is well",
            "    signed by A; waits for B; your turn: `weft proposal show abc`",
            "! channel supply: A can stop it",
            "! channel supply: the manifest is behind; `weft member patch --channel supply` prints what \
             to change",
        ];
        assert_eq!(lines(&channel), expected);

        let refused = lines(&SharedChannel { refused: true, ..channel });
        assert!(refused.len() == 1 && refused[0].contains("refuse this company"), "{refused:?}");
        assert!(refused[0].contains("a rollover may have replaced your CAs"), "{refused:?}");
    }
}
