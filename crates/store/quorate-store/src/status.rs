//! `status`: what the processes of a group say of themselves.

use std::fmt::Write;
use std::path::PathBuf;

use clap::Args;
use quorate_etcd_api::proto::etcdserverpb::cluster_client::ClusterClient;
use quorate_etcd_api::proto::etcdserverpb::maintenance_client::MaintenanceClient;
use quorate_etcd_api::proto::etcdserverpb::{HashKvRequest, MemberListRequest, StatusRequest};
use quorate_server::{Config, SEATS_MAX, member_id};
use serde_json::json;

use crate::address::{Address, Login, Tls};
use crate::files::file;
use crate::{failed, sockets};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::Format;

/// What `status` takes.
#[derive(Args, Debug)]
pub(crate) struct StatusArgs {
    /// The folder of `up --keep`, or the settings of one process
    #[arg(required_unless_present = "endpoints")]
    group: Option<PathBuf>,
    /// The client addresses of the processes: 127.0.0.1:2379,127.0.0.1:22379
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    endpoints: Vec<String>,
    #[command(flatten)]
    login: Login,
    #[command(flatten)]
    tls: Tls,
    /// Form of the result
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
}

/// What one process said.
pub(super) struct Line {
    pub(super) endpoint: String,
    pub(super) said: Result<Said, String>,
}

/// What a process says of itself.
pub(super) struct Said {
    pub(super) id: u64,
    pub(super) leader: u64,
    term: u64,
    index: u64,
    revision: i64,
    /// The hash of everything at the latest revision that all have.
    hash: Option<u32>,
    bytes: i64,
    /// The processes whose states differ from others', by what this one knows.
    alarmed: Vec<u64>,
    /// True if the alarm NOSPACE is raised.
    is_full: bool,
    /// Its sentences on a stall or a slow disk.
    warnings: Vec<String>,
}

impl Said {
    /// Its part in the group.
    fn part(&self) -> &'static str {
        match self.leader {
            0 => "alone",
            leader if leader == self.id => "leader",
            _ => "follower",
        }
    }
}

/// Asks all of them.
pub(crate) fn status(args: &StatusArgs) -> Result<u8, Failure> {
    let endpoints = match &args.group {
        Some(at) => sockets()?.block_on(of_now(of_group(at)?)),
        None => args.endpoints.iter().map(|at| args.tls.address(at)).collect(),
    };
    let lines = sockets()?.block_on(ask_all(&endpoints, &args.login));
    let all = lines.iter().all(|line| line.said.is_ok());
    let alarms = alarms(&lines);
    let text = match args.format {
        Format::Text => table(&lines) + &alarms.concat() + &warnings(&lines),
        Format::Json => format!("{:#}\n", json(&lines, &alarms)),
    };
    quorate_cli::output::print(&text)?;
    Ok(if all && alarms.is_empty() { exit::AS_EXPECTED } else { exit::NOT_AS_EXPECTED })
}

/// Where the processes of a group answer clients.
pub(super) fn of_group(at: &std::path::Path) -> Result<Vec<Address>, Failure> {
    // Whoever joined last knows most members.
    let last = (0..SEATS_MAX).map(|number| file(at, number)).rfind(|file| file.exists());
    let file = if at.is_dir() { last.unwrap_or_else(|| file(at, 0)) } else { at.into() };
    let config = Config::read(&file).map_err(|broken| failed(&broken))?;
    let mut all = Address::all(&config, file.parent().unwrap_or(std::path::Path::new(".")));
    all.retain(|address| !address.at.is_empty());
    Ok(all)
}

/// Where the members of now answer clients, by number, as the first that is there says; if nobody
/// is, where those were that the settings name.
async fn of_now(endpoints: Vec<Address>) -> Vec<Address> {
    for endpoint in &endpoints {
        let Ok(channel) = endpoint.channel().await else { continue };
        let asked = MemberListRequest::default();
        let Ok(list) = ClusterClient::new(channel).member_list(asked).await else { continue };
        let list = list.into_inner();
        let cluster = list.header.map_or(0, |header| header.cluster_id);
        let number = |id: u64| (0..SEATS_MAX).find(|number| member_id(cluster, *number) == id);
        let mut all: Vec<_> = list.members.iter().map(|one| (number(one.id), one)).collect();
        all.sort_by_key(|(number, _)| *number);
        let address = |url: &String| {
            let (_, at) = url.split_once("://")?;
            Some(Address { at: at.into(), files: endpoint.files.clone() })
        };
        return all
            .iter()
            .filter_map(|(_, one)| one.client_ur_ls.first().and_then(address))
            .collect();
    }
    endpoints
}

/// The answers of all of them to one question, asked at once.
async fn each<T: Send + 'static, F: Future<Output = Result<T, String>> + Send + 'static>(
    endpoints: &[Address],
    ask: impl Fn(Address) -> F,
) -> Vec<Result<T, String>> {
    let asked: Vec<_> = endpoints.iter().cloned().map(|at| tokio::spawn(ask(at))).collect();
    let mut all = Vec::new();
    for one in asked {
        all.push(one.await.unwrap_or_else(|error| Err(error.to_string())));
    }
    all
}

/// Asks all of them at once, and then for their hashes at one revision. For these a user may be
/// needed.
pub(super) async fn ask_all(endpoints: &[Address], login: &Login) -> Vec<Line> {
    let mut all = each(endpoints, ask).await;
    let revisions = || all.iter().flatten().map(|said| said.revision);
    let (least, most) = (revisions().min().unwrap_or(0), revisions().max().unwrap_or(0));
    // What is there now can be asked for even where all before it is compacted.
    let revision = if least == most { 0 } else { least };
    let hashes = each(endpoints, |endpoint| hash(endpoint, login.clone(), revision)).await;
    for (said, hash) in all.iter_mut().zip(hashes) {
        if let Ok(said) = said {
            said.hash = hash.ok();
        }
    }
    let lines = endpoints.iter().cloned().zip(all);
    lines.map(|(address, said)| Line { endpoint: address.at, said }).collect()
}

async fn hash(endpoint: Address, login: Login, revision: i64) -> Result<u32, String> {
    let said = |status: tonic::Status| status.message().to_string();
    let channel = endpoint.channel().await?;
    let asked = login.request(&channel, HashKvRequest { revision }).await.map_err(said)?;
    let hash = MaintenanceClient::new(channel).hash_kv(asked).await.map_err(said)?;
    Ok(hash.into_inner().hash)
}

async fn ask(endpoint: Address) -> Result<Said, String> {
    let mut client = MaintenanceClient::new(endpoint.channel().await?);
    let status = client.status(StatusRequest::default()).await;
    let status = status.map_err(|status| match (status.message(), &endpoint.files) {
        (said, None) if said.starts_with("h2 protocol") => {
            "speaks TLS, as it seems: name its authority with --cacert".to_string()
        }
        (said, _) => said.to_string(),
    });
    let status = status?.into_inner();
    let header = status.header.unwrap_or_default();
    let is_warning =
        |error: &&String| !error.starts_with("memberID:") && !error.starts_with("etcdserver:");
    // As etcd says it: memberID:10276657743932975437 alarm:CORRUPT
    let alarmed = |error: &String| {
        let (id, kind) = error.strip_prefix("memberID:")?.split_once(" alarm:")?;
        if kind.trim() == "CORRUPT" { id.parse().ok() } else { None }
    };
    Ok(Said {
        id: header.member_id,
        leader: status.leader,
        term: status.raft_term,
        index: status.raft_index,
        revision: header.revision,
        hash: None,
        bytes: status.db_size,
        alarmed: status.errors.iter().filter_map(alarmed).collect(),
        is_full: status.errors.iter().any(|error| error.contains(" alarm:NOSPACE")),
        warnings: status.errors.iter().filter(is_warning).cloned().collect(),
    })
}

/// What members say of their stalls and their disks, a line each.
fn warnings(lines: &[Line]) -> String {
    let all = lines.iter().flat_map(|line| line.said.iter().map(move |said| (line, said)));
    let all = all.flat_map(|(line, said)| said.warnings.iter().map(move |one| (line, one)));
    all.map(|(line, warning)| format!("WARNING at {}: {warning}\n", line.endpoint)).collect()
}

/// The alarms about states that differ, and about the quota, a line each.
fn alarms(lines: &[Line]) -> Vec<String> {
    let said = || lines.iter().filter_map(|line| Some((line, line.said.as_ref().ok()?)));
    let mut hashes = said().filter_map(|(line, said)| Some((&line.endpoint, said.hash?)));
    let mut alarms = Vec::new();
    if let Some((first, hash)) = hashes.next()
        && let Some((other, another)) = hashes.find(|(_, another)| *another != hash)
    {
        alarms.push(format!(
            "ALARM: the states differ at one revision: {first} has the hash {hash}, and {other} \
             has {another}\n"
        ));
    }
    let alarmed = |id: u64| said().any(|(_, said)| said.alarmed.contains(&id));
    for (line, _) in said().filter(|(_, said)| alarmed(said.id)) {
        alarms.push(format!(
            "ALARM: the state of {} differs from that of others, and it does not serve. End that \
             process and start it again; if the alarm comes back, leave it out\n",
            line.endpoint
        ));
    }
    if said().any(|(_, said)| said.is_full) {
        alarms.push(
            "ALARM: the store has reached its quota, and refuses writes. Delete keys and compact, \
             or raise the quota; then run etcdctl alarm disarm\n"
                .into(),
        );
    }
    alarms
}

fn table(lines: &[Line]) -> String {
    let wide = lines.iter().map(|line| line.endpoint.len()).max().unwrap_or(0).max(8);
    let mut text = format!(
        "{:wide$}  {:8}  {:>6}  {:>9}  {:>9}  {:>10}  {:>9}\n",
        "endpoint", "part", "term", "index", "revision", "hash", "bytes"
    );
    for line in lines {
        let _ = match &line.said {
            Ok(said) => {
                let part = said.part();
                let hash = said.hash.map_or("-".into(), |hash| hash.to_string());
                writeln!(
                    text,
                    "{:wide$}  {part:8}  {:>6}  {:>9}  {:>9}  {hash:>10}  {:>9}",
                    line.endpoint, said.term, said.index, said.revision, said.bytes
                )
            }
            Err(why) => writeln!(text, "{:wide$}  {why}", line.endpoint),
        };
    }
    text
}

pub(super) fn json(lines: &[Line], alarms: &[String]) -> serde_json::Value {
    let all = lines.iter().map(|line| match &line.said {
        Ok(said) => json!({
            "endpoint": line.endpoint,
            "part": said.part(),
            "member": format!("{:x}", said.id),
            "leader": format!("{:x}", said.leader),
            "term": said.term,
            "index": said.index,
            "revision": said.revision,
            "hash": said.hash,
            "bytes": said.bytes,
            "warnings": said.warnings,
        }),
        Err(why) => json!({ "endpoint": line.endpoint, "error": why }),
    });
    let alarms: Vec<&str> = alarms.iter().map(|alarm| alarm.trim_end()).collect();
    let processes: Vec<_> = all.collect();
    json!({ "schema": "quorate/status", "version": 1, "alarms": alarms, "processes": processes })
}
