//! The file that says what one process of a group is: TOML.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bytesize::ByteSize;
use quorate_kernel::Group;
use quorate_replication::Pulse;
use quorate_transport::certs::clients::ClientFiles;
use quorate_wal::durable::write_file;
use serde::{Deserialize, Serialize};

use crate::certs::security;
use crate::gatekeeper::VERSIONS;
use crate::service::Service;
use crate::settings::{Failure, Settings, time};

/// What one process of a group is.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The protocol, by its name in the catalogue.
    pub protocol: String,
    /// The name of its process in the group: p0, p1, ...
    pub process: String,
    /// The number of processes that may fail; as many as leave a majority, if not said.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub f: Option<u16>,
    /// The number of the group, in hexadecimal digits: those of another group are not spoken to.
    pub cluster: String,
    /// The folder that it keeps its log in, from where this file is.
    pub data: PathBuf,
    /// The time between two heartbeats of a leader: 100ms.
    #[serde(default = "heartbeat", alias = "beat")]
    pub heartbeat: String,
    /// The shortest election timeout: 1s; at least two heartbeats.
    #[serde(default = "election")]
    pub election: String,
    /// The largest size of the store: 500MiB; 8GiB at most, and 2GiB if not said. It is that of the
    /// keys and values that are kept, the past too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quota: Option<ByteSize>,
    /// The folder with the certificates that `quorate certs` made; none for a group on one machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates: Option<PathBuf>,
    /// The newest version of the group that this process takes part in; as new as its program can,
    /// if not said. So the group stays as it is until all members have the new program, and it is
    /// known to do well.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u16>,
    /// As long as this file is there, no sync of the log succeeds: to see what the process does
    /// then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fail_sync: Option<PathBuf>,
    /// Once this file is there, the process changes its state behind the log's back: to see that
    /// the others notice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spoil: Option<PathBuf>,
    /// From the processes that this file names, nothing arrives: to see what a broken link does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cut: Option<PathBuf>,
    /// The protocol's own parameters, as `--set` has them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub set: BTreeMap<String, String>,
    /// How this process serves its clients.
    #[serde(default, skip_serializing_if = "Service::is_default")]
    pub service: Service,
    /// TLS for clients; none if they speak without.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<Clients>,
    /// The number of members that the group can ever have, if members may come and go. Each has a
    /// number of its own, which is never used again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seats: Option<u16>,
    /// The number of members in the beginning; as many as there are, if not said. It never changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub founders: Option<u16>,
    /// The addresses at which this process listens, where others reach it at another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listen: Option<Member>,
    /// The processes of the group, in order; without addresses for one that is gone.
    pub members: Vec<Member>,
}

/// The files for TLS with clients, from where the process's own file is.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Clients {
    /// The certificate that clients are shown, in PEM.
    pub certificate: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// The authority of the certificates that clients have to show, whose common name is that of a
    /// user. None if they need no certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<PathBuf>,
}

impl Clients {
    /// The files, if the process's own is in this folder.
    pub fn files(&self, folder: &Path) -> ClientFiles {
        ClientFiles {
            certificate: folder.join(&self.certificate),
            key: folder.join(&self.key),
            authority: self.authority.as_ref().map(|at| folder.join(at)),
        }
    }
}

/// A process of the group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Member {
    /// The address at which it listens to the others, as in 127.0.0.1:2380.
    pub peers: String,
    /// The address at which it listens to clients.
    pub clients: String,
}

/// The number of members that a group can have: the sets of processes are that large.
pub const SEATS_MAX: u16 = 64;

fn heartbeat() -> String {
    "100ms".into()
}

fn election() -> String {
    "1s".into()
}

impl Config {
    /// Reads a file.
    ///
    /// # Errors
    /// If it cannot be read, or is not one of these: with the line and what would be right.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let shown = path.display();
        let text = std::fs::read_to_string(path)
            .map_err(|error| Failure::Settings(format!("{shown} cannot be read: {error}")))?;
        toml::from_str(&text).map_err(|error| Failure::Settings(format!("{shown}: {error}")))
    }

    /// The text of such a file.
    pub fn text(&self) -> String {
        toml::to_string(self).unwrap_or_default()
    }

    /// Writes such a file, or replaces it; it is there after any crash.
    ///
    /// # Errors
    /// Whatever the file system says.
    pub fn write(&self, path: &Path) -> Result<(), Failure> {
        write_file(path, self.text().as_bytes()).map_err(Failure::System)
    }

    fn pulse(&self) -> Result<Pulse, Failure> {
        let pulse = Pulse {
            beat: time("heartbeat", &self.heartbeat)?,
            election: time("election", &self.election)?,
        };
        if pulse.election < 2 * pulse.beat {
            return Err(Failure::Settings(format!(
                "`election` ({}) must be at least twice `heartbeat` ({})",
                self.election, self.heartbeat
            )));
        }
        Ok(pulse)
    }

    /// What it tells a process, if the file is in this folder.
    ///
    /// # Errors
    /// If something in it does not fit, with a sentence that says what would.
    pub fn settings(&self, folder: &Path) -> Result<Settings, Failure> {
        let n = u16::try_from(self.members.len()).unwrap_or(u16::MAX);
        let founders = self.founders.unwrap_or(n);
        let seats = self.seats.unwrap_or(n);
        let wrong = |text: String| Err(Failure::Settings(text));
        let me = self.process.strip_prefix('p').and_then(|digits| digits.parse::<u16>().ok());
        let Some(me) = me.filter(|me| *me < n) else {
            return wrong(format!(
                "process is {:?}, and the group has {n} members: name one of p0 to p{}",
                self.process,
                n.saturating_sub(1)
            ));
        };
        let Ok(cluster) = u64::from_str_radix(&self.cluster, 16) else {
            return wrong(format!(
                "cluster is {:?}: it is a number of up to 16 hexadecimal digits, the same in all \
                 files of a group",
                self.cluster
            ));
        };
        if !(1..=n).contains(&founders) || !(n..=SEATS_MAX.max(n)).contains(&seats) {
            return wrong(format!(
                "founders is {founders} and seats is {seats}, with {n} members: a group has as \
                 many founders as it had members first, and {n} to {SEATS_MAX} seats"
            ));
        }
        let f = self.f.unwrap_or(founders.saturating_sub(1) / 2);
        if f >= founders {
            return wrong(format!("f is {f}, and at most {} of {founders} can fail", founders - 1));
        }
        let version = self.version.unwrap_or(VERSIONS.newest);
        if !(VERSIONS.oldest..=VERSIONS.newest).contains(&version) {
            return wrong(format!("version is {version}, and this program knows {VERSIONS}"));
        }
        if !cfg!(debug_assertions) && (self.spoil.is_some() || self.fail_sync.is_some()) {
            let text = "`spoil` and `fail_sync` damage a member on purpose, and only a build with \
                        debug assertions has them: take them out";
            return wrong(text.into());
        }
        let certificates = self.certificates.as_ref().map(|at| folder.join(at));
        Ok(Settings {
            version,
            me,
            group: Group { n: seats, f },
            founders: self.seats.map(|_| founders),
            cluster,
            peers: {
                let known = self.members.iter().map(|one| one.peers.clone());
                known.chain(std::iter::repeat_with(String::new)).take(seats.into()).collect()
            },
            clients: self.members.iter().map(|one| one.clients.clone()).collect(),
            data: folder.join(&self.data),
            fail_sync: self.fail_sync.as_ref().map(|at| folder.join(at)),
            spoil: self.spoil.as_ref().map(|at| folder.join(at)),
            cut: self.cut.as_ref().map(|at| folder.join(at)),
            quota_bytes: self.quota.map_or(0, |quota| quota.as_u64()),
            protocol: self.protocol.clone(),
            parameters: self.set.clone().into_iter().collect(),
            pulse: self.pulse()?,
            security: security(certificates.as_deref(), me, cluster)?,
            client_files: self.clients.as_ref().map(|clients| clients.files(folder)),
            options: self.service.options()?,
            listen_metrics: self.service.listen_metrics.clone(),
        })
    }
}
