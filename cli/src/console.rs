//! `weft console`: web pages, an HTTP API and a SQL index of a ledger.

mod local;
mod records;

use std::path::{Path, PathBuf};

use clap::Args;
use serde::Serialize;
use weft_api::ConsolePermission::{Audit, Query, Submit, Webhooks};
use weft_api::ConsoleRole;
use weft_console::backup::Direction;
use weft_console::{Console, Credentials, Options, Profile, ProfileSource};
use weft_local::checkpoint::IndexTurn;
use weft_model::console::{ALL_CHANNELS, Identity, Settings};
use weft_settings::Logging;

use crate::answer::{CommandError, Output, UsageError, put};
use crate::network::Signals;

/// The index of a console on a connection profile, in the working directory.
const DEFAULT_DATABASE: &str = "weft-console.db";

/// Arguments of `console`.
#[derive(Debug, Args)]
pub struct ConsoleArgs {
    /// A connection profile of any network of Weft or Fabric, as `weft connection-profile` writes one.
    /// When absent, the network of --dir.
    #[arg(long, value_name = "FILE", global = true)]
    profile: Option<PathBuf>,
    /// The MSP directory of the user who reads and calls, if the profile has no identity.
    #[arg(long, value_name = "DIR", requires = "profile", global = true)]
    msp: Option<PathBuf>,
    /// The organization whose view it shows: its name or MSP id. When absent, the first with peers;
    /// for a profile, its client.organization or else the user's.
    #[arg(long, value_name = "ORG", global = true)]
    org: Option<String>,
    /// The user of that organization who signs calls; its first user when absent.
    #[arg(long, value_name = "NAME", conflicts_with = "profile")]
    user: Option<String>,
    /// Where it listens; 127.0.0.1:7080 when absent. Port 0 picks a free one.
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<String>,
    /// Serve /metrics at this address too, where it needs no login.
    #[arg(long, value_name = "HOST:PORT", env = "WEFT_CONSOLE_METRICS_LISTEN")]
    metrics_listen: Option<String>,
    /// The index: an SQLite file, or a postgres:// URL. When absent, a file in the network's
    /// directory, or weft-console.db for a profile.
    #[arg(long, value_name = "FILE|URL", env = "WEFT_CONSOLE_DATABASE", hide_env_values = true)]
    #[arg(global = true)]
    database: Option<String>,
    /// If the peers have another ledger than the index, delete that channel's index and start anew;
    /// the audit log stays.
    #[arg(long)]
    replace_other_ledger: bool,
    /// Follow only this channel; can be repeated.
    #[arg(long, value_name = "ID")]
    channel: Vec<String>,
    /// Store the private values of this collection in the index; can be repeated.
    #[arg(long, value_name = "CHAINCODE/COLLECTION")]
    collection: Vec<String>,
    /// The organization's record of issued certificates. A network of `weft up` has its own.
    #[arg(long, value_name = "FILE", env = "WEFT_CONSOLE_ISSUED")]
    issued: Option<PathBuf>,
    /// Allow no transactions and no webhooks.
    #[arg(long)]
    read_only: bool,
    /// A settings file: logins, roles, webhooks, TLS and limits.
    #[arg(long, value_name = "FILE", global = true)]
    settings: Option<PathBuf>,
    #[command(flatten)]
    port: records::PortArgs,
    #[command(subcommand)]
    records: Option<records::RecordsCommand>,
}

/// Where a console is.
#[derive(Serialize)]
struct Started<'a> {
    url: &'a str,
    /// Absent if it has a login.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<&'a str>,
}

/// Runs a console until Ctrl-C.
pub(super) async fn run(
    dir: &Path,
    mut args: ConsoleArgs,
    output: Output,
) -> Result<(), CommandError> {
    let command = args.records.take();
    let port = args.port.clone();
    let (options, turn) = args.into_options(dir)?;
    let spec = if options.settings.has_login() { "info" } else { "warn" };
    weft_ops::logging::init(&Logging {
        spec: spec.to_owned(),
        format: options.settings.log_format,
        ..Logging::default()
    })?;
    let file = options.settings.database.path.clone().filter(|_| options.database_url.is_none());
    let mut signals = Signals::new()?;
    if let Some(turn) = &turn {
        tokio::select! {
            taken = turn.take() => taken?,
            () = signals.asked_to_end() => return Ok(()),
        }
    }
    if let Some(command) = command {
        return records::run(command, &options, port, output, signals).await;
    }
    let _port = port.start(&options, Direction::Out).await?;
    let console = Console::start(options).await?;
    let started = Started { url: console.url(), token: console.token() };
    let link = started.token.map(|token| format!("/login?token={token}")).unwrap_or_default();
    match output.structured(&started)? {
        Some(text) => put(&text)?,
        None => put(&format!("{}{link}\n", started.url))?,
    }
    if output == Output::Text && started.token.is_some() {
        eprintln!("open this link in a browser; Ctrl-C stops the console");
        eprintln!("its token is also the bearer token of {}/api/v1", started.url);
        file.inspect(|path| eprintln!("the SQL index is {}", path.display()));
    }
    match turn {
        Some(turn) => serve_between_checkpoints(console, &turn, signals).await,
        None => {
            console.serve(signals.asked_to_end()).await;
            Ok(())
        }
    }
}

/// Serves until Ctrl-C, and pauses while `weft checkpoint` copies or replaces the index.
async fn serve_between_checkpoints(
    mut console: Console,
    turn: &IndexTurn,
    mut signals: Signals,
) -> Result<(), CommandError> {
    loop {
        let mut has_ended = false;
        let interruption = async {
            tokio::select! {
                () = turn.serving() => {}
                () = signals.asked_to_end() => has_ended = true,
            }
        };
        let paused = console.serve_until_paused(interruption).await;
        if has_ended {
            return Ok(());
        }
        tokio::select! {
            taken = turn.take() => taken?,
            () = signals.asked_to_end() => return Ok(()),
        }
        console = paused.resume().await?;
    }
}

impl ConsoleArgs {
    /// With a turn, if the index is the one that the checkpoints of a local network have.
    fn into_options(self, dir: &Path) -> Result<(Options, Option<IndexTurn>), CommandError> {
        let mut settings = self
            .settings
            .as_deref()
            .map(weft_console::read_settings)
            .transpose()?
            .unwrap_or_default();
        settings.listen = self.listen.or(settings.listen);
        settings.metrics_listen = self.metrics_listen.or(settings.metrics_listen);
        settings.issued = self.issued.or(settings.issued);
        if self.replace_other_ledger {
            settings.replace_other_ledger = Some(true);
        }
        settings.channels.extend(self.channel);
        settings.collections.extend(self.collection);
        let mut owner = ConsoleRole {
            channels: vec![ALL_CHANNELS.to_owned()],
            collections: settings.collections.clone(),
            allow: vec![Query, Submit, Webhooks, Audit],
            ..ConsoleRole::default()
        };
        if self.read_only {
            for role in settings.roles.iter_mut().chain([&mut owner]) {
                role.allow.retain(|permission| ![Submit, Webhooks].contains(permission));
            }
        }
        let mut layout = None;
        let (profile, default_database) = match self.profile.or(settings.profile.clone()) {
            Some(path) => {
                let source = of_file(path, self.org, settings.identity.clone(), self.msp);
                (source, PathBuf::from(DEFAULT_DATABASE))
            }
            None => {
                let network = local::Network::open(dir, self.org.as_deref())?;
                owner.identity = Some(network.add_users(&mut settings, self.user)?);
                settings.issued.get_or_insert_with(|| network.issued());
                let database = network.database();
                layout = Some(network.layout().clone());
                (network.into_source(), database)
            }
        };
        let database_url = choose_database(&mut settings, self.database, default_database.clone())?;
        let is_default = database_url.is_none() && settings.database.path == Some(default_database);
        let turn = layout.filter(|_| is_default).as_ref().map(IndexTurn::new).transpose()?;
        Ok((Options { settings, profile, database_url, owner }, turn))
    }
}

/// The identity of the settings goes before that of an MSP directory.
fn of_file(
    path: PathBuf,
    organization: Option<String>,
    identity: Option<Identity>,
    msp: Option<PathBuf>,
) -> ProfileSource {
    Box::new(move || {
        let of_settings = identity.as_ref().map(Credentials::of_files);
        let user = of_settings.or_else(|| msp.as_deref().map(Credentials::of_msp)).transpose()?;
        Ok(Profile::read_as(&path, organization.as_deref(), user)?)
    })
}

/// Puts a file into the settings, and returns a URL.
fn choose_database(
    settings: &mut Settings,
    given: Option<String>,
    default: PathBuf,
) -> Result<Option<String>, UsageError> {
    let database = &mut settings.database;
    match given.as_deref().map(|text| text.split_once("://").ok_or(text)) {
        Some(Ok(("postgres" | "postgresql", _))) => return Ok(given),
        Some(Ok(_)) => {
            return Err(UsageError(
                "--database takes the path of an SQLite file, or a postgres:// URL",
            ));
        }
        Some(Err(path)) => {
            database.path = Some(path.into());
            database.url_file = None;
        }
        None if database.url_file.is_none() => _ = database.path.get_or_insert(default),
        None => {}
    }
    Ok(None)
}
