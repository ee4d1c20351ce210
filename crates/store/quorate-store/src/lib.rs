//! The commands of `quorate-store`: a replicated key-value store for etcd's clients, and single
//! runs of any other protocol as real processes.

mod backup;
mod byzantine_group;
mod certs;
mod endpoint;
mod evidence;
mod group_privacy;
mod join;
mod new_group;
mod old_settings;
mod restore;
mod serve;
mod status;
mod text;
mod up;
mod up_args;

use std::path::PathBuf;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use quorate_cluster::processes::network_runtime;
use quorate_server::ServerError;
use quorate_terminal::help::{CommandExamples, DocsCommand, with_examples};

use self::backup::BackupArgs;
use self::byzantine_group::Role;
use self::certs::CertsArgs;
use self::evidence::EvidenceArgs;
use self::join::JoinArgs;
use self::restore::RestoreArgs;
use self::serve::ServeArgs;
use self::status::StatusArgs;
use self::up_args::UpArgs;
use quorate_terminal::command_error::CommandError;

/// A replicated key-value store for etcd's clients, on the code that Quorate checks
#[derive(Parser, Debug)]
#[command(name = "quorate-store", version, max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Start a cluster of real processes on this machine
    ///
    /// A protocol that drives the key-value store serves clients until Ctrl-C. Any other protocol
    /// makes one decision, and that run is judged.
    Up(Box<UpArgs>),
    /// Run one of the processes that `up` starts for one decision
    #[command(hide = true)]
    Node {
        #[arg(long)]
        config: PathBuf,
    },
    /// Run one process of a real cluster
    Serve(ServeArgs),
    /// Serve clients from a cluster whose members may lie (experimental)
    ///
    /// A gateway is a replica without a vote, to run beside its clients. It applies only blocks
    /// that a quorum has signed, and answers from its own copy of the store.
    Gateway(ServeArgs),
    /// Run a member that lies, in a cluster that `up --traitor` has made
    #[command(hide = true)]
    Traitor(ServeArgs),
    /// Check with public keys that a member has lied
    Evidence(EvidenceArgs),
    /// Show the state of the processes of a real cluster
    Status(StatusArgs),
    /// Add a process to a cluster that runs
    Join(JoinArgs),
    /// Save the store of a cluster to a file, in etcd's format
    Backup(BackupArgs),
    /// Make a new cluster from such a file
    Restore(RestoreArgs),
    /// Create the certificates with which the processes of a cluster identify themselves
    Certs(CertsArgs),
    #[command(flatten)]
    Docs(DocsCommand),
}

const EXAMPLES: &[CommandExamples] = &[
    (
        "up",
        [
            ("A key-value store on three processes", "$0 up raft"),
            ("One decision with a traitor", "$0 up phase-king -n 5 --traitor p4"),
        ],
    ),
    (
        "serve",
        [
            ("Start a process again after a restart", "$0 serve --config store/p0.toml"),
            ("Start it for the first time", "$0 serve --config p0.toml --new"),
        ],
    ),
    (
        "gateway",
        [
            ("The gateway of a cluster of four members", "$0 gateway --config store/p4.toml"),
            ("Start it for the first time", "$0 gateway --config p4.toml --new"),
        ],
    ),
    (
        "evidence",
        [
            ("What p0 has against p2", "$0 evidence s/p0/evidence/p2.json --keys s/signing-keys"),
            ("On another machine", "$0 evidence p2.json --keys public.toml"),
        ],
    ),
    (
        "status",
        [
            ("The cluster that `up --keep store` started", "$0 status store"),
            ("By address", "$0 status --endpoints 127.0.0.1:2379"),
        ],
    ),
    (
        "join",
        [
            ("A fourth process, on this machine", "$0 join store/p0.toml"),
            (
                "On another, which has p0.toml",
                "$0 join p0.toml --peers 10.0.0.4:2380 --clients 10.0.0.4:2379",
            ),
        ],
    ),
    (
        "backup",
        [
            ("A copy of the store", "$0 backup --from 127.0.0.1:2379 store.db"),
            ("The same file, by etcdctl", "etcdctl snapshot save store.db"),
        ],
    ),
    (
        "restore",
        [
            ("A new cluster of three", "$0 restore store.db --data store"),
            ("From the last folder that is left", "$0 restore cluster/p0 --data store"),
        ],
    ),
    (
        "certs",
        [
            ("For three processes", "$0 certs keys"),
            ("For clients: a server, and a user", "$0 certs keys --server localhost --user ann"),
        ],
    ),
];

fn program() -> clap::Command {
    with_examples(Cli::command(), EXAMPLES, |command, option| {
        command != "up" || up_args::SHORT_HELP_OPTIONS.contains(&option)
    })
}

/// Runs the command line of this process, and returns its exit code.
///
/// # Errors
/// If the command fails. The error has the exit code, and says what to do.
pub fn run() -> Result<u8, CommandError> {
    let matches = program().get_matches();
    let given = matches.subcommand_matches("up").unwrap_or(&matches);
    match &Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit()).command {
        Command::Up(args) if args.is_store() => {
            args.refuse_other_kind(given).and_then(|()| up::up(args))
        }
        Command::Up(args) => {
            let decision = args.for_one_decision();
            let experiment =
                decision.experiment(quorate_built_in::catalogue()).map_err(|failure| failure.0)?;
            // This comes second, so that a misspelt `raft` is not said to decide once.
            args.refuse_other_kind(given)?;
            quorate_cluster::launch(&experiment, &decision).map_err(|failure| failure.0)
        }
        Command::Node { config } => {
            quorate_cluster::serve_node(quorate_built_in::catalogue(), config)
                .map_err(|failure| failure.0)
        }
        Command::Serve(args) => serve::serve(args, Role::Member),
        Command::Gateway(args) => serve::serve(args, Role::Gateway),
        Command::Traitor(args) => serve::serve(args, Role::Traitor),
        Command::Evidence(args) => evidence::evidence(args),
        Command::Status(args) => status::status(args),
        Command::Join(args) => join::join(args),
        Command::Backup(args) => backup::backup(args),
        Command::Restore(args) => restore::restore(args),
        Command::Certs(args) => certs::certs(args),
        Command::Docs(docs) => docs.run(program()),
    }
}

/// Converts a server error to a failure whose exit code distinguishes usage errors, file errors and
/// others.
fn to_failure(error: &ServerError) -> CommandError {
    let text = error.to_string();
    match error {
        ServerError::Settings(_) => CommandError::usage(text),
        ServerError::Recovery(..) | ServerError::NoLog(..) | ServerError::Refused(..) => {
            CommandError::file(text)
        }
        _ => CommandError { code: 1, text },
    }
}

#[cfg(test)]
mod tests {
    use quorate_terminal::executables::STORE;

    use super::*;

    #[test]
    fn command_list_matches_that_of_quorate() {
        let program = program();
        for (name, about) in STORE.commands {
            let command = program.find_subcommand(name).expect(name);
            assert_eq!(command.get_about().map(ToString::to_string).as_deref(), Some(*about));
        }
        let others = program.get_subcommands().map(clap::Command::get_name);
        let others: Vec<&str> = others.filter(|name| !STORE.has_command(name)).collect();
        assert_eq!(others, ["node", "traitor", "completions", "man"]);
    }
}
