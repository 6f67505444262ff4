//! Orderers that join a channel. [`weft_plan::joining`] decides which, and with which block.

use futures::future::join_all;
use weft_plan::consenters::Standing;
use weft_plan::joining::{self, Joins, Known, With};
use weft_plan::{ConfigState, peers};

use super::progress::{Done, Progress};
use super::view::View;

/// Has the orderers join that may. `None` if none has joined, and nothing stands against the next step.
pub(super) async fn join(
    view: &mut View<'_>,
    done: &mut Done,
    standings: &[Standing],
) -> Option<Progress> {
    let channel = view.id.as_str();
    let mut silent: Vec<String> = view.input.peers.iter().map(|node| node.name.clone()).collect();
    silent.retain(|peer| peers::is_silent(&view.seen, peer, channel));
    let known = Known {
        recorded: view.input.known_height,
        at_peers: view.seen.height_at_peers(channel),
        silent_peers: &silent,
        never_created: view.input.never_created,
    };
    match joining::decide(standings, known) {
        Joins::Wait(waiting) => Some(waiting.into()),
        Joins::Refuse(refused) => Some(Progress::Settled(ConfigState::Refused(refused))),
        Joins::Join(joins) => join_each(view, done, &joins).await.then_some(Progress::Changed),
    }
}

/// Whether any has joined.
async fn join_each(view: &mut View<'_>, done: &mut Done, joins: &[(String, With)]) -> bool {
    let newest = view.current.as_ref().map(|current| &current.block);
    let access = &view.access;
    let input = view.input;
    let joining = joins.iter().filter_map(|(name, with)| {
        let node = input.orderers.iter().find(|node| node.name == *name)?;
        let block = match with {
            With::Genesis => input.genesis,
            With::Newest => newest?,
        };
        Some(async move {
            let call = async { access.node(node)?.join(block).await };
            (node.name.clone(), access.within(node, "joining the channel", call).await)
        })
    });
    let joined = join_all(joining).await;
    let mut any = false;
    for (name, result) in joined {
        match result {
            Ok(_) => {
                any = true;
                done.has_joined(name, view.id);
            }
            Err(error) => view.note(&name, &error),
        }
    }
    any
}
