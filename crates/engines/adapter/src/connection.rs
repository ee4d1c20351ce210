//! Exchanges lines with an adapter: a child process, or a server in this process.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use quorate_node::{Node, Server};

use crate::lines::{KEYWORDS, excerpt};

/// The polls after which an adapter that has not answered is killed. They are counted, so the time
/// in which this program is suspended is not.
const POLLS_MAX: u32 = 100;
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How often, and at which intervals, an adapter whose input has ended is looked at before it is
/// killed.
const EXIT_POLLS_MAX: u32 = 1_000;
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// The most bytes of one answer.
const ANSWER_MAX: u64 = 16 << 20;

/// Sends lines, and returns the answer to the last. An error completes "the adapter ...".
pub(crate) type Connection = Box<dyn FnMut(&str) -> Result<String, String> + Send>;

/// Starts an adapter, as often as a fresh one is needed.
#[derive(Clone)]
pub struct Source {
    start: Arc<dyn Fn(Option<Instant>) -> Result<Connection, String> + Send + Sync>,
    /// The time after which nobody waits for an adapter to exit by itself.
    until: Option<Instant>,
}

impl Source {
    /// A program with its arguments. No shell reads them.
    pub fn command(words: Vec<String>) -> Self {
        let start = move |until| -> Result<Connection, String> {
            let mut pipes = Pipes::open(&words, until)?;
            Ok(Box::new(move |lines| pipes.exchange(lines)))
        };
        Self { start: Arc::new(start), until: None }
    }

    /// Nodes in this process.
    pub fn of<N: Node<Message: Send, Disk: Send> + Send + 'static>() -> Self {
        let start = |_| -> Result<Connection, String> {
            let mut server = Server::<N>::default();
            Ok(Box::new(move |lines| {
                Ok(lines.lines().flat_map(|line| server.answer(line)).collect())
            }))
        };
        Self { start: Arc::new(start), until: None }
    }

    /// Lets an adapter that is no longer needed be killed at this time at the latest.
    #[must_use]
    pub fn until(self, until: Option<Instant>) -> Self {
        Self { until, ..self }
    }

    pub(crate) fn connect(&self) -> Result<Connection, String> {
        (self.start)(self.until)
    }
}

/// A child process, as the thread sees it that watches for a hang.
struct Watched {
    child: Mutex<Child>,
    leader: Option<Mutex<Child>>,
    is_awaited: AtomicBool,
    /// The polls since it was last asked.
    polls: AtomicU32,
}

impl Watched {
    fn watch(this: &Weak<Self>) {
        while let Some(this) = this.upgrade() {
            if this.is_awaited.load(Relaxed) && this.polls.fetch_add(1, Relaxed) == POLLS_MAX {
                this.kill();
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Kills the process and those that it has started, since any of them may hold the pipes.
    fn kill(&self) {
        // Waiting closes its input.
        self.leader.iter().for_each(|leader| _ = lock(leader).wait());
        let mut child = lock(&self.child);
        let _ = child.kill().and_then(|()| child.wait());
    }
}

/// Starts a process group for a command. Its leader kills the group when its own input ends. So no
/// adapter outlives this program, however that ends.
#[cfg(unix)]
fn group_leader(member: &mut Command) -> Option<Child> {
    use std::os::unix::process::CommandExt as _;
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", "read line; kill -s KILL 0"]).process_group(0);
    let leader = shell.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().ok()?;
    member.process_group(leader.id() as i32);
    Some(leader)
}

#[cfg(not(unix))]
fn group_leader(_: &mut Command) -> Option<Child> {
    None
}

struct Pipes {
    /// It is `None` only while the pipes are dropped.
    input: Option<ChildStdin>,
    output: BufReader<ChildStdout>,
    watched: Arc<Watched>,
    /// See [`Source::until`].
    until: Option<Instant>,
}

impl Pipes {
    fn open(words: &[String], until: Option<Instant>) -> Result<Self, String> {
        let (program, arguments) = words.split_first().ok_or("has an empty command")?;
        let mut command = Command::new(program);
        // Python's sets would have another order in each process.
        command.args(arguments).env("PYTHONHASHSEED", "0");
        let leader = group_leader(&mut command).map(Mutex::new);
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = child.map_err(|why| format!("cannot be started: {program}: {why}"))?;
        let (input, output) = child.stdin.take().zip(child.stdout.take()).expect("both are piped");
        let watched =
            Watched { child: child.into(), leader, is_awaited: false.into(), polls: 0.into() };
        let watched = Arc::new(watched);
        let weak = Arc::downgrade(&watched);
        std::thread::spawn(move || Watched::watch(&weak));
        Ok(Self { input: Some(input), output: BufReader::new(output), watched, until })
    }

    fn exchange(&mut self, lines: &str) -> Result<String, String> {
        self.watched.polls.store(0, Relaxed);
        self.watched.is_awaited.store(true, Relaxed);
        // If it has ended, its output tells more than the failed write.
        if let Some(input) = &mut self.input {
            let _ = input.write_all(lines.as_bytes());
        }
        let answer = self.read();
        self.watched.is_awaited.store(false, Relaxed);
        answer
    }

    /// Reads up to the end of an answer, or up to a line that can belong to none.
    fn read(&mut self) -> Result<String, String> {
        let (mut answer, mut output) = (String::new(), (&mut self.output).take(ANSWER_MAX));
        loop {
            let start = answer.len();
            output.read_line(&mut answer).map_err(|why| format!("cannot be read: {why}"))?;
            let line = answer[start..].trim_end_matches(['\r', '\n']);
            if output.limit() == 0 {
                return Err("writes an answer of over 16 MiB: end each with a line \".\"".into());
            } else if !answer[start..].ends_with('\n') {
                return Err(self.why_ended());
            } else if line == "." {
                break;
            } else if !KEYWORDS.contains(&line.split(' ').next().unwrap_or_default()) {
                return Ok(answer);
            }
        }
        match self.output.buffer() {
            [] => Ok(answer),
            more => Err(format!(
                "writes {:?} after its answer: a line that begins with ! gets none",
                excerpt(&String::from_utf8_lossy(more))
            )),
        }
    }

    fn why_ended(&self) -> String {
        if self.watched.polls.load(Relaxed) > POLLS_MAX {
            let limit = POLL_INTERVAL * POLLS_MAX;
            return format!(
                "has not answered in {limit:?}: it hangs, or does not end its answer with a line \
                 \".\" and flush it"
            );
        }
        let status = (0..10).find_map(|_| {
            std::thread::sleep(POLL_INTERVAL);
            lock(&self.watched.child).try_wait().ok()?
        });
        status.map_or("has closed its output".into(), |status| format!("has ended ({status})"))
    }
}

impl Drop for Pipes {
    fn drop(&mut self) {
        // Tools for coverage write their counts only if the program ends by itself.
        self.input = None;
        for _ in 0..EXIT_POLLS_MAX {
            let is_late = self.until.is_some_and(|until| Instant::now() >= until);
            if is_late || !matches!(lock(&self.watched.child).try_wait(), Ok(None)) {
                break;
            }
            std::thread::sleep(EXIT_POLL_INTERVAL);
        }
        self.watched.kill();
    }
}

/// Locks a mutex. A panic leaves nothing here half changed.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
