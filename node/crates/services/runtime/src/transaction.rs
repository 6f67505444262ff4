//! The execution of a call: the contract's messages, each answered before its next. [`requests`] serves
//! requests for state; calls of other chaincodes are executed here.

mod requests;

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use prost::Message;
use tokio::time::{Instant, timeout};
use weft_blocking::{blocking, long_turn, wait};
use weft_protos::peer::chaincode_message::Type;
use weft_protos::peer::{self, ChaincodeInput, ChaincodeMessage, SignedProposal};

use self::requests::{Answer, CallMemory, RequestError, Requests, encoded, request};
use crate::connection::{Exchange, Streams, message_of};
use crate::error::ExecuteError;
use crate::host::{Host, Target};
use crate::launch::instances;
use crate::runs::Key;
use crate::shared::Shared;
use crate::start_window;
use crate::state::{BlockingState, StateAccess};

/// What the calls of one proposal share.
pub(super) struct Origin {
    /// Tells the proposal's creator from others.
    pub(super) client: u64,
    pub(super) streams: Mutex<Streams>,
    /// Whether a stream ended during a call, while its contract has another one.
    pub(super) has_lost_instance: AtomicBool,
}

/// One call: the proposal's own, or one by a contract.
pub(super) struct Job<'a> {
    pub(super) channel: &'a str,
    pub(super) tx_id: &'a str,
    pub(super) chaincode: &'a str,
    pub(super) input: ChaincodeInput,
    pub(super) proposal: Option<&'a SignedProposal>,
    pub(super) origin: &'a Origin,
    /// The number of calls above this one.
    pub(super) depth: usize,
}

impl<'a> Job<'a> {
    /// Executes the call up to its last message, COMPLETED or ERROR. Boxed, as calls nest.
    pub(super) fn run(
        self,
        shared: &'a Arc<Shared>,
        state: &'a mut BlockingState,
        host: &'a dyn Host,
    ) -> Pin<Box<dyn Future<Output = Result<ChaincodeMessage, ExecuteError>> + Send + 'a>> {
        Box::pin(async move {
            let (channel, chaincode, is_init) = (self.channel, self.chaincode, self.input.is_init);
            let target =
                state.run_mut(|state| host.resolve(channel, chaincode, is_init, state)).await;
            match target.map_err(ExecuteError::Invocation)? {
                Target::System => self.run_system(state, host).await,
                Target::Contract { package_id, init } => {
                    self.run_contract(shared, &package_id, init, state, host).await
                }
            }
        })
    }

    async fn run_system(
        self,
        state: &mut BlockingState,
        host: &dyn Host,
    ) -> Result<ChaincodeMessage, ExecuteError> {
        let response = host
            .invoke_system(
                self.channel,
                self.tx_id,
                self.chaincode,
                &self.input,
                self.proposal,
                state,
            )
            .await
            .map_err(ExecuteError::System)?;
        Ok(ChaincodeMessage {
            payload: response.encode_to_vec().into(),
            ..message_of(Type::Completed)
        })
    }

    async fn run_contract(
        self,
        shared: &Arc<Shared>,
        package_id: &str,
        init: bool,
        state: &mut BlockingState,
        host: &dyn Host,
    ) -> Result<ChaincodeMessage, ExecuteError> {
        let mut exchange = self.open(shared, package_id).await?;
        self.origin.streams.lock().add(exchange.connection());
        let kind = if init { Type::Init } else { Type::Transaction };
        let start = ChaincodeMessage {
            payload: self.input.encode_to_vec().into(),
            proposal: self.proposal.cloned(),
            ..message_of(kind)
        };
        let mut transaction = Transaction::new(shared, &self, package_id, init, state, host);
        // A call by a contract is part of a running one.
        let is_paced = self.depth == 0 && start_window::is_needed(shared.longest_round_trip());
        let conversation = async {
            if is_paced {
                exchange.await_turn().await?;
            }
            transaction.run(exchange, start).await
        };
        let begin = Instant::now();
        let result = timeout(shared.config.execute_timeout, conversation).await;
        transaction.close().await;
        if let Some(metrics) = &shared.metrics {
            metrics.executed(self.channel, package_id, begin.elapsed());
        }
        if matches!(result, Ok(Err(ExecuteError::StreamTerminated)))
            && shared.registry.is_connected(package_id)
        {
            self.origin.has_lost_instance.store(true, Ordering::Relaxed);
        }
        result.unwrap_or_else(|_| {
            tracing::warn!(chaincode = self.chaincode, tx_id = self.tx_id, "timed out");
            if let Some(metrics) = &shared.metrics {
                metrics.timed_out(package_id);
            }
            Err(ExecuteError::Timeout)
        })
    }

    /// Starts the transaction on the contract's stream. If the stream ended since the lookup, the
    /// contract has not received anything, so another stream may be used. A run of the same
    /// transaction that the peer has given up must end first.
    async fn open(&self, shared: &Arc<Shared>, package_id: &str) -> Result<Exchange, ExecuteError> {
        let key = || Key { channel: self.channel.to_owned(), tx_id: self.tx_id.to_owned() };
        let mut is_first = true;
        loop {
            let instances = instances(shared, package_id).await.map_err(|source| {
                ExecuteError::Launch { package_id: package_id.to_owned(), source }
            })?;
            let error = match instances.open(key(), self.origin.client) {
                Err(error) if is_first => error,
                opened => return opened,
            };
            if matches!(error, ExecuteError::DuplicateTransaction { .. }) {
                // Boxed, or its size would be allocated for every call.
                let ended = Box::pin(instances.await_abandoned(key()));
                if !timeout(shared.config.execute_timeout, ended).await.unwrap_or(false) {
                    return Err(error);
                }
            }
            is_first = false;
        }
    }
}

/// One call while the contract executes it.
pub(super) struct Transaction<'a> {
    shared: &'a Arc<Shared>,
    host: &'a dyn Host,
    state: &'a mut BlockingState,
    channel: &'a str,
    tx_id: &'a str,
    namespace: &'a str,
    package_id: &'a str,
    proposal: Option<&'a peer::SignedProposal>,
    origin: &'a Origin,
    init: bool,
    depth: usize,
    memory: CallMemory,
}

impl<'a> Transaction<'a> {
    pub(super) fn new(
        shared: &'a Arc<Shared>,
        job: &Job<'a>,
        package_id: &'a str,
        init: bool,
        state: &'a mut BlockingState,
        host: &'a dyn Host,
    ) -> Self {
        Self {
            shared,
            host,
            state,
            channel: job.channel,
            tx_id: job.tx_id,
            namespace: job.chaincode,
            package_id,
            proposal: job.proposal,
            origin: job.origin,
            init,
            depth: job.depth,
            memory: CallMemory::default(),
        }
    }

    /// Closes the queries that the contract has left open, as its caller may continue to use the state.
    pub(super) async fn close(self) {
        let Self { state, mut memory, .. } = self;
        state.run_mut(|state| memory.close(state)).await;
    }

    /// Sends the first message and serves the contract until its last one.
    pub(super) async fn run(
        &mut self,
        mut exchange: Exchange,
        start: ChaincodeMessage,
    ) -> Result<ChaincodeMessage, ExecuteError> {
        exchange.send(start).await?;
        loop {
            let message = exchange.receive().await?;
            let kind = message.r#type();
            if matches!(kind, Type::Completed | Type::Error) {
                return Ok(message);
            }
            let answer = self.serve(kind, message.payload).await;
            if let Some(metrics) = &self.shared.metrics {
                metrics.answered(kind, self.channel, self.package_id, answer.is_ok());
            }
            let reply = match answer {
                Ok(payload) => ChaincodeMessage { payload, ..message_of(Type::Response) },
                Err(error) => self.error_message(kind, &error),
            };
            match exchange.send(reply).await {
                Err(too_large @ ExecuteError::TooLarge { .. }) => {
                    exchange.send(self.error_message(kind, &too_large)).await?;
                }
                other => other?,
            }
        }
    }

    fn error_message(&self, kind: Type, error: &dyn std::error::Error) -> ChaincodeMessage {
        let (name, tx_id) = (kind.as_str_name(), self.tx_id);
        tracing::debug!(chaincode = self.namespace, tx_id, kind = name, %error, "refused a request");
        let text = format!("{name} failed: transaction ID: {tx_id}: {error}");
        ChaincodeMessage { payload: text.into(), ..message_of(Type::Error) }
    }

    async fn serve(&mut self, kind: Type, payload: Bytes) -> Answer {
        if kind == Type::InvokeChaincode {
            return self.invoke(request(payload)?).await;
        }
        let Self { shared, host, state, channel, namespace, init, memory, .. } = self;
        let (config, host, init) = (&shared.config, *host, *init);
        let metrics = shared.metrics.as_ref().map(|metrics| &metrics.queries);
        let may_take_long = memory.may_take_long(kind);
        let serve = |state: &mut (dyn StateAccess + 'static)| {
            Requests { config, metrics, host, state, channel, namespace, init, memory }
                .serve(kind, payload)
        };
        if may_take_long {
            let _turn = long_turn().await;
            return state.run_mut(|state| wait(|| serve(state))).await;
        }
        state.run_mut(serve).await
    }

    /// Calls another chaincode (Fabric: handler.go HandleInvokeChaincode). On another channel it uses that
    /// channel's state, and its writes are dropped.
    async fn invoke(&mut self, spec: peer::ChaincodeSpec) -> Answer {
        let limit = self.shared.config.max_call_depth;
        if self.depth >= limit {
            return Err(RequestError::Call(ExecuteError::TooDeep { limit }));
        }
        let name = spec.chaincode_id.map(|id| id.name).unwrap_or_default();
        let (chaincode, channel) = parse_name(&name);
        let channel = channel.unwrap_or(self.channel);
        if !self.host.is_system(chaincode) {
            self.host.check_call(channel, chaincode, self.proposal).map_err(RequestError::Host)?;
        }
        let job = Job {
            channel,
            tx_id: self.tx_id,
            chaincode,
            input: spec.input.unwrap_or_default(),
            proposal: self.proposal,
            origin: self.origin,
            depth: self.depth + 1,
        };
        let answer = if channel == self.channel {
            job.run(self.shared, &mut *self.state, self.host).await
        } else {
            let other = blocking(|| self.host.open_state(channel, self.tx_id)).await;
            let mut other = other.map_err(RequestError::Host)?;
            job.run(self.shared, &mut *other, self.host).await
        };
        let mut answer = answer.map_err(RequestError::Call)?;
        answer.txid = self.tx_id.to_owned();
        answer.channel_id = channel.to_owned();
        Ok(encoded(&answer))
    }
}

/// Splits `name:version/channel`, of which the last two may be missing; the version is ignored (Fabric:
/// handler.go ParseName).
fn parse_name(text: &str) -> (&str, Option<&str>) {
    let (name, channel) = match text.split_once('/') {
        Some((name, channel)) => (name, Some(channel).filter(|c| !c.is_empty())),
        None => (text, None),
    };
    (name.split_once(':').map_or(name, |(name, _)| name), channel)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_name(text: &str, expect: (&str, Option<&str>)) {
        assert_eq!(parse_name(text), expect);
    }

    #[test]
    fn names() {
        check_name("asset", ("asset", None));
        check_name("asset/supply", ("asset", Some("supply")));
        check_name("asset:1.0/supply", ("asset", Some("supply")));
        check_name("asset:1.0", ("asset", None));
        check_name("asset/", ("asset", None));
    }
}
