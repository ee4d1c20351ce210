//! The command-line options of `up`, which starts a local cluster of the replicated store.

use std::path::PathBuf;

use bytesize::ByteSize;
use clap::Args;
use clap::builder::PossibleValuesParser;
use quorate_server::replication::STORE_PROTOCOLS;
use quorate_server::{ClientTls, ServiceConfig};

use crate::byzantine_group::{NamedTraitor, parse_traitor};
use quorate_terminal::command_error::CommandError;
use quorate_terminal::local_cluster_processes::system_error;

/// The command-line options of `up`, which starts a local cluster of the replicated store.
#[derive(Args, Debug)]
pub(crate) struct UpArgs {
    /// The protocol
    ///
    /// These replicate a store. With any other protocol of the catalogue, `quorate up` makes one
    /// decision.
    #[arg(value_parser = PossibleValuesParser::new(STORE_PROTOCOLS))]
    pub(super) protocol: String,
    /// Number of members [default: 3; 4 for simplex]
    #[arg(short = 'n', long, value_name = "N")]
    pub(super) nodes: Option<u16>,
    /// With simplex (experimental), let a member lie: p2, or p2=silent
    ///
    /// It can be worst (the default: all of the others but twins), silent, equivocate,
    /// conflicting-votes, censor, replay, forge, false-snapshots, false-answers, random, flip,
    /// flood or twins.
    #[arg(long, value_name = "P[=HOW]", value_parser = parse_traitor, value_delimiter = ',')]
    pub(super) traitor: Vec<NamedTraitor>,
    /// With simplex, the number of gateways [default: 1]
    #[arg(long, value_name = "N")]
    pub(super) gateways: Option<u16>,
    /// Largest number of faulty processes [default: as many as can be]
    #[arg(short, value_name = "F")]
    pub(super) f: Option<u16>,
    /// Keep the data in this folder; if it has some, continue with it
    #[arg(long, value_name = "DIR")]
    pub(super) keep: Option<PathBuf>,
    /// Port at which clients reach p0, or the gateway [default: free ports]
    ///
    /// That of the next process is ten higher.
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    pub(super) port: Option<u16>,
    /// Largest size of the store, as in 500MiB; at most 8GiB [default: 2GiB]
    #[arg(long, value_name = "SIZE")]
    pub(super) quota: Option<ByteSize>,
    /// Port of p0 for probes and metrics; p1 is ten higher, and so on
    #[arg(long, value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..64_900))]
    metrics_port: Option<u16>,
    /// Interval of progress notifications to idle watchers [default: 10m]
    #[arg(long, value_name = "TIME")]
    watch_progress_interval: Option<String>,
    /// Compact automatically, and keep the history of this time, as in 1h
    #[arg(long, value_name = "TIME")]
    compaction_retention: Option<String>,
    /// Server certificate for clients, in PEM; enables TLS
    #[arg(long, value_name = "FILE", requires = "key_file")]
    pub(super) cert_file: Option<PathBuf>,
    /// Private key of the server certificate
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    pub(super) key_file: Option<PathBuf>,
    /// Require client certificates signed by this CA
    ///
    /// The common name of a certificate is the user.
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    pub(super) trusted_ca_file: Option<PathBuf>,
    /// Set a parameter of the protocol; `quorate explain PROTOCOL` lists them
    #[arg(long, value_name = "KEY=VALUE")]
    pub(super) set: Vec<String>,
    /// Exit as soon as the group is ready
    #[arg(long, hide = true)]
    pub(super) once: bool,
}

impl UpArgs {
    /// Returns the `[service]` table of process `number`: `old`, overridden by the options given.
    pub(super) fn service(&self, number: u16, old: ServiceConfig) -> ServiceConfig {
        let port = self.metrics_port.map(|port| u32::from(port) + 10 * u32::from(number));
        let (progress, retention) = (&self.watch_progress_interval, &self.compaction_retention);
        ServiceConfig {
            listen_metrics: port.map(|port| format!("127.0.0.1:{port}")).or(old.listen_metrics),
            watch_progress_interval: progress.clone().or(old.watch_progress_interval),
            compaction_retention: retention.clone().or(old.compaction_retention),
            compaction_revisions: old.compaction_revisions.filter(|_| retention.is_none()),
            ..old
        }
    }

    /// Returns the client TLS settings, with absolute paths so that they work from the group's
    /// directory.
    pub(super) fn clients(&self) -> Result<Option<ClientTls>, CommandError> {
        let (Some(certificate), Some(key)) = (&self.cert_file, &self.key_file) else {
            return Ok(None);
        };
        let absolute = |at: &PathBuf| std::path::absolute(at).map_err(system_error);
        let authority = self.trusted_ca_file.as_ref().map(absolute).transpose()?;
        Ok(Some(ClientTls { certificate: absolute(certificate)?, key: absolute(key)?, authority }))
    }

    /// Returns the extra environment variables that etcdctl needs if client certificates are
    /// required. It then uses the server's own certificate.
    pub(super) fn environment(&self) -> String {
        if self.trusted_ca_file.is_none() {
            return String::new();
        }
        let all =
            [("CACERT", &self.trusted_ca_file), ("CERT", &self.cert_file), ("KEY", &self.key_file)];
        let assignment = |(name, file): (&str, &Option<PathBuf>)| {
            file.as_ref().map(|at| format!(" \\\n    ETCDCTL_{name}={}", at.display()))
        };
        all.into_iter().filter_map(assignment).collect()
    }
}
