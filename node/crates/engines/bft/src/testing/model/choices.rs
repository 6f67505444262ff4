//! What may happen next to a consenter, and what the liar may say.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use super::super::super::message::{InFlight, Message, Report, SignedReport};
use super::super::super::promises::{Entrance, Promises};
use super::super::super::rule::Conclusion;
use super::State;
use super::table::{Id, Input, Sent, Table, slot};
use weft_engine::block::ConsenterSignature;
use weft_engine::engine::Statement;
use weft_engine::proposal::{Decision, Proposal};
use weft_engine::units::NodeId;
use weft_sim::blocks;

impl Table {
    /// All inputs that can change a consenter, and some that cannot.
    pub fn inputs(&mut self, state: &State, node: NodeId) -> Vec<Input> {
        let Some(promises) = self.promises(state, node).cloned() else { return Vec::new() };
        let mut inputs = self.complaints(node, promises.view);
        inputs.extend(self.decisions(state, node, &promises));
        let (now, leader) = (slot(promises.view), self.voters.leader(promises.view));
        let (leads, by_liar) = (leader == Some(node), leader == Some(self.bounds.liar));
        inputs.extend(match (&promises.entrance, promises.adopted_in(now)) {
            (None, _) if leads || by_liar => self.beginnings(state, node, &promises),
            (None, _) => self.receive_each(state, |sent| match &sent.message {
                Message::NewView(reports) => reports[0].report.next_view == now.view,
                _ => false,
            }),
            (Some(Entrance { bound: None, .. }), None) if leads => {
                self.names(state).map(Input::Propose).collect()
            }
            (Some(_), None) if by_liar => self.proposals(state, now.view),
            (Some(_), None) => self.receive_each(
                state,
                |sent| matches!(&sent.message, Message::PrePrepare { slot, .. } if *slot == now),
            ),
            (Some(_), Some(proposal)) if promises.signed_in(now).is_none() => {
                vec![self.prepares(state, node, now.view, proposal)]
            }
            _ => Vec::new(),
        });
        inputs
    }

    /// The blocks that may be named: those that were adopted, and a new one.
    fn names(&self, state: &State) -> std::ops::Range<usize> {
        0..self.bounds.blocks.min(state.blocks + 1)
    }

    fn receive_each(&self, state: &State, choose: impl Fn(&Sent) -> bool) -> Vec<Input> {
        let chosen = self.find(state, |sent| choose(sent).then_some(()));
        chosen.into_iter().map(|(id, ())| Input::Receive(vec![id])).collect()
    }

    /// The others ask for a later view.
    fn complaints(&mut self, node: NodeId, view: u64) -> Vec<Input> {
        let (others, later) = (self.voters.others(node), view + 1..=self.bounds.last_view);
        let ask = |next_view| {
            let ask = |from: &NodeId| self.intern(*from, Message::ViewChange { next_view });
            Input::Receive(others.iter().map(ask).collect())
        };
        later.map(ask).collect()
    }

    /// The lying leader proposes any block.
    fn proposals(&mut self, state: &State, view: u64) -> Vec<Input> {
        let names = self.names(state);
        let propose = |block| {
            let proposal = self.proposal(block, view);
            let message = Message::PrePrepare { slot: slot(view), proposal };
            Input::Receive(vec![self.intern(self.bounds.liar, message)])
        };
        names.map(propose).collect()
    }

    /// The others adopted the same proposal. The liar always did.
    fn prepares(&mut self, state: &State, to: NodeId, view: u64, by: &Proposal) -> Input {
        let digest = &by.digest;
        let found = self.find(state, |sent| match &sent.message {
            Message::Prepare { digest: other, .. } => {
                (sent.from != to && other == digest).then_some(())
            }
            _ => None,
        });
        let lie = Message::Prepare { slot: slot(view), digest: digest.clone() };
        let mut ids: Vec<Id> = found.into_iter().map(|(id, ())| id).collect();
        ids.push(self.intern(self.bounds.liar, lie));
        Input::Receive(ids)
    }

    /// A quorum signed a block. The liar signs everything.
    fn decisions(&mut self, state: &State, to: NodeId, promises: &Promises) -> Vec<Input> {
        let mut signed: BTreeMap<(u64, String), Vec<(Id, ConsenterSignature)>> = BTreeMap::new();
        let commits = self.find(state, |sent| match &sent.message {
            Message::Commit { slot, digest, signature } => {
                Some((slot.view, digest.clone(), signature.clone()))
            }
            _ => None,
        });
        for (id, (view, digest, signature)) in commits {
            signed.entry((view, digest)).or_default().push((id, signature));
        }
        let mut inputs = Vec::new();
        for ((view, digest), mut commits) in signed {
            let proposals = (0..self.bounds.blocks).map(|block| self.proposal(block, view));
            let proposal = proposals.into_iter().find(|p| p.digest == digest).expect("a block");
            let signature = self.sign(Statement::Proposal(Arc::clone(&proposal)));
            let lie = Message::Commit { slot: slot(view), digest, signature: signature.clone() };
            commits.push((self.intern(self.bounds.liar, lie), signature));
            if !self.voters.is_quorum(commits.iter().map(|(_, signature)| signature.node)) {
                continue;
            }
            let votes_on_it = promises.view == view && promises.adopted_in(slot(view)).is_some();
            if votes_on_it && promises.entrance.is_some() {
                let others = commits.into_iter().filter(|(_, signature)| signature.node != to);
                inputs.push(Input::Receive(others.map(|(id, _)| id).collect()));
            } else {
                let signatures = commits.into_iter().map(|(_, signature)| signature).collect();
                let last = Decision { proposal: Proposal::clone(&proposal), signatures };
                let report = Report { last, sequence: 1, ..self.report(view, Default::default()) };
                let message = Message::ViewData(report.unsigned(self.bounds.liar));
                inputs.push(Input::Receive(vec![self.intern(self.bounds.liar, message)]));
            }
        }
        inputs
    }

    fn sign(&self, statement: Statement) -> ConsenterSignature {
        blocks::sign(self.bounds.liar, &statement)
    }

    /// What a consenter with these promises reports.
    fn report(&self, next_view: u64, promises: Promises) -> Report {
        let last = blocks::recall(&self.genesis);
        let (in_flight, adopted) = promises.about(1);
        Report { next_view, last, sequence: 0, in_flight, adopted }
    }

    fn signed(&self, from: NodeId, report: Report) -> SignedReport {
        let unsigned = report.unsigned(from);
        let signature = blocks::sign(from, &Statement::Message(unsigned.raw.clone()));
        SignedReport { signature, ..unsigned }
    }

    /// The liar's reports: it prepared nothing or any block, and adopted any blocks.
    fn lies(&self, view: u64, names: std::ops::Range<usize>) -> Vec<SignedReport> {
        let proposals = names.clone().flat_map(|block| (0..view).map(move |view| (block, view)));
        let claims = proposals.map(|(block, view)| {
            let proposal = self.proposal(block, view);
            Some(InFlight { proposal, view, prepared: true })
        });
        let mut lies = Vec::new();
        for in_flight in claims.chain([None]) {
            for set in 0..1_u32 << names.len() {
                let adopted = names.clone().filter(|block| set >> block & 1 == 1);
                let adopted = adopted.map(|b| (self.proposal(b, 0).header.clone(), view - 1));
                let (in_flight, adopted) = (in_flight.clone(), adopted.collect());
                let report = Report { in_flight, adopted, ..self.report(view, Default::default()) };
                lies.push(self.signed(self.bounds.liar, report));
            }
        }
        lies
    }

    /// All ways in which its view can begin for a waiting consenter, one for each conclusion.
    fn beginnings(&mut self, state: &State, node: NodeId, promises: &Promises) -> Vec<Input> {
        let view = promises.view;
        let reports = self.find(state, |sent| match &sent.message {
            Message::ViewData(signed) => (signed.report.next_view == view).then(|| signed.clone()),
            _ => None,
        });
        let (ids, reports): (Vec<Id>, Vec<SignedReport>) = reports.into_iter().unzip();
        let own = (self.voters.leader(view) == Some(node)).then(|| {
            let report = self.report(view, promises.clone());
            self.signed(node, report)
        });
        let consenter = own.as_ref().map(|_| state.consenters[node as usize - 1]);
        let key = (view, consenter, ids, state.blocks);
        if let Some(known) = self.beginnings.get(&key) {
            return known.clone();
        }
        let mut found = BTreeMap::new();
        for lie in self.lies(view, self.names(state)) {
            match &own {
                Some(own) => {
                    let others = reports.iter().cloned().chain([lie]).collect();
                    self.collect(vec![own.clone()], others, true, &mut found);
                }
                None => self.collect(vec![lie], reports.clone(), false, &mut found),
            }
        }
        let begin = |reports: Vec<SignedReport>| match own {
            Some(_) => {
                let others = reports.into_iter().skip(1);
                let send = |report: SignedReport| {
                    self.intern(report.signature.node, Message::ViewData(report))
                };
                Input::Receive(others.map(send).collect())
            }
            None => Input::Receive(vec![self.intern(self.bounds.liar, Message::NewView(reports))]),
        };
        let inputs: Vec<Input> = found.into_values().map(begin).collect();
        self.beginnings.insert(key, inputs.clone());
        inputs
    }

    /// Collects reports for a new view, and one choice for each conclusion. An honest leader begins
    /// as soon as it can conclude, so the order counts; a liar chooses any.
    fn collect(
        &self,
        reports: Vec<SignedReport>,
        others: Vec<SignedReport>,
        honest: bool,
        found: &mut BTreeMap<Option<Bytes>, Vec<SignedReport>>,
    ) {
        if let Some(conclusion) = self.conclude(&reports) {
            let first = match conclusion {
                Conclusion::Free => None,
                Conclusion::Bound { proposal, .. } => Some(proposal.header.clone()),
            };
            found.entry(first).or_insert_with(|| reports.clone());
            if honest {
                return;
            }
        }
        for (at, next) in others.iter().enumerate() {
            let reports = [&reports[..], std::slice::from_ref(next)].concat();
            let before = if honest { &others[..at] } else { &[] };
            self.collect(reports, [before, &others[at + 1..]].concat(), honest, found);
        }
    }

    /// Whether at most one block is decided.
    pub fn agrees(&self, state: &State) -> bool {
        self.decided(state).len() <= 1
    }

    /// Whether the honest consenters, if all wait for the same view, can begin it. Another report
    /// does not change that.
    pub fn continues(&self, state: &State) -> bool {
        let honest = self.honest().into_iter();
        let waiting: Vec<(NodeId, &Promises)> =
            honest.filter_map(|node| Some((node, self.promises(state, node)?))).collect();
        let view = waiting.first().map_or(0, |(_, promises)| promises.view);
        let waits = |promises: &Promises| promises.view == view && promises.entrance.is_none();
        if waiting.len() < 3 || !waiting.iter().all(|(_, promises)| waits(promises)) {
            return true;
        }
        let report = |(node, promises): (NodeId, &Promises)| {
            self.signed(node, self.report(view, promises.clone()))
        };
        let reports: Vec<SignedReport> = waiting.into_iter().map(report).collect();
        let with = |lie| [&reports[..], &[lie]].concat();
        let mut lies = self.lies(view, self.names(state)).into_iter();
        self.conclude(&reports).is_some() && lies.all(|lie| self.conclude(&with(lie)).is_some())
    }
}
