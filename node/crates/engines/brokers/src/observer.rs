//! What librdkafka reports on the side, and its errors as faults.

use std::sync::Arc;

use parking_lot::Mutex;
use rdkafka::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::ConsumerContext;
use rdkafka::error::{KafkaError, RDKafkaErrorCode as Code};
use rdkafka::producer::{DeliveryResult, ProducerContext};
use tracing::debug;
use weft_engine::partition::Fault;

/// The context of all clients of a session. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Observer(Arc<Mutex<Observed>>);

#[derive(Default)]
struct Observed {
    /// The first fault that ends the session.
    fault: Option<Fault>,
    /// Why a connection failed last. Calls only say that none was there.
    connection: Option<String>,
}

impl Observer {
    /// Ends the session.
    pub fn fail(&self, fault: Fault) {
        self.0.lock().fault.get_or_insert(fault);
    }

    /// Checks that nothing has ended the session.
    pub fn check(&self) -> Result<(), Fault> {
        self.0.lock().fault.clone().map_or(Ok(()), Err)
    }

    /// The fault that an error of a call stands for.
    pub fn explain(&self, error: &KafkaError) -> Fault {
        match (error, error.rdkafka_error_code()) {
            // Its text has the value, which may be a secret.
            (KafkaError::ClientConfig(_, _, name, _), _) => {
                Fault::Denied(format!("the client's {name} is not valid"))
            }
            (KafkaError::ClientCreation(reason), _) => Fault::Denied(reason.clone()),
            (KafkaError::AdminOp(code), _) => self.explain_code(*code),
            (_, Some(code)) => self.explain_code(code),
            (_, None) => Fault::Unavailable(error.to_string()),
        }
    }

    /// The fault that a code stands for.
    pub fn explain_code(&self, code: Code) -> Fault {
        match (code, &self.0.lock().connection) {
            (Code::UnknownTopicOrPartition, _) => Fault::Missing,
            (Code::TopicAuthorizationFailed | Code::ClusterAuthorizationFailed, _) => {
                Fault::Denied(code.to_string())
            }
            (_, Some(reason)) if is_about_connections(code) => Fault::Unavailable(reason.clone()),
            _ => Fault::Unavailable(code.to_string()),
        }
    }
}

/// Whether librdkafka overcomes this by itself, once a broker answers.
pub(crate) fn is_about_connections(code: Code) -> bool {
    use Code::{AllBrokersDown, BrokerTransportFailure, OperationTimedOut, Resolve, SSL};
    matches!(code, AllBrokersDown | BrokerTransportFailure | OperationTimedOut | Resolve | SSL)
}

impl ClientContext for Observer {
    fn log(&self, _: RDKafkaLogLevel, facility: &str, text: &str) {
        debug!(facility, text, "Kafka's client says");
    }

    fn error(&self, error: KafkaError, reason: &str) {
        match error.rdkafka_error_code() {
            Some(Code::Authentication) => self.fail(Fault::Denied(reason.to_owned())),
            Some(Code::Fatal) => self.fail(Fault::Unavailable(reason.to_owned())),
            Some(Code::BrokerTransportFailure | Code::Resolve | Code::SSL) => {
                self.0.lock().connection = Some(reason.to_owned());
            }
            _ => debug!(%error, reason, "Kafka's client reports an error"),
        }
    }
}

impl ConsumerContext for Observer {}

impl ProducerContext for Observer {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, (): ()) {
        if let Err((error, _)) = result {
            self.fail(self.explain(error));
        }
    }
}
