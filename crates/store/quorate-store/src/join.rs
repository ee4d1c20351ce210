//! The command `join`: adds a new member to a running group.

use std::path::PathBuf;

use clap::Args;
use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::cluster_client::ClusterClient;
use quorate_server::{
    Config, MEMBER_SLOTS_MAX, MemberAddresses, ServerError, create_log, member_id,
};
use quorate_wal::private_files::create_dir_all;

use crate::endpoint::{LoginArgs, MemberEndpoint, MemberList};
use crate::new_group::{config_path, parent_dir};
use crate::text::{argument, print};
use crate::{network_runtime, to_failure};
use quorate_cluster::processes::addresses;
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;

/// The command-line options of `join`, which adds a new member to a running cluster.
#[derive(Args, Debug)]
pub(crate) struct JoinArgs {
    /// The configuration file of any process of the cluster, as written by `up --keep`
    #[arg(value_name = "FILE")]
    group: PathBuf,
    /// The folder for the new process's configuration and data [default: that of FILE]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The address at which the others reach the new process [default: a free port]
    #[arg(long, value_name = "ADDRESS")]
    peers: Option<String>,
    /// The address at which clients reach it [default: a free port]
    #[arg(long, value_name = "ADDRESS")]
    clients: Option<String>,
    /// Join as a non-voting learner, until `etcdctl member promote`
    #[arg(long)]
    learner: bool,
    #[command(flatten)]
    login: LoginArgs,
}

/// Runs `join`: adds a member to the group, and writes its configuration and an empty log.
pub(crate) fn join(args: &JoinArgs) -> Result<u8, CommandError> {
    let group = Config::read(&args.group).map_err(|error| to_failure(&error))?;
    if group.member_slots.is_none() {
        return Err(CommandError::usage(format!(
            "{} is for a cluster with fixed membership: make a new one with `quorate backup` and \
             `quorate restore`",
            args.group.display()
        )));
    }
    let parent = parent_dir(&args.group);
    let folder = args.data.as_deref().unwrap_or(parent);
    let free = addresses(1, None)?.remove(0);
    let new = MemberAddresses {
        peers: args.peers.clone().unwrap_or(free.peers),
        clients: args.clients.clone().unwrap_or(free.clients),
    };
    let added = network_runtime()?.block_on(add_member(&group, &new, args));
    let added = added.map_err(|text| CommandError { code: exit::NOT_AS_EXPECTED, text })?;
    let (number, mut config) = member_config(group, &new, &added)?;
    let at = config_path(folder, number);
    let rebased = create_dir_all(folder).and_then(|()| config.rebase(parent, folder));
    let made = rebased.map_err(ServerError::System).and_then(|()| {
        // Numbers are never reused, so such a file is not this member's.
        if at.exists() {
            let text =
                format!("{} is there already: name another folder with --data", at.display());
            return Err(ServerError::Settings(text));
        }
        // The member's number was unknown until now, so its certificate may not exist yet.
        create_log(&Config { certificates: None, ..config.clone() }.settings(folder)?)?;
        config.write(&at)
    });
    let id = added.member.map_or(0, |member| member.id);
    made.map_err(|error| CommandError {
        text: format!("{error}. The member was added; to undo that: etcdctl member remove {id:x}"),
        ..to_failure(&error)
    })?;
    let role = if args.learner { "learns" } else { "votes" };
    let start = format!("{} serve --config {}", name(), argument(&at));
    print(&format!(
        "p{number} is member {id:x} of the cluster. It {role} once it runs and has all data:\n\n  \
         {start}\n"
    ))?;
    let keys = config.certificates.map(|keys| folder.join(keys));
    if let Some(keys) = keys.filter(|keys| !keys.join(format!("p{number}.pem")).exists()) {
        print(&format!(
            "\nFirst it needs p{number}.pem and p{number}.key in {}. To make them, where ca.key \
             is:\n\n  {} certs FOLDER --member p{number}\n",
            keys.display(),
            name()
        ))?;
    }
    Ok(exit::AS_EXPECTED)
}

/// Sends `MemberAdd` to a process of the group that has a quorum. It is sent only once, because a
/// request without an answer may have taken effect.
async fn add_member(
    group: &Config,
    new: &MemberAddresses,
    args: &JoinArgs,
) -> Result<pb::MemberAddResponse, String> {
    let endpoints = MemberEndpoint::all(group, parent_dir(&args.group));
    let ask = || MemberList::ask(&endpoints, Some(&group.cluster), true);
    // The first attempt may fall into an election.
    let list = if let Ok(list) = ask().await { Ok(list) } else { ask().await };
    let list = list.map_err(|why| format!("no member with a quorum answers: {why}"))?;
    let address = &list.source.address;
    let failed = |status: tonic::Status| format!("{address}: {}", status.message());
    let channel = list.source.channel().await.map_err(|reason| format!("{address} {reason}"))?;
    let peer_ur_ls = vec![format!("http://{}", new.peers)];
    let request = pb::MemberAddRequest { peer_ur_ls, is_learner: args.learner };
    let request = args.login.request(&channel, request).await.map_err(failed)?;
    Ok(ClusterClient::new(channel).member_add(request).await.map_err(failed)?.into_inner())
}

/// Returns the new member's number and configuration: the group's, with the current member list.
fn member_config(
    group: Config,
    new: &MemberAddresses,
    added: &pb::MemberAddResponse,
) -> Result<(u16, Config), CommandError> {
    let cluster = added.header.as_ref().map_or(0, |header| header.cluster_id);
    let number = |id: u64| (0..MEMBER_SLOTS_MAX).find(|number| member_id(cluster, *number) == id);
    let own = added.member.as_ref().and_then(|member| number(member.id)).ok_or_else(|| {
        CommandError::internal("the cluster has added a member without a number: end this cluster")
    })?;
    let none = || MemberAddresses { peers: String::new(), clients: String::new() };
    let mut all: Vec<MemberAddresses> = (0..=own).map(|_| none()).collect();
    let address = |urls: &[String]| {
        let first = urls.first().and_then(|url| url.split_once("://"));
        first.map(|(_, address)| address.to_string()).unwrap_or_default()
    };
    for member in &added.members {
        if let Some(known) = number(member.id).and_then(|at| all.get_mut(usize::from(at))) {
            let (peers, clients) = (address(&member.peer_ur_ls), address(&member.client_ur_ls));
            *known = MemberAddresses { peers, clients };
        }
    }
    all[usize::from(own)] = new.clone();
    let config = Config {
        process: format!("p{own}"),
        initial_members: Some(group.initial_members.unwrap_or(group.members.len() as u16)),
        data: format!("p{own}").into(),
        fail_sync: None,
        corrupt_state: None,
        age: None,
        listen: None,
        service: quorate_server::ServiceConfig { listen_metrics: None, ..group.service },
        members: all,
        ..group
    };
    Ok((own, config))
}
