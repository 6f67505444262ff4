//! The container's first process: it keeps the network, the console and the published ports running.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use tokio::time::{Instant, sleep};
use weft_local::LocalError;
use weft_local::directory::state::State;
use weft_model::text::report;

use super::children::{self, Child};
use super::console;
use super::place::Place;
use super::project::{self, ProjectArgs};
use super::router::Router;
use crate::answer::CommandError;
use crate::local;
use crate::network::Signals;

/// How often children and the connection file are polled.
const POLL: Duration = Duration::from_millis(50);
/// The least time between two starts of the console.
const CONSOLE_PAUSE: Duration = Duration::from_secs(5);

/// Runs until a signal or `weft down` stops the network, or `weft up` fails.
pub(super) async fn serve(
    place: &Place,
    project: &ProjectArgs,
    hosts: &[String],
) -> Result<(), CommandError> {
    // First of all: the kernel drops a signal for process 1 that has no handler.
    let mut signals = Signals::new()?;
    let _lock = place.lock()?;
    // `weft down --delete` ends its own container, and so may not have finished.
    if place.network.deletion_marker().exists() {
        weft_local::down(place.network.root(), true).await?;
    }
    let mut container = Container {
        manifest: project.manifest(&std::env::current_dir()?, &place.default_manifest())?,
        router: Router::start(place).await?,
        connection_written: connection_written(place),
        place,
        hosts,
        up: None,
        console: None,
        console_due: None,
    };
    let outcome = tokio::select! {
        biased;
        () = signals.asked_to_end() => Ok(()),
        outcome = container.run() => outcome,
    };
    let stopped = container.stop().await;
    outcome.and(stopped)
}

struct Container<'a> {
    place: &'a Place,
    hosts: &'a [String],
    manifest: Vec<PathBuf>,
    router: Router,
    /// `weft up` writes the connection file at the end of each run, whether or not all is ready.
    connection_written: Option<SystemTime>,
    up: Option<Child>,
    console: Option<Child>,
    /// When the console may start; `None` until `weft up` has run once.
    console_due: Option<Instant>,
}

impl Container<'_> {
    async fn run(&mut self) -> Result<(), CommandError> {
        self.start_up()?;
        loop {
            sleep(POLL).await;
            if let Err(error) = self.reap() {
                project::explain_commands(&self.manifest);
                return Err(error);
            }
            if self.up.is_none() {
                // A command in the container has taken the network over, or stopped it.
                let state = State::load(&self.place.network)?.unwrap_or_default();
                let has_processes = state.processes.values().any(|process| process.is_running());
                match state.running_supervisor() {
                    Some(_) => {}
                    None if has_processes => self.start_up()?,
                    None => return Ok(()),
                }
            }
            if let Err(error) = self.publish().await {
                eprintln!("error: {}", report(error.as_ref()));
            }
        }
    }

    fn start_up(&mut self) -> Result<(), CommandError> {
        let mut arguments = ["up", "--watch", "--quiet"].map(OsStr::new).to_vec();
        arguments.extend(self.manifest.iter().flat_map(|file| ["-f".as_ref(), file.as_os_str()]));
        self.up = Some(Child::start(&self.place.network, &arguments)?);
        Ok(())
    }

    /// Reaps all that have ended, and fails if `weft up` has.
    fn reap(&mut self) -> Result<(), CommandError> {
        while let Some((child, has_succeeded)) = children::reap() {
            self.console.take_if(|console| *console == child);
            if self.up.take_if(|up| *up == child).is_some() && !has_succeeded {
                return Err("the container ends because `weft up` has failed".into());
            }
        }
        Ok(())
    }

    /// Has the ports follow the last run of `weft up`, and starts the console when it is due.
    async fn publish(&mut self) -> Result<(), CommandError> {
        let written = connection_written(self.place);
        if written.is_some() && written != self.connection_written {
            self.connection_written = written;
            if self.console_due.is_none() {
                self.console_due = Some(Instant::now());
                self.print_ports();
            }
            self.router.follow(self.place).await?;
        }
        if self.console.is_none() && self.console_due.is_some_and(|due| due <= Instant::now()) {
            self.console_due = Some(Instant::now() + CONSOLE_PAUSE);
            self.start_console()?;
        }
        Ok(())
    }

    /// A network without peers has no console.
    fn start_console(&mut self) -> Result<(), CommandError> {
        let (_, _, network) = local::network(self.place.network.root())?;
        let Some(organization) = console::first_organization(&network) else { return Ok(()) };
        console::configure(self.place, organization, self.hosts)?;
        let settings = self.place.console_settings();
        let mut arguments = ["console", "--org", organization.msp_id.as_str(), "--settings"]
            .map(OsStr::new)
            .to_vec();
        arguments.push(settings.as_os_str());
        self.console = Some(Child::start(&self.place.network, &arguments)?);
        Ok(())
    }

    /// The log has no secret: other people read it, as in CI.
    fn print_ports(&self) {
        let nodes = self.place.nodes.port();
        let console = self.place.console.port();
        eprintln!(
            "clients: port {nodes}; `weft dev profile` in the container prints their profile"
        );
        eprintln!("console: port {console}; `weft dev token` in the container prints its token");
    }

    async fn stop(&mut self) -> Result<(), CommandError> {
        self.router.close().await;
        [self.console, self.up].into_iter().flatten().for_each(Child::terminate);
        while self.console.is_some() || self.up.is_some() {
            sleep(POLL).await;
            // `weft up` also fails at its end if something was not ready at its start.
            let _ = self.reap();
        }
        // It leaves the nodes running if it fails or is killed.
        match weft_local::down(self.place.network.root(), false).await {
            Ok(_) | Err(LocalError::NoNetwork { .. }) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}

fn connection_written(place: &Place) -> Option<SystemTime> {
    place.network.connection().metadata().and_then(|file| file.modified()).ok()
}
