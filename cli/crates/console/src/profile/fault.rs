//! Why a connection profile cannot be used.

use std::path::PathBuf;

use crate::error::ConsoleError;

#[derive(Debug, thiserror::Error)]
pub(super) enum Fault {
    #[error("it is not a connection profile ({0}); `weft connection-profile` writes one")]
    NoProfile(String),
    #[error("{0} has no TLS, which the console needs")]
    NoTls(String),
    #[error("{0} has no tlsCACerts")]
    NoRoots(String),
    #[error("the tlsCACerts of {0} have no certificate in PEM")]
    NoCertificate(String),
    #[error("the url of {node} is {url:?}, not grpcs://HOST:PORT")]
    Url { node: String, url: String },
    #[error("the pattern {pattern:?} of entityMatchers is no regular expression")]
    Pattern {
        pattern: String,
        #[source]
        source: regex::Error,
    },
    #[error("the path {path:?} needs the environment variable {variable}, which is not set")]
    Variable { path: String, variable: String },
    #[error("{} is neither beside the profile nor in the working directory", .0.display())]
    NoFile(PathBuf),
    #[error(transparent)]
    Unreadable(#[from] ConsoleError),
    #[error("it has no organization with an mspid")]
    NoOrganizations,
    #[error("it has no organization {named:?} with an mspid: give --org one of {known}")]
    UnknownOrganization { named: String, known: String },
    #[error("it does not say whose it is (client.organization): give --org one of {known}")]
    UnnamedOrganization { known: String },
}
