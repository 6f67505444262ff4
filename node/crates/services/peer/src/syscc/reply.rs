//! The answers of system chaincodes.

use bytes::Bytes;
use weft_base::report;
use weft_endorsing::acl::AclError;
use weft_ledger::{BlockStoreError, LedgerError, SearchError};
use weft_proof::MakeError;
use weft_protos::cause::Cause;
use weft_protos::peer::Response;

/// A response, and its cause if it is an error.
#[derive(Debug)]
pub struct Reply {
    /// What the caller gets.
    pub response: Response,
    /// It is [`Cause::Contract`] unless callers have to tell the error from others.
    pub cause: Cause,
}

/// Why a function has no result.
pub(super) struct Failure {
    cause: Cause,
    message: String,
}

impl Failure {
    pub(super) fn new(cause: Cause, message: impl Into<String>) -> Self {
        Self { cause, message: message.into() }
    }

    /// The refusal of an ACL. A function without an ACL does not exist.
    pub(super) fn denied(by: &AclError, message: String) -> Self {
        let is_unknown = matches!(by, AclError::Unmapped { .. });
        Self::new(if is_unknown { Cause::UnknownFunction } else { Cause::Denied }, message)
    }

    /// The same after Fabric's words for the step that failed.
    pub(super) fn after(self, step: &str) -> Self {
        Self { message: format!("{step}, error {}", self.message), ..self }
    }

    fn of_ledger(is_lack: bool, error: &dyn std::error::Error) -> Self {
        Self::new(if is_lack { Cause::Lacking } else { Cause::Contract }, report(error))
    }
}

impl<T: Into<String>> From<T> for Failure {
    fn from(message: T) -> Self {
        Self::new(Cause::Contract, message)
    }
}

pub(super) fn of_blocks(error: BlockStoreError) -> Failure {
    Failure::of_ledger(error.is_lack(), &error)
}

pub(super) fn of_ledger(error: LedgerError) -> Failure {
    let is_lack = matches!(&error, LedgerError::Blocks { source, .. } if source.is_lack());
    Failure::of_ledger(is_lack, &error)
}

pub(super) fn of_search(error: SearchError) -> Failure {
    Failure::of_ledger(!matches!(error, SearchError::Query(_)), &error)
}

/// Another peer may be able to read or sign what this one cannot.
pub(super) fn of_proof(error: MakeError) -> Failure {
    match error {
        MakeError::Unknown { .. } => Failure::new(Cause::UnknownTransaction, report(&error)),
        _ => Failure::of_ledger(true, &error),
    }
}

pub(super) fn success(payload: impl Into<Bytes>) -> Reply {
    let response = Response { status: 200, message: String::new(), payload: payload.into() };
    Reply { response, cause: Cause::Contract }
}

pub(super) fn error(failure: impl Into<Failure>) -> Reply {
    let Failure { cause, message } = failure.into();
    Reply { response: Response { status: 500, message, payload: Bytes::new() }, cause }
}

pub(super) fn no_function(function: &str) -> Reply {
    error(Failure::new(Cause::UnknownFunction, format!("Requested function {function} not found.")))
}
