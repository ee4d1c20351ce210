//! Runs the script of a unit or of a build, and ends all its processes when its time is up.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};
use std::{env, thread};

use anyhow::{Context, Result, bail, ensure};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::time::TimeValLike;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use super::ledger::Outcome;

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
    bin: PathBuf,
    /// The folder into which `.ci/install` puts tools.
    tools: PathBuf,
}

impl Shell {
    pub(super) fn new(bin: PathBuf) -> Result<Self> {
        ctrlc::set_handler(|| IS_INTERRUPTED.store(true, Relaxed))?;
        // Processes that a script leaves behind then become children of this one.
        #[cfg(target_os = "linux")]
        nix::sys::prctl::set_child_subreaper(true)?;
        let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
        Ok(Self { bin, tools: std::path::absolute(target)?.join("tools/bin") })
    }

    /// Returns why this machine cannot run a unit that needs these tools, if so.
    pub(super) fn missing_tools(&self, needs: &[String]) -> Result<Option<String>> {
        let has = self.command(".ci/has")?.args(needs).output().context(".ci/has")?;
        let lacks = String::from_utf8_lossy(&has.stdout).trim().to_owned();
        match has.status.code() {
            Some(0) => Ok(None),
            Some(1) if !lacks.is_empty() => Ok(Some(format!("{lacks}: try .ci/install --soak"))),
            _ => bail!(".ci/has has failed, or was interrupted: {}", has.status),
        }
    }

    /// Returns a command that finds the programs of the build in `$BIN`, and the tools that
    /// `.ci/install` has put into the target folder.
    fn command(&self, program: &str) -> Result<Command> {
        let (tools, path) = (self.tools.clone(), env::var_os("PATH").unwrap_or_default());
        let mut command = crate::command(program);
        command.env("PATH", env::join_paths([tools].into_iter().chain(env::split_paths(&path)))?);
        command.env("BIN", &self.bin).env_remove("SOAK_SEED").stdin(Stdio::null());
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
        let [file, log] = ["sh", "log"].map(|kind| self.bin.join(format!("logs/{name}.{kind}")));
        log.parent().into_iter().try_for_each(fs::create_dir_all)?;
        // With a trap, Bash waits for its command to end, so that its CPU time is counted.
        fs::write(&file, format!("trap 'exit 143' TERM\n{script}"))?;
        let (output, cpu_before, mut bash) = (File::create(&log)?, cpu()?, self.command("bash")?);
        bash.args(["-eu", "-o", "pipefail"]).arg(file).process_group(0);
        bash.envs(seed.map(|seed| ("SOAK_SEED", seed.to_string())));
        let child = bash.stdout(output.try_clone()?).stderr(output).spawn()?;
        let pid = Pid::from_raw(child.id().try_into()?);
        let status = wait(pid, timeout)?;
        let is_complete = !IS_INTERRUPTED.load(Relaxed);
        end_all(pid);
        ensure!(is_complete, "interrupted during {name}, which is not recorded");
        let (outcome, reason) = match status {
            Some(WaitStatus::Exited(_, 0)) => (Outcome::Passed, String::new()),
            _ => {
                let how = match status {
                    Some(WaitStatus::Exited(_, code)) => format!("exit status: {code}"),
                    Some(WaitStatus::Signaled(_, signal, _)) => format!("killed by {signal}"),
                    _ => format!("it did not end within {} s", timeout.as_secs()),
                };
                // The next run of the unit must not overwrite the log.
                let kept = log.with_extension(format!("failed-{}.log", seed.unwrap_or(0)));
                let last_lines = fs::rename(&log, &kept).and_then(|()| tail(&kept));
                let last_lines = last_lines.unwrap_or_else(|error| error.to_string());
                (Outcome::Failed, format!("{last_lines}\n{how}; the log is {}", kept.display()))
            }
        };
        Ok(Exit { outcome, reason, cpu: cpu()? - cpu_before })
    }
}

/// Waits for a script. Returns `None` after the timeout, and after Ctrl-C.
///
/// The orphans of the script are reaped as soon as they end, as `init` would do. A zombie counts
/// as a running process, and so PostgreSQL would not start again after it was killed.
fn wait(script: Pid, timeout: Duration) -> Result<Option<WaitStatus>> {
    let start = Instant::now();
    while start.elapsed() < timeout && !IS_INTERRUPTED.load(Relaxed) {
        match waitpid(None, Some(WaitPidFlag::WNOHANG))? {
            WaitStatus::StillAlive => thread::sleep(Duration::from_millis(20)),
            status if status.pid() == Some(script) => return Ok(Some(status)),
            _ => {}
        }
    }
    Ok(None)
}

/// Ends the process group of a script, and the processes that have left it.
fn end_all(group: Pid) {
    let (start, mut asked) = (Instant::now(), BTreeSet::new());
    let _ = killpg(group, Signal::SIGTERM);
    // Waiting fails once this process has no child.
    while let Ok(status) = waitpid(None, Some(WaitPidFlag::WNOHANG)) {
        let is_late = start.elapsed() > GRACE;
        if is_late {
            let _ = killpg(group, Signal::SIGKILL);
        }
        let children = fs::read_to_string("/proc/thread-self/children").unwrap_or_default();
        for child in children.split(' ').filter_map(|pid| pid.parse().ok().map(Pid::from_raw)) {
            if is_late || asked.insert(child) {
                let _ = kill(child, if is_late { Signal::SIGKILL } else { Signal::SIGTERM });
            }
        }
        if status == WaitStatus::StillAlive {
            thread::sleep(Duration::from_millis(20));
        }
    }
}

/// Returns the CPU time of all child processes that have ended.
fn cpu() -> Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok(Duration::from_micros(
        (usage.user_time() + usage.system_time()).num_microseconds().try_into()?,
    ))
}

/// Returns the last lines of a log, each cut to the width of a wide terminal.
fn tail(log: &Path) -> std::io::Result<String> {
    let text = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    let lines: Vec<&str> = text.trim_end().lines().collect();
    let last = lines[lines.len().saturating_sub(20)..].iter().map(|line| format!("{line:.200}"));
    Ok(last.collect::<Vec<_>>().join("\n"))
}
