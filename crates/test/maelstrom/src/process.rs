//! A node as a process, and the moment at which it has nothing left to do.
//!
//! Nobody waits for a fixed time. A node is done with a message if it has read all of its input,
//! and all its threads sleep and have not run since that was looked at last (Linux: `/proc`).

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::io::{ioctl_fionbio, ioctl_fionread};
use rustix::process::{Pid, Signal, kill_process};

use crate::disk::Disk;
use crate::threads::{Activity, family};

/// The time after which a node that does not come to rest is given up.
const PATIENCE: Duration = Duration::from_secs(60);

/// The number of times that a node has to be found asleep, if it wakes up again and again to look
/// for messages.
const NAPS: u32 = 3;

/// The time that a node may work on a message, in nanoseconds of the processor. If it has read all
/// of its input and still works, it is taken as one that never sleeps.
const RESTLESS: u64 = 1_000_000_000;
/// The same after it has printed something.
const ANSWERED: u64 = 50_000_000;

/// The most that a node may print in one step, in bytes.
const OUTPUT_MAX: usize = 1 << 26;

/// The number of lines of standard error that are shown if a node ends.
const LAST_LINES: usize = 8;

/// A node that runs.
pub(crate) struct Node {
    child: Child,
    input: ChildStdin,
    output: ChildStdout,
    errors: File,
    /// The bytes for its input that the pipe has not taken yet.
    unsent: Vec<u8>,
    /// The bytes of its output that were not handed out yet.
    printed: Vec<u8>,
    /// True if it never sleeps.
    pub(crate) is_restless: bool,
    pub(crate) is_paused: bool,
    /// True if it could wake up by itself, when that was looked at last.
    pub(crate) has_timer: bool,
}

impl Node {
    /// Starts a node. Its standard error is appended to `log`, or to a temporary file.
    pub(crate) fn start(command: &[String], disk: &Disk, log: Option<&Path>) -> io::Result<Self> {
        let [program, words @ ..] = command else {
            return Err(io::Error::new(ErrorKind::InvalidInput, "there is no command"));
        };
        let open = |path| File::options().create(true).append(true).read(true).open(path);
        let errors = log.map_or_else(tempfile::tempfile, open)?;
        // The disk has no link to the parent of the current directory.
        let here = std::env::current_dir()?;
        let resolve = |word: &String| match word.starts_with("../") {
            true => here.join(word),
            false => PathBuf::from(word),
        };
        let mut command = Command::new(resolve(program));
        command.args(words.iter().map(resolve)).current_dir(disk.path());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors.try_clone()?);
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
            errors,
            unsent,
            printed,
            is_restless: false,
            is_paused: false,
            has_timer: false,
        })
    }

    /// Queues a message. [`Node::settle`] writes it.
    pub(crate) fn send(&mut self, message: &str) {
        self.unsent.extend(message.bytes().chain(*b"\n"));
    }

    /// Takes the whole lines that the node has printed, without waiting for any.
    pub(crate) fn take_lines(&mut self) -> io::Result<String> {
        self.read()?;
        let end = self.printed.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        Ok(String::from_utf8_lossy(self.printed.drain(..end).as_slice()).into_owned())
    }

    fn read(&mut self) -> io::Result<()> {
        let size = ioctl_fionread(&self.output)?;
        (&mut self.output).take(size).read_to_end(&mut self.printed)?;
        if self.printed.len() > OUTPUT_MAX {
            return Err(io::Error::other("prints more than 64 MB in one step"));
        }
        Ok(())
    }

    /// Waits until the node has read its input and has nothing left to do. If `is_hasty`, it is
    /// enough that the input is written.
    pub(crate) fn settle(&mut self, is_hasty: bool) -> io::Result<()> {
        let began = Instant::now();
        let mut first = None;
        let mut before = Activity::default();
        let (mut naps, mut printed) = (0, 0);
        loop {
            // The pipe may be full, or closed: then the node ends, or does not come to rest.
            if let Ok(written) = self.input.write(&self.unsent) {
                self.unsent.drain(..written);
            }
            if is_hasty && self.unsent.is_empty() {
                self.has_timer = true;
                return Ok(());
            }
            // On a busy machine, a thread that yields waits far longer than one that sleeps.
            std::thread::sleep((began.elapsed() / 8).min(Duration::from_millis(2)));
            self.read()?;
            let has_read = self.unsent.is_empty() && ioctl_fionread(&self.input)? == 0;
            let now = Activity::of(self.child.id());
            if let Some(status) = self.child.try_wait()? {
                return Err(io::Error::other(format!(
                    "has ended ({status}){}",
                    self.last_errors()
                )));
            }
            self.has_timer = now.has_timer;
            if now.sleeps && has_read && ioctl_fionread(&self.output)? == 0 {
                naps += u32::from(now.has_timer);
                if now == before || naps == NAPS {
                    return Ok(());
                }
            }
            if printed != self.printed.len() {
                (printed, first) = (self.printed.len(), None);
            }
            let worked = now.worked().saturating_sub(*first.get_or_insert(now.worked()));
            if has_read && worked > if self.printed.is_empty() { RESTLESS } else { ANSWERED } {
                (self.is_restless, self.has_timer) = (true, true);
                return Ok(());
            }
            if began.elapsed() > PATIENCE {
                return Err(io::Error::other("has not read and handled a message within 60 s"));
            }
            before = now;
        }
    }

    /// Looks again whether a timer that the node had is still there.
    pub(crate) fn refresh(&mut self) {
        self.has_timer = self.has_timer && Activity::of(self.child.id()).has_timer;
    }

    /// The end of its standard error, to append to a sentence; empty if there is none.
    pub(crate) fn last_errors(&self) -> String {
        let mut bytes = [0; 2000];
        let size = self.errors.metadata().map_or(0, |file| file.len());
        let read = self.errors.read_at(&mut bytes, size.saturating_sub(2000)).unwrap_or(0);
        let text = String::from_utf8_lossy(&bytes[..read]);
        let lines: Vec<&str> = text.lines().collect();
        match &lines[lines.len().saturating_sub(LAST_LINES)..] {
            [] => String::new(),
            last => format!(". Its standard error ends with:\n  {}", last.join("\n  ")),
        }
    }

    /// Stops all its threads. Its clock goes on.
    pub(crate) fn pause(&mut self) {
        self.signal(Signal::STOP);
        (self.has_timer, self.is_paused) = (false, true);
    }

    /// Lets it go on after a pause.
    pub(crate) fn resume(&mut self) {
        self.signal(Signal::CONT);
        self.is_paused = false;
    }

    fn signal(&mut self, signal: Signal) {
        // The number of a process that has ended may belong to another one by now.
        if matches!(self.child.try_wait(), Ok(None)) {
            let all = family(self.child.id()).into_iter();
            for process in all.filter_map(|number| Pid::from_raw(number as i32)) {
                let _ = kill_process(process, signal);
            }
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.signal(Signal::KILL);
        let _ = self.child.wait();
    }
}
