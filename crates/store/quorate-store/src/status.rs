//! The command `status`: queries the processes of a group and reports their state and alarms.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{HashKvRequest, StatusRequest};
use quorate_server::replication::PublicKeys;
use quorate_server::{Config, MEMBER_SLOTS_MAX, member_id};
use serde_json::json;
use tokio::time::timeout;

use crate::byzantine_group::{evidence, public_keys};
use crate::endpoint::{LoginArgs, MemberEndpoint, MemberList, TlsArgs};
use crate::new_group::config_path;
use crate::text::{argument, print};
use crate::{network_runtime, to_failure};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;
use quorate_terminal::output::OutputFormat;

const CONVICTED: &str = "convicted";
const MEMBER: &str = "member";
const GATEWAY: &str = "gateway";
/// The time for one query in all. The timeout of a request ends when its answer begins.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of one process's warnings that are shown, and of the characters in each.
const WARNINGS_MAX: usize = 32;
const TEXT_MAX: usize = 400;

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
    /// True if the member gets the data, but has no vote.
    is_learner: bool,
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
    /// Its part in a cluster whose members may lie, where nobody leads.
    part: Option<&'static str>,
}

impl MemberStatus {
    /// Returns its part, such as "leader" or "follower", or "alone" if it hears from no quorum.
    fn role(&self) -> &'static str {
        match (self.leader, self.part) {
            (_, Some(CONVICTED)) => CONVICTED,
            (0, _) => "alone",
            (_, Some(part)) => part,
            (leader, _) if leader == self.id => "leader",
            _ if self.is_learner => "learner",
            _ => "follower",
        }
    }
}

/// Runs `status`. The exit code is nonzero if a process does not respond or an alarm is active.
pub(crate) fn status(args: &StatusArgs) -> Result<u8, CommandError> {
    let group = args.group.as_deref().map(configurations).transpose()?;
    let last = group.as_ref().and_then(|(configs, folder)| Some((configs.last()?, folder)));
    let keys = last.map_or(Ok(None), |(config, folder)| public_keys(config, folder))?;
    let endpoints = match &args.group {
        // A traitor could give a false list of members.
        Some(at) if keys.is_some() => configured_endpoints(at)?,
        Some(at) => network_runtime()?.block_on(current_endpoints(configured_endpoints(at)?)),
        None => args.endpoints.iter().map(|at| args.tls.endpoint(at)).collect(),
    };
    let members = keys.as_ref().map_or(0, |keys| keys.members.len());
    let mut lines = network_runtime()?.block_on(query_all(&endpoints, members, &args.login));
    let all = lines.iter().all(|line| line.status.is_ok());
    let mut convictions = Vec::new();
    if let (Some((configs, folder)), Some(keys)) = (&group, &keys) {
        convictions = judge_members(&mut lines, configs, keys, folder);
    }
    let alarms = [convictions, alarms(&lines)].concat();
    let text = match args.format {
        OutputFormat::Text => table(&lines) + &alarms.concat() + &warnings(&lines),
        OutputFormat::Json => format!("{:#}\n", json(&lines, &alarms)),
    };
    print(&text)?;
    Ok(if all && alarms.is_empty() { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED })
}

/// Reads a configuration file, or those of a group's directory. Returns them with their directory.
fn configurations(at: &Path) -> Result<(Vec<Config>, &Path), CommandError> {
    let read = |file: &Path| Config::read(file).map_err(|error| to_failure(&error));
    if !at.is_dir() {
        return Ok((vec![read(at)?], at.parent().unwrap_or(Path::new("."))));
    }
    let files = (0..MEMBER_SLOTS_MAX).map(|number| config_path(at, number));
    let mut files: Vec<PathBuf> = files.filter(|file| file.exists()).collect();
    let last = read(&files.pop().unwrap_or_else(|| config_path(at, 0)))?;
    Ok((files.iter().flat_map(|file| read(file)).chain([last]).collect(), at))
}

/// Returns the client endpoints listed in a configuration file, or in the newest one of a group's
/// directory.
fn configured_endpoints(at: &Path) -> Result<Vec<MemberEndpoint>, CommandError> {
    // The member that joined last lists the most members.
    let (configs, folder) = configurations(at)?;
    Ok(configs.last().into_iter().flat_map(|config| MemberEndpoint::all(config, folder)).collect())
}

/// Gives each process of a group whose members may lie its part, and returns an alarm for each
/// member that is convicted. Only evidence that is checked here counts: what one process says of
/// another stays a warning in its name.
fn judge_members(
    lines: &mut [EndpointStatus],
    configs: &[Config],
    keys: &PublicKeys,
    folder: &Path,
) -> Vec<String> {
    let convicted = evidence(configs, keys, folder);
    let addresses = configs.last().map_or(&[][..], |config| &config.members);
    for line in lines {
        let number = addresses.iter().position(|known| known.clients == line.endpoint);
        let (Some(number), Ok(status)) = (number, &mut line.status) else { continue };
        status.part = Some(match convicted.iter().any(|(it, _)| it.member().index() == number) {
            true => CONVICTED,
            false if number < keys.members.len() => MEMBER,
            false => GATEWAY,
        });
        status.id = member_id(u64::from_be_bytes(keys.cluster), number as u16);
        let is_explained =
            status.part == Some(CONVICTED) || convicted.len() > keys.voters().f.into();
        status.corrupt.retain(|id| *id == status.id && !is_explained);
        status.is_full &= status.part == Some(GATEWAY);
        status.hash.take_if(|_| status.part == Some(CONVICTED));
        for (evidence, _) in &convicted {
            let known = format!("{} is {CONVICTED}", evidence.member());
            status.warnings.retain(|warning| !warning.starts_with(&known));
        }
    }
    let public = configs.iter().find_map(|it| it.keys.as_ref()).map(|keys| folder.join(keys));
    let alarm = |(evidence, file): &(quorate_server::replication::Evidence, PathBuf)| {
        let (file, keys) = (argument(file), argument(public.as_deref().unwrap_or(folder)));
        format!("ALARM: {evidence}. To check that:\n  {} evidence {file} --keys {keys}\n", name())
    };
    let too_many = "ALARM: more members have lied than the cluster tolerates. Its processes may \
                    have applied different commands, and serve no more\n";
    let too_many = (convicted.len() > keys.voters().f.into()).then(|| too_many.into());
    convicted.iter().map(alarm).chain(too_many).collect()
}

/// Returns the client endpoints of the current members in order of number. A member without a
/// client URL is left out. Returns `endpoints` if no process responds.
async fn current_endpoints(endpoints: Vec<MemberEndpoint>) -> Vec<MemberEndpoint> {
    let Ok(list) = MemberList::ask_any(&endpoints).await else { return endpoints };
    let endpoint = |url: &String| {
        let (_, at) = url.split_once("://")?;
        Some(MemberEndpoint { address: at.into(), ..list.source.clone() })
    };
    list.members.iter().filter_map(|(_, member)| endpoint(member.client_ur_ls.first()?)).collect()
}

/// Runs `query` against all endpoints concurrently.
async fn query_each<T: Send + 'static, F: Future<Output = Result<T, String>> + Send + 'static>(
    endpoints: &[MemberEndpoint],
    query: impl Fn(usize, MemberEndpoint) -> F,
) -> Vec<Result<T, String>> {
    let spawn = |(at, endpoint)| tokio::spawn(timeout(QUERY_TIMEOUT, query(at, endpoint)));
    let tasks: Vec<_> = endpoints.iter().cloned().enumerate().map(spawn).collect();
    let mut all = Vec::new();
    for one in tasks {
        all.push(match one.await {
            Ok(Ok(answer)) => answer.map_err(|why| printable(&why)),
            Ok(Err(_)) => Err("does not finish its answer".into()),
            Err(error) => Err(error.to_string()),
        });
    }
    all
}

/// Returns the text of another process as one short line, which cannot pass for an alarm.
fn printable(text: &str) -> String {
    let words = text.split(|it: char| it.is_control() || it.is_whitespace());
    words.filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" ").chars().take(TEXT_MAX).collect()
}

/// Queries the status of all endpoints, then their hashes at a common revision. The hashes may
/// require a login. The first `untrusted` endpoints get no password, and no say in the revision.
pub(super) async fn query_all(
    endpoints: &[MemberEndpoint],
    untrusted: usize,
    login: &LoginArgs,
) -> Vec<EndpointStatus> {
    let mut all = query_each(endpoints, |_, endpoint| query_status(endpoint)).await;
    let revisions = || all.iter().skip(untrusted).flatten().map(|member| member.revision);
    let (min, max) = (revisions().min().unwrap_or(0), revisions().max().unwrap_or(0));
    // Revision 0, the current one, can be hashed even if it is the compaction revision.
    let revision = if min == max { 0 } else { min.max(1) };
    let login = |at| if at < untrusted { LoginArgs::default() } else { login.clone() };
    let hashes = query_each(endpoints, |at, endpoint| hash(endpoint, login(at), revision)).await;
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
        is_learner: status.is_learner,
        term: status.raft_term,
        index: status.raft_index,
        revision: header.revision,
        hash: None,
        bytes: status.db_size,
        corrupt: status.errors.iter().filter_map(corrupt).collect(),
        is_full: status.errors.iter().any(|error| error.contains(" alarm:NOSPACE")),
        warnings: status
            .errors
            .iter()
            .filter(is_warning)
            .take(WARNINGS_MAX)
            .map(|it| printable(it))
            .collect(),
        part: None,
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
    // A member that may lie is not believed. The group compares its states by itself.
    let believed = member().filter(|(_, member)| member.part != Some(MEMBER));
    let mut hashes = believed.filter_map(|(line, member)| Some((&line.endpoint, member.hash?)));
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
        "{:width$}  {:9}  {:>6}  {:>9}  {:>9}  {:>10}  {:>9}\n",
        "endpoint", "part", "term", "index", "revision", "hash", "bytes"
    );
    for line in lines {
        let _ = match &line.status {
            Ok(member) => {
                let role = member.role();
                let hash = member.hash.map_or("-".into(), |hash| hash.to_string());
                writeln!(
                    text,
                    "{:width$}  {role:9}  {:>6}  {:>9}  {:>9}  {hash:>10}  {:>9}",
                    line.endpoint, member.term, member.index, member.revision, member.bytes
                )
            }
            Err(reason) => writeln!(text, "{:width$}  {reason}", line.endpoint),
        };
    }
    text
}

fn json(lines: &[EndpointStatus], alarms: &[String]) -> serde_json::Value {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_cannot_begin_a_line_of_the_report() {
        assert_eq!(printable("busy\r\nALARM:    p0\x1b[2K"), "busy ALARM: p0 [2K");
        assert_eq!(printable(&"a".repeat(9_000)).len(), TEXT_MAX);
    }
}
