//! Writes a script as text.
//!
//! Each event is a line with its kind and its details, such as `crash p3@150ms`. The module `read`
//! lists the forms, and must read every valid event back unchanged. Times are in ticks, which are
//! microseconds.

use std::fmt;
use std::fmt::Display;

use quorate_kernel::Process;
use quorate_trace::text::ms_text;

use crate::keyword::Keyword;
use crate::script::{Event, Lie, Message, Moment, NEVER, Script, Step, Strategy, Target, Which};

/// Writes a time so that it is read back exactly.
pub fn ticks_text(ticks: u64) -> String {
    match ticks {
        NEVER.. => "never".into(),
        _ if ticks.is_multiple_of(1_000) => format!("{}ms", ticks / 1_000),
        _ => format!("{ticks}us"),
    }
}

fn joined(items: impl IntoIterator<Item = impl Display>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(separator)
}

/// Writes a list of processes, as in `p0,p2`.
fn processes(ids: &[u16]) -> String {
    joined(ids.iter().map(|id| Process(*id)), ",")
}

/// Writes a mark and a value, or nothing if there is no value.
fn suffix(mark: &str, value: Option<impl Display>) -> String {
    value.map(|value| format!("{mark}{value}")).unwrap_or_default()
}

/// Writes a mark and a count, or nothing for 0.
fn count(mark: &str, count: u32) -> String {
    suffix(mark, (count > 0).then_some(count))
}

impl Event {
    /// Returns the name of the event's option, which is also the first word of its line.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Traitor { .. } => "traitor",
            Self::Faulty { .. } => "faulty",
            Self::Twin { .. } => "twin",
            Self::Crash { .. } => "crash",
            Self::Restart { .. } => "restart",
            Self::Partition { .. } => "partition",
            Self::Pause { .. } => "pause",
            Self::ClockStep { .. } | Self::ClockDrift { .. } => "clock",
            Self::Flip { .. } => "flip",
            Self::Lie { .. } => "lie",
            Self::Omit { .. } => "omit",
            Self::OmitReceive { .. } => "omit-receive",
            Self::Deliver { .. } => "message",
            Self::Request { .. } | Self::Input { .. } | Self::NoInput => "request",
            Self::Choices { .. } | Self::FirstChoices(_) => "choices",
            Self::Coin { .. } => "coin",
            Self::Timeout { .. } => "timeout",
            Self::Delay { .. } => "delay",
            Self::DelayBound(_) => "delay-bound",
            Self::Slow { .. } => "slow",
            Self::Loss(_) => "loss",
            Self::Duplicate(_) => "duplicate",
            Self::CrashLoss(_) => "crash-loss",
            Self::Gst(_) => "gst",
            Self::Cycle(_) => "cycle",
            Self::Until(_) => "until",
        }
    }
}

/// Writes the part of an event's line that follows its kind, such as `p3@2` in `crash p3@2`.
///
/// Reading the text must give the event again. So a part is left out only if it has the value that
/// the reader assumes: `Worst` for a strategy, 10 for the factor of a slow message, 0 for a count.
impl Display for Event {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = |at: &u64| ticks_text(*at);
        let percent = |permille: &u32| f64::from(*permille) / 10.0;

        // Most events begin with a process, as in `p3`, or a process and a moment, as in `p3@2`.
        let who = suffix("p", self.processes().first());
        let when = who.clone() + &suffix("@", self.moment());

        out.write_str(&match self {
            Self::Traitor { strategy: Strategy::Worst, .. } | Self::Faulty { .. } => who,
            Self::Traitor { strategy, .. } => format!("{who}={}", strategy.word()),
            Self::Twin { input, .. } => who + &suffix("=", input.as_ref()),
            Self::Crash { within, lost_records, .. } => {
                when + &suffix(":", within.as_ref()) + &count("/", *lost_records)
            }
            Self::Restart { .. } => when,
            Self::Partition { sides, one_way, from, until } => {
                let separator = if *one_way { ">" } else { "|" };
                let sides = joined(sides.iter().map(|side| processes(side)), separator);
                let [from, until] = [from, until].map(|end| suffix("", end.map(ticks_text)));
                format!("{sides}@{from}..{until}")
            }
            Self::Pause { until, .. } => format!("{when}..{}", time(until)),
            Self::ClockStep { ticks, .. } => {
                let sign = if *ticks < 0 { "-" } else { "+" };
                format!("{when}{sign}{}", time(&ticks.unsigned_abs()))
            }
            Self::ClockDrift { ppm, .. } => format!("{when}*{}", (1e6 + f64::from(*ppm)) / 1e6),
            Self::Flip { target, bit, .. } => format!("{when}{target}{}", suffix("#", *bit)),
            Self::Lie { message, content } => format!("{message}={content}"),
            Self::Omit { message } => message.to_string(),
            Self::OmitReceive { message, delay } => {
                // The form `P@R:Q` begins with the process that omits, which is the receiver here.
                let shown = match message.which {
                    Which::Number(_) => *message,
                    which => Message { from: message.to, to: message.from, which },
                };
                shown.to_string() + &suffix("=", delay.map(ticks_text))
            }
            Self::Deliver { message, delays } if delays.is_empty() => format!("{message}=lost"),
            Self::Deliver { message, delays } => {
                format!("{message}={}", joined(delays.iter().map(time), ","))
            }
            Self::Request { value, .. } => format!("{when}={value}"),
            Self::Input { number, .. } => format!("{when}#{number}"),
            Self::NoInput => "none".into(),
            Self::Choices { first, results, .. } => {
                format!("{who}{}={}", count("#", *first), joined(results, ","))
            }
            Self::FirstChoices(true) => "first".into(),
            Self::FirstChoices(false) => "random".into(),
            Self::Coin { toss, heads } => format!("{toss}={}", u8::from(*heads)),
            Self::Timeout { number, ticks, .. } => format!("{who}#{number}={}", time(ticks)),
            Self::Delay { min, max } if min == max => time(min),
            Self::Delay { min, max } => format!("{}..{}", time(min), time(max)),
            Self::Slow { permille, factor: 10 } => percent(permille).to_string(),
            Self::Slow { permille, factor } => format!("{}x{factor}", percent(permille)),
            Self::Loss(permille) | Self::Duplicate(permille) | Self::CrashLoss(permille) => {
                percent(permille).to_string()
            }
            Self::Gst(at) | Self::Cycle(at) | Self::Until(at) | Self::DelayBound(at) => time(at),
        })
    }
}

impl Display for Script {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for event in self.iter() {
            writeln!(out, "{} {event}", event.kind())?;
        }
        Ok(())
    }
}

impl Moment {
    /// Returns the moment as a phrase for a sentence: `in round 2`, or `at 1.5 ms`.
    pub fn phrase(self) -> String {
        match self {
            Self::Round(round) => format!("in round {round}"),
            Self::Time(ticks) => format!("at {}", ms_text(ticks)),
        }
    }
}

impl Display for Moment {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Round(round) => write!(out, "{round}"),
            Self::Time(ticks) => out.write_str(&ticks_text(ticks)),
        }
    }
}

impl Display for Step {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { skip, stored, reached } = self;
        write!(out, "{}{}{}", processes(reached), count("+", *skip), suffix("#", *stored))
    }
}

impl Display for Message {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { from, to, which } = *self;
        match which {
            Which::Round(round) => write!(out, "p{from}@{round}:p{to}"),
            Which::Number(number) => write!(out, "p{from}>p{to}#{number}"),
            Which::Added(at) => write!(out, "p{from}@{}:p{to}", ticks_text(at)),
        }
    }
}

impl Display for Target {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::State => Ok(()),
            Self::Message { to, skip } => write!(out, ":p{to}{}", count("+", skip)),
            Self::Record(number) => write!(out, ":disk{number}"),
        }
    }
}

impl Display for Lie {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Silence => Ok(()),
            Self::Label(label) => out.write_str(label),
            Self::Index(digits) => write!(out, "#{}", joined(digits, ".")),
            Self::Random(seed) => write!(out, "#random:{seed}"),
            Self::Flip(seed) => write!(out, "#flip:{seed}"),
            Self::Equivocate => out.write_str("#equivocate"),
        }
    }
}
