//! `up`: a group of real processes on this machine.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use quorate_server::{Config, SEATS_MAX, Service, runs_as};
use quorate_wal::durable::make_folder;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use crate::address::{Address, Login};
use crate::args::UpArgs;
use crate::files::{self, check_nodes, clients, file};
use crate::status::{Line, ask_all};
use crate::{failed, sockets};
use quorate_cli::failure::{Failure, exit};
use quorate_cli::processes::{Running, system};
use quorate_cli::program::name;

/// How long a group without data may take until it has a leader.
const READY: Duration = Duration::from_secs(30);
/// The bytes of logs for which it gets a second more, since its processes read them first.
const BYTES_PER_SECOND: u64 = 20 << 20;
/// How long a process may take to end.
const GRACE: Duration = Duration::from_secs(5);
/// How often a process is looked at.
const LOOK: Duration = Duration::from_millis(50);

/// Starts a group, and ends it when it is told to.
pub(crate) fn up(args: &UpArgs) -> Result<u8, Failure> {
    check_nodes(args.nodes)?;
    let temporary = match &args.keep {
        Some(_) => None,
        None => Some(tempfile::Builder::new().prefix("quorate-").tempdir().map_err(system)?),
    };
    let folder = match (&args.keep, &temporary) {
        (Some(folder), _) => folder.clone(),
        (None, Some(folder)) => folder.path().into(),
        (None, None) => return Err(Failure::internal("there is no folder")),
    };
    args.service(0, Service::default()).options().map_err(|broken| failed(&broken))?;
    let mut configs = configs(args, &folder)?;
    refuse_running(&configs, &folder)?;
    for (config, at) in &mut configs {
        let number = config.process.trim_start_matches('p').parse().unwrap_or_default();
        let service = args.service(number, config.service.clone());
        if service != config.service {
            config.service = service;
            config.write(at).map_err(|broken| failed(&broken))?;
        }
    }
    let mut group = Group { processes: Vec::new() };
    for (config, at) in &configs {
        let mut running = Running::new(config.process.clone(), at.clone());
        running.start("serve", &folder)?;
        group.processes.push(running);
    }
    let endpoints = configs.iter().map(|(config, _)| Address::own(config, &folder)).collect();
    let ended = sockets()?.block_on(group.attend(args, endpoints, &folder));
    group.end();
    ended
}

/// The files of the group: those that are there, or new ones.
fn configs(args: &UpArgs, folder: &Path) -> Result<Vec<(Config, PathBuf)>, Failure> {
    make_folder(folder).map_err(system)?;
    if file(folder, 0).exists() {
        return there_already(args, folder);
    }
    let group = files::Group {
        protocol: &args.protocol,
        nodes: args.nodes,
        f: args.f,
        port: args.port,
        quota: args.quota,
        set: &args.set,
        clients: args.clients()?,
    };
    group.make(folder, None)
}

/// Refuses a group whose processes run, all or some.
fn refuse_running(configs: &[(Config, PathBuf)], folder: &Path) -> Result<(), Failure> {
    let run = configs.iter().filter_map(|(config, _)| {
        let by = runs_as(&config.settings(folder).ok()?)?;
        Some((config.process.as_str(), by.to_string()))
    });
    let (names, by): (Vec<&str>, Vec<String>) = run.unzip();
    if names.is_empty() {
        return Ok(());
    }
    let shown = folder.display();
    let each: Vec<String> =
        names.iter().zip(&by).map(|(name, by)| format!("{name} is process {by}")).collect();
    Err(Failure::file(format!(
        "the group in {shown} runs already: {}. To see how it is: {} status {shown}. To end it: \
         kill {}",
        each.join(", "),
        name(),
        by.join(" ")
    )))
}

/// A group that was kept.
fn there_already(args: &UpArgs, folder: &Path) -> Result<Vec<(Config, PathBuf)>, Failure> {
    let read = |number: u16| {
        let at = file(folder, number);
        Config::read(&at).map(|config| (config, at)).map_err(|broken| failed(&broken))
    };
    let first = read(0)?;
    let n = first.0.members.len() as u16;
    if first.0.protocol != args.protocol || n != args.nodes {
        return Err(Failure::usage(format!(
            "{} has a group of {n} processes of {}: {} up {} --nodes {n} --keep {}",
            folder.display(),
            first.0.protocol,
            name(),
            first.0.protocol,
            folder.display()
        )));
    }
    let at = clients(&first.0);
    if args.port.is_some_and(|port| !at.ends_with(&format!(":{port}"))) {
        return Err(Failure::usage(format!(
            "the group in {} has its addresses, and p0 answers clients at {at}: leave out --port",
            folder.display()
        )));
    }
    // Others may have joined since.
    let others = (1..SEATS_MAX).filter(|number| *number < n || file(folder, *number).exists());
    let all = std::iter::once(Ok(first)).chain(others.map(read));
    let mut all = all.collect::<Result<Vec<_>, _>>()?;
    if args.quota.is_some() {
        for (config, at) in &mut all {
            config.quota = args.quota;
            config.write(at).map_err(|broken| failed(&broken))?;
        }
    }
    Ok(all)
}

/// True once a process has its folder: then it listens at its addresses, and nobody else does.
fn has_folder(running: &Running, folder: &Path) -> bool {
    let settings = Config::read(&running.config).and_then(|config| config.settings(folder));
    settings.is_ok_and(|settings| runs_as(&settings) == Some(running.pid()))
}

/// The number of bytes in all files below a folder.
fn size(folder: &Path) -> u64 {
    let of = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(about) if about.is_dir() => size(&entry.path()),
        about => about.map_or(0, |about| about.len()),
    };
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(of).sum()
}

/// All processes of the group.
struct Group {
    processes: Vec<Running>,
}

impl Group {
    /// Waits until there is a leader, says how to use the group, and watches it.
    async fn attend(
        &mut self,
        args: &UpArgs,
        mut endpoints: Vec<Address>,
        folder: &Path,
    ) -> Result<u8, Failure> {
        let told = |kind| signal(kind).map_err(system);
        let (mut int, mut term) = (told(SignalKind::interrupt())?, told(SignalKind::terminate())?);
        let began = Instant::now();
        let lines = tokio::select! {
            lines = self.ready(&mut endpoints, folder) => lines?,
            _ = int.recv() => return Ok(exit::AS_EXPECTED),
            _ = term.recv() => return Ok(exit::AS_EXPECTED),
        };
        quorate_cli::output::print(&self.welcome(args, &lines, folder, began.elapsed()))?;
        if args.once {
            return Ok(exit::AS_EXPECTED);
        }
        loop {
            tokio::select! {
                _ = int.recv() => break,
                _ = term.recv() => break,
                () = sleep(LOOK) => {}
            }
            for running in &mut self.processes {
                let pid = running.pid();
                if let Some(status) = running.ended() {
                    let again = running.config.display();
                    quorate_cli::output::print(&format!(
                        "{} (process {pid}) has ended: {status}. To start it again:\n  {} serve \
                         --config {again}\n",
                        running.name,
                        name()
                    ))?;
                }
            }
        }
        quorate_cli::output::print("ending\n")?;
        Ok(exit::AS_EXPECTED)
    }

    /// Waits until everybody knows a leader, but those that are no members any more and end.
    async fn ready(
        &mut self,
        endpoints: &mut Vec<Address>,
        folder: &Path,
    ) -> Result<Vec<Line>, Failure> {
        let allowed = READY + Duration::from_secs(size(folder) / BYTES_PER_SECOND);
        let until = Instant::now() + allowed;
        loop {
            for at in (0..self.processes.len()).rev() {
                let running = &mut self.processes[at];
                if let Some(status) = running.ended() {
                    if status.success() {
                        self.processes.remove(at);
                        endpoints.remove(at);
                        continue;
                    }
                    let last = running.last(folder);
                    return Err(Failure {
                        code: status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1),
                        text: format!("{} has not started: {last}", running.name),
                    });
                }
            }
            let lines = ask_all(endpoints, &Login::default()).await;
            // Others may answer at these addresses, until the group's own processes have them.
            if self.processes.iter().all(|one| has_folder(one, folder))
                && lines.iter().all(|line| line.said.as_ref().is_ok_and(|said| said.leader != 0))
            {
                return Ok(lines);
            }
            if Instant::now() > until {
                return Err(Failure {
                    code: exit::TERMINATION,
                    text: format!(
                        "no leader in {} s; what the processes said is in {}",
                        allowed.as_secs(),
                        folder.display()
                    ),
                });
            }
            sleep(LOOK).await;
        }
    }

    /// What to do with the group.
    fn welcome(&self, args: &UpArgs, lines: &[Line], folder: &Path, took: Duration) -> String {
        let mut text = format!(
            "{} processes of {} are ready after {:.1} s, in {}\n\n",
            self.processes.len(),
            args.protocol,
            took.as_secs_f64(),
            folder.display()
        );
        let mut leader = 0;
        for (running, line) in self.processes.iter().zip(lines) {
            let leads = line.said.as_ref().is_ok_and(|said| said.leader == said.id);
            if leads {
                leader = running.pid();
            }
            let part = if leads { "leader" } else { "follower" };
            text += &format!(
                "  {:4} process {:<8} {part:9} clients at {}\n",
                running.name,
                running.pid(),
                line.endpoint
            );
        }
        let all: Vec<&str> = lines.iter().map(|line| line.endpoint.as_str()).collect();
        let all = all.join(",") + &args.environment();
        text += &format!(
            "\nTo use it, in another terminal:\n\n  export ETCDCTL_API=3 \
             ETCDCTL_ENDPOINTS={all}\n  etcdctl put greeting hello\n  kill -9 {leader}\n  \
             etcdctl get greeting\n  {} status {}\n\nCtrl-C ends all of it",
            name(),
            folder.display()
        );
        text += match args.keep {
            Some(_) => "; what it has stored is kept.\n",
            None => ", and drops what it has stored (--keep DIR keeps it).\n",
        };
        text
    }

    /// Ends all processes: each is asked first.
    fn end(&mut self) {
        self.processes.iter().for_each(Running::tell_to_end);
        let until = Instant::now() + GRACE;
        for running in &mut self.processes {
            while running.lives() && running.ended().is_none() {
                if Instant::now() > until {
                    running.stop();
                }
                std::thread::sleep(LOOK);
            }
        }
    }
}
