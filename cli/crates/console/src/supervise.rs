//! Keeps the console current: it reads its files again, and starts the tasks of each new channel.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use reqwest::Client;
use tokio::task::JoinSet;
use tracing::{info, warn};
use weft_base::report;
use weft_types::ChannelId;

use crate::app::App;
use crate::channel::Channel;
use crate::error::ConsoleError;
use crate::network::{Description, Network, ProfileSource, within};
use crate::status::{proposals, survey};
use crate::{follow, leases};

const INTERVAL: Duration = Duration::from_secs(10);
/// The same while there is no channel yet.
const STARTING_INTERVAL: Duration = Duration::from_secs(2);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct Supervisor {
    pub app: Arc<App>,
    pub source: Arc<ProfileSource>,
    /// The client of webhooks.
    pub client: Client,
    /// They end when the supervisor is dropped.
    pub tasks: JoinSet<()>,
}

impl Supervisor {
    pub(crate) async fn run(&mut self) {
        let mut reported = None;
        loop {
            let has_channels = !self.app.channels.read().is_empty();
            tokio::time::sleep(if has_channels { INTERVAL } else { STARTING_INTERVAL }).await;
            let failure = self.read_files().await.err().map(|error| report(&error));
            if let Some(error) = failure.as_ref().filter(|_| failure != reported) {
                warn!(error, "failed to read a file again");
            }
            reported = failure;
            self.find_channels().await;
        }
    }

    /// After a failure the last good profile and identities stay in use.
    async fn read_files(&self) -> Result<(), ConsoleError> {
        let app = self.app.clone();
        let source = self.source.clone();
        let read = move || {
            let tokens = if app.settings.has_login() {
                app.sessions.read_tokens(&app.settings)
            } else {
                Ok(())
            };
            let description = Description::read(&source, &app.settings)?;
            if description != app.network().description {
                let network = Arc::new(Network::open(description)?);
                *app.network.write() = network;
                info!("the nodes or a certificate have changed");
            }
            tokens
        };
        tokio::task::spawn_blocking(read).await.map_err(ConsoleError::step("read the files"))?
    }

    pub(crate) async fn find_channels(&mut self) {
        let mut found = Vec::new();
        for name in self.wanted_channels().await {
            let is_new = !self.app.channels.read().contains_key(&name);
            let Some(id) = ChannelId::new(&name).ok().filter(|_| is_new) else { continue };
            match self.app.index.read(&name, |reader| reader.checkpoint()).await {
                Ok(checkpoint) => found.push(Arc::new(Channel::new(id, checkpoint.height))),
                Err(error) => {
                    warn!(channel = %id, error = report(&error), "failed to read a checkpoint")
                }
            }
        }
        // Before the first answer: the index may be of another ledger, or far behind.
        join_all(found.iter().map(|channel| follow::compare(&self.app, channel))).await;
        found.into_iter().for_each(|channel| self.start(channel));
    }

    /// The channels of the settings. Without any: the indexed ones, and the channels of the own peers,
    /// or else of the profile.
    async fn wanted_channels(&self) -> BTreeSet<String> {
        if !self.app.settings.channels.is_empty() {
            return self.app.settings.channels.iter().cloned().collect();
        }
        let network = self.app.network();
        let profile = network.profile();
        let own = profile.peers.iter().filter(|node| node.msp_id == profile.msp_id);
        let own: Vec<_> = own.filter_map(|node| network.reader.peer(node)).collect();
        let answers = join_all(
            own.iter().map(|peer| within(ANSWER_TIMEOUT, peer.address(), peer.channels())),
        )
        .await;
        let mut wanted = BTreeSet::from_iter(self.app.index.channels().await.unwrap_or_default());
        let mut failure = None;
        if !answers.iter().any(Result::is_ok) {
            wanted.extend(profile.channels.keys().cloned());
            failure =
                answers.iter().find_map(|answer| answer.as_ref().err()).map(|error| report(error));
        }
        let mut reported = self.app.failure.lock();
        if let Some(error) = failure.as_ref().filter(|_| failure != *reported) {
            warn!(error, "no peer lists its channels");
        }
        *reported = failure;
        wanted.extend(answers.into_iter().flatten().flatten());
        wanted
    }

    fn start(&mut self, channel: Arc<Channel>) {
        let app = &self.app;
        info!(channel = %channel.id, height = channel.height(), "following a channel");
        app.channels.write().insert(channel.id.to_string(), channel.clone());
        channel.is_held.send_replace(!app.index.is_shared());
        app.channel_added.notify_one();
        self.tasks.spawn(survey::run(app.clone(), channel.clone()));
        self.tasks.spawn(proposals::run(app.clone(), channel.clone()));
        self.tasks.spawn(leases::work(app.clone(), channel, self.client.clone()));
    }
}
