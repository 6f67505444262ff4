//! Programs that are kept running: started, recorded, and started again as they were.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::directory::layout::Layout;
use crate::directory::state::{Started, State};
use crate::error::LocalError;
use crate::files;
use crate::process::held::Held;
use crate::process::{ProcessId, Program, logs};
use crate::progress::Progress;
use crate::project::sources::Sources;

/// Time for a process to end before it is killed.
pub(crate) const STOP_PATIENCE: Duration = Duration::from_secs(15);
/// How often programs are polled.
pub(crate) const LOOK: Duration = Duration::from_millis(250);

/// Whether this very program runs under the key. One that was built again is another one.
pub(crate) fn is_current(state: &State, key: &str, program: &Program) -> bool {
    let is_same = |known: &Started| known.program == *program && known.build == program.build();
    state.is_running(key) && state.programs.get(key).is_some_and(is_same)
}

/// Whether the files of a contract's code differ from those that its program was started with.
pub(crate) fn is_edited(layout: &Layout, state: &State, key: &str, program: &Program) -> bool {
    let started = state.programs.get(key);
    started.is_some_and(|started| started.code != code_of(layout, state, key, program))
}

fn code_of(layout: &Layout, state: &State, key: &str, program: &Program) -> Option<u64> {
    // As text, so that `workingDir: .` differs too.
    let has_working_dir = program.folder.as_os_str() != state.manifest_folder.as_os_str();
    is_contract(key).then(|| Sources::digest(program, has_working_dir, layout.root()))
}

fn is_contract(key: &str) -> bool {
    key.starts_with("chaincode/")
}

/// Starts a program in place of what is left of its last run. It is recorded at once, so that
/// `weft down` always finds it.
pub(crate) async fn start(
    layout: &Layout,
    state: &mut State,
    key: &str,
    program: Program,
) -> Result<(), LocalError> {
    if let Some(process) = state.processes.get(key).copied() {
        stop(process, &program.name).await?;
    }
    // A log that cannot be cut is no reason not to start.
    let _ = logs::bound(&program.log, logs::MAX_BYTES);
    let started = Started {
        build: program.build(),
        code: code_of(layout, state, key, &program),
        log_from: logs::length(&program.log),
        program: program.clone(),
    };
    // Recorded also when it does not start: a supervisor tries again.
    state.programs.insert(key.to_owned(), started);
    state.processes.remove(key);
    let spawned = if is_contract(key) { program.spawn_contract() } else { program.spawn() };
    if let Ok(process) = &spawned {
        state.processes.insert(key.to_owned(), *process);
    }
    state.save(layout)?;
    spawned?;
    Ok(())
}

/// Stops a program so that the next one can have its ports.
pub(crate) async fn stop(process: ProcessId, name: &str) -> Result<(), LocalError> {
    let held = Held::of(process);
    process.stop(name, STOP_PATIENCE).await?;
    held.await_release().await;
    Ok(())
}

/// Reports at once which of these programs end, for as long as the result is kept.
pub(crate) fn report_exits(
    state: &State,
    keys: &[String],
    progress: &Arc<dyn Progress>,
) -> JoinSet<()> {
    let running = state.processes.iter().filter(|(key, _)| keys.contains(key));
    let mut watched: Vec<(ProcessId, Started)> = running
        .filter_map(|(key, process)| Some((*process, state.programs.get(key)?.clone())))
        .collect();
    let progress = progress.clone();
    let mut task = JoinSet::new();
    task.spawn(async move {
        while !watched.is_empty() {
            watched.retain(|(process, started)| {
                let runs = process.is_running();
                if !runs {
                    let said = started.error_line();
                    progress.note(&format!("{} ended: {said}", started.program.name));
                }
                runs
            });
            sleep(LOOK).await;
        }
    });
    task
}

/// What happened to a program, with what it said last since it was started.
pub(crate) fn with_last_words(state: &State, key: &str, what: &str) -> String {
    let started = state.programs.get(key);
    let said = started.map(|started| started.last_words(15)).unwrap_or_default();
    if said.is_empty() {
        return format!("{what} and said nothing");
    }
    let has_exited = key.starts_with("chaincode/") && !state.is_running(key);
    match started.filter(|_| has_exited) {
        Some(started) => format!("{what}: {}", started.error_and_log()),
        None => format!("{what}; it said last:\n{said}"),
    }
}

pub(crate) async fn stop_process(state: &mut State, key: &str) -> Result<(), LocalError> {
    if let Some(process) = state.processes.get(key).copied() {
        stop(process, key).await?;
    }
    state.processes.remove(key);
    Ok(())
}

/// Writes a program's settings, and stops it if it runs with others.
pub(crate) async fn configure(
    state: &State,
    name: &str,
    file: &Path,
    settings: &str,
) -> Result<(), LocalError> {
    if files::read_text(file)?.as_deref() != Some(settings) {
        files::write(file, settings.as_bytes())?;
        if let Some(process) = state.processes.get(name).copied() {
            process.stop(name, STOP_PATIENCE).await?;
        }
    }
    Ok(())
}

pub(crate) async fn stop_others(
    state: &mut State,
    progress: &dyn Progress,
    keep: impl Fn(&str) -> bool,
) -> Result<(), LocalError> {
    let others: Vec<(String, ProcessId)> = state
        .processes
        .iter()
        .filter(|(name, _)| !keep(name))
        .map(|(name, process)| (name.clone(), *process))
        .collect();
    for (name, process) in others {
        process.stop(&name, STOP_PATIENCE).await?;
        state.processes.remove(&name);
        progress.note(&format!("stopped {name}: the manifest no longer has it"));
    }
    state.programs.retain(|name, _| keep(name));
    Ok(())
}

/// Stops every process of a network, chaincodes and peers before orderers.
pub(crate) async fn stop_all(layout: &Layout, state: &mut State) -> Result<usize, LocalError> {
    let is_orderer = |name: &str| name.starts_with("orderer");
    let (orderers, others): (Vec<_>, Vec<_>) =
        std::mem::take(&mut state.processes).into_iter().partition(|(name, _)| is_orderer(name));
    let running = orderers.iter().chain(&others).filter(|(_, process)| process.is_running());
    let count = running.count();
    for group in [others, orderers] {
        // One that has ended may have left others behind.
        let stops = group.iter().map(|(name, process)| process.stop(name, STOP_PATIENCE));
        try_join_all(stops).await?;
    }
    state.supervisor = None;
    state.save(layout)?;
    Ok(count)
}
