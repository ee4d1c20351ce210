//! Runs the script of a unit or of a build, and ends all its processes when its time is up.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{env, thread};

use anyhow::{Result, ensure};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::signal::{Signal, killpg};
use nix::sys::time::TimeValLike;
use nix::unistd::Pid;

use super::ledger::Outcome;
use super::workspace::PROFILE;

/// The time that a script gets to remove its network namespaces and mounts before it is killed.
const GRACE: Duration = Duration::from_secs(10);

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// How a script ended.
pub(super) struct Exit {
    pub(super) outcome: Outcome,
    /// The reason for a failure or a skip, in lines.
    pub(super) reason: String,
    /// The CPU time of the script and of all processes that it waited for.
    pub(super) cpu: Duration,
}

/// Runs scripts in the project root, with the programs of the build in `$BIN`.
pub(super) struct Shell {
    target: PathBuf,
}

impl Shell {
    pub(super) fn new() -> Result<Self> {
        ctrlc::set_handler(|| IS_INTERRUPTED.store(true, Relaxed))?;
        let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
        Ok(Self { target: std::path::absolute(target)? })
    }

    /// Returns the folder of the build, which also holds the logs.
    pub(super) fn bin(&self) -> PathBuf {
        self.target.join(PROFILE)
    }

    /// Returns a command that finds the programs of the build in `$BIN`, and the tools that
    /// `.ci/install` has put into the target folder.
    pub(super) fn command(&self, program: &str) -> Result<Command> {
        let (tools, path) =
            (self.target.join("tools/bin"), env::var_os("PATH").unwrap_or_default());
        let mut command = crate::command(program);
        command.env("PATH", env::join_paths([tools].into_iter().chain(env::split_paths(&path)))?);
        command.env("BIN", self.bin()).env_remove("SOAK_SEED").stdin(Stdio::null());
        // A backtrace would push the message of a failure out of the lines that are printed.
        command.env("RUST_BACKTRACE", "0");
        Ok(command)
    }

    /// Runs a script with Bash, and writes its output to `logs/NAME.log`.
    ///
    /// # Errors
    /// If the log cannot be written, or the user has pressed Ctrl-C.
    pub(super) fn run(
        &self,
        name: &str,
        script: &str,
        seed: Option<u32>,
        timeout: Duration,
    ) -> Result<Exit> {
        let [file, log] = ["sh", "log"].map(|kind| self.bin().join(format!("logs/{name}.{kind}")));
        log.parent().into_iter().try_for_each(fs::create_dir_all)?;
        fs::write(&file, script)?;
        let (output, cpu_before, mut bash) = (File::create(&log)?, cpu()?, self.command("bash")?);
        bash.args(["-eu", "-o", "pipefail"]).arg(file).process_group(0);
        bash.envs(seed.map(|seed| ("SOAK_SEED", seed.to_string())));
        let mut child = bash.stdout(output.try_clone()?).stderr(output).spawn()?;
        let status = wait(&mut child, timeout)?;
        end_group(&mut child)?;
        ensure!(!IS_INTERRUPTED.load(Relaxed), "interrupted during {name}, which is not recorded");
        let (outcome, reason) = match status {
            Some(status) if status.success() => (Outcome::Passed, String::new()),
            _ => {
                let late = || format!("it did not end within {} s", timeout.as_secs());
                let how = status.map_or_else(late, |status| status.to_string());
                (Outcome::Failed, format!("{}\n{how}; the log is {}", tail(&log)?, log.display()))
            }
        };
        Ok(Exit { outcome, reason, cpu: cpu()? - cpu_before })
    }
}

/// Waits for a process. Returns `None` after the timeout, and after Ctrl-C.
fn wait(child: &mut Child, timeout: Duration) -> Result<Option<ExitStatus>> {
    let start = Instant::now();
    while child.try_wait()?.is_none() && start.elapsed() < timeout && !IS_INTERRUPTED.load(Relaxed)
    {
        thread::sleep(Duration::from_millis(20));
    }
    Ok(child.try_wait()?)
}

/// Ends the processes that are left in the group that `leader` has started.
fn end_group(leader: &mut Child) -> Result<()> {
    let (group, start) = (Pid::from_raw(leader.id().try_into()?), Instant::now());
    // Sending a signal fails once the group is empty.
    let mut is_left = killpg(group, Signal::SIGTERM).is_ok();
    while is_left && start.elapsed() < GRACE {
        thread::sleep(Duration::from_millis(20));
        leader.try_wait()?;
        is_left = killpg(group, None).is_ok();
    }
    let _ = killpg(group, Signal::SIGKILL);
    leader.wait()?;
    Ok(())
}

/// Returns the CPU time of all child processes that have ended.
fn cpu() -> Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok(Duration::from_micros(
        (usage.user_time() + usage.system_time()).num_microseconds().try_into()?,
    ))
}

/// Returns the last lines of a log, each cut to the width of a wide terminal.
fn tail(log: &Path) -> Result<String> {
    let text = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    let lines: Vec<&str> = text.trim_end().lines().collect();
    let last = lines[lines.len().saturating_sub(20)..].iter().map(|line| format!("{line:.200}"));
    Ok(last.collect::<Vec<_>>().join("\n"))
}
