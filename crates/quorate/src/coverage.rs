//! What the runs of a job have exercised, and what follows from that for a verdict (decision 0063).

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, PoisonError};

use quorate_catalogue::{CatalogueEntry, CodePoint};
use quorate_kernel::any::{AnyData, AnyProtocol, Modality, StateProperty};
use quorate_kernel::{Coverage, CoveragePoint, DataType, Fairness, Protocol, Style, Term, Value};
use rustc_hash::FxBuildHasher;

use crate::phrase::each;

/// The number of timers that a recorder recognises without taking its lock.
const RECENT_TIMERS: usize = 256;

/// The most kinds of timers that are told apart. Beyond that, their names are data.
const TIMER_KINDS_MAX: usize = 64;

/// The points without data, as bits.
const BOOT: u64 = 1;
const STATE_CHANGE: u64 = 1 << 1;
const MESSAGE: u64 = 1 << 2;
const SELF_MESSAGE: u64 = 1 << 3;
const OUTPUT: u64 = 1 << 4;
const RESPONSE: u64 = 1 << 5;
const STRONG_FAIRNESS: u64 = 1 << 6;
const NEW_BALLOT: u64 = 1 << 7;

/// What is known of one kind of timer or action.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum TimerUse {
    /// It is only a variant of the type of timers.
    Declared,
    Set {
        is_action: bool,
    },
    Fired {
        is_action: bool,
    },
}

/// Collects the coverage of one job. A point that is known takes no lock and writes nothing, so the
/// threads of a sweep do not slow each other.
#[derive(Debug)]
pub(crate) struct Recorder {
    flags: AtomicU64,
    /// The names of the properties that are judged, and as bits those that were exercised.
    properties: (Vec<&'static str>, AtomicU64),
    code: Vec<AtomicU64>,
    /// The hashes of timers that are in `timers` already.
    recent: Vec<AtomicU64>,
    timers: Mutex<BTreeMap<String, TimerUse>>,
}

fn set_bits(word: &AtomicU64, bits: u64) -> bool {
    let is_new = bits & !word.load(Relaxed) != 0;
    if is_new {
        word.fetch_or(bits, Relaxed);
    }
    is_new
}

/// Returns the name of a timer without its data, as in `retry` for `("retry", 3)`.
fn timer_kind(timer: &Term) -> String {
    match timer {
        Term::Node(node) => node.name.into(),
        Term::Text(name) => name.to_string(),
        Term::Tuple(parts) => parts.first().map_or(String::new(), timer_kind),
        other => other.text(Style::Short, &|value: Value| value.0.to_string()),
    }
}

impl Recorder {
    pub(crate) fn new(entry: &CatalogueEntry, properties: &[StateProperty]) -> Self {
        let zeros = |count: usize| (0..count).map(|_| AtomicU64::new(0)).collect();
        Self {
            flags: AtomicU64::new(0),
            properties: (properties.iter().map(|own| own.name).collect(), AtomicU64::new(0)),
            code: zeros(entry.code_points.len().div_ceil(64)),
            recent: zeros(RECENT_TIMERS),
            timers: Mutex::default(),
        }
    }

    /// Returns what is recorded so far, with the `rules` that the engine has seen executed.
    pub(crate) fn covered(&self, rules: u64) -> Covered {
        let (names, bits) = (&self.properties.0, self.properties.1.load(Relaxed));
        let exercised = names.iter().zip(0..).filter(|(_, at)| bits >> at & 1 == 1);
        Covered {
            flags: self.flags.load(Relaxed),
            rules,
            properties: exercised.map(|(name, _)| *name).collect(),
            code: self.code.iter().map(|word| word.load(Relaxed)).collect(),
            timers: self.timers.lock().unwrap_or_else(PoisonError::into_inner).clone(),
        }
    }

    /// Forgets what is recorded, before a search is repeated with a finer abstraction.
    pub(crate) fn clear(&self) {
        let words = [&self.flags, &self.properties.1].into_iter().chain(&self.code);
        words.chain(&self.recent).for_each(|word| word.store(0, Relaxed));
        self.timers.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    fn note_kind(&self, kind: String, used: TimerUse) {
        let mut timers = self.timers.lock().unwrap_or_else(PoisonError::into_inner);
        if timers.len() <= TIMER_KINDS_MAX {
            let known = timers.entry(kind).or_insert(used);
            *known = used.max(*known);
        }
    }

    fn note_timer(&self, timer: &dyn Any, has_fired: bool) {
        let timer: &AnyData = timer.downcast_ref().expect("the engines run type-erased protocols");
        let hash = FxBuildHasher.hash_one((timer, has_fired)) | 1;
        let slot = &self.recent[(hash >> 32) as usize % RECENT_TIMERS];
        if slot.load(Relaxed) != hash {
            let action = AnyProtocol::as_action(timer);
            let is_action = action.is_some();
            if action.is_some_and(|action| action.fairness == Fairness::Strong) {
                set_bits(&self.flags, STRONG_FAIRNESS);
            }
            let used =
                if has_fired { TimerUse::Fired { is_action } } else { TimerUse::Set { is_action } };
            self.note_kind(timer_kind(&Term::exact(action.map_or(timer, |own| &own.id))), used);
            slot.store(hash, Relaxed);
        }
    }
}

impl Coverage for Recorder {
    fn record(&self, point: CoveragePoint<'_>) {
        let flag = |bit| _ = set_bits(&self.flags, bit);
        match point {
            CoveragePoint::Boot(timers) => {
                if let (true, DataType::Named(timers)) = (set_bits(&self.flags, BOOT), timers) {
                    let kinds = timers.variants.iter().filter(|_| timers.is_enum);
                    kinds.for_each(|kind| self.note_kind(kind.name.into(), TimerUse::Declared));
                }
            }
            CoveragePoint::StateChange => flag(STATE_CHANGE),
            CoveragePoint::Message => flag(MESSAGE),
            CoveragePoint::SelfMessage => flag(SELF_MESSAGE),
            CoveragePoint::NewBallot => flag(NEW_BALLOT),
            CoveragePoint::Output => flag(OUTPUT),
            CoveragePoint::Response => flag(RESPONSE),
            CoveragePoint::TimerSet(timer) => self.note_timer(timer, false),
            CoveragePoint::TimerFired(timer) => self.note_timer(timer, true),
            CoveragePoint::Property(index) => _ = set_bits(&self.properties.1, 1 << index),
            CoveragePoint::Code(words) => {
                self.code.iter().zip(words).for_each(|(known, bits)| _ = set_bits(known, *bits));
            }
        }
    }

    fn has_state_change(&self) -> bool {
        self.flags.load(Relaxed) & STATE_CHANGE != 0
    }
}

/// What some runs have exercised.
#[derive(Clone, Debug, Default)]
pub(crate) struct Covered {
    flags: u64,
    /// The numbered rules that were executed: bit k stands for rule k.
    rules: u64,
    properties: BTreeSet<&'static str>,
    code: Vec<u64>,
    timers: BTreeMap<String, TimerUse>,
}

impl<'a> FromIterator<&'a Self> for Covered {
    /// Returns what any of the runs has exercised.
    fn from_iter<I: IntoIterator<Item = &'a Self>>(parts: I) -> Self {
        let mut all = Self::default();
        for Self { flags, rules, properties, code, timers } in parts {
            all.rules |= rules;
            all.flags |= flags;
            all.properties.extend(properties);
            all.code.resize(all.code.len().max(code.len()), 0);
            all.code.iter_mut().zip(code).for_each(|(known, bits)| *known |= bits);
            for (kind, used) in timers {
                let known = all.timers.entry(kind.clone()).or_insert(*used);
                *known = (*used).max(*known);
            }
        }
        all
    }
}

impl Covered {
    pub(crate) fn has_message(&self) -> bool {
        self.flags & MESSAGE != 0
    }

    pub(crate) fn has_new_ballot(&self) -> bool {
        self.flags & NEW_BALLOT != 0
    }

    pub(crate) fn has_self_message(&self) -> bool {
        self.flags & SELF_MESSAGE != 0
    }

    pub(crate) fn has_strongly_fair_action(&self) -> bool {
        self.flags & STRONG_FAIRNESS != 0
    }

    /// Returns the number of kinds of timers that were set.
    pub(crate) fn timer_kinds(&self) -> usize {
        let timers = [TimerUse::Set { is_action: false }, TimerUse::Fired { is_action: false }];
        self.timers.values().filter(|used| timers.contains(used)).count()
    }

    pub(crate) fn has_timeout(&self) -> bool {
        self.timers.values().any(|used| *used == TimerUse::Fired { is_action: false })
    }

    /// Returns true if these runs have exercised a rule, some code or a timer that the `other` runs
    /// have not.
    pub(crate) fn exceeds(&self, other: &Self) -> bool {
        let known_code = other.code.iter().chain(std::iter::repeat(&0));
        let is_new = |(kind, used): (&String, &TimerUse)| {
            matches!(used, TimerUse::Fired { .. }) && other.timers.get(kind) != Some(used)
        };
        self.rules & !other.rules != 0
            || self.code.iter().zip(known_code).any(|(own, known)| own & !known != 0)
            || self.timers.iter().any(is_new)
    }

    fn has_point(&self, at: usize) -> bool {
        self.code.get(at / 64).is_some_and(|word| word >> (at % 64) & 1 == 1)
    }

    /// Returns the fields that a predicate reads, if no step has changed anything that it can see.
    /// The list is empty if it is not known which fields it reads.
    pub(crate) fn unchanged<'e>(
        &self,
        entry: &'e CatalogueEntry,
        property: &StateProperty,
    ) -> Option<Vec<&'e str>> {
        let reads = property.reads()?;
        let is_read = |name: &String| reads.fields.iter().flatten().any(|read| read == name);
        let fields = Vec::from_iter(entry.code_points.iter().enumerate().filter_map(
            |(at, point)| match point {
                CodePoint::Change(name) if is_read(name) => Some((at, &**name)),
                _ => None,
            },
        ));
        let sees_effects = reads.messages || reads.outputs;
        let has_changed = match &fields[..] {
            [] => self.flags & STATE_CHANGE != 0 && !(sees_effects && reads.fields.is_some()),
            fields => fields.iter().any(|(at, _)| self.has_point(*at)),
        };
        let has_effect = reads.messages && self.flags & (MESSAGE | SELF_MESSAGE) != 0
            || reads.outputs && self.flags & OUTPUT != 0;
        (!has_changed && !has_effect).then(|| fields.into_iter().map(|(_, name)| name).collect())
    }

    /// Returns why these runs could not have violated a requirement that was written for the
    /// protocol, if they could not.
    pub(crate) fn vacuity(&self, entry: &CatalogueEntry, name: &str) -> Option<String> {
        let Some(property) = entry.properties.iter().find(|own| own.name == name) else {
            return (self.flags & RESPONSE == 0)
                .then(|| "no run has a response that it could judge".into());
        };
        let is_exercised = self.properties.contains(name);
        match property.modality {
            Modality::Never => None,
            Modality::LeadsTo => {
                (!is_exercised).then(|| "its first condition is never true".into())
            }
            Modality::Final => {
                (!is_exercised).then(|| "no run comes to an end, so is_final is never asked".into())
            }
            Modality::Always | Modality::EventuallyAlways => {
                self.constant_fields(entry, property).or_else(|| self.false_premise(entry, name))
            }
        }
    }

    /// Says which fields never change, if a predicate holds for no other reason.
    fn constant_fields(&self, entry: &CatalogueEntry, property: &StateProperty) -> Option<String> {
        let fields = self.unchanged(entry, property)?;

        // A flag that a handler sets only if something goes wrong is right to stay as it is. The
        // same holds for an output.
        let has = |is_meant: &dyn Fn(&CodePoint) -> bool| {
            let mut points = entry.code_points.iter().enumerate();
            points.any(|(at, point)| is_meant(point) && self.has_point(at))
        };
        let reads_outputs = property.reads().is_some_and(|reads| reads.outputs);
        let is_read = |field: &str| fields.contains(&field) || field == "output" && reads_outputs;
        let is_guarded = self.flags & (STATE_CHANGE | MESSAGE) != 0
            && has(&|point| matches!(point, CodePoint::Mention(field) if is_read(field)))
            && has(&|point| matches!(point, CodePoint::Sensitive(name) if name == property.name));

        let what = if fields.is_empty() { "what it reads".into() } else { fields.join(" or ") };
        (!is_guarded).then(|| format!("no step changes {what}"))
    }

    /// Describes the first implication of a predicate whose premise is true in none of these runs.
    ///
    /// One such implication is enough, because a predicate with two assertions must not get a
    /// better verdict than two predicates with one each.
    fn false_premise(&self, entry: &CatalogueEntry, name: &str) -> Option<String> {
        for (at, point) in entry.code_points.iter().enumerate() {
            if let CodePoint::Premise { property, text } = point
                && property == name
                && !self.has_point(at)
            {
                return Some(text.clone());
            }
        }
        None
    }

    /// Returns the functions, lines, actions and timers that have not run, each as a phrase.
    pub(crate) fn never_ran(&self, entry: &CatalogueEntry) -> Vec<String> {
        let has_code = self.code.iter().any(|word| *word != 0);
        // The timers of simulated rounds are not the protocol's, and the code names its actions.
        let has_kinds = !entry.descriptor.in_rounds && self.timers.len() <= TIMER_KINDS_MAX;
        let listed = |noun: &str, is_meant: fn(TimerUse) -> bool| {
            let all = self.timers.iter().filter(|(_, used)| has_kinds && is_meant(**used));
            let kinds = Vec::from_iter(all.map(|(kind, _)| kind.as_str()));
            let plural = if kinds.len() == 1 { "" } else { "s" };
            (!kinds.is_empty())
                .then(|| format!("the {noun}{plural} {}", kinds.join(", ")).trim_end().to_owned())
        };
        let timers = listed("timer", |used| used <= TimerUse::Set { is_action: false });
        let actions = listed("action", |used| used == TimerUse::Set { is_action: true })
            .filter(|_| !has_code);
        let code = if has_code { self.unrun_code(&entry.code_points) } else { Vec::new() };
        code.into_iter().chain(actions).chain(timers).collect()
    }

    fn unrun_code(&self, points: &[CodePoint]) -> Vec<String> {
        let (mut functions, mut lines) = (Vec::new(), BTreeMap::<&str, BTreeSet<u32>>::new());
        for (_, point) in points.iter().enumerate().filter(|(at, _)| !self.has_point(*at)) {
            match point {
                CodePoint::Function(text) => functions.push(text.clone()),
                CodePoint::Statement { function, file, line }
                    if function.is_none_or(|at| self.has_point(at)) =>
                {
                    lines.entry(file).or_default().insert(*line);
                }
                _ => {}
            }
        }
        let of_file = |(file, lines): (&str, BTreeSet<u32>)| {
            let lines = Vec::from_iter(lines);
            let ranges = lines.chunk_by(|one, next| one + 1 == *next).map(|range| match range {
                [first, .., last] => format!("{first}-{last}"),
                _ => range[0].to_string(),
            });
            let noun = if lines.len() == 1 { "line" } else { "lines" };
            format!("{noun} {} of {file}", each(ranges, ", ", |range| range))
        };
        functions.into_iter().chain(lines.into_iter().map(of_file)).collect()
    }
}
