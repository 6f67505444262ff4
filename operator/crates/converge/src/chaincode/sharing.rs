//! A chaincode on a channel with other owners: its proposal and its code are said on the board, and the
//! config names the orderers.

use weft_client::lifecycle;
use weft_config::{Bundle, block};
use weft_model::text::report;
use weft_plan::consortium::definitions::{self, Course};
use weft_plan::consortium::lines;
use weft_protos::board::{self, Code, Stance};
use weft_rpc::clock::now;

use super::approval::Serving;
use super::{ChaincodeState, Run, View};
use crate::LedgerError;
use crate::board::Boards;
use crate::node_ref::NodeRef;
use crate::proposals::for_client;

impl Run<'_> {
    /// Whether the channel has a member whose administrator is not here.
    pub(super) fn has_others(&self) -> bool {
        let on_ledger = self.committed.iter().flat_map(|committed| committed.approvals.keys());
        let mut on_ledger = on_ledger.map(String::as_str);
        self.input.sharing.names_others() || on_ledger.any(|msp_id| !self.access.signs_for(msp_id))
    }

    /// Takes the members and the orderers from the newest config of these peers.
    pub(super) async fn read_channel(&mut self, views: &[View]) {
        for view in views {
            let call = view.peer.config_block(self.input.channel);
            let found = self.access.within(&view.node, "the config", call).await.ok();
            let Some(bundle) = found.and_then(|config| block::bundle_from_block(&config).ok())
            else {
                continue;
            };
            self.access = self.access.trusting(&view.node.organization, &bundle);
            let members = bundle.application().into_iter().flat_map(|group| group.msp_ids());
            self.members = members.cloned().collect();
            self.orderers = self.orderers_of(&bundle);
            self.bundle = Some(bundle);
            return;
        }
    }

    /// The orderers here that the config names, then the others. The manifest's come last.
    fn orderers_of(&self, bundle: &Bundle) -> Vec<NodeRef> {
        let named = bundle.orderer_endpoints().into_iter().filter_map(|(msp_id, at)| {
            let given = self.input.orderers.iter().find(|node| node.endpoint == *at).cloned();
            given.or_else(|| Some(self.access.elsewhere(at.clone(), msp_id?.clone())))
        });
        let mut all: Vec<NodeRef> = named.collect();
        // They are tried in turn, and one that hangs must not be the first every time.
        let first = now().seconds().unsigned_abs() as usize % all.len().max(1);
        all.rotate_left(first);
        all.sort_by_key(|node| node.participation.is_none());
        let rest: Vec<&NodeRef> =
            self.input.orderers.iter().filter(|node| !all.contains(node)).collect();
        all.extend(rest.into_iter().cloned());
        all
    }

    /// Says what this owner proposes and runs, and notes who runs other code.
    pub(super) async fn announce(
        &mut self,
        views: &[View],
        course: &Course,
    ) -> Result<(), LedgerError> {
        let Some(bundle) = self.bundle.clone() else { return Ok(()) };
        let nodes: Vec<&NodeRef> = views.iter().map(|view| &view.node).collect();
        let mut boards = Boards::read_own(&self.access, &nodes, &bundle).await;
        let mut statements = Vec::new();
        for view in views {
            let admin = self.access.admin(&view.node.organization).map(|admin| &admin.signer);
            let is_first = statements.iter().all(|(msp_id, _)| *msp_id != &view.node.msp_id);
            let Some(admin) = admin.filter(|_| is_first) else { continue };
            let mut body = board::Statement {
                channel: self.input.channel.to_string(),
                topic: self.name().to_owned(),
                ..board::Statement::default()
            };
            match course {
                Course::Propose(next) => {
                    body.votes.push(definitions::vote(Stance::Propose, next.clone()))
                }
                Course::Keep(committed) => {
                    let digest = definitions::code_of(self.input.chaincode, &view.package_id);
                    body.code = digest.map(|digest| Code { sequence: committed.sequence, digest });
                }
                Course::Behind => {}
            }
            if let Some(code) = &body.code {
                let others = definitions::with_other_code(&boards.statements, self.name(), code);
                self.other_code.extend(
                    others.into_iter().filter(|msp_id| !self.access.signs_for(msp_id.as_str())),
                );
            }
            statements.push((&view.node.msp_id, boards.statements.next(body, admin, now())?));
        }
        for statement in statements.into_iter().filter_map(|(_, next)| next) {
            boards.statements.insert(statement);
        }
        boards.post(&self.access, self.input.channel).await;
        Ok(())
    }

    /// Replaces the approvals of a withdrawn definition by approvals of what the channel has. An
    /// approval cannot be deleted. Returns whether that is done.
    pub(super) async fn retract(&mut self, views: &[View]) -> bool {
        let Some(committed) = &self.committed else { return true };
        let mut same = for_client(&definitions::of_committed(self.name(), committed));
        same.sequence = same.sequence.saturating_add(1);
        let approvals = self.approvals.clone();
        let earlier_steps = self.did.len();
        let is_done = self.approve_all(views, &same).await;
        self.approvals = approvals;
        self.did.truncate(earlier_steps);
        for msp_id in self.newly_approved.drain(..) {
            let name = &self.input.chaincode.name;
            self.did
                .push(format!("Took back {msp_id}'s approval of the next definition of {name}"));
        }
        is_done
    }

    /// The state of a manifest that lags. The peers here serve only a definition that their
    /// organizations have approved with a package.
    pub(super) async fn lag(&mut self, views: &[View]) -> ChaincodeState {
        let Some(committed) = self.committed.clone() else {
            let message =
                "its first definition was withdrawn or has expired: edit it to propose it again";
            return ChaincodeState::Behind {
                message: message.to_owned(),
                serving: Serving::Nothing,
            };
        };
        self.approvals.clone_from(&committed.approvals);
        self.behind = lines::of_definition(self.input.chaincode, &committed);
        let definition = for_client(&definitions::of_committed(self.name(), &committed));
        let mut serving = Serving::WantedPackage;
        for view in views {
            let call = lifecycle::approved(
                &view.peer,
                self.input.channel,
                self.name(),
                committed.sequence,
            );
            match self.access.within(&view.node, "its approval", call).await {
                Ok(approval) => {
                    let here = Serving::of(approval.as_ref(), &definition, &view.package_id);
                    serving = serving.min(here);
                }
                Err(error) => return self.waiting("PeersNotReady", &report(&error)),
            }
        }
        let message = format!(
            "the manifest is behind the channel, which has version {:?} as sequence {}: {}",
            committed.version,
            committed.sequence,
            self.behind.join("; ")
        );
        ChaincodeState::Behind { message, serving }
    }
}
