//! `serve`: one process of a group.

use std::backtrace::Backtrace;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_cli::processes::log;
use quorate_server::{Config, STATE_THREADS, begin_log, keep_store, listen};
use tokio::signal::unix::{SignalKind, signal};

use crate::{failed, sockets};
use quorate_cli::failure::{Failure, exit};

/// What `serve` takes.
#[derive(Args, Debug)]
pub(crate) struct ServeArgs {
    /// The settings of the process, in the form that `up --keep` writes
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// The group is new: create an empty log
    ///
    /// Never use it for a process that ran before: it would forget its promises, and the group
    /// could lose confirmed writes.
    #[arg(long)]
    new: bool,
}

/// Runs one process until it is told to end, or its disk fails.
pub(crate) fn serve(args: &ServeArgs) -> Result<u8, Failure> {
    log();
    let config = Config::read(&args.config).map_err(|broken| failed(&broken))?;
    let folder = args.config.parent().unwrap_or(Path::new("."));
    let settings = config.settings(folder).map_err(|broken| failed(&broken))?;
    stop_at_a_false_invariant();
    let own = usize::from(settings.me);
    // Whoever has the folder has the addresses: `up` relies on that.
    let own = config.listen.as_ref().unwrap_or(&config.members[own]);
    let (peers, _) = listen(&own.peers).map_err(|broken| failed(&broken))?;
    let (clients, at) = listen(&own.clients).map_err(|broken| failed(&broken))?;
    if args.new {
        begin_log(&settings).map_err(|broken| failed(&broken))?;
    }
    sockets()?.block_on(async {
        let started = keep_store(&settings, peers, clients);
        let mut keeper = started.map_err(|broken| failed(&broken))?;
        tracing::info!(process = settings.me, clients = %at, "answers clients");
        let told = |kind| signal(kind).map_err(|error| Failure::internal(error.to_string()));
        let (mut term, mut int) = (told(SignalKind::terminate())?, told(SignalKind::interrupt())?);
        tokio::select! {
            _ = term.recv() => {}
            _ = int.recv() => {}
            () = keeper.ended() => {}
        }
        tracing::info!("ending");
        keeper.stop().await.map_err(|broken| failed(&broken))?;
        Ok(exit::AS_EXPECTED)
    })
}

/// Ends the process if a thread that changes its state panics, before anybody reads that state.
fn stop_at_a_false_invariant() {
    let usual = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !std::thread::current().name().is_some_and(|name| STATE_THREADS.contains(&name)) {
            return usual(panic);
        }
        let (why, trace) = (panic.to_string().replace('\n', " "), Backtrace::force_capture());
        tracing::error!(
            "this member stops, since an invariant is false: {why}. Its log is as it was; keep its \
             folder, and report this.\n{trace}"
        );
        std::process::exit(exit::INTERNAL.into());
    }));
}
