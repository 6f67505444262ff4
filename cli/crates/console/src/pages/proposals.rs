//! The open proposals, as the overview and the config's page show them.

use serde_json::{Value, json};

use crate::operations::config::{Member, Ordering};
use crate::operations::parameters::{Answer, Nothing};
use crate::operations::proposals::{OpenProposals, proposals};
use crate::problem::Kind;
use crate::scope::Scope;
use crate::status::proposals::may_have_other_owners;

pub(super) async fn view(scope: &Scope, members: &[Member], ordering: Option<&Ordering>) -> Value {
    let answer = proposals(scope.clone(), Nothing {}).await;
    let members: Vec<&str> = members.iter().map(|member| member.msp_id.as_str()).collect();
    let ordering_count = ordering.map_or(0, |ordering| ordering.organizations.len());
    content(answer, may_have_other_owners(scope.network.profile(), &members, ordering_count))
}

/// An outage hides nothing from a sole owner. A refusal lasts, so the overview leaves it to the
/// config's page.
fn content(answer: Answer<OpenProposals>, may_have_other_owners: bool) -> Value {
    match answer {
        Ok(open) => json!({"items": open.items, "unheard": open.unheard}),
        Err(problem) => {
            let is_outage = problem.status == Kind::Unavailable.describe().0;
            let detail = (may_have_other_owners || !is_outage).then_some(problem.detail);
            json!({"items": [], "unheard": [], "failure": detail, "isOutage": is_outage})
        }
    }
}

#[cfg(test)]
mod tests {
    use weft_api::ProposalStatus;
    use weft_client::ClientError;
    use weft_converge::review::{Effects, Review};
    use weft_types::ChannelId;

    use super::*;
    use crate::operations::proposals::OpenProposal;
    use crate::pages::templates;
    use crate::profile::{Node, Profile};
    use crate::status::proposals::{PeerError, problem_of};

    const UNKNOWN: &str = "The open proposals are not known";
    const AWAITED: &str = "Your signature is awaited";

    /// The section of the config's page, and the hint of the overview.
    fn pages(language: &str, proposals: Value) -> [String; 2] {
        let context = json!({"proposals": proposals, "frame": {"channel": "trade"}});
        ["proposals", "proposals-hint"]
            .map(|name| templates::render(name, language, &context).unwrap())
    }

    fn seen_by(own_msp_id: &str) -> Value {
        let status = ProposalStatus {
            id: "abcdefghijklmnopqrstuvwxyz234567".to_owned(),
            chaincode: Some("<img src=x>".to_owned()),
            changes: vec!["add <script>{{ 7*7 }}\u{202e}".to_owned()],
            proposers: vec!["AcmeMSP".to_owned()],
            signed: vec!["BoltMSP".to_owned()],
            rejected: vec!["CoreMSP".to_owned()],
            awaited: vec!["DeltaMSP".to_owned()],
            ..ProposalStatus::default()
        };
        let awaits_own = status.awaited.iter().any(|msp_id| msp_id == own_msp_id);
        let effects =
            Effects { warnings: vec!["calls will fail".to_owned()], ..Effects::default() };
        shown(Review { status, awaits_own, effects })
    }

    fn shown(review: Review) -> Value {
        let proposal = OpenProposal::new(review, &ChannelId::new("trade").unwrap());
        content(Ok(OpenProposals { items: vec![proposal], unheard: Vec::new() }), true)
    }

    fn no_board() -> PeerError {
        PeerError::NoBoard { peer: "peer0".to_owned() }
    }

    fn silent() -> PeerError {
        let late = ClientError::Timeout { node: "peer1".to_owned(), what: "an answer", seconds: 1 };
        PeerError::Call { peer: "peer1".to_owned(), source: Box::new(late) }
    }

    #[test]
    fn a_proposal_says_whom_it_waits_for_and_its_words_stay_text() {
        let [section, hint] = pages("en", seen_by("DeltaMSP"));
        let command = "weft proposal approve abcdefghijklmnopqrstuvwxyz234567 --channel trade";
        let mut rest = section.as_str();
        for text in [
            AWAITED,
            "add &lt;script&gt;{{ 7*7 }}",
            "Proposed by",
            "AcmeMSP",
            "Signed by",
            "BoltMSP",
            "Rejected by",
            "CoreMSP",
            "Waiting for",
            "DeltaMSP",
            "calls will fail",
            command,
        ] {
            rest = rest.split_once(text).unwrap_or_else(|| panic!("no {text} in {section}")).1;
        }
        assert!(hint.contains(AWAITED) && !hint.contains(" hidden"), "{hint}");
        for raw in ["<script", "<img", "\u{202e}"] {
            assert!(!section.contains(raw) && !hint.contains(raw), "{raw}");
        }
        for page in pages("zh", seen_by("DeltaMSP")) {
            assert!(page.contains("等待您的签名"), "{page}");
        }
        for page in pages("en", seen_by("BoltMSP")) {
            assert!(!page.contains(AWAITED), "{page}");
        }
    }

    #[test]
    fn a_proposal_says_how_many_it_needs_and_one_that_waits_for_nobody_says_why() {
        let of = |status| pages("en", shown(Review { status, ..Review::default() }));
        let awaited = vec!["AcmeMSP".to_owned(), "BoltMSP".to_owned()];
        for page in of(ProposalStatus { awaited, needed: Some(1), ..Default::default() }) {
            assert!(page.contains("1 of these:"), "{page}");
        }
        for page in
            of(ProposalStatus { rejected: vec!["BoltMSP".to_owned()], ..Default::default() })
        {
            assert!(page.contains("Rejected by") && !page.contains("Waiting for"), "{page}");
        }
    }

    #[test]
    fn a_peer_that_gives_no_proposals_is_named() {
        let refused = problem_of(&[no_board()]);
        assert_eq!(refused.status, 422);
        let [section, _] = pages("en", content(Err(refused), false));
        assert!(section.contains(UNKNOWN) && section.contains("peer0 has no board"), "{section}");

        let outage = problem_of(&[silent(), no_board()]);
        assert_eq!(outage.status, 503);
        for page in pages("en", content(Err(outage), true)) {
            assert!(page.contains(UNKNOWN) && page.contains("proposals at peer1"), "{page}");
        }
    }

    #[test]
    fn an_empty_list_says_whose_statements_it_lacks() {
        let open = OpenProposals { items: Vec::new(), unheard: vec!["BoltMSP".to_owned()] };
        for page in pages("en", content(Ok(open), true)) {
            assert!(
                page.contains("Proposals may be missing") && page.contains("BoltMSP"),
                "{page}"
            );
            assert!(!page.contains(" hidden"), "{page}");
        }
    }

    #[test]
    fn a_channel_of_one_owner_shows_nothing() {
        let peer = Node { msp_id: "AcmeMSP".to_owned(), ..Node::default() };
        let profile = Profile { peers: vec![peer], ..Profile::default() };
        let members = ["AcmeMSP", "BoltMSP"];
        assert!(may_have_other_owners(&profile, &members, 1));
        assert!(!may_have_other_owners(&profile, &members[..1], 1));
        for answer in [Ok(OpenProposals::default()), Err(problem_of(&[silent()]))] {
            let [section, hint] = pages("en", content(answer, false));
            assert_eq!(section.trim(), "");
            assert!(hint.contains(" hidden") && !hint.contains("notice"), "{hint}");
        }
    }
}
