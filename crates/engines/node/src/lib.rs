//! The loop of an adapter, through which `quorate check --node COMMAND` drives a library.
//!
//! Implement [`Node`], and call [`serve`] from `main`. In a test, `quorate::Adapter::of` runs the
//! same type without a process. The lines are described in `docs/line-protocol.md`.
//!
//! [`play`] repeats a counterexample in the library's own tests, without Quorate.

mod play;

use std::cell::Cell;
use std::collections::HashMap;
use std::fmt::{Debug, Display, Write as _};
use std::io::{self, BufRead as _, Write as _};
use std::panic::{self, AssertUnwindSafe};
use std::time::Duration;

pub use play::play;

/// One member of a group, around the library's state machine. Members are numbered from 0.
///
/// It must be deterministic, and share nothing with other nodes.
#[allow(unused_variables)]
pub trait Node: Sized {
    /// What members send. Its `Debug` text must show all of it, and in a fixed order.
    type Message: Clone + Debug;
    /// All that survives a crash, with such a text too.
    type Disk: Clone + Debug;

    /// The library and its version.
    const NAME: &str;
    /// The links that it assumes: `lossy`, `lossy no-duplicates`, `tcp` or `reliable fifo`.
    const LINKS: &str;
    /// Whether a member may restart from its disk.
    const RESTARTS: bool;
    /// What a client can ask for, as single words. The first is a command. One that is about a
    /// member is written as `remove:member`.
    const CALLS: &[&str];
    /// Whether a node can boot outside the first group, and be added later.
    const JOINS: bool = false;
    /// Whether each timer runs for just its duration, whatever arrives.
    const EXACT_DURATIONS: bool = false;
    /// Whether the library reads a clock, which [`clock`] then stands for. Durations are then
    /// exact.
    const CLOCK: bool = false;

    /// Starts the node `me`. The first `n` nodes are the members at first. It has no disk at its
    /// first start. [`Node::flush`] follows.
    fn boot(me: u64, n: u64, disk: Option<Self::Disk>) -> Self;
    /// Gives the library a message.
    fn receive(&mut self, from: u64, message: Self::Message, out: &mut Out<Self>);
    /// Fires one of the timers that [`Node::describe`] has named.
    fn timer(&mut self, name: &str, out: &mut Out<Self>) {}
    /// Does one of the tasks that [`Node::describe`] has named.
    fn task(&mut self, name: &str, out: &mut Out<Self>) {}
    /// Makes one of the [`Node::CALLS`]. No other call of a run has this `id`, which is positive.
    fn call(&mut self, name: &str, id: u64, out: &mut Out<Self>) {}
    /// Makes a call that is about a member. The `name` is without `:member`.
    fn call_about(&mut self, name: &str, member: u64, id: u64, out: &mut Out<Self>) {}
    /// Does what the library asks for after each of those events: it stores, sends and applies.
    fn flush(&mut self, out: &mut Out<Self>) {}
    /// Says the timers, the round, the state and facts, and returns the disk. A replay skips it.
    fn describe(&self, out: &mut Out<Self>) -> Self::Disk;
    /// Returns the text of a message. Its first word is its kind, and no other has that text.
    fn label(message: &Self::Message) -> String {
        let text = format!("{message:?}");
        // `Vote(Vote { .. })` says its name twice.
        match text.strip_suffix(')').and_then(|text| text.split_once('(')) {
            Some((kind, inner)) if inner.split(' ').next() == Some(kind) => inner.into(),
            _ => text,
        }
    }
}

/// Adds a line to an answer, such as `say!(out, "agree log/{index} {entry:?}")`.
#[macro_export]
macro_rules! say {
    ($out:expr, $($text:tt)+) => { $out.line(format_args!($($text)+)) };
}

/// The answer to an event.
pub struct Out<N: Node> {
    me: u64,
    is_replay: bool,
    text: String,
    /// The messages by sender, receiver and label, each with its `Debug` text.
    messages: HashMap<(u64, u64, String), (String, N::Message)>,
    /// The disks by their nodes and their `Debug` texts.
    disks: HashMap<(u64, String), N::Disk>,
}

impl<N: Node> Out<N> {
    /// Adds a line. See [`say!`].
    pub fn line(&mut self, line: impl Display) {
        if !self.is_replay {
            let _ = writeln!(self.text, "{line}");
        }
    }

    /// Returns true if the answer is dropped, so that costly messages need not be made.
    pub fn is_replay(&self) -> bool {
        self.is_replay
    }

    /// Says that the node holds a key, until its [`clock`] shows a time or until it no longer says
    /// so. Call this in [`Node::describe`].
    pub fn holds(&mut self, key: &str, until: Option<Duration>) {
        match until {
            Some(until) => say!(self, "holds {key} {}", milliseconds(until.as_micros())),
            None => say!(self, "holds {key}"),
        }
    }

    /// Names a timer that fires when the node's [`clock`] shows `due`. Call this in
    /// [`Node::describe`].
    pub fn timer_at(&mut self, name: &str, due: Duration) {
        say!(self, "timer {name} at {}", milliseconds(due.as_nanos().div_ceil(1_000)));
    }

    /// Says what else the disk may hold after a crash, since it was written and not yet synced.
    pub fn unsynced(&mut self, disk: N::Disk) {
        self.store("unsynced", disk);
    }

    fn store(&mut self, keyword: &str, disk: N::Disk) {
        let text = format!("{disk:?}");
        say!(self, "{keyword} {text}");
        self.disks.entry((self.me, text)).or_insert(disk);
    }

    /// Sends a message. It is remembered under its label, so it is never parsed.
    pub fn send(&mut self, to: u64, message: N::Message) {
        if self.is_replay {
            return;
        }
        let (label, whole) = (N::label(&message), format!("{message:?}"));
        say!(self, "send {to} {label}");
        let entry = self.messages.entry((self.me, to, label));
        let (first, _) = entry.or_insert_with(|| (whole.clone(), message));
        if *first != whole {
            self.text += &format!("error `label` must tell these apart: {first} and {whole}\n");
        }
    }
}

thread_local! {
    /// While a node runs on this thread, the text of its panic, or an empty one.
    static PANIC: Cell<Option<String>> = const { Cell::new(None) };
    /// The clock of the node that has the present event.
    static CLOCK: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Returns what the clock of the node shows during its present event, if [`Node::CLOCK`] is true.
/// The library must get its time from here, since `std::time::Instant` cannot be set.
pub fn clock() -> Duration {
    CLOCK.get()
}

fn milliseconds(microseconds: u128) -> String {
    format!("{}.{:03}", microseconds / 1_000, microseconds % 1_000)
}

/// The nodes of an adapter.
pub struct Server<N: Node> {
    nodes: HashMap<u64, N>,
    out: Out<N>,
}

impl<N: Node> Default for Server<N> {
    fn default() -> Self {
        static HOOK: std::sync::Once = std::sync::Once::new();
        HOOK.call_once(|| {
            let usual = panic::take_hook();
            panic::set_hook(Box::new(move |info| match PANIC.take() {
                Some(_) => PANIC.set(Some(info.to_string().replace(char::is_control, " "))),
                None => usual(info),
            }));
        });
        let (text, messages, disks) = Default::default();
        Self { nodes: HashMap::new(), out: Out { me: 0, is_replay: false, text, messages, disks } }
    }
}

impl<N: Node> Server<N> {
    /// Handles one line, and returns its answer unless it begins with `!`.
    pub fn answer(&mut self, line: &str) -> Option<String> {
        self.out.is_replay = line.starts_with('!');
        PANIC.set(Some(String::new()));
        let result = panic::catch_unwind(AssertUnwindSafe(|| self.handle(line)));
        let (panic, Out { text, is_replay, .. }) =
            (PANIC.take().unwrap_or_default(), &mut self.out);
        match result {
            Ok(Some(())) => {}
            Ok(None) => *text += &format!("error the kit does not know the line: {line}\n"),
            Err(_) if *is_replay => *text += &format!("error only in a replay, it {panic}\n"),
            Err(_) => *text += &format!("panic {}\n", panic.trim_start_matches("panicked ")),
        }
        (!*is_replay).then(|| std::mem::take(text) + ".\n")
    }

    fn handle(&mut self, line: &str) -> Option<()> {
        let Self { nodes, out } = self;
        let mut words = line.trim_start_matches('!').splitn(3, ' ');
        match (words.next()?, words.next()?, words.next().unwrap_or_default()) {
            ("hello", "1", _) => {
                say!(out, "name {}\nlinks {}\ncalls {}", N::NAME, N::LINKS, N::CALLS.join(" "));
                say!(out, "restarts {}", if N::RESTARTS { "yes" } else { "no" });
                if N::JOINS {
                    say!(out, "joins yes");
                }
                if N::EXACT_DURATIONS {
                    say!(out, "durations exact");
                }
                if N::CLOCK {
                    say!(out, "clock yes");
                }
                return Some(());
            }
            ("clock", time, _) => {
                let microseconds = (time.parse::<f64>().ok()? * 1e3).round();
                CLOCK.set(Duration::from_micros(microseconds as u64));
                return Some(());
            }
            ("use", me, _) => return me.parse().ok().map(|me| out.me = me),
            ("boot", _, rest) => {
                let (n, disk) = rest.split_once(' ')?;
                let disk = out.disks.get(&(out.me, disk.to_owned())).cloned();
                nodes.insert(out.me, N::boot(out.me, n.parse().ok()?, disk));
            }
            ("recv", from, label) => {
                let from = from.parse().ok()?;
                let message = out.messages.get(&(from, out.me, label.into()))?.1.clone();
                nodes.get_mut(&out.me)?.receive(from, message, out);
            }
            ("timer", name, _) => nodes.get_mut(&out.me)?.timer(name, out),
            ("task", name, _) => nodes.get_mut(&out.me)?.task(name, out),
            ("call", name, id) => {
                let (node, id) = (nodes.get_mut(&out.me)?, id.parse().ok()?);
                match name.split_once(':') {
                    Some((name, member)) => node.call_about(name, member.parse().ok()?, id, out),
                    None => node.call(name, id, out),
                }
            }
            _ => return None,
        }
        let node = nodes.get_mut(&out.me)?;
        node.flush(out);
        if !out.is_replay {
            let disk = node.describe(out);
            out.store("disk", disk);
        }
        Some(())
    }
}

/// Answers the lines of standard input until it ends.
///
/// # Errors
/// If a line cannot be read or written.
pub fn serve<N: Node>() -> io::Result<()> {
    let mut server = Server::<N>::default();
    for line in io::stdin().lock().lines() {
        if let Some(answer) = server.answer(&line?) {
            io::stdout().write_all(answer.as_bytes())?;
        }
    }
    Ok(())
}
