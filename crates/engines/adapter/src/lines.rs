//! The lines of version 2. Answers are read strictly, and an error completes "the adapter ...".

use std::fmt::{self, Display, Write as _};
use std::str::FromStr;

use quorate_kernel::{Data, Links, Process};
use twox_hash::XxHash3_128;

use crate::facts::Fact;
use crate::members::Members;
use crate::text::{Text, Texts};
use crate::time::Time;

/// The first line that an adapter gets. Version 2 only adds lines, and sends no new event unless
/// the adapter has asked for it.
pub(crate) const HELLO: &str = "hello 1\n";

/// The first words of all lines that an adapter may write.
pub(crate) const KEYWORDS: [&str; 26] = [
    "send",
    "timer",
    "disk",
    "round",
    "state",
    "agree",
    "reach",
    "begin",
    "end",
    "panic",
    "error",
    "name",
    "links",
    "restarts",
    "calls",
    "joins",
    "durations",
    "task",
    "unsynced",
    "members",
    "now",
    "done",
    "clock",
    "holds",
    "schedules",
    "stop",
];

/// The most schedules of a node. More would leave no two runs with a step in common.
const SCHEDULES_MAX: u32 = 64;

/// The most characters of a text that an error quotes.
const EXCERPT_MAX: usize = 200;

/// What happens to a node. It displays as its line.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Event {
    /// The first `n` processes are the members at first.
    Boot {
        me: Process,
        n: u16,
        disk: Option<Text>,
        /// How the node orders its own concurrent work, if the adapter has asked for that choice.
        schedule: Option<u32>,
    },
    Receive(Process, Text),
    Timer(Text),
    Task(Text),
    /// A call with its name, the member that it is about, and its id.
    Call(Text, Option<Process>, u32),
}

impl Display for Event {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Boot { me, n, disk: None, .. } => write!(out, "boot {} {n} -", me.0),
            Self::Boot { me, n, disk: Some(disk), .. } => write!(out, "boot {} {n} {disk}", me.0),
            Self::Receive(from, message) => write!(out, "recv {} {message}", from.0),
            Self::Timer(name) => write!(out, "timer {name}"),
            Self::Task(name) => write!(out, "task {name}"),
            Self::Call(name, None, id) => write!(out, "call {name} {id}"),
            Self::Call(name, Some(member), id) => write!(out, "call {name}:{} {id}", member.0),
        }
    }
}

/// An event with the reading of its node's clock, if the adapter has asked for that.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct TimedEvent {
    pub(crate) clock: Option<Time>,
    pub(crate) event: Event,
}

impl TimedEvent {
    /// Appends its lines. The `prefix` is `!` in a replay.
    pub(crate) fn write(&self, prefix: &str, lines: &mut String) {
        if let Some(clock) = self.clock {
            let _ = writeln!(lines, "!clock {clock}");
        }
        if let Event::Boot { schedule: Some(schedule), .. } = self.event {
            let _ = writeln!(lines, "!schedule {schedule}");
        }
        let _ = writeln!(lines, "{prefix}{}", self.event);
    }
}

/// It displays as one line for an error.
impl Display for TimedEvent {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(clock) = self.clock {
            write!(out, "clock {clock}: ")?;
        }
        if let Event::Boot { schedule: Some(schedule), .. } = self.event {
            write!(out, "schedule {schedule}: ")?;
        }
        self.event.fmt(out)
    }
}

/// A kind of call.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct CallKind {
    pub(crate) name: Text,
    pub(crate) names_member: bool,
}

/// The answer to `hello`.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Hello {
    pub(crate) name: String,
    pub(crate) links: Links,
    pub(crate) fifo: bool,
    pub(crate) duplicates: bool,
    pub(crate) restarts: bool,
    pub(crate) calls: Vec<CallKind>,
    /// Whether a node can boot outside the first group, and be added later.
    pub(crate) joins: bool,
    /// Whether each timer runs for just its duration, whatever arrives.
    pub(crate) has_exact_durations: bool,
    /// Whether each event comes with the reading of its node's clock.
    pub(crate) reads_clock: bool,
    /// The number of schedules from which each boot takes one, if there is a choice.
    pub(crate) schedules: Option<u32>,
}

impl Hello {
    pub(crate) fn read(answer: &str, texts: &mut Texts) -> Result<Self, String> {
        let (mut name, mut links, mut restarts, mut calls) = (None, None, None, None);
        let (mut joins, mut durations, mut clock, mut schedules) = (None, None, None, None);
        each_line(answer, |keyword, rest| match (keyword, rest.trim()) {
            ("name", text) if text.contains(',') => Err("take a name without a comma"),
            ("name", text) => once(&mut name, texts.intern(text)?.to_string()),
            ("links", "lossy") => once(&mut links, (Links::Lossy, false, true)),
            ("links", "lossy no-duplicates") => once(&mut links, (Links::Lossy, false, false)),
            ("links", "tcp" | "fifo-lossy") => once(&mut links, (Links::Lossy, true, false)),
            ("links", "reliable") => once(&mut links, (Links::Reliable, false, false)),
            ("links", "reliable fifo") => once(&mut links, (Links::Reliable, true, false)),
            ("links", _) => Err("take lossy, lossy no-duplicates, tcp, reliable or reliable fifo"),
            ("restarts", word @ ("yes" | "no")) => once(&mut restarts, word == "yes"),
            ("joins", word @ ("yes" | "no")) => once(&mut joins, word == "yes"),
            ("clock", word @ ("yes" | "no")) => once(&mut clock, word == "yes"),
            ("restarts" | "joins" | "clock", _) => Err("take yes or no"),
            ("durations", "exact") => once(&mut durations, ()),
            ("durations", _) => Err("take exact, or leave the line out"),
            ("schedules", count) => match count.parse() {
                Ok(count @ 1..=SCHEDULES_MAX) => once(&mut schedules, count),
                _ => Err("take a number from 1 to 64"),
            },
            ("calls", names) if names.contains(',') => Err("separate the calls by blanks"),
            ("calls", names) => {
                let mut kinds = Vec::<CallKind>::new();
                for word in names.split_whitespace() {
                    let (name, about) = word.split_once(':').unwrap_or((word, ""));
                    if word.contains(':') && about != "member" {
                        return Err("write a call that is about a member as NAME:member");
                    } else if kinds.iter().any(|kind| *kind.name.text == name) {
                        return Err("name each call once");
                    }
                    kinds.push(CallKind { name: texts.intern(name)?, names_member: name != word });
                }
                once(&mut calls, kinds)
            }
            _ => {
                Err("answer hello with name, links, restarts and calls, and log to standard error")
            }
        })?;
        let lacks = |keyword| format!("answers hello without a line `{keyword}`: add one");
        let (links, fifo, duplicates) = links.ok_or_else(|| lacks("links"))?;
        Ok(Self {
            name: name.ok_or_else(|| lacks("name"))?,
            restarts: restarts.ok_or_else(|| lacks("restarts"))?,
            calls: calls.unwrap_or_default(),
            joins: joins.unwrap_or(false),
            has_exact_durations: durations.is_some() || clock == Some(true),
            reads_clock: clock == Some(true),
            schedules: schedules.filter(|count| *count > 1),
            links,
            fifo,
            duplicates,
        })
    }
}

/// A key that a node holds.
#[derive(Clone, Data)]
pub(crate) struct Hold {
    pub(crate) key: Text,
    /// The name of the timer for its end, and the time of that, unless it lasts until a release.
    pub(crate) end: Option<(Text, Time)>,
}

impl Hold {
    fn read(key: &str, until: &str, texts: &mut Texts) -> Result<Self, &'static str> {
        let key = texts.intern(key)?;
        if until.is_empty() {
            return Ok(Self { key, end: None });
        }
        let timer = texts.intern(&format!("end of {key}"))?;
        Ok(Self { key, end: Some((timer, Time::read(until)?)) })
    }

    /// Returns true for the timer at the end of a hold. No timer of an adapter has a blank.
    pub(crate) fn is_end(timer: &Text) -> bool {
        timer.text.contains(' ')
    }

    pub(crate) fn until(&self) -> Option<Time> {
        self.end.as_ref().map(|(_, until)| *until)
    }
}

/// What a node says about itself after a step, besides its `state`.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Status {
    /// The running timers, each with its duration in milliseconds.
    pub(crate) timers: Vec<(Text, u32)>,
    /// The timers that fire at a time on the node's clock, the earliest first.
    pub(crate) alarms: Vec<(Text, Time)>,
    pub(crate) holds: Vec<Hold>,
    pub(crate) tasks: Vec<Text>,
    pub(crate) disk: Option<Text>,
    /// What else the disk may hold after a crash.
    pub(crate) unsynced: Vec<Text>,
    pub(crate) round: Option<u32>,
    /// The sets of members of which it needs a majority.
    pub(crate) members: Vec<Members>,
    /// The present values of the facts that may change.
    pub(crate) now: Vec<(Text, Text)>,
    /// Whether it has stopped on purpose. It then has no timers, tasks or holds.
    pub(crate) has_exited: bool,
}

impl Status {
    /// Returns true if the two differ at most in their timers.
    pub(crate) fn is_same_but_for_timers(&self, other: &Self) -> bool {
        let Self {
            timers: _,
            alarms: _,
            holds,
            tasks,
            disk,
            unsynced,
            round,
            members,
            now,
            has_exited,
        } = self;
        (holds, tasks, disk, unsynced) == (&other.holds, &other.tasks, &other.disk, &other.unsynced)
            && (round, members, now, has_exited)
                == (&other.round, &other.members, &other.now, &other.has_exited)
    }

    fn has_event(&self, name: &str) -> bool {
        let timers = self.timers.iter().map(|(name, _)| name);
        let alarms = self.alarms.iter().map(|(name, _)| name);
        timers.chain(alarms).chain(&self.tasks).any(|own| *own.text == name)
    }
}

/// What a step does.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Effects {
    pub(crate) sends: Vec<(Process, Text)>,
    pub(crate) facts: Vec<Fact>,
    pub(crate) panic: Option<Text>,
}

/// The answer to an event.
#[derive(Default)]
pub(crate) struct Answer {
    /// The fingerprint of its `state`.
    pub(crate) state: Option<u128>,
    pub(crate) status: Status,
    pub(crate) effects: Effects,
}

impl Answer {
    /// Reads the answer of a node in a group of `n`.
    pub(crate) fn read(
        text: &str,
        event: &Event,
        n: u16,
        texts: &mut Texts,
    ) -> Result<Self, String> {
        let Self { mut state, mut status, mut effects } = Self::default();
        each_line(text, |keyword, rest| {
            let (first, second) = rest.split_once(' ').unwrap_or((rest, ""));
            match keyword {
                "send" => match number(first)? {
                    to if to < n => effects.sends.push((Process(to), texts.intern(second)?)),
                    _ => return Err("the members are numbered from 0 to n - 1"),
                },
                "timer" | "task" if status.has_event(first) => {
                    return Err("name each timer once, and each task");
                }
                "task" if first == rest => status.tasks.push(texts.intern(first)?),
                "task" => return Err("a task has a name of one word, and no duration"),
                "unsynced" => status.unsynced.push(texts.intern(rest)?),
                "members" if rest.is_empty() => {
                    return Err("a node that knows no members leaves the line out");
                }
                "members" => status.members.push(members(rest, n)?),
                "now" if status.now.iter().any(|(key, _)| *key.text == first) => {
                    return Err("an answer has one value for each key");
                }
                "now" if second.is_empty() => return Err("write an empty value as -"),
                "now" => status.now.push((texts.intern(first)?, texts.intern(second)?)),
                "done" => effects.facts.push(Fact::Done(number(rest)?)),
                "holds" if status.holds.iter().any(|hold| *hold.key.text == first) => {
                    return Err("an answer has one such line for each key");
                }
                "holds" => status.holds.push(Hold::read(first, second, texts)?),
                "timer" if second.starts_with("at ") => {
                    status.alarms.push((texts.intern(first)?, Time::read(&second[3..])?));
                }
                "timer" => match number(second)? {
                    0 => return Err("a timer takes at least 1 ms"),
                    duration => status.timers.push((texts.intern(first)?, duration)),
                },
                "disk" => once(&mut status.disk, texts.intern(rest)?)?,
                "round" => once(&mut status.round, number(rest)?)?,
                "state" => once(&mut state, XxHash3_128::oneshot(rest.as_bytes()))?,
                "panic" if rest.is_empty() => {
                    once(&mut effects.panic, texts.intern("no message")?)?
                }
                "panic" => {
                    once(&mut effects.panic, texts.intern(&rest.replace(char::is_control, " "))?)?
                }
                "stop" if rest.is_empty() => status.has_exited = true,
                "stop" => return Err("that line has only one word"),
                "agree" => {
                    effects.facts.push(Fact::Agree(texts.intern(first)?, texts.intern(second)?))
                }
                "reach" => effects.facts.push(Fact::Reach(number(rest)?)),
                "begin" => match (event, number(rest)?) {
                    (&Event::Call(.., id), read) if id == read => {
                        effects.facts.push(Fact::Begin(id))
                    }
                    _ => return Err("a read begins in the answer to its call, with that id"),
                },
                "end" => effects.facts.push(Fact::End(number(first)?, number(second)?)),
                _ => return Err("that is no line of an answer; log to standard error"),
            }
            Ok(())
        })?;
        if effects.panic.is_some() {
            let effects = Effects { panic: effects.panic, ..Effects::default() };
            return Ok(Self { effects, ..Self::default() });
        }
        // A kit describes a node in the same way whether or not it has stopped.
        if status.has_exited {
            status.timers.clear();
            status.alarms.clear();
            status.tasks.clear();
            status.holds.clear();
        }

        // Only the order of the messages on one link counts. The rest often comes from a hash map.
        effects.sends.sort_by_key(|(to, _)| *to);
        effects.facts.sort_by(Fact::order);
        status.timers.sort();
        status.alarms.sort_by_key(|(_, due)| *due);
        status.holds.sort();
        status.tasks.sort();
        status.members.sort();
        status.now.sort();
        status.unsynced.retain(|text| Some(text) != status.disk.as_ref());
        Ok(Self { state, status, effects })
    }
}

/// Writes an answer again, without its `state`, and with its lines in a fixed order.
pub(crate) fn written(status: &Status, effects: &Effects) -> String {
    let Status { timers, alarms, holds, tasks, disk, unsynced, round, members, now, has_exited } =
        status;
    let mut lines = Vec::from_iter(effects.panic.iter().map(|text| format!("panic {text}")));
    lines.extend(effects.sends.iter().map(|(to, text)| format!("send {} {text}", to.0)));
    lines.extend(effects.facts.iter().filter_map(|fact| match fact {
        Fact::Agree(key, value) => Some(format!("agree {key} {value}")),
        Fact::Reach(index) => Some(format!("reach {index}")),
        Fact::Begin(id) => Some(format!("begin {id}")),
        Fact::End(id, index) => Some(format!("end {id} {index}")),
        Fact::Done(id) => Some(format!("done {id}")),
        _ => None,
    }));
    lines.extend(timers.iter().map(|(name, duration)| format!("timer {name} {duration}")));
    lines.extend(alarms.iter().map(|(name, due)| format!("timer {name} at {due}")));
    lines.extend(holds.iter().map(|hold| match hold.until() {
        Some(until) => format!("holds {} {until}", hold.key),
        None => format!("holds {}", hold.key),
    }));
    lines.extend(tasks.iter().map(|name| format!("task {name}")));
    lines.extend(disk.iter().map(|text| format!("disk {text}")));
    lines.extend(unsynced.iter().map(|text| format!("unsynced {text}")));
    lines.extend(round.iter().map(|round| format!("round {round}")));
    lines.extend(members.iter().map(|set| format!("members {}", set.to_string().replace('p', ""))));
    lines.extend(now.iter().map(|(key, value)| format!("now {key} {value}")));
    if *has_exited {
        lines.push("stop".into());
    }
    lines.join("\n")
}

fn members(text: &str, n: u16) -> Result<Members, &'static str> {
    text.split(' ').try_fold(Members::default(), |set, word| match number(word)? {
        member if member >= n => Err("the members are numbered from 0 to n - 1"),
        member if set.contains(Process(member)) => Err("name each member once"),
        member => Ok(set.with(Process(member))),
    })
}

/// Gives `read` the first word and the rest of each line.
fn each_line(
    answer: &str,
    mut read: impl FnMut(&str, &str) -> Result<(), &'static str>,
) -> Result<(), String> {
    answer.lines().filter(|line| *line != ".").try_for_each(|line| {
        match line.split_once(' ').unwrap_or((line, "")) {
            ("error", why) => Err(format!("reports an error: {why}")),
            (keyword, rest) => {
                read(keyword, rest).map_err(|why| format!("writes {:?}: {why}", excerpt(line)))
            }
        }
    })
}

fn once<T>(place: &mut Option<T>, value: T) -> Result<(), &'static str> {
    place.replace(value).map_or(Ok(()), |_| Err("an answer has only one such line"))
}

fn number<T: FromStr>(text: &str) -> Result<T, &'static str> {
    text.parse().map_err(|_| "a whole number from 0 on is missing there, or is too large")
}

/// Returns the beginning of a text that may be long.
pub(crate) fn excerpt(text: &str) -> String {
    let end = text.char_indices().nth(EXCERPT_MAX);
    end.map_or_else(|| text.into(), |(end, _)| format!("{}…", &text[..end]))
}
