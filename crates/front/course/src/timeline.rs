//! A run as the lab draws it: its messages, and what changes at its processes.
//!
//! A moment is a time in ticks or, in synchronous rounds, the number of rounds that have ended.

use std::collections::BTreeMap;

use quorate::experiment::NEVER;
use quorate::script::{self, Message, Moment, Script, Which};
use quorate_trace::drawing::{Figure, Label, Span};
use quorate_trace::{Event, EventKind, Fault, Outcome, RequirementVerdict, Trace};
use serde::Serialize;

use crate::scene::{Judged, Recorded};

/// The most events that are drawn.
const EVENTS_MAX: usize = 10_000;
/// A run with more events than this is drawn only as far as its violation needs.
const LONG_RUN_EVENTS: usize = 1_000;
/// The number of events that show how a long run makes no progress.
const STUCK_EVENTS: usize = 100;
/// The name of the text in which an acceptor of Paxos draws its vote: a value and a ballot.
const VOTE: &str = "(vote)";

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Timeline {
    n: u16,
    /// The names of the values.
    values: Vec<String>,
    /// Whether the question names the processes, so that the texts of the run have those names.
    has_names: bool,
    /// False in synchronous rounds.
    timed: bool,
    /// Whether the run goes on beyond what is here. The requirements are judged on all of it.
    truncated: bool,
    traitors: Vec<u16>,
    /// The other processes of which nothing is required.
    faulty: Vec<u16>,
    /// The code against flipped bits, or an empty text.
    protection: String,
    transfers: Vec<Transfer>,
    changes: Vec<Change>,
    /// The values that are chosen, in the order of time. It is `None` if nobody votes in the run.
    chosen: Option<Vec<Chosen>>,
    requirements: Vec<Requirement>,
}

/// The moment at which a majority has first accepted a value in one ballot.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Chosen {
    at: u64,
    /// The value with its ballot.
    #[cfg_attr(test, ts(type = "Span[]"))]
    label: Label,
    voters: Vec<u16>,
}

/// A message, and what has become of it.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Transfer {
    message: Message,
    #[cfg_attr(test, ts(type = "Span[]"))]
    label: Label,
    sent: u64,
    /// When it has arrived or was lost, unless it is in transit at the end.
    ended: Option<u64>,
    fate: Fate,
    lie: bool,
    flipped: bool,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fate {
    Received,
    Repeated,
    Lost,
    Unsent,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Change {
    at: u64,
    process: u16,
    what: What,
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(crate) enum What {
    Input {
        #[cfg_attr(test, ts(type = "Span[]"))]
        label: Label,
    },
    Decide {
        #[cfg_attr(test, ts(type = "Span[]"))]
        label: Label,
    },
    Output {
        #[cfg_attr(test, ts(type = "Span[]"))]
        label: Label,
    },
    Crash {
        /// The number of acknowledged writes that its disk has lost.
        forgotten: u32,
    },
    Restart,
    Pause {
        until: u64,
    },
    ClockStep {
        ticks: i64,
    },
    Timeout {
        timer: String,
    },
    Flip {
        changed: bool,
    },
    Expose {
        liar: u16,
    },
    Choose {
        options: u32,
        chosen: u32,
    },
    Links {
        from: Vec<u16>,
        to: Vec<u16>,
        cut: bool,
    },
    Draw {
        name: String,
        #[cfg_attr(test, ts(type = "Figure"))]
        figure: Figure,
    },
    Rules {
        ids: Vec<String>,
    },
}

#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Requirement {
    #[serde(flatten)]
    judged: Judged,
    /// Whether the requirement asks if something can happen, so that a violation is no error.
    asks_if_reachable: bool,
    /// What such a requirement asks about, in words.
    event: Option<String>,
    because: String,
    witnesses: Vec<u16>,
}

/// Says what a condition asks about. The user's `never 2: rule 3` is `at 2 processes, rule 3`.
fn event_in_words(condition: &str) -> String {
    let event = condition.strip_prefix(NEVER).unwrap_or(condition);
    let event = event.replace(" has ", " contains the value ");

    // Each clause is about processes of its own, so one clause's number must not seem to cover all.
    let has_number = event.split(" and ").any(|clause| numbered(clause).is_some());
    if !has_number {
        return event;
    }
    let clauses = event.split(" and ").map(|clause| match numbered(clause) {
        Some((count, rest)) => format!("at {count} processes, {rest}"),
        None => format!("at some process, {clause}"),
    });
    Vec::from_iter(clauses).join(", and ")
}

/// Splits a clause such as `2: rule 3` into its number of processes and the rest.
fn numbered(clause: &str) -> Option<(u16, &str)> {
    let (count, rest) = clause.split_once(": ")?;
    Some((count.parse().ok()?, rest))
}

impl Timeline {
    /// Lays out a run that this program has recorded.
    pub(crate) fn new(run: &Recorded) -> Self {
        let Trace { header, events, footer } = &run.trace;
        let is_long = header.time.is_some() && events.len() > LONG_RUN_EVENTS;
        let with_verdict = |verdict| {
            footer.requirements.iter().filter(move |required| required.verdict == verdict)
        };
        // A run with nothing to decide goes on as long as one that is stuck, and shows as little.
        let idle = with_verdict(Outcome::NotTested)
            .filter(|required| required.class.is_some_and(|class| class.is_progress()));
        let unmet = with_verdict(Outcome::Violated).chain(idle).next().filter(|_| is_long);
        let telling = unmet.and_then(|required| telling_events(events, required));
        let drawn = telling.unwrap_or(events.len()).min(EVENTS_MAX);
        let (truncated, events) = (drawn < events.len(), &events[..drawn]);
        let faulty = |kinds: &[Fault]| {
            header
                .faulty
                .iter()
                .filter(|faulty| kinds.contains(&faulty.kind))
                .map(|faulty| faulty.process)
                .collect()
        };
        // A trace that is cut off has no verdicts, and then none is drawn.
        let requirements = footer.requirements.iter().filter_map(|required| {
            Some(Requirement {
                judged: run
                    .requirements
                    .iter()
                    .find(|judged| judged.name == required.name)?
                    .clone(),
                asks_if_reachable: required.asks_if_reachable,
                event: required.asks_if_reachable.then(|| event_in_words(&required.name)),
                because: required.because.clone(),
                witnesses: required.witnesses.clone(),
            })
        });
        Self {
            n: header.n,
            values: header.values.clone(),
            has_names: !header.names.is_empty(),
            timed: header.time.is_some(),
            truncated,
            traitors: faulty(&[Fault::Traitor]),
            faulty: faulty(&[Fault::Crash, Fault::Omission]),
            protection: header.model.protection.clone(),
            transfers: transfers(events),
            changes: events.iter().filter(|event| event.copy == 0).flat_map(changes).collect(),
            chosen: chosen(events, header.n, &faulty(&[Fault::Traitor])),
            requirements: requirements.collect(),
        }
    }

    /// Draws a process as crashed if that is all that `script` makes it do. In rounds with a
    /// traitor, the model has a crash as a further traitor that falls silent.
    pub(crate) fn with_crashes(mut self, script: &Script) -> Self {
        for event in script.iter() {
            let script::Event::Crash { process, at: Moment::Round(round), .. } = *event else {
                continue;
            };
            let is_its_fault = |other: &script::Event| match other {
                script::Event::Traitor { process: traitor, .. } => *traitor == process,
                script::Event::Lie { message, .. } => message.from == process,
                _ => false,
            };
            if !self.traitors.contains(&process) || script.iter().any(is_its_fault) {
                continue;
            }

            let at = u64::from(round);
            self.traitors.retain(|traitor| *traitor != process);
            self.changes.retain(|change| change.process != process || change.at < at);
            let place = self.changes.partition_point(|change| change.at < at);
            self.changes.insert(place, Change { at, process, what: What::Crash { forgotten: 0 } });
        }
        self
    }

    /// Leaves only what some processes have received, with no sign of who has lied.
    pub(crate) fn seen_by(mut self, observers: &[u16]) -> Self {
        (self.traitors, self.faulty, self.changes, self.requirements) = Default::default();
        self.chosen = None;
        self.transfers.retain_mut(|transfer| {
            (transfer.lie, transfer.flipped) = (false, false);
            observers.contains(&transfer.message.to) && matches!(transfer.fate, Fate::Received)
        });
        self
    }

    /// Leaves what a picture without any text shows.
    #[cfg(feature = "lab")]
    pub(crate) fn outline(mut self) -> Self {
        self.changes.retain(|change| match &change.what {
            What::Draw { figure, .. } => matches!(figure, Figure::Role { .. } | Figure::None),
            what => !matches!(what, What::Rules { .. } | What::Output { .. }),
        });
        self
    }
}

fn moment(event: &Event) -> u64 {
    event.at.unwrap_or(event.round.into())
}

/// Counts the votes of a run as the requirement `one-value-chosen` does: a vote counts for ever,
/// even if its acceptor crashes or votes again, and that of a traitor does not count.
fn chosen(events: &[Event], n: u16, traitors: &[u16]) -> Option<Vec<Chosen>> {
    let value = |label: &Label| label.iter().find(|span| matches!(span, Span::Value(_))).cloned();
    let mut tallies: Vec<(&Label, Vec<u16>)> = Vec::new();
    let mut chosen: Vec<Chosen> = Vec::new();

    for event in events.iter().filter(|event| !traitors.contains(&event.process)) {
        for (name, figure) in &event.drawing.figures {
            let (VOTE, Figure::Text { label }) = (name.as_str(), figure) else { continue };
            let index = tallies.iter().position(|(vote, _)| *vote == label).unwrap_or_else(|| {
                tallies.push((label, Vec::new()));
                tallies.len() - 1
            });
            let voters = &mut tallies[index].1;
            if let Err(place) = voters.binary_search(&event.process) {
                voters.insert(place, event.process);
            }

            let is_new = chosen.iter().all(|earlier| value(&earlier.label) != value(label));
            if 2 * voters.len() > usize::from(n) && is_new {
                let (label, voters) = (label.clone(), voters.clone());
                chosen.push(Chosen { at: moment(event), label, voters });
            }
        }
    }
    (!tallies.is_empty()).then_some(chosen)
}

/// Returns how many events of a long run show its violation. For safety they end with the
/// violation, which would else be out of sight. For liveness they end soon after the last news.
fn telling_events(events: &[Event], violated: &RequirementVerdict) -> Option<usize> {
    use EventKind::{Crash, Cut, Decide, Heal, Output, Pause, Request, Restart};
    let is_news = |event: &Event| {
        matches!(
            event.kind,
            Crash { .. }
                | Restart { .. }
                | Cut { .. }
                | Heal { .. }
                | Pause { .. }
                | Request { .. }
                | Decide { .. }
                | Output { .. }
        )
    };
    let last = match violated.class?.is_progress() {
        true => events.iter().rposition(is_news)? + STUCK_EVENTS,
        false => *violated.events.iter().max()? as usize,
    };
    let end = moment(events.get(last)?);
    Some(events.partition_point(|event| moment(event) <= end))
}

fn transfers(events: &[Event]) -> Vec<Transfer> {
    let (mut all, mut repeats) = (BTreeMap::<u32, Transfer>::new(), Vec::new());
    let mut counts = BTreeMap::<_, std::ops::RangeFrom<u32>>::new();
    for event in events {
        let (from, at) = (event.process, moment(event));
        let mut send = |to, is_added| {
            let which = match event.at {
                None => Which::Round(event.round),
                Some(at) if is_added => Which::Added(at),
                Some(_) => Which::Number(
                    counts.entry((from, event.copy, to)).or_insert(0..).next().unwrap_or(0),
                ),
            };
            Transfer {
                message: Message { from, to, which },
                label: event.drawing.label.clone(),
                sent: event.at.unwrap_or(at.saturating_sub(1)),
                // A message to a process that is down has no further event in its round.
                ended: event.at.is_none().then_some(at),
                fate: Fate::Lost,
                lie: false,
                flipped: false,
            }
        };
        match &event.kind {
            EventKind::Send { to, honest, flipped, spontaneous, .. } => {
                let (lie, flipped) = (honest.is_some(), flipped.is_some());
                all.insert(event.i, Transfer { lie, flipped, ..send(*to, *spontaneous) });
            }
            EventKind::Unsent { to, .. } => {
                all.insert(
                    event.i,
                    Transfer { ended: Some(at), fate: Fate::Unsent, ..send(*to, false) },
                );
            }
            EventKind::Receive { sent, .. } => {
                all.entry(*sent).and_modify(|transfer| {
                    (transfer.ended, transfer.fate) = (Some(at), Fate::Received)
                });
            }
            EventKind::Lost { sent, .. } | EventKind::Missed { sent, .. } => {
                all.entry(*sent)
                    .and_modify(|transfer| transfer.ended = transfer.ended.or(Some(at)));
            }
            EventKind::Duplicate { sent, .. } => {
                repeats.extend(all.get(sent).map(|original| Transfer {
                    label: original.label.clone(),
                    ended: Some(at),
                    fate: Fate::Repeated,
                    ..*original
                }))
            }
            _ => {}
        }
    }
    all.into_values()
        .chain(repeats)
        .filter(|transfer| transfer.message.from != transfer.message.to)
        .collect()
}

fn changes(event: &Event) -> impl Iterator<Item = Change> {
    let (at, label) = (moment(event), event.drawing.label.clone());
    let own = match event.kind.clone() {
        EventKind::Input { .. } | EventKind::Request { .. } => Some(What::Input { label }),
        EventKind::Decide { .. } => Some(What::Decide { label }),
        EventKind::Output { .. } => Some(What::Output { label }),
        EventKind::Crash { forgotten, .. } => Some(What::Crash { forgotten }),
        EventKind::Restart { .. } => Some(What::Restart),
        EventKind::Pause { ticks } => Some(What::Pause { until: at.saturating_add(ticks) }),
        EventKind::Step { ticks } => Some(What::ClockStep { ticks }),
        EventKind::Timer { timer, .. } => Some(What::Timeout { timer }),
        EventKind::Flip { before, after, .. } | EventKind::FlipRecord { before, after, .. } => {
            Some(What::Flip { changed: before != after })
        }
        EventKind::Expose { liar, .. } => Some(What::Expose { liar }),
        EventKind::Choose { options, chosen } => Some(What::Choose { options, chosen }),
        EventKind::Cut { from, to } => Some(What::Links { from, to, cut: true }),
        EventKind::Heal { from, to } => Some(What::Links { from, to, cut: false }),
        _ => None,
    };
    let rules = (!event.rules.is_empty()).then(|| What::Rules { ids: event.rules.clone() });
    let drawn = event
        .drawing
        .figures
        .iter()
        .filter(|(name, _)| name != quorate_trace::drawing::CODE)
        .cloned()
        .map(|(name, figure)| What::Draw { name, figure });
    let all = own.into_iter().chain(rules).chain(drawn);
    all.map(move |what| Change { at, process: event.process, what })
}
