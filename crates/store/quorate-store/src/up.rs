//! The command `up`: starts and supervises a group of store processes on this machine.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate_server::{Config, MEMBER_SLOTS_MAX, PEERS_FILE, ServiceConfig, running_pid};
use quorate_wal::private_files::{create_dir_all, temporary_dir};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use crate::byzantine_group::{Role, public_keys, twin_path};
use crate::endpoint::{LoginArgs, MemberEndpoint, MemberList, TlsCredentialFiles};
use crate::group_privacy::make_group_private;
use crate::new_group::{self, config_path, group_size, own_addresses, process_number};
use crate::status::{EndpointStatus, query_all};
use crate::text::{argument, print};
use crate::up_args::UpArgs;
use crate::{network_runtime, to_failure};
use quorate_cluster::processes::{LocalNodeProcess, system_error};
use quorate_terminal::command_error::{CommandError, exit};
use quorate_terminal::executables::name;
use quorate_terminal::output_queue::STDOUT;
use quorate_terminal::text::printable;
use quorate_terminal::text::quoted;

/// The time within which a group without data must elect a leader.
const READY_TIMEOUT: Duration = Duration::from_secs(30);
/// The number of bytes of existing logs for which `up` waits one second more than `READY_TIMEOUT`
/// for a leader, because processes first replay their logs.
const BYTES_PER_SECOND: u64 = 20 << 20;
/// The time that the others get, once they answer, to confirm that a failed process is no member.
const ELECTION_GRACE: Duration = Duration::from_secs(8);
/// The time that a process gets to exit before it is killed.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);
/// The interval at which `up` polls its child processes for readiness or exit.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Runs `up`: starts a group, and stops it on SIGINT or SIGTERM.
pub(crate) fn up(args: &UpArgs) -> Result<u8, CommandError> {
    let nodes = group_size(&args.protocol, args.nodes)?;
    args.traitors()?;
    let temporary = match &args.keep {
        Some(_) => None,
        None => Some(temporary_dir(&std::env::temp_dir(), "quorate-").map_err(system_error)?),
    };
    let folder = match (&args.keep, &temporary) {
        (Some(folder), _) => folder.clone(),
        (None, Some(folder)) => folder.path().into(),
        (None, None) => return Err(CommandError::internal("there is no folder")),
    };
    args.service(0, ServiceConfig::default()).options().map_err(|error| to_failure(&error))?;
    let mut configs = configs(args, nodes, &folder)?;
    refuse_running(&configs, &folder)?;
    if let Err(error) = make_group_private(&folder) {
        print(&format!("WARNING: {error}\n"))?;
    }
    let clients = args.clients()?;
    for (config, at) in &mut configs {
        let (number, old) = (process_number(config), config.clone());
        if *at != twin_path(&folder, number) {
            config.service = args.service(number, config.service.clone());
        }
        config.quota = args.quota.or(config.quota);
        if let Some(mut clients) = clients.clone() {
            // A new certificate for the server must not let in clients without one.
            clients.authority =
                clients.authority.or(config.clients.take().and_then(|tls| tls.authority));
            config.clients = Some(clients);
        }
        if *config != old {
            config.write(at).map_err(|error| to_failure(&error))?;
        }
    }
    let changing = configs.first().filter(|(config, _)| config.member_slots.is_some());
    let cluster = changing.map(|(config, _)| config.cluster.clone());
    let mut group = SupervisedCluster { processes: Vec::new(), roles: Vec::new(), cluster };
    for (config, at) in &configs {
        let name = at.file_stem().unwrap_or_default().to_string_lossy().into();
        let (mut running, role) =
            (LocalNodeProcess::new(name, at.clone()), Role::of(config, &folder));
        running.start(role.command(), &folder)?;
        group.processes.push(running);
        group.roles.push((role, config.traitor.clone()));
    }
    let endpoints =
        configs.iter().map(|(config, _)| MemberEndpoint::own(config, &folder)).collect();
    STDOUT.start();
    let ended = network_runtime()?.block_on(group.supervise(args, endpoints, &folder));
    group.shut_down();
    ended
}

/// Returns the group's configurations with their paths, creating the group if it does not exist.
fn configs(
    args: &UpArgs,
    nodes: u16,
    folder: &Path,
) -> Result<Vec<(Config, PathBuf)>, CommandError> {
    create_dir_all(folder).map_err(system_error)?;
    // The file of p0 completes a new group, but it may be deleted once p0 has been replaced.
    let has_run = |number| folder.join(format!("p{number}")).join(PEERS_FILE).exists();
    if config_path(folder, 0).exists() || (1..MEMBER_SLOTS_MAX).any(has_run) {
        return load_existing(args, folder);
    }
    let group = new_group::NewClusterSettings {
        protocol: &args.protocol,
        nodes,
        gateways: args.gateways,
        traitors: &args.traitors()?,
        f: args.f,
        port: args.port,
        quota: args.quota,
        set: &args.set,
    };
    let configs = group.configs(folder)?;
    new_group::initialise(&configs, folder, None).map_err(|error| to_failure(&error))?;
    Ok(configs)
}

/// Fails if any process of the group is already running.
fn refuse_running(configs: &[(Config, PathBuf)], folder: &Path) -> Result<(), CommandError> {
    let run = configs.iter().filter_map(|(config, _)| {
        let by = running_pid(&config.settings(folder).ok()?)?;
        Some((config.process.as_str(), by.to_string()))
    });
    let (names, by): (Vec<&str>, Vec<String>) = run.unzip();
    if names.is_empty() {
        return Ok(());
    }
    let shown = folder.display();
    let each: Vec<String> =
        names.iter().zip(&by).map(|(name, by)| format!("{name} is process {by}")).collect();
    Err(CommandError::file(format!(
        "the cluster in {shown} is already running: {}. To inspect it: {} status {}. To end \
         it: kill {}",
        each.join(", "),
        name(),
        argument(folder),
        by.join(" ")
    )))
}

/// Fails if `-f` or `--set` differs from what an existing group was made with.
fn refuse_other_parameters(
    args: &UpArgs,
    config: &Config,
    folder: &Path,
) -> Result<(), CommandError> {
    let is_kept = |given: &String| {
        given
            .split_once('=')
            .is_some_and(|(key, value)| config.set.get(key).is_some_and(|kept| kept == value))
    };
    if args.set.iter().all(is_kept) && args.f.is_none_or(|f| config.f == Some(f)) {
        return Ok(());
    }
    Err(CommandError::usage(format!(
        "the cluster in {} keeps the parameters with which it was made: leave out -f and --set, or \
         name another folder",
        folder.display()
    )))
}

/// Loads the configurations of an existing group, and checks them against the options.
fn load_existing(args: &UpArgs, folder: &Path) -> Result<Vec<(Config, PathBuf)>, CommandError> {
    let read = |at: PathBuf| {
        Config::read(&at).map(|config| (config, at)).map_err(|error| to_failure(&error))
    };
    let lowest = (0..MEMBER_SLOTS_MAX).find(|number| config_path(folder, *number).exists());
    let lowest = lowest.unwrap_or(0);
    let first = read(config_path(folder, lowest))?;
    let (listed, keys) = (first.0.members.len() as u16, public_keys(&first.0, folder)?);
    let n = keys.as_ref().map_or(first.0.initial_members.unwrap_or(listed), |keys| keys.voters().n);
    if first.0.protocol != args.protocol || args.nodes.is_some_and(|nodes| nodes != n) {
        return Err(CommandError::usage(format!(
            "{} has a cluster of {n} processes of {}: {} up {} --nodes {n} --keep {}",
            folder.display(),
            first.0.protocol,
            name(),
            quoted(&first.0.protocol),
            argument(folder)
        )));
    }
    let (who, number) = if keys.is_some() { ("the gateway", n) } else { ("p0", 0) };
    let at = first.0.members.get(usize::from(number)).map_or("", |own| &own.clients);
    if !at.is_empty() && args.port.is_some_and(|port| !at.ends_with(&format!(":{port}"))) {
        return Err(CommandError::usage(format!(
            "the cluster in {} has its addresses, and {who} serves clients at {at}: leave out \
             --port",
            folder.display()
        )));
    }
    refuse_other_parameters(args, &first.0, folder)?;
    // Members may have joined and left since the group was created.
    let fixed = if first.0.member_slots.is_some() { 0 } else { listed };
    let others = lowest + 1..MEMBER_SLOTS_MAX;
    let others = others.map(|number| (number < fixed, config_path(folder, number)));
    let twins = (0..n).map(|number| (false, twin_path(folder, number)));
    let others = others.chain(twins).filter(|(is_listed, at)| *is_listed || at.exists());
    let all = std::iter::once(Ok(first)).chain(others.map(|(_, at)| read(at)));
    let all = all.collect::<Result<Vec<_>, _>>()?;
    let is_so = |(number, strategy): &(u16, quorate_server::TraitorStrategy)| {
        let config = all.get(usize::from(*number)).filter(|_| *number < n);
        config.is_some_and(|(config, _)| config.traitor.as_deref() == Some(strategy.name()))
    };
    if !args.traitors()?.iter().all(is_so)
        || args.gateways.is_some_and(|given| given != listed.saturating_sub(n))
    {
        return Err(CommandError::usage(format!(
            "the cluster in {} keeps the traitors and gateways with which it was made: leave out \
             --traitor and --gateways, or name another folder",
            folder.display()
        )));
    }
    // A member whose address has gone to a later one was replaced, and would block that address.
    let is_replaced = |old: &Config| {
        let later = all.iter().filter(|(new, _)| process_number(new) > process_number(old));
        let mut pairs = later.filter_map(|(new, _)| own_addresses(old).zip(own_addresses(new)));
        fixed == 0 && pairs.any(|(old, new)| old.peers == new.peers || old.clients == new.clients)
    };
    Ok(all.iter().filter(|(config, _)| !is_replaced(config)).cloned().collect())
}

/// Returns whether a process has locked its data directory, which implies that it has bound its
/// addresses.
fn holds_data_dir(running: &LocalNodeProcess, folder: &Path) -> bool {
    let settings = Config::read(&running.config).and_then(|config| config.settings(folder));
    settings.is_ok_and(|settings| running_pid(&settings) == Some(running.pid()))
}

/// Returns the total size of the files under a directory, in bytes.
fn dir_size(folder: &Path) -> u64 {
    let of = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => dir_size(&entry.path()),
        metadata => metadata.map_or(0, |metadata| metadata.len()),
    };
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(of).sum()
}

/// Returns the variables that etcdctl needs at an endpoint that requires client certificates. It
/// then uses the server's own certificate.
fn environment(endpoint: &MemberEndpoint) -> String {
    let Some(TlsCredentialFiles::Member(files)) = &endpoint.files else { return String::new() };
    let Some(authority) = &files.authority else { return String::new() };
    let all = [("CACERT", authority), ("CERT", &files.certificate), ("KEY", &files.key)];
    all.map(|(name, file)| format!(" \\\n    ETCDCTL_{name}={}", argument(file))).concat()
}

/// The child processes of a running group.
struct SupervisedCluster {
    processes: Vec<LocalNodeProcess>,
    /// The role of each process, and how it lies.
    roles: Vec<(Role, Option<String>)>,
    /// The cluster ID, if the cluster can remove members.
    cluster: Option<String>,
}

impl SupervisedCluster {
    /// Waits for a leader, prints usage instructions, and reports processes that exit until a
    /// signal arrives.
    async fn supervise(
        &mut self,
        args: &UpArgs,
        mut endpoints: Vec<MemberEndpoint>,
        folder: &Path,
    ) -> Result<u8, CommandError> {
        let listen_for = |kind| signal(kind).map_err(system_error);
        let (mut int, mut term) =
            (listen_for(SignalKind::interrupt())?, listen_for(SignalKind::terminate())?);
        let began = Instant::now();
        let lines = tokio::select! {
            lines = self.wait_until_ready(&mut endpoints, folder) => lines?,
            _ = int.recv() => return Ok(exit::AS_EXPECTED),
            _ = term.recv() => return Ok(exit::AS_EXPECTED),
        };
        let environment = endpoints.first().map(environment).unwrap_or_default();
        let usage = self.usage_message(args, (&lines, &environment), folder, began.elapsed());
        STDOUT.push(printable(&usage).into_owned());
        if args.once {
            return Ok(exit::AS_EXPECTED);
        }
        loop {
            tokio::select! {
                _ = int.recv() => break,
                _ = term.recv() => break,
                () = sleep(POLL_INTERVAL) => {}
            }
            for (running, (role, _)) in self.processes.iter_mut().zip(&self.roles) {
                let pid = running.pid();
                if let Some(status) = running.poll_exit() {
                    let again = printable(&argument(&running.config)).into_owned();
                    STDOUT.push(format!(
                        "{} (process {pid}) has ended: {status}. To start it again:\n  {} {} \
                         --config {again}\n",
                        running.name,
                        name(),
                        role.command()
                    ));
                }
            }
        }
        STDOUT.push("ending\n");
        Ok(exit::AS_EXPECTED)
    }

    /// Waits until every member knows a leader. Fails if one exits with an error or the time runs
    /// out. Only the running cluster knows which of its processes it has removed, so all are
    /// started.
    async fn wait_until_ready(
        &mut self,
        endpoints: &mut Vec<MemberEndpoint>,
        folder: &Path,
    ) -> Result<Vec<EndpointStatus>, CommandError> {
        let allowed = READY_TIMEOUT + Duration::from_secs(dir_size(folder) / BYTES_PER_SECOND);
        let mut until = Instant::now() + allowed;
        let mut failures = BTreeMap::new();
        loop {
            let members = self.member_names(endpoints).await;
            for at in (0..self.processes.len()).rev() {
                let running = &mut self.processes[at];
                let status = running.poll_exit();
                // A process exits successfully when it is told that it was removed.
                if status.is_some_and(|status| status.success())
                    || members.as_ref().is_some_and(|names| !names.contains(&running.name))
                {
                    running.kill();
                    failures.remove(&self.processes.remove(at).name);
                    self.roles.remove(at);
                    endpoints.remove(at);
                } else if let Some(status) = status {
                    let last = running.last_log_line(folder);
                    let failure = CommandError {
                        code: status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1),
                        text: format!("{} failed to start: {last}", running.name),
                    };
                    failures.insert(running.name.clone(), failure);
                }
            }
            let lines = query_all(endpoints, 0, &LoginArgs::default()).await;
            if let Some(failure) = failures.values().next() {
                let mut others = self.processes.iter().zip(&lines);
                if others.all(|(other, line)| !other.is_running() || line.status.is_ok()) {
                    until = until.min(Instant::now() + ELECTION_GRACE);
                }
                let is_certain = members.is_some() || self.cluster.is_none();
                if is_certain || failures.len() == lines.len() || Instant::now() > until {
                    return Err(failure.clone());
                }
                sleep(POLL_INTERVAL).await;
                continue;
            }
            // Unrelated processes may respond at these addresses until the group's own have bound
            // them.
            let is_ready = |(line, (role, _)): (&EndpointStatus, &(Role, _))| {
                let needs_quorum = *role != Role::Traitor && !self.has_too_many_traitors();
                line.status.as_ref().is_ok_and(|member| member.leader != 0 || !needs_quorum)
            };
            if self.processes.iter().all(|one| holds_data_dir(one, folder))
                && lines.iter().zip(&self.roles).all(is_ready)
            {
                return Ok(lines);
            }
            if Instant::now() > until {
                return Err(CommandError {
                    code: exit::TERMINATION,
                    text: format!(
                        "no leader after {} s; the logs of the processes are in {}",
                        allowed.as_secs(),
                        folder.display()
                    ),
                });
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns the names of the current members, if they can change and a quorum confirms them.
    async fn member_names(&self, endpoints: &[MemberEndpoint]) -> Option<Vec<String>> {
        let list = MemberList::ask(endpoints, Some(self.cluster.as_ref()?), true).await.ok()?;
        Some(list.members.iter().map(|(number, _)| format!("p{number}")).collect())
    }

    /// Returns the number of members and of those among them that lie. Twins count as one.
    fn members_and_traitors(&self) -> (usize, usize) {
        let all = self.processes.iter().zip(&self.roles).filter(|(it, _)| !it.name.contains('-'));
        let count = |role| all.clone().filter(|(_, (its, _))| *its == role).count();
        (count(Role::Member) + count(Role::Traitor), count(Role::Traitor))
    }

    fn has_too_many_traitors(&self) -> bool {
        let (members, traitors) = self.members_and_traitors();
        3 * traitors >= members
    }

    /// Formats the message that `up` prints once the cluster is ready: its processes, and
    /// instructions for using it.
    fn usage_message(
        &self,
        args: &UpArgs,
        (lines, environment): (&[EndpointStatus], &str),
        folder: &Path,
        elapsed: Duration,
    ) -> String {
        let mut text = format!(
            "{} processes of {} are ready after {:.1} s, in {}\n\n",
            self.processes.len(),
            args.protocol,
            elapsed.as_secs_f64(),
            folder.display()
        );
        let has_gateway = self.roles.iter().any(|(role, _)| *role == Role::Gateway);
        let width = self.processes.iter().map(|it| it.name.len()).fold(4, usize::max);
        let (mut kill, mut endpoints) = (String::new(), Vec::new());
        for ((running, line), (role, lies)) in self.processes.iter().zip(lines).zip(&self.roles) {
            let is_leader = line.status.as_ref().is_ok_and(|member| member.leader == member.id);
            let part = match role {
                Role::Traitor => format!("traitor   {}", lies.as_deref().unwrap_or_default()),
                Role::Member if has_gateway => "member".into(),
                Role::Member if is_leader => format!("leader    clients at {}", line.endpoint),
                Role::Member => format!("follower  clients at {}", line.endpoint),
                Role::Gateway => format!("gateway   clients at {}", line.endpoint),
            };
            text += &format!("  {:width$} process {:<8} {part}\n", running.name, running.pid());
            endpoints.extend((!has_gateway || *role == Role::Gateway).then_some(&*line.endpoint));
            if is_leader && !has_gateway {
                kill = format!("kill -9 {}\n  ", running.pid());
            }
        }
        if has_gateway {
            let (members, traitors) = self.members_and_traitors();
            let f = (members - 1) / 3;
            text +=
                &format!("\nThis is experimental. Of its {members} members, {f} may lie or crash");
            text +=
                if traitors > f { ", and more do: expect it to stop or fork.\n" } else { ".\n" };
        }
        let all = quoted(&endpoints.join(",")) + environment;
        text += &format!(
            "\nTo use it, in another terminal:\n\n  export ETCDCTL_API=3 \
             ETCDCTL_ENDPOINTS={all}\n  etcdctl put greeting hello\n  {kill}\
             etcdctl get greeting\n  {} status {}\n\nCtrl-C ends all of it",
            name(),
            argument(folder)
        );
        text += match args.keep {
            Some(_) => "; what it has stored is kept.\n",
            None => ", and drops what it has stored (--keep DIR keeps it).\n",
        };
        text
    }

    /// Asks all processes to exit, and kills those that outlast the grace period.
    fn shut_down(&mut self) {
        self.processes.iter().for_each(LocalNodeProcess::terminate);
        let until = Instant::now() + SHUTDOWN_GRACE;
        for running in &mut self.processes {
            while running.is_running() && running.poll_exit().is_none() {
                if Instant::now() > until {
                    running.kill();
                }
                std::thread::sleep(POLL_INTERVAL);
            }
        }
    }
}
