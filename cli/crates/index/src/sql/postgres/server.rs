//! What a URL and its environment say: which servers to try, as whom, and how.

use std::fmt;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio_postgres::Config;
use tokio_postgres::config::{ChannelBinding, SslNegotiation};
use weft_base::address::join;

use super::parameters::{Environment, Parameters};
use super::security::{Security, TlsSettings};
use super::{syntax, tls};
use crate::postgres_error::PostgresError;

const DEFAULT_PORT: u16 = 5432;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// After this long without an acknowledgement, a server that vanished counts as gone.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);
/// Where distributions put the socket, and where a build from source does.
const SOCKET_DIRECTORIES: [&str; 2] = ["/var/run/postgresql", "/tmp"];

/// The kind of server that `target_session_attrs` asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wanted {
    Any,
    ReadWrite,
    ReadOnly,
    Primary,
    Standby,
}

/// The values of `target_session_attrs`, each with what it looks for in turn.
const SESSIONS: [(&str, &[Wanted]); 6] = [
    ("any", &[Wanted::Any]),
    ("read-write", &[Wanted::ReadWrite]),
    ("read-only", &[Wanted::ReadOnly]),
    ("primary", &[Wanted::Primary]),
    ("standby", &[Wanted::Standby]),
    ("prefer-standby", &[Wanted::Standby, Wanted::Any]),
];

/// One of a URL's servers.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Host {
    /// A name, an address, or the directory of a socket.
    pub name: String,
    /// `hostaddr`, which saves looking the name up.
    pub address: Option<IpAddr>,
    pub port: u16,
}

impl Host {
    /// `@` starts a name in Linux's abstract namespace.
    pub(super) fn socket_directory(&self) -> Option<PathBuf> {
        match self.name.strip_prefix('@') {
            _ if self.address.is_some() => None,
            Some(name) => Some(format!("\0{name}").into()),
            None => self.name.starts_with('/').then(|| self.name.clone().into()),
        }
    }
}

/// A PostgreSQL database, and the way to it.
pub struct PostgresServer {
    pub(super) parameters: Parameters,
    pub(super) settings: TlsSettings,
    pub(super) security: Security,
    pub(super) hosts: Vec<Host>,
    pub(super) is_shuffled: bool,
    pub(super) wanted: &'static [Wanted],
    /// For one address, from the first packet to the first answer.
    pub(super) timeout: Duration,
    /// All that is the same for each host.
    pub(super) config: Config,
    hides_hosts: bool,
}

impl PostgresServer {
    /// Reads a connection string as libpq does. It opens the service file, and no connection.
    ///
    /// # Errors
    /// When the string is malformed, or a parameter cannot be followed.
    pub fn new(
        url: &str,
        environment: &Environment,
        settings: TlsSettings,
    ) -> Result<Self, PostgresError> {
        let parameters = Parameters::read(url, environment)?;
        let orders = [("disable", false), ("random", true)];
        let timeout = match parameters.number("connect_timeout")? {
            None => CONNECT_TIMEOUT,
            Some(..=0) => Duration::MAX,
            Some(seconds) => Duration::from_secs(seconds.unsigned_abs().max(2)),
        };
        let hosts = hosts(&parameters)?;
        refuse_unsupported(&parameters)?;
        tls::versions(&parameters)?;
        Ok(Self {
            security: Security::choose(&parameters, &settings)?,
            is_shuffled: parameters.choice("load_balance_hosts", &orders)?.unwrap_or(false),
            wanted: parameters.choice("target_session_attrs", &SESSIONS)?.unwrap_or(&[Wanted::Any]),
            config: config(&parameters, environment)?,
            hides_hosts: syntax::may_split_password(url),
            hosts,
            timeout,
            parameters,
            settings,
        })
    }

    /// The URL's password, or that of the password file as it is now.
    pub(super) fn password(&self, host: &Host) -> Option<Vec<u8>> {
        if let Some(password) = self.parameters.bytes("password") {
            return Some(password.to_vec());
        }
        let path = self.parameters.path("passfile").or_else(|| self.parameters.at_home(".pgpass"));
        let file = std::fs::read(path?).ok()?;
        let user = self.config.get_user()?;
        let database = self.config.get_dbname().unwrap_or(user);
        let port = host.port.to_string();
        let find = |name| syntax::password(&file, [name, &port, database, user]);
        let is_local = SOCKET_DIRECTORIES.contains(&host.name.as_str());
        is_local.then(|| find("localhost")).flatten().or_else(|| find(&host.name))
    }

    pub(super) fn label(&self, host: &Host) -> String {
        let name = host.name.escape_debug().to_string();
        match host.socket_directory() {
            _ if self.hides_hosts => "the URL's host (write @ in a password as %40)".to_owned(),
            Some(_) => format!("{name}/.s.PGSQL.{}", host.port),
            None => join(&name, host.port),
        }
    }
}

/// Its servers, without user, password and parameters.
impl fmt::Display for PostgresServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let labels: Vec<_> = self.hosts.iter().map(|host| self.label(host)).collect();
        f.write_str(&labels.join(", "))
    }
}

fn hosts(parameters: &Parameters) -> Result<Vec<Host>, PostgresError> {
    let names = parameters.list("host");
    let addresses = parameters.list("hostaddr");
    let ports = parameters.list("port");
    let count = names.len().max(addresses.len()).max(1);
    if !names.is_empty() && !addresses.is_empty() && names.len() != addresses.len() {
        return Err(parameters.fault("hostaddr", "must have one address for each host"));
    }
    if ports.len() > 1 && ports.len() != count {
        return Err(parameters.fault("port", "must be one number, or one for each host"));
    }
    let host = |place: usize| {
        let at = |list: &[String], place: usize| list.get(place).filter(|v| !v.is_empty()).cloned();
        let port = at(&ports, if ports.len() == 1 { 0 } else { place })
            .map_or(Some(DEFAULT_PORT), |port| port.trim().parse().ok().filter(|port| *port > 0))
            .ok_or_else(|| parameters.fault("port", "must be a number from 1 to 65535"))?;
        let address: Option<IpAddr> = at(&addresses, place)
            .map(|address| address.parse())
            .transpose()
            .map_err(|_| parameters.fault("hostaddr", "must be an IP address"))?;
        let name = at(&names, place)
            .or_else(|| address.map(|address| address.to_string()))
            .unwrap_or_else(|| default_socket_directory().to_owned());
        Ok(Host { name, address, port })
    };
    (0..count).map(host).collect()
}

fn default_socket_directory() -> &'static str {
    let [packaged, from_source] = SOCKET_DIRECTORIES;
    if Path::new(packaged).is_dir() { packaged } else { from_source }
}

/// A demand that cannot be met is not passed over.
fn refuse_unsupported(parameters: &Parameters) -> Result<(), PostgresError> {
    parameters.choice("gssencmode", &[("disable", ()), ("prefer", ())])?;
    parameters.choice("sslcertmode", &[("disable", ()), ("allow", ())])?;
    parameters.choice("replication", &[("0", ()), ("false", ()), ("off", ()), ("no", ())])?;
    // The driver does not tell how it logged in, but channel binding leaves only SCRAM.
    let methods = parameters.list("require_auth");
    let is_bound = parameters.bytes("channel_binding") == Some(b"require");
    let is_met = is_bound && methods.iter().any(|method| method == "scram-sha-256");
    if !methods.is_empty() && !is_met {
        let fault = "is not supported, except as scram-sha-256 with channel_binding=require";
        return Err(parameters.fault("require_auth", fault));
    }
    Ok(())
}

fn config(parameters: &Parameters, environment: &Environment) -> Result<Config, PostgresError> {
    let mut config = Config::new();
    let user = parameters.text("user").or_else(|| environment.user.clone());
    config.user(user.ok_or_else(|| PostgresError::parameter("user", "is missing in the URL"))?);
    if let Some(database) = parameters.text("dbname") {
        config.dbname(database);
    }
    if let Some(options) = parameters.text("options") {
        config.options(options);
    }
    let name = parameters.text("application_name");
    let name = name.or_else(|| parameters.text("fallback_application_name"));
    config.application_name(name.as_deref().unwrap_or("weft console"));

    let bindings = [
        ("disable", ChannelBinding::Disable),
        ("prefer", ChannelBinding::Prefer),
        ("require", ChannelBinding::Require),
    ];
    if let Some(binding) = parameters.choice("channel_binding", &bindings)? {
        config.channel_binding(binding);
    }
    let openings = [("postgres", SslNegotiation::Postgres), ("direct", SslNegotiation::Direct)];
    if let Some(negotiation) = parameters.choice("sslnegotiation", &openings)? {
        config.ssl_negotiation(negotiation);
    }

    let positive = |name| {
        let number = parameters.number(name)?.and_then(|number| u32::try_from(number).ok());
        Ok::<_, PostgresError>(number.filter(|number| *number > 0))
    };
    let seconds = |count: u32| Duration::from_secs(count.into());
    let millis = |count: u32| Duration::from_millis(count.into());
    config.keepalives(parameters.number("keepalives")? != Some(0));
    config.keepalives_idle(positive("keepalives_idle")?.map_or(SILENCE_TIMEOUT, seconds));
    config.tcp_user_timeout(positive("tcp_user_timeout")?.map_or(SILENCE_TIMEOUT, millis));
    if let Some(interval) = positive("keepalives_interval")? {
        config.keepalives_interval(seconds(interval));
    }
    if let Some(count) = positive("keepalives_count")? {
        config.keepalives_retries(count);
    }
    Ok(config)
}
