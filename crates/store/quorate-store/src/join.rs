//! `join`: a new process for a group that runs.

use std::path::{Path, PathBuf};

use clap::Args;
use quorate_etcd_api::proto::etcdserverpb as pb;
use quorate_etcd_api::proto::etcdserverpb::cluster_client::ClusterClient;
use quorate_server::{Config, Failure as Broken, Member, SEATS_MAX, begin_log, member_id};
use quorate_wal::durable::make_folder;

use crate::address::{Address, Login};
use crate::files::file;
use crate::{failed, sockets};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::print;
use quorate_cli::processes::addresses;
use quorate_cli::program::name;

/// The options of `join`.
#[derive(Args, Debug)]
pub(crate) struct JoinArgs {
    /// The settings of any process of the group, in the form that `up --keep` writes
    #[arg(value_name = "FILE")]
    group: PathBuf,
    /// The folder for the settings and the data of the new process [default: that of FILE]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// The address at which the others reach the new process [default: a free port]
    #[arg(long, value_name = "ADDRESS")]
    peers: Option<String>,
    /// The address at which clients reach it [default: a free port]
    #[arg(long, value_name = "ADDRESS")]
    clients: Option<String>,
    /// It does not vote until `etcdctl member promote` says so
    #[arg(long)]
    learner: bool,
    #[command(flatten)]
    login: Login,
}

/// Adds a member to the group, and writes its settings and an empty log.
pub(crate) fn join(args: &JoinArgs) -> Result<u8, Failure> {
    let group = Config::read(&args.group).map_err(|broken| failed(&broken))?;
    if group.seats.is_none() {
        return Err(Failure::usage(format!(
            "{} is of a group whose members never change: make a new one with `quorate backup` and \
             `quorate restore`",
            args.group.display()
        )));
    }
    let around = args.group.parent().filter(|around| *around != Path::new(""));
    let folder = args.data.as_deref().or(around).unwrap_or(Path::new("."));
    let free = addresses(1, None)?.remove(0);
    let new = Member {
        peers: args.peers.clone().unwrap_or(free.peers),
        clients: args.clients.clone().unwrap_or(free.clients),
    };
    let added = sockets()?.block_on(add((&group, around.unwrap_or(Path::new("."))), &new, args))?;
    let (number, config) = settings(group, &new, &added)?;
    let at = file(folder, number);
    let made = make_folder(folder).map_err(Broken::System).and_then(|()| {
        begin_log(&config.settings(folder)?)?;
        config.write(&at)
    });
    let id = added.member.map_or(0, |member| member.id);
    made.map_err(|broken| Failure {
        text: format!("{broken}. The member is in the list: etcdctl member remove {id:x}"),
        ..failed(&broken)
    })?;
    let aim = if args.learner { "learns" } else { "votes" };
    let start = format!("{} serve --config {}", name(), at.display());
    print(&format!(
        "p{number} is member {id:x} of the group. It {aim} once it runs and has all data:\n\n  \
         {start}\n"
    ))?;
    Ok(exit::AS_EXPECTED)
}

/// Asks the processes of the group, one after the other, to add a member.
async fn add(
    (group, folder): (&Config, &Path),
    new: &Member,
    args: &JoinArgs,
) -> Result<pb::MemberAddResponse, Failure> {
    let mut last = "the group has no process with an address for clients".to_string();
    for member in Address::all(group, folder).iter().filter(|member| !member.at.is_empty()) {
        let asked = pb::MemberAddRequest {
            peer_ur_ls: vec![format!("http://{}", new.peers)],
            is_learner: args.learner,
        };
        match member.channel().await {
            Err(why) => last = format!("{} {why}", member.at),
            // What one has refused, or may have done, is not asked of another.
            Ok(channel) => {
                let added = match args.login.request(&channel, asked).await {
                    Ok(asked) => ClusterClient::new(channel).member_add(asked).await,
                    Err(status) => Err(status),
                };
                return added.map(tonic::Response::into_inner).map_err(|status| Failure {
                    code: exit::NOT_AS_EXPECTED,
                    text: format!("{}: {}", member.at, status.message()),
                });
            }
        }
    }
    Err(Failure { code: exit::NOT_AS_EXPECTED, text: last })
}

/// The number of a new member, and its settings: those of the group, with the members of now.
fn settings(
    group: Config,
    new: &Member,
    added: &pb::MemberAddResponse,
) -> Result<(u16, Config), Failure> {
    let cluster = added.header.as_ref().map_or(0, |header| header.cluster_id);
    let number = |id: u64| (0..SEATS_MAX).find(|number| member_id(cluster, *number) == id);
    let own = added.member.as_ref().and_then(|member| number(member.id)).ok_or_else(|| {
        Failure::internal("the group has added a member without a number: end this group")
    })?;
    let none = || Member { peers: String::new(), clients: String::new() };
    let mut all: Vec<Member> = (0..=own).map(|_| none()).collect();
    let address = |urls: &[String]| {
        let first = urls.first().and_then(|url| url.split_once("://"));
        first.map(|(_, address)| address.to_string()).unwrap_or_default()
    };
    for member in &added.members {
        if let Some(known) = number(member.id).and_then(|at| all.get_mut(usize::from(at))) {
            let (peers, clients) = (address(&member.peer_ur_ls), address(&member.client_ur_ls));
            *known = Member { peers, clients };
        }
    }
    all[usize::from(own)] = new.clone();
    let config = Config {
        process: format!("p{own}"),
        founders: Some(group.founders.unwrap_or(group.members.len() as u16)),
        data: format!("p{own}").into(),
        version: None,
        fail_sync: None,
        spoil: None,
        cut: Some(format!("p{own}.cut").into()),
        listen: None,
        service: quorate_server::Service { listen_metrics: None, ..group.service },
        members: all,
        ..group
    };
    Ok((own, config))
}
