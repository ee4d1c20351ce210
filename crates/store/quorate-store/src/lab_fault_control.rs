//! The hidden command `control`, through which the lab (the interactive web UI) inspects a running
//! cluster and injects faults.
//!
//! `quorate lab --attach` writes one request per line: `state`, or a verb and a process, as in
//! `kill p1`. Each gets one line of JSON, `{"Ok": TEXT}` or `{"Err": TEXT}`.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_etcd_api::proto::etcdserverpb::PutRequest;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_server::{Config, running_pid};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value as Json, json};
use tokio::runtime::Runtime;

use crate::byzantine_group::{Role, public_keys};
use crate::endpoint::{LoginArgs, MemberEndpoint};
use crate::status::{json as status_json, judge_members, query_all};
use crate::{network_runtime, to_failure};
use quorate_cli::command_error::{CommandError, exit};
use quorate_cli::local_cluster_processes::{LocalNodeProcess, system_error};
use quorate_cli::output::print;

/// Runs `control`: serves state queries and fault-injection requests for the cluster in `folder`
/// until standard input closes, then terminates the processes that it started.
pub(crate) fn control(folder: &Path) -> Result<u8, CommandError> {
    let mut group = ControlledCluster::new(folder);
    let answered = std::io::stdin().lines().try_for_each(|request| {
        let response = match (&mut group, request.map_err(system_error)?.as_str()) {
            (Err(failure), _) => Err(failure.text.clone()),
            (Ok(group), "state") => Ok(group.state()),
            (Ok(group), command) => group.execute(command).map(|()| String::new()),
        };
        print(&format!("{}\n", json!(response)))
    });
    group.iter().flat_map(|group| &group.started).for_each(LocalNodeProcess::terminate);
    answered.map(|()| exit::AS_EXPECTED)
}

/// The local cluster that `control` inspects and injects faults into, known by the configuration
/// files in a directory, whether or not it is running.
struct ControlledCluster {
    folder: PathBuf,
    processes: Vec<(Config, PathBuf)>,
    /// The processes restarted by this command, which terminate with it.
    started: Vec<LocalNodeProcess>,
    runtime: Runtime,
}

/// The state of a member's operating-system process.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OsProcessState {
    Down,
    Running(Pid),
    Paused(Pid),
}

impl ControlledCluster {
    /// Reads the configuration of the group in `folder`.
    fn new(folder: &Path) -> Result<Self, CommandError> {
        let read = |number: usize| {
            let at = folder.join(format!("p{number}.toml"));
            Config::read(&at).map(|config| (config, at)).map_err(|error| to_failure(&error))
        };
        let n = read(0)?.0.members.len();
        let processes = (0..n).map(read).collect::<Result<Vec<_>, _>>()?;
        Ok(Self {
            folder: folder.to_owned(),
            processes,
            started: Vec::new(),
            runtime: network_runtime()?,
        })
    }

    fn process_state(&self, config: &Config) -> OsProcessState {
        let settings = config.settings(&self.folder).ok();
        let by = settings.and_then(|settings| running_pid(&settings));
        let Some(pid) = by.and_then(|pid| Pid::from_raw(pid.try_into().ok()?)) else {
            return OsProcessState::Down;
        };
        // In `/proc/PID/stat` the state follows the command name, which may itself contain
        // parentheses.
        let stat = fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_pid()));
        match stat.ok().and_then(|text| text.rsplit_once(") ")?.1.chars().next()) {
            Some('T') => OsProcessState::Paused(pid),
            Some('Z') => OsProcessState::Down,
            _ => OsProcessState::Running(pid),
        }
    }

    /// Starts a process that is down.
    fn start(&mut self, mut running: LocalNodeProcess, role: Role) -> Result<(), String> {
        running.start(role.command(), &self.folder).map_err(|failure| failure.text)?;
        self.started.push(running);
        Ok(())
    }

    /// Returns whether a process is partitioned from all others.
    fn is_isolated(&self, config: &Config) -> bool {
        let text =
            config.drop_from.as_ref().and_then(|at| fs::read_to_string(self.folder.join(at)).ok());
        text.is_some_and(|text| text.split_whitespace().count() + 1 >= self.processes.len())
    }

    /// Partitions a process from all others, or heals that partition.
    fn set_isolated(&self, name: &str, is_isolated: bool) -> Result<(), String> {
        for (config, _) in &self.processes {
            let file =
                config.drop_from.as_ref().ok_or("this group has no line `cut` in its files")?;
            let file = self.folder.join(file);
            let text = fs::read_to_string(&file).unwrap_or_default();
            let mut cut: Vec<&str> = text.split_whitespace().collect();
            let others = self.processes.iter().map(|(other, _)| other.process.as_str());
            for other in others.filter(|other| *other != config.process) {
                if config.process == name || other == name {
                    cut.retain(|known| *known != other);
                    cut.extend(is_isolated.then_some(other));
                }
            }
            fs::write(&file, cut.join(" ")).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// Puts a key through one process, as a client would.
    fn put(&self, config: &Config) -> Result<(), String> {
        let at = self.processes.iter().position(|(one, _)| one.process == config.process);
        let all = MemberEndpoint::all(config, &self.folder);
        let member = at.and_then(|at| all.get(at)).ok_or("it has no address")?;
        self.runtime.block_on(async {
            let channel = member.channel().await?;
            let put = PutRequest {
                key: "lab".into(),
                value: config.process.clone().into(),
                ..PutRequest::default()
            };
            let done = KvClient::new(channel).put(put).await;
            done.map(drop)
                .map_err(|status| format!("the write failed or timed out: {}", status.message()))
        })
    }

    /// Returns the state and status of every process, as JSON.
    fn state(&self) -> String {
        let states: Vec<OsProcessState> =
            self.processes.iter().map(|(config, _)| self.process_state(config)).collect();
        let first = self.processes.first();
        let members = first.map(|(config, _)| MemberEndpoint::all(config, &self.folder));
        let members = members.unwrap_or_default().into_iter().zip(&states);
        let running = members
            .filter(|(_, process_state)| matches!(process_state, OsProcessState::Running(_)));
        let endpoints: Vec<MemberEndpoint> = running.map(|(member, _)| member).collect();
        let mut lines = self.runtime.block_on(query_all(&endpoints, 0, &LoginArgs::default()));
        let configs: Vec<Config> =
            self.processes.iter().map(|(config, _)| config.clone()).collect();
        let keys = first.and_then(|(config, _)| public_keys(config, &self.folder).ok()?);
        let alarms = keys.map(|keys| judge_members(&mut lines, &configs, &keys, &self.folder));
        let mut statuses =
            status_json(&lines, &[])["processes"].as_array().cloned().unwrap_or_default();
        statuses.reverse();
        let one = |((config, _), process_state): (&(Config, PathBuf), OsProcessState)| {
            let (label, pid) = match process_state {
                OsProcessState::Down => ("down", None),
                OsProcessState::Paused(pid) => ("paused", Some(pid.as_raw_pid())),
                OsProcessState::Running(pid) => ("runs", Some(pid.as_raw_pid())),
            };
            let status = matches!(process_state, OsProcessState::Running(_))
                .then(|| statuses.pop())
                .flatten();
            let cut = self.is_isolated(config);
            json!({"name": config.process, "life": label, "cut": cut, "pid": pid, "said": status,
                "lies": config.traitor})
        };
        let processes: Vec<Json> = self.processes.iter().zip(states).map(one).collect();
        let protocol = self.processes.first().map(|(config, _)| config.protocol.as_str());
        json!({"protocol": protocol, "processes": processes, "alarms": alarms}).to_string()
    }

    /// Executes a control request on one process of the cluster, such as `kill p1`: kill, pause,
    /// resume, start, put, cut (partition) or heal.
    fn execute(&mut self, request: &str) -> Result<(), String> {
        let (verb, name) = request.split_once(' ').ok_or("expected a verb and a process")?;
        let known = self.processes.iter().find(|(config, _)| config.process == name);
        let (config, at) = known.ok_or_else(|| format!("there is no process {name}"))?;
        let signal = |pid, signal| kill_process(pid, signal).map_err(|error| error.to_string());
        match (verb, self.process_state(config)) {
            ("kill", OsProcessState::Running(pid) | OsProcessState::Paused(pid)) => {
                signal(pid, Signal::KILL)
            }
            ("pause", OsProcessState::Running(pid)) => signal(pid, Signal::STOP),
            ("resume", OsProcessState::Paused(pid)) => signal(pid, Signal::CONT),
            ("start", OsProcessState::Down) => self.start(
                LocalNodeProcess::new(name.into(), at.clone()),
                Role::of(config, &self.folder),
            ),
            ("put", OsProcessState::Running(_)) => self.put(config),
            ("cut", OsProcessState::Running(_)) => self.set_isolated(name, true),
            ("heal", _) => self.set_isolated(name, false),
            _ => Err(format!("cannot {verb} {name} in its current state")),
        }
    }
}
