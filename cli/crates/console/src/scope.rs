//! A request on one channel, by a person who may read it. Every operation starts from one, so none can
//! skip the check.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{FromRequestParts, Path};
use axum::http::HeaderMap;
use axum::http::request::Parts;
use serde::de::DeserializeOwned;
use subtle::ConstantTimeEq as _;
use weft_api::ConsolePermission;
use weft_base::shares::Share;
use weft_client::{ClientError, Peer};
use weft_index::read::Shown;
use weft_index::{IndexError, Reader};

use crate::access::Grant;
use crate::app::App;
use crate::channel::Channel;
use crate::network::{Actor, Network, within};
use crate::problem::{Kind, Problem};
use crate::sessions::Visitor;

#[derive(Clone)]
pub(crate) struct Scope {
    pub app: Arc<App>,
    pub network: Arc<Network>,
    pub channel: Arc<Channel>,
    pub visitor: Visitor,
    pub grant: Grant,
    pub headers: HeaderMap,
    /// The parameters of the path, other than the channel, and of the query.
    pub parameters: Vec<(String, String)>,
    /// Whether the caller accepts an answer that missing blocks may change.
    pub is_partial: bool,
}

impl FromRequestParts<Arc<App>> for Visitor {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Arc<App>) -> Result<Self, Problem> {
        let detail = "send an API token as `Authorization: Bearer TOKEN`";
        parts.extensions.get().cloned().ok_or_else(|| Problem::new(Kind::Unauthenticated, detail))
    }
}

impl FromRequestParts<Arc<App>> for Scope {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Self, Problem> {
        let visitor = Visitor::from_request_parts(parts, app).await?;
        let path = Path::<Vec<(String, String)>>::from_request_parts(parts, app).await;
        let Path(mut parameters) = path.map_err(|error| Problem::bad_request(error.body_text()))?;
        let id =
            parameters.extract_if(.., |(name, _)| name == "channel").next().unwrap_or_default().1;
        // A channel that a person may not read does not exist for that person.
        let grant = visitor.person.grant(&app.settings.roles, &id);
        let found = grant.zip(app.channels.read().get(&id).cloned());
        let (grant, channel) = found.ok_or_else(|| no_channel(app, &visitor))?;
        parameters.extend(query_of(parts.uri.query()));
        let partial = parameters.extract_if(.., |(name, _)| name == "partial").last();
        let is_partial = partial.map_or(Ok(false), |(_, value)| value.parse());
        let is_partial = is_partial
            .map_err(|_| Problem::bad_request("parameter partial: write true or false"))?;
        let headers = parts.headers.clone();
        Ok(Self {
            app: app.clone(),
            network: app.network(),
            channel,
            visitor,
            grant,
            headers,
            parameters,
            is_partial,
        })
    }
}

fn no_channel(app: &App, visitor: &Visitor) -> Problem {
    let readable = app.channels_of(&visitor.person);
    let ids: Vec<&str> = readable.iter().map(|channel| channel.id.as_str()).collect();
    match ids.is_empty() {
        true => Problem::not_found("channel"),
        false => Problem::not_found(&format!("channel; you may read {}", ids.join(", "))),
    }
}

pub(crate) fn query_of(query: Option<&str>) -> Vec<(String, String)> {
    form_urlencoded::parse(query.unwrap_or_default().as_bytes()).into_owned().collect()
}

impl Visitor {
    /// Checks that a request with a cookie comes from one of the console's pages.
    pub(crate) fn check_csrf(&self, given: Option<&[u8]>) -> Result<(), Problem> {
        match &self.csrf {
            Some(expected) if !bool::from(expected.as_bytes().ct_eq(given.unwrap_or_default())) => {
                Err(Problem::new(
                    Kind::Forbidden,
                    "the request lacks this session's CSRF token; reload the page",
                ))
            }
            _ => Ok(()),
        }
    }
}

impl Scope {
    /// The parameters as a type.
    pub(crate) fn parse<P: DeserializeOwned>(&self) -> Result<P, Problem> {
        let encoded = serde_urlencoded::to_string(&self.parameters).map_err(Problem::internal)?;
        let pairs = serde_urlencoded::Deserializer::new(form_urlencoded::parse(encoded.as_bytes()));
        serde_path_to_error::deserialize(pairs)
            .map_err(|error| Problem::bad_request(format!("parameter {error}")))
    }

    /// The value of a parameter.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.parameters.iter().find(|(other, _)| other == name).map(|(_, value)| value.as_str())
    }

    /// Gives a parameter a value.
    pub(crate) fn set(&mut self, name: &str, value: impl ToString) {
        self.take(name);
        self.parameters.push((name.to_owned(), value.to_string()));
    }

    /// Removes a parameter, and returns its value.
    pub(crate) fn take(&mut self, name: &str) -> Option<String> {
        self.parameters.extract_if(.., |(other, _)| other == name).last().map(|(_, value)| value)
    }

    /// Queries the channel's index, with the private values that the person may read. Unlike
    /// [`Scope::read`], it does not ask whether the index is current.
    pub(crate) async fn read_unchecked<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Reader<'_>) -> Result<T, IndexError> + Send + 'static,
    ) -> Result<T, Problem> {
        let shown = Shown(self.grant.collections.clone());
        Ok(self
            .app
            .index
            .read(self.channel.id.as_str(), |reader| work(reader.showing(shown)))
            .await?)
    }

    /// Checks a permission.
    pub(crate) fn require(&self, permission: ConsolePermission) -> Result<(), Problem> {
        if self.grant.permissions.contains_key(&permission) {
            return Ok(());
        }
        let detail = format!("no role of yours allows {permission:?} on this channel");
        Err(Problem::new(Kind::Forbidden, detail))
    }

    /// Checks the permission for a call, and returns the identity that signs it.
    pub(crate) fn caller(
        &self,
        permission: ConsolePermission,
        [chaincode, function]: [&str; 2],
    ) -> Result<&Actor, Problem> {
        self.require(permission)?;
        let refusal = || {
            let detail =
                format!("no role of yours allows {permission:?} of {function:?} of {chaincode:?}");
            Problem::new(Kind::Forbidden, detail)
        };
        match &self.grant.right(permission, chaincode, function).ok_or_else(refusal)?.identity {
            Some(name) => self.network.callers.get(name).ok_or_else(refusal),
            None => Ok(&self.network.reader),
        }
    }

    /// A permit for a stream or an export.
    pub(crate) fn open_stream(&self) -> Result<Share<String>, Problem> {
        let share = self.app.streams.try_take(&self.visitor.person.name(), 1);
        share.map_err(|_| Problem::new(Kind::TooMany, "too many streams and exports are open"))
    }

    /// Asks the organization's peers in turn, until one answers or refuses.
    pub(crate) async fn ask<T, F>(
        &self,
        actor: &Actor,
        limit: Duration,
        call: impl Fn(Peer) -> F,
    ) -> Result<T, Problem>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let mut failure =
            Problem::new(Kind::Unavailable, "the profile has no peer of this channel");
        for node in self.channel.peers(&self.network, true) {
            let Some(peer) = actor.peer(node) else { continue };
            match within(limit, &node.name, call(peer.clone())).await {
                Err(error) if error.refusal().is_none() => failure = error.into(),
                answer => return Ok(answer?),
            }
        }
        Err(failure)
    }
}
