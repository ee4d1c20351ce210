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

/// The time that a script gets to remove its network namespaces and mounts before it is killed.
const GRACE: Duration = Duration::from_secs(10);

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// The wall-clock times that a script may take.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    /// After this time, the script is reported as slow, and goes on.
    pub(super) slow: Duration,
    /// After this time, the script is killed, and has failed.
    pub(super) timeout: Duration,
}

impl Limits {
    pub(super) const NONE: Self = Self { slow: Duration::MAX, timeout: Duration::MAX };
}

/// How a script ended.
pub(super) struct Exit {
    /// `None` if the script has passed.
    pub(super) failure: Option<ScriptFailure>,
    pub(super) elapsed: Duration,
    /// The CPU time of the script and of all processes that it waited for.
    pub(super) cpu: Duration,
}

#[derive(Clone)]
pub(super) struct ScriptFailure {
    /// The last lines of the output, and a line that says how the script ended.
    pub(super) reason: String,
    pub(super) log: PathBuf,
}

/// Returns why this machine cannot run a unit that needs these tools, if so.
pub(super) fn missing_tools(needs: &[String]) -> Result<Option<String>> {
    let has = command(".ci/has")?.args(needs).output().context(".ci/has")?;
    let lacks = String::from_utf8_lossy(&has.stdout).trim().to_owned();
    match has.status.code() {
        Some(0) => Ok(None),
        Some(1) if !lacks.is_empty() => Ok(Some(format!("{lacks}: try .ci/install --soak"))),
        _ => bail!(".ci/has has failed, or was interrupted: {}", has.status),
    }
}

/// Returns a command that finds the tools that `.ci/install` has put into the target folder.
fn command(program: &str) -> Result<Command> {
    let target = env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let mut folders = vec![std::path::absolute(target)?.join("tools/bin")];
    folders.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));

    let mut command = crate::command(program);
    command.env("PATH", env::join_paths(folders)?).env_remove("SOAK_SEED").stdin(Stdio::null());
    // A backtrace would push the message of a failure out of the lines that are printed.
    command.env("RUST_BACKTRACE", "0");
    Ok(command)
}

/// Runs scripts in the project root, with the programs of the build in `$BIN`.
pub(super) struct Shell {
    bin: PathBuf,
}

impl Shell {
    pub(super) fn new(bin: PathBuf) -> Result<Self> {
        ctrlc::set_handler(|| IS_INTERRUPTED.store(true, Relaxed))?;
        // Processes that a script leaves behind then become children of this one.
        #[cfg(target_os = "linux")]
        nix::sys::prctl::set_child_subreaper(true)?;
        Ok(Self { bin })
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
        limits: Limits,
    ) -> Result<Exit> {
        let file = self.bin.join(format!("logs/{name}.sh"));
        let log = file.with_extension("log");
        if let Some(folder) = file.parent() {
            fs::create_dir_all(folder)?;
        }
        // With a trap, Bash waits for its command to end, so that its CPU time is counted.
        fs::write(&file, format!("trap 'exit 143' TERM\n{script}"))?;

        let output = File::create(&log)?;
        let mut bash = command("bash")?;
        bash.args(["-eu", "-o", "pipefail"]).arg(file).env("BIN", &self.bin).process_group(0);
        bash.stdout(output.try_clone()?).stderr(output);
        if let Some(seed) = seed {
            bash.env("SOAK_SEED", seed.to_string());
        }

        let cpu_before = cpu()?;
        let start = Instant::now();
        let pid = Pid::from_raw(bash.spawn()?.id().try_into()?);
        let mut status = wait(pid, start, limits.slow.min(limits.timeout))?;
        if status.is_none() && limits.slow < limits.timeout && !IS_INTERRUPTED.load(Relaxed) {
            say!("slow     {name} is still running; its log is {}", log.display());
            status = wait(pid, start, limits.timeout)?;
        }
        let elapsed = start.elapsed();

        // A script that Ctrl-C has cut short has neither passed nor failed.
        let is_cut_short = status.is_none() && IS_INTERRUPTED.load(Relaxed);
        end_all(pid);
        ensure!(!is_cut_short, "interrupted during {name}, which is not recorded");

        let cpu = cpu()? - cpu_before;
        let ending = match status {
            Some(WaitStatus::Exited(_, 0)) => return Ok(Exit { failure: None, elapsed, cpu }),
            Some(WaitStatus::Exited(_, code)) => format!("exit status: {code}"),
            Some(WaitStatus::Signaled(_, signal, _)) => format!("killed by {signal}"),
            _ => format!("killed, because it did not end within {} s", limits.timeout.as_secs()),
        };

        // The next run of the unit must not overwrite the log. If the log has vanished, the failure
        // must still be recorded, so that is no error.
        let kept = log.with_extension(format!("failed-{}.log", seed.unwrap_or(0)));
        let last_lines = fs::rename(&log, &kept).and_then(|()| tail(&kept));
        let last_lines = last_lines.unwrap_or_else(|error| error.to_string());
        let failure = ScriptFailure { reason: format!("{last_lines}\n{ending}"), log: kept };
        Ok(Exit { failure: Some(failure), elapsed, cpu })
    }
}

/// Waits for a script. Returns `None` once `limit` has passed since `start`, and after Ctrl-C.
///
/// The orphans of the script are reaped as soon as they end, as `init` would do. A zombie counts
/// as a running process, and so PostgreSQL would not start again after it was killed.
fn wait(script: Pid, start: Instant, limit: Duration) -> Result<Option<WaitStatus>> {
    while start.elapsed() < limit && !IS_INTERRUPTED.load(Relaxed) {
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
