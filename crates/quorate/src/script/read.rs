//! Reads the text of a script.
//!
//! Each line is one event: its *kind*, such as `crash`, and its details, such as `p3@150ms`. The
//! same details are the value of the option with that name. [`KINDS`] lists the form of each kind.
//!
//! This module checks only the form and the range of each number. Whether the event makes sense is
//! checked later. Times are read as ticks, which are microseconds.
//!
//! A *traitor* is a Byzantine process, and a *lie* is what it sends in place of an honest message.
//! A *record* is one write to a process's disk.

use std::num::NonZeroU8;
use std::str::FromStr;

use quorate_kernel::{Setup, read_ticks};
use quorate_trace::text::hint;

use crate::error::{Error, Result};
use crate::keyword::{Keyword, read_number};
use crate::script::{Event, Lie, Message, Moment, NEVER, Script, Step, Strategy, Target, Which};

/// The kinds of events, each with its form and its description.
pub(crate) const KINDS: &[(&str, &str, &str)] = &[
    (
        "traitor",
        "P[=STRATEGY]",
        "Make a process Byzantine: p3, p3=silent\n\n\
         The other strategies are random, equivocate, flip and worst. The default, worst, searches \
         for lies that violate a requirement.",
    ),
    (
        "crash",
        "P@WHEN[:Q,...]",
        "Crash a process: p3@2 (round 2), or p3@150ms\n\n\
         p3@2 crashes before it sends in round 2. With p3@2:p0,p1 its messages of that round reach \
         only p0 and p1.\n\n\
         With p3@150ms:p0 it crashes in its next step after that time, and only its messages to p0 \
         are sent. With p3@150ms:p0+2 it first completes two steps. With p3@150ms:#1 only one \
         record of the step is stored. With p3@150ms/2 its disk loses the last two records.",
    ),
    ("restart", "P@TIME", "Restart a crashed process: p3@900ms"),
    (
        "partition",
        "P,...|P,...@FROM..TO",
        "Partition the network for a while: 'p0,p1|p2,p3@100ms..2s'\n\n\
         With > in place of |, only messages from the left to the right are lost. With @100ms.. \
         the links are only cut, and with @..2s they only heal.",
    ),
    ("pause", "P@FROM..TO", "Pause a process, without its noticing: p1@10ms..40ms"),
    (
        "clock",
        "P@TIME+TIME",
        "Step a clock or change its rate: p1@20ms+5ms\n\n\
         With p1@20ms+5ms the timers of p1 fire 5 ms early, with -5ms late. With p1@20ms*1.1 its \
         clock runs 10 % fast from then on.",
    ),
    (
        "flip",
        "P@WHEN[:Q][#BIT]",
        "Flip a bit (a single event upset): p2@3 in round 3, p2@30ms at a time\n\n\
         p2@3 flips a bit of the state or of a message of p2. p2@3#5 flips bit 5 of its state, and \
         p2@3:p1#0 flips bit 0 of its message to p1. p2@30ms:disk0#1 flips bit 1 of its first \
         stored record. p2@30ms:p1+1#0 lets one message to p1 pass, and hits the next.",
    ),
    ("faulty", "P", "Count a process as faulty although it follows the protocol: p3"),
    ("twin", "P[=INPUT]", "Give a Byzantine process a second copy, with the next number: p3=1"),
    (
        "lie",
        "P@R:Q=VALUE",
        "Change a traitor's message: p3@2:p1=0\n\n\
         p3@2:p1=0 sends 0 to p1 in round 2, and p3@2:p1= sends nothing. In a timed run, \
         'p3>p1#2=0' changes message 2 from p3 to p1, counting from 0, and p3@5ms:p1=#4 adds lie \
         number 4 of the protocol's list. Runs that were found also have =#random:SEED, \
         =#flip:SEED and =#equivocate.",
    ),
    (
        "omit",
        "P@R:Q",
        "Drop a message at its sender (send omission): p3@2:p1\n\n\
         With p3@2:p1, p3 does not send to p1 in round 2. In a timed run, 'p3>p1#2' omits message \
         2 from p3 to p1, counting from 0.",
    ),
    (
        "omit-receive",
        "P@R:Q",
        "Drop a message at its receiver (receive omission): p3@2:p1\n\n\
         With p3@2:p1, p3 does not receive the message of p1 in round 2. In a timed run, 'p1>p3#2' \
         drops message 2 from p1 to p3, counting from 0; =3ms says when.\n\n\
         In rounds with lossy links, the link loses the message, and no process is faulty.",
    ),
    (
        "request",
        "P@TIME=V",
        "Send a request to a process at a time: p1@7.5ms=1\n\n\
         The default requests are then not made. With p1@7.5ms#2, request 2 of those that the \
         inputs give comes at that time, and only those come that are named so. With none, none \
             does.",
    ),
    (
        "message",
        "P>Q#K=OUTCOME",
        "Set the outcome of one message: 'p0>p1#2=25ms', =lost, =twice or =never\n\n\
         'p0>p1#2=25ms' delays message 2 from p0 to p1, counting from 0, by 25 ms. With =5ms,9ms \
         it arrives twice. With =never, it is still in flight when the run ends.",
    ),
    (
        "choices",
        "MODE|P=K,...",
        "Set the results of the processes' random choices: random, first, or p1=2,0\n\n\
         random derives them from the seed, and first always takes the first option. p1=2,0 sets \
         the first two choices of p1, and p1#3=2,0 those from number 3 on.",
    ),
    ("coin", "TOSS=0|1", "Set the result of a toss of the common coin: 2=1"),
    (
        "timeout",
        "P#K=TIME",
        "Set the length of timer K of a process: 'p1#2=5ms', or =never. A budget limits a search",
    ),
    ("delay", "TIME[..TIME]", "Delay of messages: 5ms, or 1ms..10ms"),
    ("delay-bound", "TIME", "Bound on delays that timers rely on [default: the largest delay]"),
    (
        "slow",
        "PERCENT",
        "Percentage of messages that take up to ten times as long: 20\n\n\
         With partial synchrony, only before GST. With 20x3 they take up to three times as long.",
    ),
    ("loss", "PERCENT", "Percentage of messages that are lost before GST"),
    ("duplicate", "PERCENT", "Percentage of messages that are duplicated before GST"),
    ("crash-loss", "PERCENT", "Percentage of its messages in flight that a crash loses"),
    ("gst", "TIME", "Global stabilisation time: after it, links and clocks are timely"),
    ("cycle", "TIME", "Judge the run as infinite if it ends in the state that it had then"),
    ("until", "TIME", "Latest time at which the run ends"),
];

/// Reads the name of a process.
type Names<'a> = &'a mut dyn FnMut(&str) -> Result<u16, String>;

/// Reads a process as `p3`.
pub(crate) fn read_id(text: &str) -> Result<u16, String> {
    let number = text.trim().strip_prefix('p').and_then(|digits| digits.parse().ok());
    number.ok_or_else(|| format!("{text:?} is not a process; processes are p0, p1, ..."))
}

/// Reads a time with its unit, or the word `never`.
fn ticks_or_never(text: &str) -> Result<u64, String> {
    if text.trim() == "never" { Ok(NEVER) } else { read_ticks(text) }
}

/// Reads a time if the text has a unit, as `150ms` has, and otherwise a round.
fn moment(text: &str) -> Result<Moment, String> {
    if text.chars().any(char::is_alphabetic) {
        return read_ticks(text).map(Moment::Time);
    }
    text.parse()
        .map(Moment::Round)
        .map_err(|_| format!("{text:?} is neither a round, as in p3@2, nor a time, as in p3@150ms"))
}

fn number(text: &str) -> Result<u32, String> {
    read_number(text, u32::MAX)
}

/// Reads a percentage, such as `2.5` or `2.5%`, and returns it in thousandths.
fn permille(text: &str) -> Result<u32, String> {
    match text.trim().trim_end_matches('%').parse::<f64>() {
        Ok(percent @ 0.0..=100.0) => Ok((percent * 10.0).round() as u32),
        _ => Err(format!("{text:?} is not a percentage: give a number from 0 to 100")),
    }
}

/// Returns what precedes `mark`, and reads what follows if the text has it.
fn suffix<T>(
    text: &str,
    mark: char,
    read: impl FnOnce(&str) -> Result<T, String>,
) -> Result<(&str, Option<T>), String> {
    match text.split_once(mark) {
        Some((before, after)) => Ok((before, Some(read(after)?))),
        None => Ok((text, None)),
    }
}

/// Reads what a traitor sends: nothing, the label of a message, or a code that begins with `#`.
fn lie(text: &str) -> Result<Lie, String> {
    let Some(code) = text.strip_prefix('#') else {
        return Ok(if text.is_empty() { Lie::Silence } else { Lie::Label(text.into()) });
    };
    Ok(match code.split_once(':') {
        Some(("random", seed)) => Lie::Random(read_number(seed, u64::MAX)?),
        Some(("flip", seed)) => Lie::Flip(read_number(seed, u64::MAX)?),
        _ if code == "equivocate" => Lie::Equivocate,
        _ => Lie::Index(code.split_terminator('.').map(number).collect::<Result<_, _>>()?),
    })
}

/// Reads an event of one of the [`KINDS`].
pub(crate) fn read_event(kind: &str, text: &str, names: Names<'_>) -> Result<Event, String> {
    let Some((_, form, help)) = KINDS.iter().find(|(known, ..)| *known == kind) else {
        return Err(format!(
            "{kind:?} is no kind of event{}",
            hint(kind, KINDS.iter().map(|known| known.0))
        ));
    };
    let mut reader = Reader { text, form, help, names };

    Ok(match (kind, text) {
        ("traitor", _) => {
            let (who, strategy) = suffix(text, '=', Strategy::from_word)?;
            Event::Traitor {
                process: reader.process(who)?,
                strategy: strategy.unwrap_or(Strategy::Worst),
            }
        }
        ("faulty", _) => Event::Faulty { process: reader.process(text)? },
        ("twin", _) => {
            let (who, input) = suffix(text, '=', |input| Ok(input.into()))?;
            Event::Twin { process: reader.process(who)?, input }
        }
        ("partition", _) => reader.partition()?,
        ("request", "none") => Event::NoInput,
        ("choices", "first" | "random") => Event::FirstChoices(text == "first"),
        ("choices", _) => {
            let (who, results) = reader.split(text, "=")?;
            let (who, first) = suffix(who, '#', |first| read_number(first, u16::MAX))?;
            let results = results.split(',').map(number).collect::<Result<_, _>>()?;
            Event::Choices {
                process: reader.process(who)?,
                first: first.map_or(0, u32::from),
                results,
            }
        }
        ("coin", _) => match reader.split(text, "=")? {
            (toss, side @ ("0" | "1")) => {
                Event::Coin { toss: read_number(toss, u64::MAX)?, heads: side == "1" }
            }
            _ => return Err(reader.malformed()),
        },
        ("timeout", _) => {
            let (timer, time) = reader.split(text, "=")?;
            let (who, which) = reader.split(timer, "#")?;
            let process = reader.process(who)?;
            Event::Timeout { process, number: number(which)?, ticks: ticks_or_never(time)? }
        }
        ("lie" | "omit" | "omit-receive" | "message", _) => reader.of_message(kind)?,
        ("crash" | "restart" | "pause" | "clock" | "flip" | "request", _) => {
            reader.of_process(kind)?
        }
        _ => reader.of_run(kind)?,
    })
}

/// The text of one event.
struct Reader<'t, 'n> {
    text: &'t str,
    /// The form and the description of the event's kind, for error messages.
    form: &'static str,
    help: &'static str,
    names: Names<'n>,
}

impl<'t> Reader<'t, '_> {
    /// Returns the error for a text that does not have the form of its kind, with an example.
    fn malformed(&self) -> String {
        let example = self.help.lines().next().unwrap_or_default();
        format!("{:?} does not have the form {}. {example}", self.text, self.form)
    }

    /// Splits a part of the text at the first `mark`, which it must have.
    fn split(&self, part: &'t str, mark: &str) -> Result<(&'t str, &'t str), String> {
        part.split_once(mark).ok_or_else(|| self.malformed())
    }

    fn process(&mut self, name: &str) -> Result<u16, String> {
        (self.names)(name)
    }

    fn processes(&mut self, list: &str) -> Result<Vec<u16>, String> {
        list.split_terminator(',').map(|name| self.process(name)).collect()
    }

    /// Reads an event that is about the whole run.
    fn of_run(&self, kind: &str) -> Result<Event, String> {
        let text = self.text;
        Ok(match kind {
            "delay" => {
                let (min, max) = text.split_once("..").unwrap_or((text, text));
                Event::Delay { min: read_ticks(min)?, max: read_ticks(max)? }
            }
            "slow" => {
                let (share, factor) = suffix(text, 'x', |digits| {
                    digits.parse::<NonZeroU8>().map_err(|_| self.malformed())
                })?;
                Event::Slow {
                    permille: permille(share)?,
                    factor: factor.map_or(10, |factor| factor.get().into()),
                }
            }
            "delay-bound" => Event::DelayBound(read_ticks(text)?),
            "loss" => Event::Loss(permille(text)?),
            "duplicate" => Event::Duplicate(permille(text)?),
            "crash-loss" => Event::CrashLoss(permille(text)?),
            "gst" => Event::Gst(ticks_or_never(text)?),
            "cycle" => Event::Cycle(read_ticks(text)?),
            // `read_event` has checked the kind, and only `until` is left.
            _ => Event::Until(ticks_or_never(text)?),
        })
    }

    /// Reads an event that begins with `P@`.
    fn of_process(&mut self, kind: &str) -> Result<Event, String> {
        let (who, rest) = self.split(self.text, "@")?;
        let process = self.process(who)?;

        match kind {
            "crash" => self.crash(process, rest),
            "restart" => Ok(Event::Restart { process, at: read_ticks(rest)? }),
            "pause" => {
                let (from, until) = self.split(rest, "..")?;
                Ok(Event::Pause { process, from: read_ticks(from)?, until: read_ticks(until)? })
            }
            "clock" => self.clock(process, rest),
            "flip" => self.flip(process, rest),
            _ => self.request(process, rest),
        }
    }

    /// Reads `WHEN[:[Q,...][+SKIP][#STORED]][/LOST]`, from its end.
    fn crash(&mut self, process: u16, text: &str) -> Result<Event, String> {
        let (rest, lost) = suffix(text, '/', number)?;
        let (at, within) = suffix(rest, ':', |step| {
            let (step, stored) = suffix(step, '#', number)?;
            let (reached, skip) = suffix(step, '+', number)?;
            Ok(Step { skip: skip.unwrap_or(0), stored, reached: self.processes(reached)? })
        })?;
        Ok(Event::Crash { process, at: moment(at)?, within, lost_records: lost.unwrap_or(0) })
    }

    /// Reads `WHEN[:TARGET][#BIT]`, where the target is `diskK` or `Q[+SKIP]`. Without a target,
    /// the bit is in the state.
    fn flip(&mut self, process: u16, text: &str) -> Result<Event, String> {
        let (rest, bit) = suffix(text, '#', number)?;
        let (at, target) = suffix(rest, ':', |target| {
            if let Some(record) = target.strip_prefix("disk") {
                return number(record).map(Target::Record);
            }
            let (to, skip) = suffix(target, '+', number)?;
            Ok(Target::Message { to: self.process(to)?, skip: skip.unwrap_or(0) })
        })?;
        Ok(Event::Flip { process, at: moment(at)?, target: target.unwrap_or(Target::State), bit })
    }

    /// Reads `TIME=VALUE` for a new request, or `TIME#K` for a request that the inputs give.
    fn request(&self, process: u16, text: &str) -> Result<Event, String> {
        if let Some((at, value)) = text.split_once('=') {
            return Ok(Event::Request { process, at: read_ticks(at)?, value: value.trim().into() });
        }
        let (at, which) = self.split(text, "#")?;
        Ok(Event::Input { process, at: ticks_or_never(at)?, number: number(which)? })
    }

    /// Reads `TIME+TIME` or `TIME-TIME` for a step of a clock, or `TIME*RATE` for a new rate.
    fn clock(&self, process: u16, text: &str) -> Result<Event, String> {
        let sign = text.find(['+', '-', '*']).ok_or_else(|| self.malformed())?;
        let at = read_ticks(&text[..sign])?;
        let amount = &text[sign + 1..];

        Ok(match (&text[sign..=sign], amount.parse::<f64>()) {
            ("+", _) => Event::ClockStep { process, at, ticks: read_ticks(amount)? as i64 },
            ("-", _) => Event::ClockStep { process, at, ticks: -(read_ticks(amount)? as i64) },
            (_, Ok(rate @ 0.01..=100.0)) => {
                Event::ClockDrift { process, at, ppm: ((rate - 1.0) * 1e6).round() as i32 }
            }
            _ => return Err(format!("{amount:?} is not a rate from 0.01 to 100")),
        })
    }

    /// Reads `SIDES@FROM..UNTIL`. Either time may be left out, but not both.
    fn partition(&mut self) -> Result<Event, String> {
        let (list, span) = self.split(self.text, "@")?;
        let (from, until) = self.split(span, "..")?;
        if span == ".." {
            return Err(self.malformed());
        }

        let end = |text: &str| if text.is_empty() { Ok(None) } else { read_ticks(text).map(Some) };
        let sides =
            list.split(['>', '|']).map(|side| self.processes(side)).collect::<Result<_, _>>()?;
        Ok(Event::Partition {
            sides,
            one_way: list.contains('>'),
            from: end(from)?,
            until: end(until)?,
        })
    }

    /// Reads an event that begins with a message, as `P>Q#K` or `P@WHEN:Q`.
    fn of_message(&mut self, kind: &str) -> Result<Event, String> {
        let (name, value) = suffix(self.text, '=', |value| Ok(value.trim().to_owned()))?;
        let (from, to, which) = if let Some((from, rest)) = name.split_once('>') {
            let (to, which) = self.split(rest, "#")?;
            (from, to, Which::Number(number(which)?))
        } else {
            let (who, rest) = self.split(name, "@")?;
            let (at, peer) = self.split(rest, ":")?;
            let which = match moment(at)? {
                Moment::Round(round) => Which::Round(round),
                Moment::Time(at) => Which::Added(at),
            };
            // This form begins with the process at which the event happens.
            if kind == "omit-receive" { (peer, who, which) } else { (who, peer, which) }
        };
        let message = Message { from: self.process(from)?, to: self.process(to)?, which };

        let deliver = |delays| Event::Deliver { message, delays };
        Ok(match (kind, value.as_deref()) {
            ("lie", Some(content)) => Event::Lie { message, content: lie(content)? },
            ("omit", None) => Event::Omit { message },
            ("omit-receive", delay) => {
                Event::OmitReceive { message, delay: delay.map(read_ticks).transpose()? }
            }
            ("message", Some("lost")) => deliver(Vec::new()),
            ("message", Some("twice")) => deliver(vec![Setup::DELAY_TICKS / 2, Setup::DELAY_TICKS]),
            ("message", Some(list)) => {
                deliver(list.split(',').map(ticks_or_never).collect::<Result<_, _>>()?)
            }
            _ => return Err(self.malformed()),
        })
    }
}

impl Script {
    /// Reads an event from each line that is not empty and does not begin with `#`.
    pub(crate) fn read(text: &str, names: Names<'_>) -> Result<Self, String> {
        let mut events = Vec::new();
        for (number, line) in (1_usize..).zip(text.lines().map(str::trim)) {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let (kind, details) = line.split_once(' ').unwrap_or((line, ""));
            let event = read_event(kind, details.trim(), names)
                .map_err(|why| format!("line {number} of the script: {why}"))?;
            events.push(event);
        }
        Ok(Self { events })
    }
}

impl FromStr for Script {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        Self::read(text, &mut read_id).map_err(Error::question)
    }
}
