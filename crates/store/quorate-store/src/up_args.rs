//! The command-line options of `up`, which starts a local cluster for a store or for one decision.

use std::path::PathBuf;

use bytesize::ByteSize;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command};
use quorate_cluster::DecisionArgs;
use quorate_server::replication::STORE_PROTOCOLS;
use quorate_server::{ClientTls, ServiceConfig};

use crate::byzantine_group::{NamedTraitor, parse_traitor};
use quorate_cluster::processes::system_error;
use quorate_terminal::command_error::CommandError;
use quorate_terminal::output::OutputArgs;

/// The help heading of the options that only a store has. Those under any other heading belong to
/// one decision, and those without a heading to both.
const STORE: &str = "A store";
const DECISION: &str = "One decision";

/// The options that `up -h` shows.
pub(super) const SHORT_HELP_OPTIONS: &[&str] = &[
    "protocol", "nodes", "f", "traitor", "keep", "set", "port", "quota", "inputs", "format", "svg",
    "trace",
];

/// The command-line options of `up`.
#[derive(Args, Debug)]
pub(crate) struct UpArgs {
    #[arg(help = format!(
        "For a store: {}. For one decision: any other of `quorate list`",
        STORE_PROTOCOLS.join(", ")
    ))]
    pub(super) protocol: String,
    /// Number of processes [default: 3; 4 for simplex; for one decision, as with `run`]
    #[arg(short = 'n', long, value_name = "N")]
    pub(super) nodes: Option<u16>,
    /// Largest number of faulty processes [default: as many as the protocol tolerates]
    #[arg(short, value_name = "F")]
    pub(super) f: Option<u16>,
    /// Let a process lie: p2, or p2=silent
    ///
    /// In one decision it can be silent, random, equivocate or flip. In a store on simplex
    /// (experimental) it can also be conflicting-votes, censor, replay, forge, false-snapshots,
    /// false-answers, flood, twins or worst (the default: all of the others but twins).
    #[arg(long, value_name = "P[=HOW]")]
    pub(super) traitor: Vec<String>,
    /// Keep the data and the logs in this folder; a store continues with what is there
    #[arg(long, value_name = "DIR")]
    pub(super) keep: Option<PathBuf>,
    /// Set a parameter of the protocol; `quorate explain PROTOCOL` lists them
    #[arg(long, value_name = "KEY=VALUE")]
    pub(super) set: Vec<String>,
    /// With simplex, the number of gateways [default: 1]
    #[arg(long, value_name = "N", help_heading = STORE)]
    pub(super) gateways: Option<u16>,
    /// Port at which clients reach p0, or the gateway [default: free ports]
    ///
    /// That of the next process is ten higher.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    #[arg(help_heading = STORE)]
    pub(super) port: Option<u16>,
    /// Largest size of the store, as in 500MiB; at most 8GiB [default: 2GiB]
    #[arg(long, value_name = "SIZE", help_heading = STORE)]
    pub(super) quota: Option<ByteSize>,
    /// Port of p0 for probes and metrics; p1 is ten higher, and so on
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..64_900))]
    #[arg(help_heading = STORE)]
    metrics_port: Option<u16>,
    /// Interval of progress notifications to idle watchers [default: 10m]
    #[arg(long, value_name = "TIME", help_heading = STORE)]
    watch_progress_interval: Option<String>,
    /// Compact automatically, and keep the history of this time, as in 1h
    #[arg(long, value_name = "TIME", help_heading = STORE)]
    compaction_retention: Option<String>,
    /// Let the web pages of these origins use the store: a list, or * for all
    ///
    /// An origin is a scheme, a host and perhaps a port. By default no page may use the store.
    /// An empty list takes back what an earlier start has allowed.
    #[arg(long, value_name = "ORIGINS", value_delimiter = ',', help_heading = STORE)]
    cors: Option<Vec<String>>,
    /// Server certificate for clients, in PEM; enables TLS
    #[arg(long, value_name = "FILE", requires = "key_file", help_heading = STORE)]
    pub(super) cert_file: Option<PathBuf>,
    /// Private key of the server certificate
    #[arg(long, value_name = "FILE", requires = "cert_file", help_heading = STORE)]
    pub(super) key_file: Option<PathBuf>,
    /// Require client certificates signed by this CA
    ///
    /// The common name of a certificate is the user.
    #[arg(long, value_name = "FILE", requires = "cert_file", help_heading = STORE)]
    pub(super) trusted_ca_file: Option<PathBuf>,
    /// Exit as soon as the cluster is ready
    #[arg(long, hide = true, help_heading = STORE)]
    pub(super) once: bool,
    /// The value that each process proposes, in order: 0,1,1,0
    #[arg(long, value_name = "V,V,...", allow_hyphen_values = true, help_heading = DECISION)]
    pub(super) inputs: Option<String>,
    /// The commander, the first king or the first leader [default: p0]
    #[arg(long, value_name = "P", help_heading = DECISION)]
    pub(super) commander: Option<String>,
    /// Longest delay of a message, which is also the length of a round
    #[arg(long, value_name = "TIME", default_value = "50ms", help_heading = DECISION)]
    pub(super) delay: String,
    #[command(flatten)]
    pub(super) output: OutputArgs,
}

/// Returns the origins in the list of `--cors`. An empty argument is an empty list.
pub(super) fn origins(list: &[String]) -> Vec<String> {
    list.iter()
        .map(|origin| origin.trim())
        .filter(|origin| !origin.is_empty())
        .map(String::from)
        .collect()
}

impl UpArgs {
    /// Returns true if the protocol drives the key-value store.
    pub(super) fn is_store(&self) -> bool {
        STORE_PROTOCOLS.contains(&self.protocol.as_str())
    }

    /// Fails if an option of a store is given for one decision, or the other way round.
    pub(super) fn refuse_other_kind(&self, given: &ArgMatches) -> Result<(), CommandError> {
        let is_misplaced = |option: &&Arg| {
            option.get_help_heading().is_some_and(|heading| (heading == STORE) != self.is_store())
                && given.value_source(option.get_id().as_str()) == Some(ValueSource::CommandLine)
        };
        let options = Self::augment_args(Command::new("up"));
        let misplaced = options.get_arguments().find(is_misplaced).and_then(Arg::get_long);
        let Some(option) = misplaced else { return Ok(()) };
        let (kind, own, example) = match self.is_store() {
            true => ("one decision", "runs a store", "paxos"),
            false => ("a store", "makes one decision", "raft"),
        };
        Err(CommandError::usage(format!(
            "--{option} is for {kind}, and {} {own}: leave it out, or take a protocol such as \
             {example}",
            self.protocol
        )))
    }

    /// Returns the options that a protocol which decides once has.
    pub(super) fn for_one_decision(&self) -> DecisionArgs {
        DecisionArgs {
            protocol: self.protocol.clone(),
            nodes: self.nodes,
            f: self.f,
            traitor: self.traitor.clone(),
            keep: self.keep.clone(),
            set: self.set.clone(),
            inputs: self.inputs.clone(),
            commander: self.commander.clone(),
            delay: self.delay.clone(),
            output: self.output.clone(),
        }
    }

    /// Returns the members of a store that lie.
    pub(super) fn traitors(&self) -> Result<Vec<NamedTraitor>, CommandError> {
        let parse = |text| {
            parse_traitor(text)
                .map_err(|why| CommandError::usage(format!("--traitor {text}: {why}")))
        };
        self.traitor.iter().flat_map(|list| list.split(',')).map(parse).collect()
    }

    /// Returns the `[service]` table of process `number`: `old`, overridden by the options given.
    pub(super) fn service(&self, number: u16, old: ServiceConfig) -> ServiceConfig {
        let port = self.metrics_port.map(|port| u32::from(port) + 10 * u32::from(number));
        let (progress, retention) = (&self.watch_progress_interval, &self.compaction_retention);
        ServiceConfig {
            listen_metrics: port.map(|port| format!("127.0.0.1:{port}")).or(old.listen_metrics),
            watch_progress_interval: progress.clone().or(old.watch_progress_interval),
            compaction_retention: retention.clone().or(old.compaction_retention),
            compaction_revisions: old.compaction_revisions.filter(|_| retention.is_none()),
            cors: self.cors.as_deref().map_or(old.cors, origins),
            ..old
        }
    }

    /// Returns the client TLS settings, with absolute paths so that they work from the cluster's
    /// directory.
    pub(super) fn clients(&self) -> Result<Option<ClientTls>, CommandError> {
        let (Some(certificate), Some(key)) = (&self.cert_file, &self.key_file) else {
            return Ok(None);
        };
        let absolute = |at: &PathBuf| std::path::absolute(at).map_err(system_error);
        let authority = self.trusted_ca_file.as_ref().map(absolute).transpose()?;
        Ok(Some(ClientTls { certificate: absolute(certificate)?, key: absolute(key)?, authority }))
    }
}
