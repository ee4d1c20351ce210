//! The TOML configuration file of one member.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use bytesize::ByteSize;
use quorate_etcd_api::{ClientProtection, Options};
use quorate_files::{excerpt, write_private};
use quorate_kernel::Group;
use quorate_transport::certs::client_api::ServerTlsFiles;
use serde::{Deserialize, Serialize, Serializer};

use crate::certs::security;
use crate::keys;
use crate::replication::{ElectionTiming, SigningKeys};
use crate::service_config::ServiceConfig;
use crate::settings::{ServerError, Settings, parse_duration};
use crate::toml_file::read_toml;

/// The contents of a member's configuration file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The name of the replication protocol that the member runs, such as `raft`.
    pub protocol: String,
    /// The name of this member's process: p0, p1, ...
    pub process: String,
    /// The number of processes that may fail. Defaults to the largest minority.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub f: Option<u16>,
    /// The cluster id in hexadecimal. Peers with a different id are refused.
    pub cluster: String,
    /// The data directory, relative to this file.
    pub data: PathBuf,
    /// Interval between the leader's heartbeats; for simplex, the timeout of a view. Defaults to
    /// 100ms.
    #[serde(default = "heartbeat")]
    pub heartbeat: String,
    /// Minimum election timeout, at least twice `heartbeat`. Defaults to 1s.
    #[serde(default = "election")]
    pub election: String,
    /// Maximum size of all keys and values, including the revision history, as in 500MiB. Defaults
    /// to 2GiB; at most 8GiB.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "exact_size")]
    pub quota: Option<ByteSize>,
    /// The directory of peer certificates from `quorate certs`. May be omitted for a group on one
    /// machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates: Option<PathBuf>,
    /// For simplex, the directory with `public.toml` and this process's secret key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys: Option<PathBuf>,
    /// How this member lies, in a group that `up --traitor` has made. `serve` refuses it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traitor: Option<String>,
    /// Fault injection for debug builds: every sync of the log fails while this file exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fail_sync: Option<PathBuf>,
    /// Fault injection for debug builds: when this file appears, the member changes its store
    /// outside the log, to test corruption detection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub corrupt_state: Option<PathBuf>,
    /// For tests of old age: the counters of a new group and of each process start here, below
    /// 2^62.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age: Option<u64>,
    /// Parameters of the protocol, as for `--set`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub set: BTreeMap<String, String>,
    /// Limits and options of the client API.
    #[serde(default, skip_serializing_if = "ServiceConfig::is_default")]
    pub service: ServiceConfig,
    /// TLS for the client API. If omitted, clients connect without TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<ClientTls>,
    /// The total number of members that the group can ever have, since a slot is never reused.
    /// Setting it enables membership changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member_slots: Option<u16>,
    /// The number of members with which the group was created, which never changes. Defaults to the
    /// length of `members`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_members: Option<u16>,
    /// The addresses to bind, if they differ from those advertised in `members`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub listen: Option<MemberAddresses>,
    /// The addresses of the members, by slot; empty for a removed member.
    pub members: Vec<MemberAddresses>,
}

/// The TLS files of the client API, relative to the configuration file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClientTls {
    /// The server's certificate, in PEM format.
    pub certificate: PathBuf,
    /// The file with the private key of the server's TLS certificate.
    pub key: PathBuf,
    /// The certificate of the CA that signs client certificates. The common name in a client's
    /// certificate is the user's name. If this is omitted, clients need no certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<PathBuf>,
}

impl ClientTls {
    /// Resolves the paths against `folder`, the directory of the configuration file.
    pub fn files(&self, folder: &Path) -> ServerTlsFiles {
        ServerTlsFiles {
            certificate: folder.join(&self.certificate),
            key: folder.join(&self.key),
            authority: self.authority.as_ref().map(|at| folder.join(at)),
        }
    }
}

/// The network addresses of one member.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberAddresses {
    /// The address at which this member accepts connections from its peers, as in 127.0.0.1:2380.
    pub peers: String,
    /// The address at which this member accepts connections from clients.
    pub clients: String,
}

/// The maximum number of member slots, since a set of processes is a 64-bit mask.
pub const MEMBER_SLOTS_MAX: u16 = 64;

/// The largest request in a group with traitors, in bytes. It must fit into one batch.
const SIGNED_REQUEST_MAX: usize = 3 << 20;

/// The longest text in a configuration, in bytes. Linux takes no longer path.
const VALUE_BYTES_MAX: usize = 4_096;

fn heartbeat() -> String {
    "100ms".into()
}

fn election() -> String {
    "1s".into()
}

/// Writes a size with a unit if that loses nothing, and otherwise in bytes.
fn exact_size<S: Serializer>(size: &Option<ByteSize>, to: S) -> Result<S::Ok, S::Error> {
    match size {
        Some(size) if size.to_string().parse() != Ok(*size) => to.serialize_u64(size.0),
        _ => size.serialize(to),
    }
}

impl Config {
    /// Reads a configuration file.
    ///
    /// # Errors
    /// If the file is unreadable or invalid; a parse error gives the line and what was expected.
    pub fn read(path: &Path) -> Result<Self, ServerError> {
        let config: Self = read_toml(path)?;
        let too_long = |why| ServerError::Settings(format!("{}: {why}", path.display()));
        config.check_lengths().map_err(too_long)?;
        Ok(config)
    }

    /// Returns the configuration as TOML.
    pub fn text(&self) -> String {
        toml::to_string(self).unwrap_or_default()
    }

    /// Writes the configuration file atomically and durably. Only its owner can read it.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn write(&self, path: &Path) -> Result<(), ServerError> {
        write_private(path, self.text().as_bytes()).map_err(ServerError::System)
    }

    /// Rewrites the relative paths of certificates, so that a configuration from the folder `from`
    /// names the same files from the folder `to`.
    ///
    /// # Errors
    /// If one of the two folders does not exist.
    pub fn rebase(&mut self, from: &Path, to: &Path) -> std::io::Result<()> {
        let (from, to) = (from.canonicalize()?, to.canonicalize()?);
        let of_clients = self.clients.iter_mut().flat_map(|tls| {
            [&mut tls.certificate, &mut tls.key].into_iter().chain(&mut tls.authority)
        });
        for path in of_clients.chain(&mut self.certificates).filter(|path| path.is_relative()) {
            // The new path must not lead through `from`, which may be deleted.
            let parts = || path.components().filter(|part| *part != Component::CurDir);
            let ups = parts().take_while(|part| *part == Component::ParentDir).count();
            let start = from.ancestors().take(ups + 1).last().unwrap_or(&from);
            let target: Vec<_> = start.components().chain(parts().skip(ups)).collect();
            let shared = to.components().zip(&target).take_while(|(own, its)| own == *its).count();
            let back = to.components().skip(shared).map(|_| Component::ParentDir);
            *path = back.chain(target[shared..].iter().copied()).collect();
        }
        Ok(())
    }

    /// Returns how the process protects the connections of its clients.
    pub fn protection(&self) -> ClientProtection {
        match &self.clients {
            None => ClientProtection::None,
            Some(ClientTls { authority: None, .. }) => ClientProtection::Tls,
            Some(_) => ClientProtection::Certificates,
        }
    }

    /// Checks that no name, address or path is so long that a message could not repeat it.
    fn check_lengths(&self) -> Result<(), String> {
        let mut pending = Vec::from_iter(toml::Value::try_from(self));
        while let Some(value) = pending.pop() {
            match value {
                toml::Value::String(text) if text.len() > VALUE_BYTES_MAX => {
                    let start = excerpt(&text);
                    return Err(format!(
                        "{start:?} is too long: the limit is {VALUE_BYTES_MAX} bytes"
                    ));
                }
                toml::Value::Array(items) => pending.extend(items),
                toml::Value::Table(table) => {
                    pending.extend(table.into_iter().flat_map(|(key, value)| [key.into(), value]));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn timing(&self) -> Result<ElectionTiming, ServerError> {
        let timing = ElectionTiming {
            heartbeat: parse_duration("heartbeat", &self.heartbeat)?,
            election: parse_duration("election", &self.election)?,
        };
        if timing.election < 2 * timing.heartbeat {
            return Err(ServerError::Settings(format!(
                "`election` ({}) must be at least twice `heartbeat` ({})",
                self.election, self.heartbeat
            )));
        }
        Ok(timing)
    }

    /// Loads the keys of process `me`, if there are any, and checks what they rule out.
    fn signing_keys(
        &self,
        folder: &Path,
        cluster: u64,
        me: u16,
    ) -> Result<Option<Arc<SigningKeys>>, ServerError> {
        let invalid = |text: String| Err(ServerError::Settings(text));
        let Some(at) = &self.keys else {
            return self
                .traitor
                .as_ref()
                .map_or(Ok(None), |_| invalid("a traitor needs `keys`".into()));
        };
        let keys = keys::load(&folder.join(at), cluster, me, self.members.len() as u16)?;
        let Group { n, f } = keys.public.voters();
        if self.f.is_some_and(|given| given != f) {
            return invalid(format!("with {n} members that may lie, f is {f}: leave it out"));
        }
        if self.service.options()?.max_request_bytes > SIGNED_REQUEST_MAX {
            return invalid("with simplex, max_request_size is at most 3MiB".into());
        }
        Ok(Some(keys.into()))
    }

    /// Checks that only a build with debug assertions damages a member on purpose.
    fn check_injected_faults(&self) -> Result<(), ServerError> {
        if self.age >= Some(quorate_mvcc::REVISION_MAX) {
            return Err(ServerError::Settings("`age` must be below 2^62".into()));
        }
        if !cfg!(debug_assertions) && (self.corrupt_state.is_some() || self.fail_sync.is_some()) {
            let text = "`corrupt_state` and `fail_sync` damage a member on purpose, and only a \
                        build with debug assertions has them: take them out";
            return Err(ServerError::Settings(text.into()));
        }
        Ok(())
    }

    /// Validates the configuration, and resolves its paths against `folder`.
    ///
    /// # Errors
    /// If a value is invalid, with a message that says what is allowed.
    pub fn settings(&self, folder: &Path) -> Result<Settings, ServerError> {
        let n = u16::try_from(self.members.len()).unwrap_or(u16::MAX);
        let initial = self.initial_members.unwrap_or(n);
        let slots = self.member_slots.unwrap_or(n);
        let invalid = |text: String| Err(ServerError::Settings(text));
        let me = self.process.strip_prefix('p').and_then(|digits| digits.parse::<u16>().ok());
        let Some(me) = me.filter(|me| *me < n) else {
            return invalid(format!(
                "process is {:?}, and the cluster has {n} members: name one of p0 to p{}",
                excerpt(&self.process),
                n.saturating_sub(1)
            ));
        };
        let Ok(cluster) = u64::from_str_radix(&self.cluster, 16) else {
            return invalid(format!(
                "cluster is {:?}: it is a number of up to 16 hexadecimal digits, the same in all \
                 files of a cluster",
                excerpt(&self.cluster)
            ));
        };
        if !(1..=n).contains(&initial) || !(n..=MEMBER_SLOTS_MAX.max(n)).contains(&slots) {
            return invalid(format!(
                "initial_members is {initial} and member_slots is {slots}, with {n} members: \
                 initial_members must be 1 to {n}, and member_slots {n} to {MEMBER_SLOTS_MAX}"
            ));
        }
        let f = self.f.unwrap_or(initial.saturating_sub(1) / 2);
        if f >= initial {
            return invalid(format!("f is {f}, and at most {} of {initial} can fail", initial - 1));
        }
        self.check_injected_faults()?;
        let traitor = self.traitor.as_deref().map(str::parse).transpose();
        let certificates = self.certificates.as_ref().map(|at| folder.join(at));
        Ok(Settings {
            me,
            group: Group { n: slots, f },
            initial_members: self.member_slots.map(|_| initial),
            cluster,
            peers: {
                let known = self.members.iter().map(|one| one.peers.clone());
                known.chain(std::iter::repeat_with(String::new)).take(slots.into()).collect()
            },
            clients: self.members.iter().map(|one| one.clients.clone()).collect(),
            data: folder.join(&self.data),
            fail_sync: self.fail_sync.as_ref().map(|at| folder.join(at)),
            corrupt_state: self.corrupt_state.as_ref().map(|at| folder.join(at)),
            age: self.age.unwrap_or(0),
            quota_bytes: self.quota.map_or(0, |quota| quota.as_u64()),
            protocol: self.protocol.clone(),
            parameters: self.set.clone().into_iter().collect(),
            timing: self.timing()?,
            security: security(certificates.as_deref(), me, cluster)?,
            keys: self.signing_keys(folder, cluster, me)?,
            traitor: traitor.map_err(ServerError::Settings)?,
            client_files: self.clients.as_ref().map(|clients| clients.files(folder)),
            options: Options { protection: self.protection(), ..self.service.options()? },
            listen_metrics: self.service.listen_metrics.clone(),
        })
    }
}
