//! Runs a node as a child process, and detects when it is idle.
//!
//! Detection uses no fixed delay. A node has finished with a message once it has read all its input
//! and all its threads are asleep and have not run since the previous sample (from Linux's
//! `/proc`).

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use quorate_history::{Limits, StopReason};
use rustix::io::{ioctl_fionbio, ioctl_fionread};
use rustix::process::{Pid, Signal, kill_process};

use crate::disk::NodeDisk;
use crate::interruption::Interruption;
use crate::thread_activity::{ThreadActivity, process_tree};

/// The time within which a node must become idle after a message.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);

/// The number of samples in which all threads of a node with a timer must be asleep for the node to
/// count as idle, even if they have run in between. Such a node may keep waking up to poll for
/// messages.
const IDLE_SAMPLES: u32 = 3;

/// The CPU time in nanoseconds after which a node that has read all its input is assumed never to
/// sleep.
const BUSY_CPU_NANOS: u64 = 1_000_000_000;
/// The CPU time in nanoseconds after which a node that has printed output but is still running is
/// assumed to busy-wait.
const BUSY_CPU_NANOS_AFTER_OUTPUT: u64 = 50_000_000;

/// The maximum output of a node in one step, in bytes.
const OUTPUT_MAX: usize = 1 << 26;

/// The number of trailing lines of standard error that error messages show.
const LAST_LINES: usize = 8;

/// The running child process of a node.
pub(crate) struct NodeProcess {
    child: Child,
    input: ChildStdin,
    output: ChildStdout,
    stderr_file: File,
    limits: Limits,
    /// The bytes queued for the node's standard input but not yet written to the pipe.
    unsent: Vec<u8>,
    /// The bytes read from the node's standard output but not yet returned by `take_lines`.
    printed: Vec<u8>,
    /// True if the node was found to busy-wait.
    pub(crate) never_sleeps: bool,
    pub(crate) is_paused: bool,
    /// True if the node may wake up without input, such as from a timed sleep. It is also set while
    /// the node may still be running, and cleared when the node is paused.
    pub(crate) has_timer: bool,
}

impl NodeProcess {
    /// Starts a node. Its standard error is appended to `log`, or to a temporary file.
    pub(crate) fn start(
        command: &[OsString],
        disk: &NodeDisk,
        log: Option<&Path>,
        limits: Limits,
    ) -> io::Result<Self> {
        let [program, args @ ..] = command else {
            return Err(io::Error::new(ErrorKind::InvalidInput, "there is no command"));
        };
        let open = |path| File::options().create(true).append(true).read(true).open(path);
        let stderr_file = log.map_or_else(tempfile::tempfile, open)?;
        let mut command = Command::new(program);
        command.args(args).current_dir(disk.path()).env("PWD", disk.path());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(stderr_file.try_clone()?);
        let mut child = command.spawn()?;
        let (Some(input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(io::Error::other("the node has no pipes"));
        };
        ioctl_fionbio(&input, true)?;
        let (unsent, printed) = (Vec::new(), Vec::new());
        Ok(Self {
            child,
            input,
            output,
            stderr_file,
            limits,
            unsent,
            printed,
            never_sleeps: false,
            is_paused: false,
            has_timer: false,
        })
    }

    /// Queues a message for the node's standard input. [`NodeProcess::wait_until_idle`] writes it.
    pub(crate) fn send(&mut self, message: &str) {
        self.unsent.extend(message.bytes().chain(*b"\n"));
    }

    /// Returns the complete lines that the node has printed, without blocking.
    pub(crate) fn take_lines(&mut self) -> Result<String, Interruption> {
        self.read()?;
        let end = self.printed.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        Ok(String::from_utf8_lossy(self.printed.drain(..end).as_slice()).into_owned())
    }

    fn read(&mut self) -> Result<(), Interruption> {
        let size = ioctl_fionread(&self.output)?;
        (&mut self.output).take(size).read_to_end(&mut self.printed)?;
        if self.printed.len() > OUTPUT_MAX {
            return Err(format!(
                "prints more than {} MiB in one step, which is the limit",
                OUTPUT_MAX >> 20
            )
            .into());
        } else if self.printed.len() > self.limits.bytes_left() {
            // There would be no room for the copy that `take_lines` makes.
            return Err(Interruption::Limit(StopReason::Memory));
        }
        Ok(())
    }

    /// Waits until the node has read its input and is idle, or is found to busy-wait. With
    /// `only_write`, returns as soon as the input is written.
    pub(crate) fn wait_until_idle(&mut self, only_write: bool) -> Result<(), Interruption> {
        let began = Instant::now();
        let mut first = None;
        let mut before = ThreadActivity::default();
        let (mut idle_samples, mut printed) = (0, 0);
        loop {
            // A write error is ignored: if the pipe is full or closed, the node exits or times out
            // below.
            if let Ok(written) = self.input.write(&self.unsent) {
                self.unsent.drain(..written);
            }
            if only_write && self.unsent.is_empty() {
                self.has_timer = true;
                return Ok(());
            }
            Interruption::check(&self.limits)?;
            // On a busy machine, a thread that yields waits far longer than one that sleeps.
            std::thread::sleep((began.elapsed() / 8).min(Duration::from_millis(2)));
            self.read()?;
            let has_read = self.unsent.is_empty() && ioctl_fionread(&self.input)? == 0;
            let now = ThreadActivity::sample(self.child.id());
            if let Some(status) = self.child.try_wait()? {
                return Err(format!("has ended ({status}){}", self.stderr_tail()).into());
            }
            self.has_timer = now.has_timer;
            if now.all_asleep && has_read && ioctl_fionread(&self.output)? == 0 {
                idle_samples += u32::from(now.has_timer);
                if now == before || idle_samples == IDLE_SAMPLES {
                    return Ok(());
                }
            }
            if printed != self.printed.len() {
                (printed, first) = (self.printed.len(), None);
            }
            let cpu_time = now.cpu_time().saturating_sub(*first.get_or_insert(now.cpu_time()));
            if has_read
                && cpu_time
                    > if self.printed.is_empty() {
                        BUSY_CPU_NANOS
                    } else {
                        BUSY_CPU_NANOS_AFTER_OUTPUT
                    }
            {
                (self.never_sleeps, self.has_timer) = (true, true);
                return Ok(());
            }
            if began.elapsed() > STEP_TIMEOUT {
                return Err(format!(
                    "has not read and handled a message within {} s",
                    STEP_TIMEOUT.as_secs()
                )
                .into());
            }
            before = now;
        }
    }

    /// Samples the node's threads again, and clears `has_timer` if the node can no longer wake up
    /// without input.
    pub(crate) fn refresh_timer(&mut self) {
        self.has_timer = self.has_timer && ThreadActivity::sample(self.child.id()).has_timer;
    }

    /// Returns the last lines of standard error as a suffix for an error message; empty if there
    /// are none.
    pub(crate) fn stderr_tail(&self) -> String {
        let mut bytes = [0; 2000];
        let size = self.stderr_file.metadata().map_or(0, |file| file.len());
        let read = self.stderr_file.read_at(&mut bytes, size.saturating_sub(2000)).unwrap_or(0);
        let text = String::from_utf8_lossy(&bytes[..read]);
        let lines: Vec<&str> = text.lines().collect();
        match &lines[lines.len().saturating_sub(LAST_LINES)..] {
            [] => String::new(),
            last => format!(". Its standard error ends with:\n  {}", last.join("\n  ")),
        }
    }

    /// Suspends the node with SIGSTOP. Its clock keeps running.
    pub(crate) fn pause(&mut self) {
        self.signal(Signal::STOP);
        (self.has_timer, self.is_paused) = (false, true);
    }

    /// Resumes a paused node with SIGCONT.
    pub(crate) fn resume(&mut self) {
        self.signal(Signal::CONT);
        self.is_paused = false;
    }

    fn signal(&mut self, signal: Signal) {
        // The PID of an exited process may have been reused.
        if matches!(self.child.try_wait(), Ok(None)) {
            let all = process_tree(self.child.id()).into_iter();
            for process in all.filter_map(|number| Pid::from_raw(number as i32)) {
                let _ = kill_process(process, signal);
            }
        }
    }
}

impl Drop for NodeProcess {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        let _ = self.child.wait();
    }
}
