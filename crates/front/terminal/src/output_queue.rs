//! The output of a server, which must keep running when nobody reads its pipes.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::{Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

/// The number of messages that may wait for the reader.
const CAPACITY: usize = 4_096;
/// The number of the newest messages that [`finish`] keeps for a slow reader.
const LAST_MESSAGES: usize = 8;
/// The time for which [`finish`] waits for all messages, and then again for the last ones.
const EXIT_TIMEOUT: Duration = Duration::from_millis(500);

/// The queue of standard output.
pub static STDOUT: OutputQueue = OutputQueue::new(|text| io::stdout().write_all(text));
/// The queue of standard error.
pub static STDERR: OutputQueue = OutputQueue::new(|text| io::stderr().write_all(text));

/// A bounded queue of messages, which a thread of its own writes to a stream.
///
/// A full queue drops its oldest message, because the newest ones say why a process ends.
#[derive(Debug)]
pub struct OutputQueue {
    write: fn(&[u8]) -> io::Result<()>,
    /// Whether the writing thread could be started, once that has been tried.
    has_thread: OnceLock<bool>,
    backlog: Mutex<Backlog>,
    changed: Condvar,
}

#[derive(Debug)]
struct Backlog {
    messages: VecDeque<Vec<u8>>,
    /// The number of dropped messages that have not been reported yet.
    dropped: usize,
    is_writing: bool,
    is_closed: bool,
}

impl Backlog {
    fn keep_newest(&mut self, count: usize) {
        self.dropped += self.messages.drain(..self.messages.len().saturating_sub(count)).len();
    }
}

impl OutputQueue {
    const fn new(write: fn(&[u8]) -> io::Result<()>) -> Self {
        let backlog =
            Backlog { messages: VecDeque::new(), dropped: 0, is_writing: false, is_closed: false };
        let backlog = Mutex::new(backlog);
        Self { write, has_thread: OnceLock::new(), backlog, changed: Condvar::new() }
    }

    fn lock(&self) -> MutexGuard<'_, Backlog> {
        self.backlog.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the writing thread unless it runs, and returns false if that fails. From then on, the
    /// last error of the program and the message of a panic are queued too.
    pub fn start(&'static self) -> bool {
        let spawn = || std::thread::Builder::new().spawn(|| self.write_forever()).is_ok();
        *self.has_thread.get_or_init(spawn)
    }

    /// Adds a message of whole lines, without waiting for the reader.
    pub fn push(&'static self, message: impl Into<Vec<u8>>) {
        if !self.start() {
            return drop((self.write)(&message.into()));
        }
        let mut backlog = self.lock();
        if !backlog.is_closed {
            backlog.messages.push_back(message.into());
            backlog.keep_newest(CAPACITY);
            self.changed.notify_all();
        }
    }

    fn write_forever(&self) {
        let mut backlog = self.lock();
        loop {
            let Some(message) = backlog.messages.pop_front() else {
                backlog.is_writing = false;
                self.changed.notify_all();
                backlog = self.changed.wait(backlog).unwrap_or_else(PoisonError::into_inner);
                continue;
            };
            backlog.is_writing = true;
            let dropped = std::mem::take(&mut backlog.dropped);
            drop(backlog);
            if dropped > 0 {
                let notice = format!("{dropped} lines were dropped, since nobody read them\n");
                let _ = (self.write)(notice.as_bytes());
            }
            let _ = (self.write)(&message);
            backlog = self.lock();
        }
    }

    fn close(&self) {
        for kept in [CAPACITY, LAST_MESSAGES] {
            let mut backlog = self.lock();
            backlog.is_closed = true;
            backlog.keep_newest(kept);
            let is_busy = |left: &mut Backlog| left.is_writing || !left.messages.is_empty();
            drop(self.changed.wait_timeout_while(backlog, EXIT_TIMEOUT, is_busy));
        }
    }
}

/// Each call of `write` adds one message.
impl Write for &'static OutputQueue {
    fn write(&mut self, message: &[u8]) -> io::Result<usize> {
        self.push(message);
        Ok(message.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns true if this process queues its output, and so must not wait for a reader.
pub(crate) fn is_in_use() -> bool {
    [&STDOUT, &STDERR].iter().any(|queue| queue.has_thread.get().is_some())
}

/// Gives each reader up to a second to take what is queued. Call it just before the process exits.
pub fn finish() {
    if is_in_use() {
        STDERR.close();
        STDOUT.close();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stalled_reader_gets_the_newest_lines_and_the_number_of_the_others() {
        static READ: Mutex<Vec<u8>> = Mutex::new(Vec::new());
        static QUEUE: OutputQueue =
            OutputQueue::new(|text| READ.lock().expect("no thread panics").write_all(text));
        let stall = READ.lock().expect("no thread panics");
        QUEUE.push("first\n");
        while !QUEUE.lock().is_writing {
            std::thread::yield_now();
        }
        (0..5_000).for_each(|number| QUEUE.push(format!("{number}\n")));
        assert_eq!(QUEUE.lock().messages.len(), CAPACITY);
        QUEUE.close();
        drop(stall);
        while QUEUE.lock().is_writing {
            std::thread::yield_now();
        }
        let read = String::from_utf8(READ.lock().expect("no thread panics").clone());
        let read = read.expect("it is text");
        assert!(read.starts_with("first\n4992 lines were dropped") && read.ends_with("\n4999\n"));
    }
}
