//! `gateway.Gateway`: each call takes a slot of its organization, then is served.

use std::sync::Arc;

use tonic::{Request, Response, Status};
use weft_committer::Channel;
use weft_committer::receive::Routed;
use weft_protos::gateway::gateway_server;
use weft_protos::gateway::{
    CommitStatusResponse, EndorseRequest, EndorseResponse, EvaluateRequest, EvaluateResponse,
    SignedChaincodeEventsRequest, SignedCommitStatusRequest, SubmitRequest, SubmitResponse,
};
use weft_report::ChannelReport;
use weft_rpc::Deadline;
use weft_rpc::budget::{Call, Refusals, Slots};
use weft_rpc::contacts::Contacts;
use weft_rpc::probe::Prober;
use weft_types::ParsedHeader;

use super::admission::Admission;
use super::error::stated;
use super::events::EventStream;
use super::inner::{Deps, Inner, Options};
use super::relay;

/// The service. Clones share everything.
#[derive(Clone)]
pub struct Gateway {
    inner: Arc<Inner>,
    slots: Slots,
}

impl Gateway {
    /// A gateway over these parts of the peer.
    #[must_use]
    pub fn new(deps: Deps, options: Options) -> Self {
        let slots = Slots::new("gateway_calls", options.concurrency);
        Self { inner: Arc::new(Inner::new(deps, options)), slots }
    }

    /// Counts calls that find no slot.
    #[must_use]
    pub fn counted(self, refusals: &Refusals) -> Self {
        Self { slots: self.slots.counted(refusals), ..self }
    }

    /// Measures the round trips to other nodes and reports to orderers, until it is dropped. `source`
    /// learns which orderers are near.
    pub(crate) async fn survey(self, prober: Prober, source: Arc<Routed>) {
        tokio::join!(self.inner.measure(prober, &source), self.inner.report(&source));
    }

    /// Adds the path of a channel's transactions to its report. It blocks.
    pub(crate) fn add_path(&self, channel: &Channel, contacts: &Contacts, to: &mut ChannelReport) {
        self.inner.add_path(channel, contacts, to);
    }

    /// Whether no orderer serves a channel to this peer.
    pub(crate) fn is_cut_off(&self, channel: &Channel, contacts: &Contacts) -> bool {
        self.inner.is_cut_off(channel, contacts)
    }

    fn admission<T>(&self, method: &'static str, request: &Request<T>) -> Admission<'_> {
        Admission::new(&self.slots, method, request)
    }
}

#[tonic::async_trait]
impl gateway_server::Gateway for Gateway {
    type ChaincodeEventsStream = EventStream;

    async fn endorse(
        &self,
        request: Request<EndorseRequest>,
    ) -> Result<Response<EndorseResponse>, Status> {
        let admission = self.admission("Endorse", &request);
        let proposal = request.get_ref().proposed_transaction.as_ref();
        let signer = self.inner.proposer(proposal).await?;
        let _slot = admission.slot(signer.as_ref())?;
        let deadline = request.extensions().get::<Deadline>().map(|deadline| deadline.0);
        let budget = Call::of(&request).cloned();
        let request = request.into_inner();
        let channel = &request.channel_id;
        let is_counted = signer.is_some() && self.inner.deps.channels.get_str(channel).is_some();
        let _endorsing = is_counted.then(|| self.inner.traffic.begin_endorsement(channel));
        self.inner.endorse(request, budget, deadline).await.map(Response::new).map_err(stated)
    }

    async fn submit(
        &self,
        request: Request<SubmitRequest>,
    ) -> Result<Response<SubmitResponse>, Status> {
        let admission = self.admission("Submit", &request);
        let envelope = request.get_ref().prepared_transaction.as_ref();
        let header = self.inner.signed_header(envelope).await?;
        let _slot = admission.slot(header.as_ref().map(ParsedHeader::creator))?;
        let submission =
            header.and_then(|header| self.inner.deps.scheduler.as_ref()?.on_submit(&header));
        let deadline = request.extensions().get::<Deadline>().map(|deadline| deadline.0);
        let submitted = self.inner.submit(request.into_inner(), deadline).await;
        if let (Ok(_), Some(submission)) = (&submitted, submission) {
            submission.on_accepted();
        }
        submitted.map(Response::new)
    }

    async fn commit_status(
        &self,
        request: Request<SignedCommitStatusRequest>,
    ) -> Result<Response<CommitStatusResponse>, Status> {
        let admission = self.admission("CommitStatus", &request);
        self.inner.commit_status(request.into_inner(), &admission).await.map(Response::new)
    }

    async fn evaluate(
        &self,
        request: Request<EvaluateRequest>,
    ) -> Result<Response<EvaluateResponse>, Status> {
        let admission = self.admission("Evaluate", &request);
        let proposal = request.get_ref().proposed_transaction.as_ref();
        let signer = self.inner.proposer(proposal).await?;
        let _slot = admission.slot(signer.as_ref())?;
        self.inner.evaluate(request.into_inner()).await.map(Response::new).map_err(stated)
    }

    async fn chaincode_events(
        &self,
        request: Request<SignedChaincodeEventsRequest>,
    ) -> Result<Response<EventStream>, Status> {
        let admission = self.admission("ChaincodeEvents", &request);
        let until = relay::until(&request);
        let events = self.inner.chaincode_events(request.into_inner(), until, &admission).await;
        events.map(Response::new)
    }
}
