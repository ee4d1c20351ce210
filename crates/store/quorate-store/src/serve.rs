//! The commands `serve` and `gateway`: run one process of a group.

use std::backtrace::Backtrace;
use std::path::{Path, PathBuf};

use clap::Args;
use quorate_cluster::processes::init_logging;
use quorate_server::{Config, STATE_THREADS, create_log, listen, start_member};
use quorate_terminal::output_queue;
use tokio::signal::unix::{SignalKind, signal};

use crate::byzantine_group::Role;
use crate::text::argument;
use crate::up_args::origins;
use crate::{network_runtime, to_failure};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;

/// The command-line options of `serve`, which runs one member of the store's cluster.
#[derive(Args, Debug)]
pub(crate) struct ServeArgs {
    /// The configuration file of the process, as written by `up --keep`
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// The cluster is new: create an empty log
    ///
    /// Never use it for a process that ran before: it would forget its promises, and the cluster
    /// could lose confirmed writes.
    #[arg(long)]
    new: bool,
    /// Let the web pages of these origins use the store, in place of those in the file
    #[arg(long, value_name = "ORIGINS", value_delimiter = ',')]
    cors: Option<Vec<String>>,
}

/// Runs one process until it receives SIGTERM or SIGINT, or its disk fails.
pub(crate) fn serve(args: &ServeArgs, role: Role) -> Result<u8, CommandError> {
    init_logging();
    let mut config = Config::read(&args.config).map_err(|cause| to_failure(&cause))?;
    if let Some(list) = &args.cors {
        config.service.cors = origins(list);
    }
    let folder = args.config.parent().unwrap_or(Path::new("."));
    let settings = config.settings(folder).map_err(|cause| to_failure(&cause))?;
    let configured = Role::of(&config, folder);
    if configured != role {
        let what = ["a member", "a gateway", "a traitor"][configured as usize];
        let (file, command) = (args.config.display(), configured.command());
        let start = format!("{} {command} --config {}", name(), argument(&args.config));
        let text = format!("{file} is the file of {what}: {start}");
        return Err(CommandError::usage(text));
    }
    exit_on_state_thread_panic();
    quorate_server::BEFORE_EXIT.get_or_init(|| output_queue::finish);
    let own = usize::from(settings.me);
    // Bind the addresses before locking the data directory: `up` relies on that order.
    let own = config.listen.as_ref().unwrap_or(&config.members[own]);
    let (peers, _) = listen(&own.peers).map_err(|cause| to_failure(&cause))?;
    let (clients, at) = listen(&own.clients).map_err(|cause| to_failure(&cause))?;
    if args.new {
        create_log(&settings).map_err(|cause| to_failure(&cause))?;
    }
    network_runtime()?.block_on(async {
        let started = start_member(&settings, peers, clients);
        let mut server = started.map_err(|cause| to_failure(&cause))?;
        tracing::info!(process = settings.me, clients = %at, "serving clients");
        let listen_for =
            |kind| signal(kind).map_err(|error| CommandError::internal(error.to_string()));
        let (mut term, mut int) =
            (listen_for(SignalKind::terminate())?, listen_for(SignalKind::interrupt())?);
        tokio::select! {
            _ = term.recv() => {}
            _ = int.recv() => {}
            () = server.ended() => {}
        }
        tracing::info!("ending");
        server.stop().await.map_err(|cause| to_failure(&cause))?;
        Ok(exit::AS_EXPECTED)
    })
}

/// Installs a panic hook that exits if a thread that modifies the state panics, before any other
/// thread can read that state.
fn exit_on_state_thread_panic() {
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if !std::thread::current().name().is_some_and(|name| STATE_THREADS.contains(&name)) {
            return default_hook(panic);
        }
        let (reason, trace) = (panic.to_string().replace('\n', " "), Backtrace::force_capture());
        tracing::error!(
            "this member stops because an invariant is violated: {reason}. Its log is unchanged; \
             keep its folder, and report this bug.\n{trace}"
        );
        output_queue::finish();
        std::process::exit(exit::INTERNAL.into());
    }));
}
