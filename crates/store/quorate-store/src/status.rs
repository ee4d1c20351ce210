//! The command `status`: queries the processes of a group and reports their state and alarms.

use std::fmt::Write;
use std::path::PathBuf;

use clap::Args;
use quorate_etcd_api::proto::etcdserverpb::cluster_client::ClusterClient;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{HashKvRequest, MemberListRequest, StatusRequest};
use quorate_server::{Config, MEMBER_SLOTS_MAX, member_id};
use serde_json::json;

use crate::endpoint::{LoginArgs, MemberEndpoint, TlsArgs};
use crate::new_group::config_path;
use crate::{network_runtime, to_failure};
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::output::OutputFormat;

/// The command-line options of `status`, which reports the state and alarms of a cluster's members.
#[derive(Args, Debug)]
pub(crate) struct StatusArgs {
    /// The folder of `up --keep`, or the configuration file of one process
    #[arg(required_unless_present = "endpoints")]
    group: Option<PathBuf>,
    /// The client addresses of the processes: 127.0.0.1:2379,127.0.0.1:22379
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    endpoints: Vec<String>,
    #[command(flatten)]
    login: LoginArgs,
    #[command(flatten)]
    tls: TlsArgs,
    /// Output format
    #[arg(long, value_enum, default_value_t = OutputFormat::Text)]
    format: OutputFormat,
}

/// The status of the process at one endpoint, or the error from querying it.
pub(super) struct EndpointStatus {
    pub(super) endpoint: String,
    pub(super) status: Result<MemberStatus, String>,
}

/// The status that a member reports about itself.
pub(super) struct MemberStatus {
    pub(super) id: u64,
    pub(super) leader: u64,
    term: u64,
    index: u64,
    revision: i64,
    /// The hash of the member's store at the highest revision that all responding members have;
    /// `None` if it was not obtained.
    hash: Option<u32>,
    bytes: i64,
    /// The IDs of the members that this member reports as having a CORRUPT alarm (a diverged
    /// state).
    corrupt: Vec<u64>,
    /// True if the member reports the NOSPACE alarm: the store has reached its quota.
    is_full: bool,
    /// The member's warnings about a stall or a slow disk.
    warnings: Vec<String>,
}

impl MemberStatus {
    /// Returns "leader", "follower", or "alone" if the member knows no leader.
    fn role(&self) -> &'static str {
        match self.leader {
            0 => "alone",
            leader if leader == self.id => "leader",
            _ => "follower",
        }
    }
}

/// Runs `status`. The exit code is nonzero if a process does not respond or an alarm is active.
pub(crate) fn status(args: &StatusArgs) -> Result<u8, CommandError> {
    let endpoints = match &args.group {
        Some(at) => network_runtime()?.block_on(current_endpoints(configured_endpoints(at)?)),
        None => args.endpoints.iter().map(|at| args.tls.endpoint(at)).collect(),
    };
    let lines = network_runtime()?.block_on(query_all(&endpoints, &args.login));
    let all = lines.iter().all(|line| line.status.is_ok());
    let alarms = alarms(&lines);
    let text = match args.format {
        OutputFormat::Text => table(&lines) + &alarms.concat() + &warnings(&lines),
        OutputFormat::Json => format!("{:#}\n", json(&lines, &alarms)),
    };
    quorate_cli::output::print(&text)?;
    Ok(if all && alarms.is_empty() { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED })
}

/// Returns the client endpoints listed in a configuration file, or in the newest one of a group's
/// directory.
pub(super) fn configured_endpoints(
    at: &std::path::Path,
) -> Result<Vec<MemberEndpoint>, CommandError> {
    // The member that joined last lists the most members.
    let last =
        (0..MEMBER_SLOTS_MAX).map(|number| config_path(at, number)).rfind(|file| file.exists());
    let file = if at.is_dir() { last.unwrap_or_else(|| config_path(at, 0)) } else { at.into() };
    let config = Config::read(&file).map_err(|error| to_failure(&error))?;
    let mut all = MemberEndpoint::all(&config, file.parent().unwrap_or(std::path::Path::new(".")));
    all.retain(|address| !address.address.is_empty());
    Ok(all)
}

/// Returns the client endpoints of the current members in order of number, according to the first
/// process that responds. A member without a client URL is left out. Returns `endpoints` if no
/// process responds.
async fn current_endpoints(endpoints: Vec<MemberEndpoint>) -> Vec<MemberEndpoint> {
    for endpoint in &endpoints {
        let Ok(channel) = endpoint.channel().await else { continue };
        let request = MemberListRequest::default();
        let Ok(list) = ClusterClient::new(channel).member_list(request).await else { continue };
        let list = list.into_inner();
        let cluster = list.header.map_or(0, |header| header.cluster_id);
        let number =
            |id: u64| (0..MEMBER_SLOTS_MAX).find(|number| member_id(cluster, *number) == id);
        let mut all: Vec<_> = list.members.iter().map(|one| (number(one.id), one)).collect();
        all.sort_by_key(|(number, _)| *number);
        let address = |url: &String| {
            let (_, at) = url.split_once("://")?;
            Some(MemberEndpoint { address: at.into(), files: endpoint.files.clone() })
        };
        return all
            .iter()
            .filter_map(|(_, one)| one.client_ur_ls.first().and_then(address))
            .collect();
    }
    endpoints
}

/// Runs `query` against all endpoints concurrently.
async fn query_each<T: Send + 'static, F: Future<Output = Result<T, String>> + Send + 'static>(
    endpoints: &[MemberEndpoint],
    query: impl Fn(MemberEndpoint) -> F,
) -> Vec<Result<T, String>> {
    let tasks: Vec<_> = endpoints.iter().cloned().map(|at| tokio::spawn(query(at))).collect();
    let mut all = Vec::new();
    for one in tasks {
        all.push(one.await.unwrap_or_else(|error| Err(error.to_string())));
    }
    all
}

/// Queries the status of all endpoints, then their hashes at a common revision. The hashes may
/// require a login.
pub(super) async fn query_all(
    endpoints: &[MemberEndpoint],
    login: &LoginArgs,
) -> Vec<EndpointStatus> {
    let mut all = query_each(endpoints, query_status).await;
    let revisions = || all.iter().flatten().map(|member| member.revision);
    let (min, max) = (revisions().min().unwrap_or(0), revisions().max().unwrap_or(0));
    // Revision 0, the current one, can be hashed even if it is the compaction revision.
    let revision = if min == max { 0 } else { min };
    let hashes = query_each(endpoints, |endpoint| hash(endpoint, login.clone(), revision)).await;
    for (member, hash) in all.iter_mut().zip(hashes) {
        if let Ok(member) = member {
            member.hash = hash.ok();
        }
    }
    let lines = endpoints.iter().cloned().zip(all);
    lines
        .map(|(address, member)| EndpointStatus { endpoint: address.address, status: member })
        .collect()
}

async fn hash(endpoint: MemberEndpoint, login: LoginArgs, revision: i64) -> Result<u32, String> {
    let message = |status: tonic::Status| status.message().to_string();
    let channel = endpoint.channel().await?;
    let request = login.request(&channel, HashKvRequest { revision }).await.map_err(message)?;
    let hash = MaintenanceClient::new(channel).hash_kv(request).await.map_err(message)?;
    Ok(hash.into_inner().hash)
}

async fn query_status(endpoint: MemberEndpoint) -> Result<MemberStatus, String> {
    let mut client = MaintenanceClient::new(endpoint.channel().await?);
    let status = client.status(StatusRequest::default()).await;
    let status = status.map_err(|status| match (status.message(), &endpoint.files) {
        (message, None) if message.starts_with("h2 protocol") => {
            "seems to use TLS: pass its CA certificate with --cacert".to_string()
        }
        (message, _) => message.to_string(),
    });
    let status = status?.into_inner();
    let header = status.header.unwrap_or_default();
    let is_warning =
        |error: &&String| !error.starts_with("memberID:") && !error.starts_with("etcdserver:");
    // etcd's format is `memberID:10276657743932975437 alarm:CORRUPT`.
    let corrupt = |error: &String| {
        let (id, kind) = error.strip_prefix("memberID:")?.split_once(" alarm:")?;
        if kind.trim() == "CORRUPT" { id.parse().ok() } else { None }
    };
    Ok(MemberStatus {
        id: header.member_id,
        leader: status.leader,
        term: status.raft_term,
        index: status.raft_index,
        revision: header.revision,
        hash: None,
        bytes: status.db_size,
        corrupt: status.errors.iter().filter_map(corrupt).collect(),
        is_full: status.errors.iter().any(|error| error.contains(" alarm:NOSPACE")),
        warnings: status.errors.iter().filter(is_warning).cloned().collect(),
    })
}

/// Formats the members' warnings about stalls and slow disks, one per line.
fn warnings(lines: &[EndpointStatus]) -> String {
    let all = lines.iter().flat_map(|line| line.status.iter().map(move |member| (line, member)));
    let all = all.flat_map(|(line, member)| member.warnings.iter().map(move |one| (line, one)));
    all.map(|(line, warning)| format!("WARNING at {}: {warning}\n", line.endpoint)).collect()
}

/// Returns one line for each alarm: diverged states, or an exceeded quota.
fn alarms(lines: &[EndpointStatus]) -> Vec<String> {
    let member = || lines.iter().filter_map(|line| Some((line, line.status.as_ref().ok()?)));
    let mut hashes = member().filter_map(|(line, member)| Some((&line.endpoint, member.hash?)));
    let mut alarms = Vec::new();
    if let Some((first, hash)) = hashes.next()
        && let Some((other, another)) = hashes.find(|(_, another)| *another != hash)
    {
        alarms.push(format!(
            "ALARM: the states differ at one revision: {first} has the hash {hash}, and {other} \
             has {another}\n"
        ));
    }
    let corrupt = |id: u64| member().any(|(_, member)| member.corrupt.contains(&id));
    for (line, _) in member().filter(|(_, member)| corrupt(member.id)) {
        alarms.push(format!(
            "ALARM: the state of {} differs from that of others, and it does not serve. End that \
             process and start it again; if the alarm comes back, leave it out\n",
            line.endpoint
        ));
    }
    if member().any(|(_, member)| member.is_full) {
        alarms.push(
            "ALARM: the store has reached its quota, and refuses writes. Delete keys and compact, \
             or raise the quota; then run etcdctl alarm disarm\n"
                .into(),
        );
    }
    alarms
}

fn table(lines: &[EndpointStatus]) -> String {
    let width = lines.iter().map(|line| line.endpoint.len()).max().unwrap_or(0).max(8);
    let mut text = format!(
        "{:width$}  {:8}  {:>6}  {:>9}  {:>9}  {:>10}  {:>9}\n",
        "endpoint", "part", "term", "index", "revision", "hash", "bytes"
    );
    for line in lines {
        let _ = match &line.status {
            Ok(member) => {
                let role = member.role();
                let hash = member.hash.map_or("-".into(), |hash| hash.to_string());
                writeln!(
                    text,
                    "{:width$}  {role:8}  {:>6}  {:>9}  {:>9}  {hash:>10}  {:>9}",
                    line.endpoint, member.term, member.index, member.revision, member.bytes
                )
            }
            Err(reason) => writeln!(text, "{:width$}  {reason}", line.endpoint),
        };
    }
    text
}

pub(super) fn json(lines: &[EndpointStatus], alarms: &[String]) -> serde_json::Value {
    let all = lines.iter().map(|line| match &line.status {
        Ok(member) => json!({
            "endpoint": line.endpoint,
            "part": member.role(),
            "member": format!("{:x}", member.id),
            "leader": format!("{:x}", member.leader),
            "term": member.term,
            "index": member.index,
            "revision": member.revision,
            "hash": member.hash,
            "bytes": member.bytes,
            "warnings": member.warnings,
        }),
        Err(reason) => json!({ "endpoint": line.endpoint, "error": reason }),
    });
    let alarms: Vec<&str> = alarms.iter().map(|alarm| alarm.trim_end()).collect();
    let processes: Vec<_> = all.collect();
    json!({ "schema": "quorate/status", "version": 1, "alarms": alarms, "processes": processes })
}
