//! A running group for the lab: what its processes say, and what can be done to them.
//!
//! `quorate lab --attach` writes one request a line: `state`, or a verb and a process, as in
//! `kill p1`. Each gets one line of JSON, `{"Ok": TEXT}` or `{"Err": TEXT}`.

use std::fs;
use std::path::{Path, PathBuf};

use quorate_etcd_api::proto::etcdserverpb::PutRequest;
use quorate_etcd_api::proto::etcdserverpb::kv_client::KvClient;
use quorate_server::{Config, runs_as};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value as Json, json};
use tokio::runtime::Runtime;

use crate::address::{Address, Login};
use crate::status::{ask_all, json as said};
use crate::{failed, sockets};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::output::print;
use quorate_cli::processes::{Running, system};

/// Answers requests until standard input ends. Then it ends the processes that it has started.
pub(crate) fn control(folder: &Path) -> Result<u8, Failure> {
    let mut group = Attached::new(folder);
    let answered = std::io::stdin().lines().try_for_each(|request| {
        let answer = match (&mut group, request.map_err(system)?.as_str()) {
            (Err(failure), _) => Err(failure.text.clone()),
            (Ok(group), "state") => Ok(group.state()),
            (Ok(group), order) => group.order(order).map(|()| String::new()),
        };
        print(&format!("{}\n", json!(answer)))
    });
    group.iter().flat_map(|group| &group.started).for_each(Running::tell_to_end);
    answered.map(|()| exit::AS_EXPECTED)
}

/// A group that runs, or ran, in a folder.
struct Attached {
    folder: PathBuf,
    processes: Vec<(Config, PathBuf)>,
    /// Those that were started again from here: they end with this program.
    started: Vec<Running>,
    sockets: Runtime,
}

/// The state of a process of the system.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Life {
    Down,
    Runs(Pid),
    Paused(Pid),
}

impl Attached {
    /// The group in a folder.
    fn new(folder: &Path) -> Result<Self, Failure> {
        let read = |number: usize| {
            let at = folder.join(format!("p{number}.toml"));
            Config::read(&at).map(|config| (config, at)).map_err(|broken| failed(&broken))
        };
        let n = read(0)?.0.members.len();
        let processes = (0..n).map(read).collect::<Result<Vec<_>, _>>()?;
        Ok(Self { folder: folder.to_owned(), processes, started: Vec::new(), sockets: sockets()? })
    }

    fn life(&self, config: &Config) -> Life {
        let settings = config.settings(&self.folder).ok();
        let by = settings.and_then(|settings| runs_as(&settings));
        let Some(pid) = by.and_then(|pid| Pid::from_raw(pid.try_into().ok()?)) else {
            return Life::Down;
        };
        // The state stands after the name, which may have brackets itself.
        let stat = fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_pid()));
        match stat.ok().and_then(|text| text.rsplit_once(") ")?.1.chars().next()) {
            Some('T') => Life::Paused(pid),
            Some('Z') => Life::Down,
            _ => Life::Runs(pid),
        }
    }

    /// Starts a process that is down.
    fn start(&mut self, mut running: Running) -> Result<(), String> {
        running.start("serve", &self.folder).map_err(|failure| failure.text)?;
        self.started.push(running);
        Ok(())
    }

    /// True if a process is cut off from others.
    fn is_cut(&self, config: &Config) -> bool {
        let text = config.cut.as_ref().and_then(|at| fs::read_to_string(self.folder.join(at)).ok());
        text.is_some_and(|text| text.split_whitespace().count() + 1 >= self.processes.len())
    }

    /// Cuts a process off from all others, or joins it to them again.
    fn set_cut(&self, name: &str, is_cut: bool) -> Result<(), String> {
        for (config, _) in &self.processes {
            let file = config.cut.as_ref().ok_or("this group has no line `cut` in its files")?;
            let file = self.folder.join(file);
            let text = fs::read_to_string(&file).unwrap_or_default();
            let mut cut: Vec<&str> = text.split_whitespace().collect();
            let others = self.processes.iter().map(|(other, _)| other.process.as_str());
            for other in others.filter(|other| *other != config.process) {
                if config.process == name || other == name {
                    cut.retain(|known| *known != other);
                    cut.extend(is_cut.then_some(other));
                }
            }
            fs::write(&file, cut.join(" ")).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// Writes a key at a process, as a client does.
    fn put(&self, config: &Config) -> Result<(), String> {
        let at = self.processes.iter().position(|(one, _)| one.process == config.process);
        let all = Address::all(config, &self.folder);
        let member = at.and_then(|at| all.get(at)).ok_or("it has no address")?;
        self.sockets.block_on(async {
            let channel = member.channel().await?;
            let put = PutRequest {
                key: "lab".into(),
                value: config.process.clone().into(),
                ..PutRequest::default()
            };
            let done = KvClient::new(channel).put(put).await;
            done.map(drop)
                .map_err(|status| format!("the write has no answer: {}", status.message()))
        })
    }

    /// What the processes say of themselves, as JSON.
    fn state(&self) -> String {
        let lives: Vec<Life> = self.processes.iter().map(|(config, _)| self.life(config)).collect();
        let first = self.processes.first();
        let members = first.map(|(config, _)| Address::all(config, &self.folder));
        let members = members.unwrap_or_default().into_iter().zip(&lives);
        let running = members.filter(|(_, life)| matches!(life, Life::Runs(_)));
        let endpoints: Vec<Address> = running.map(|(member, _)| member).collect();
        let lines = self.sockets.block_on(ask_all(&endpoints, &Login::default()));
        let mut told = said(&lines, &[])["processes"].as_array().cloned().unwrap_or_default();
        told.reverse();
        let one = |((config, _), life): (&(Config, PathBuf), Life)| {
            let (word, pid) = match life {
                Life::Down => ("down", None),
                Life::Paused(pid) => ("paused", Some(pid.as_raw_pid())),
                Life::Runs(pid) => ("runs", Some(pid.as_raw_pid())),
            };
            let said = matches!(life, Life::Runs(_)).then(|| told.pop()).flatten();
            let cut = self.is_cut(config);
            json!({"name": config.process, "life": word, "cut": cut, "pid": pid, "said": said})
        };
        let processes: Vec<Json> = self.processes.iter().zip(lives).map(one).collect();
        let protocol = self.processes.first().map(|(config, _)| config.protocol.as_str());
        json!({"protocol": protocol, "processes": processes}).to_string()
    }

    /// Does something to a process: `kill p1`.
    fn order(&mut self, words: &str) -> Result<(), String> {
        let (verb, name) = words.split_once(' ').ok_or("an order is a verb and a process")?;
        let known = self.processes.iter().find(|(config, _)| config.process == name);
        let (config, at) = known.ok_or_else(|| format!("there is no process {name}"))?;
        let signal = |pid, signal| kill_process(pid, signal).map_err(|error| error.to_string());
        match (verb, self.life(config)) {
            ("kill", Life::Runs(pid) | Life::Paused(pid)) => signal(pid, Signal::KILL),
            ("pause", Life::Runs(pid)) => signal(pid, Signal::STOP),
            ("resume", Life::Paused(pid)) => signal(pid, Signal::CONT),
            ("start", Life::Down) => self.start(Running::new(name.into(), at.clone())),
            ("put", Life::Runs(_)) => self.put(config),
            ("cut", Life::Runs(_)) => self.set_cut(name, true),
            ("heal", _) => self.set_cut(name, false),
            _ => Err(format!("{name} is in no state for this: {verb}")),
        }
    }
}
