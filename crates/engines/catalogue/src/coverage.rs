//! What the runs of a job have exercised, and what follows from that for a verdict (decision 0063).
//!
//! A *job* is one search or one batch of runs. Its engine reports events to a [`Recorder`], whose
//! snapshot is a [`Covered`]. A *code point* is a numbered fact about the protocol's source, such
//! as "this statement has run" or "this field has changed". An *action* is a step that a process
//! may take spontaneously. The engines treat an action as a timer.
//!
//! A requirement is *vacuous* if the runs could not have violated it, for example because no step
//! changes what it reads. That such a requirement holds says nothing about the protocol.
//!
//! Terms:
//! - A *rule* is a numbered step of the protocol's description.
//! - A *property* is a requirement that is a predicate on states. Its *modality* says when it must
//!   hold: `Always`, from some time on (`EventuallyAlways`), after a trigger (`LeadsTo`), or when
//!   nothing can happen any more (`Final`). `Never` asks whether something can happen.
//! - A `LeadsTo` property is *exercised* if its trigger was true, and a `Final` one if a run has
//!   ended.
//! - A *response* is an output that the requirements can judge, such as the result of an operation.
//! - Of the code points, `Change` says that a step has changed a field, and `Mention` that a
//!   handler has run which may set it. `Sensitive` says that one change at one process would have
//!   made a predicate false, and `Premise` that the premise of one of its implications was true.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, PoisonError};

use quorate_kernel::any::{AnyData, AnyProtocol, Modality, StateProperty};
use quorate_kernel::{Coverage, CoveragePoint, DataType, Fairness, Protocol, Style, Term, Value};
use rustc_hash::FxBuildHasher;

use crate::{CatalogueEntry, CodePoint};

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

/// What is known of one kind of timer or action. A later variant says more than an earlier variant,
/// so two records are merged by taking their maximum.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum TimerUse {
    /// The kind is only a variant of the type of timers.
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
pub struct Recorder {
    /// The points without data that were reached, such as `BOOT`.
    flags: AtomicU64,
    /// The names of the properties that are judged.
    property_names: Vec<&'static str>,
    /// The properties that were exercised: bit k stands for `property_names[k]`.
    exercised_properties: AtomicU64,
    /// The code points that were reached: bit k of word w stands for point 64w + k.
    code: Vec<AtomicU64>,
    /// The hashes of timers that are in `timers` already. An empty slot is 0.
    recent: Vec<AtomicU64>,
    /// What is known of each kind of timer, by its name.
    timers: Mutex<BTreeMap<String, TimerUse>>,
}

/// Sets `bits` in a word, and returns true if any of them was not set before. The word is written
/// only then, so that threads can share its cache line.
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
        data => data.text(Style::Short, &|value: Value| value.0.to_string()),
    }
}

impl Recorder {
    /// Creates an empty recorder for the code of `entry`, and the `properties` that are judged.
    pub fn new(entry: &CatalogueEntry, properties: &[StateProperty]) -> Self {
        let zeros = |count: usize| (0..count).map(|_| AtomicU64::new(0)).collect();
        Self {
            flags: AtomicU64::new(0),
            property_names: properties.iter().map(|property| property.name).collect(),
            exercised_properties: AtomicU64::new(0),
            code: zeros(entry.code_points.len().div_ceil(64)),
            recent: zeros(RECENT_TIMERS),
            timers: Mutex::default(),
        }
    }

    /// Returns what is recorded so far, with the `rules` that the engine has seen executed.
    pub fn covered(&self, rules: u64) -> Covered {
        let bits = self.exercised_properties.load(Relaxed);
        let exercised = self.property_names.iter().zip(0..).filter(|(_, at)| bits >> at & 1 == 1);
        Covered {
            flags: self.flags.load(Relaxed),
            rules,
            properties: exercised.map(|(name, _)| *name).collect(),
            code: self.code.iter().map(|word| word.load(Relaxed)).collect(),
            timers: self.timers.lock().unwrap_or_else(PoisonError::into_inner).clone(),
        }
    }

    /// Forgets what is recorded, before a search is repeated with a finer abstraction.
    pub fn clear(&self) {
        self.flags.store(0, Relaxed);
        self.exercised_properties.store(0, Relaxed);
        for word in self.code.iter().chain(&self.recent) {
            word.store(0, Relaxed);
        }
        self.timers.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// Records the use of a kind of timer. The map stops at one kind more than `TIMER_KINDS_MAX`,
    /// which shows its readers that it is incomplete.
    fn note_kind(&self, kind: String, used: TimerUse) {
        let mut timers = self.timers.lock().unwrap_or_else(PoisonError::into_inner);
        if timers.len() <= TIMER_KINDS_MAX {
            let known = timers.entry(kind).or_insert(used);
            *known = used.max(*known);
        }
    }

    /// Records that a timer or an action was set, or has fired.
    fn note_timer(&self, timer: &dyn Any, has_fired: bool) {
        let timer: &AnyData = timer.downcast_ref().expect("the engines run type-erased protocols");

        // The lowest bit is set so that no hash looks like an empty slot. If another timer has
        // taken the slot since, this timer is only recorded once more.
        let hash = FxBuildHasher.hash_one((timer, has_fired)) | 1;
        let slot = &self.recent[(hash >> 32) as usize % RECENT_TIMERS];
        if slot.load(Relaxed) == hash {
            return;
        }

        let action = AnyProtocol::as_action(timer);
        if action.is_some_and(|action| action.fairness == Fairness::Strong) {
            set_bits(&self.flags, STRONG_FAIRNESS);
        }

        let is_action = action.is_some();
        let used =
            if has_fired { TimerUse::Fired { is_action } } else { TimerUse::Set { is_action } };
        let id = action.map_or(timer, |action| &action.id);
        self.note_kind(timer_kind(&Term::exact(id)), used);
        slot.store(hash, Relaxed);
    }
}

impl Coverage for Recorder {
    fn record(&self, point: CoveragePoint<'_>) {
        let flag = |bit| _ = set_bits(&self.flags, bit);
        match point {
            CoveragePoint::Boot(timers) => {
                // The declared kinds are recorded so that a timer that is never set can be named.
                let is_first_boot = set_bits(&self.flags, BOOT);
                if is_first_boot
                    && let DataType::Named(timers) = timers
                    && timers.is_enum
                {
                    for kind in timers.variants.iter() {
                        self.note_kind(kind.name.into(), TimerUse::Declared);
                    }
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
            CoveragePoint::Property(index) => {
                set_bits(&self.exercised_properties, 1 << index);
            }
            CoveragePoint::Code(words) => {
                for (known, bits) in self.code.iter().zip(words) {
                    set_bits(known, *bits);
                }
            }
        }
    }

    fn has_state_change(&self) -> bool {
        self.flags.load(Relaxed) & STATE_CHANGE != 0
    }
}

/// What some runs have exercised.
#[derive(Clone, Debug, Default)]
pub struct Covered {
    flags: u64,
    /// The numbered rules that were executed: bit k stands for rule k.
    rules: u64,
    /// The names of the properties that were exercised.
    properties: BTreeSet<&'static str>,
    /// The code points that were reached: bit k of word w stands for point 64w + k.
    code: Vec<u64>,
    timers: BTreeMap<String, TimerUse>,
}

impl<'a> FromIterator<&'a Self> for Covered {
    /// Returns what any of the runs has exercised.
    fn from_iter<I: IntoIterator<Item = &'a Self>>(parts: I) -> Self {
        let mut union = Self::default();
        for Self { flags, rules, properties, code, timers } in parts {
            union.rules |= rules;
            union.flags |= flags;
            union.properties.extend(properties);

            union.code.resize(union.code.len().max(code.len()), 0);
            for (known, bits) in union.code.iter_mut().zip(code) {
                *known |= bits;
            }

            for (kind, used) in timers {
                let known = union.timers.entry(kind.clone()).or_insert(*used);
                *known = (*used).max(*known);
            }
        }
        union
    }
}

impl Covered {
    /// Returns true if some process has sent a message to another.
    pub fn has_message(&self) -> bool {
        self.flags & MESSAGE != 0
    }

    /// Returns true if some handler has asked for a new ballot.
    pub fn has_new_ballot(&self) -> bool {
        self.flags & NEW_BALLOT != 0
    }

    /// Returns true if some process has sent a message to itself.
    pub fn has_self_message(&self) -> bool {
        self.flags & SELF_MESSAGE != 0
    }

    /// Returns true if some strongly fair action has been enabled.
    pub fn has_strongly_fair_action(&self) -> bool {
        self.flags & STRONG_FAIRNESS != 0
    }

    /// Returns the number of kinds of timers that were set.
    pub fn timer_kinds(&self) -> usize {
        let timers = [TimerUse::Set { is_action: false }, TimerUse::Fired { is_action: false }];
        self.timers.values().filter(|used| timers.contains(used)).count()
    }

    /// Returns true if some timer has fired. An action does not count.
    pub fn has_timeout(&self) -> bool {
        self.timers.values().any(|used| *used == TimerUse::Fired { is_action: false })
    }

    /// Returns true if these runs have exercised a rule, some code or a timer that the runs of the
    /// `baseline` have not.
    pub fn exceeds(&self, baseline: &Self) -> bool {
        let has_new_rule = self.rules & !baseline.rules != 0;

        let known_code = baseline.code.iter().chain(std::iter::repeat(&0));
        let has_new_code = self.code.iter().zip(known_code).any(|(bits, known)| bits & !known != 0);

        let has_new_timer = self.timers.iter().any(|(kind, used)| {
            matches!(used, TimerUse::Fired { .. }) && baseline.timers.get(kind) != Some(used)
        });
        has_new_rule || has_new_code || has_new_timer
    }

    /// Returns true if some run has reached the code point with this number.
    fn has_point(&self, at: usize) -> bool {
        self.code.get(at / 64).is_some_and(|word| word >> (at % 64) & 1 == 1)
    }

    /// Returns the fields that a predicate reads, if no step has changed anything that it can see.
    /// The list is empty if it is not known which fields it reads.
    pub fn unchanged<'e>(
        &self,
        entry: &'e CatalogueEntry,
        property: &StateProperty,
    ) -> Option<Vec<&'e str>> {
        let reads = property.reads()?;
        let is_read = |name: &String| reads.fields.iter().flatten().any(|read| read == name);

        let mut fields = Vec::new();
        for (at, point) in entry.code_points.iter().enumerate() {
            if let CodePoint::Change(name) = point
                && is_read(name)
            {
                if self.has_point(at) {
                    return None;
                }
                fields.push(name.as_str());
            }
        }

        // Without a code point for any of its fields, every change of state may concern the
        // predicate, unless it is known to be about messages or outputs.
        let is_about_effects = (reads.messages || reads.outputs) && reads.fields.is_some();
        if fields.is_empty() && !is_about_effects && self.flags & STATE_CHANGE != 0 {
            return None;
        }

        let sees_message = reads.messages && self.flags & (MESSAGE | SELF_MESSAGE) != 0;
        let sees_output = reads.outputs && self.flags & OUTPUT != 0;
        if sees_message || sees_output {
            return None;
        }
        Some(fields)
    }

    /// Returns why these runs could not have violated a requirement that was written for the
    /// protocol, if they could not.
    pub fn vacuity(&self, entry: &CatalogueEntry, name: &str) -> Option<String> {
        let Some(property) = entry.properties.iter().find(|property| property.name == name) else {
            // A requirement that is no predicate on states judges inputs and outputs.
            if self.flags & RESPONSE != 0 {
                return None;
            }
            return Some("no run has a response that it could judge".into());
        };

        let is_exercised = self.properties.contains(name);
        match property.modality {
            // That nothing reaches the state is the very answer that was asked for.
            Modality::Never => None,
            Modality::LeadsTo | Modality::Final if is_exercised => None,
            Modality::LeadsTo => Some("its first condition is never true".into()),
            Modality::Final => Some("no run comes to an end, so is_final is never asked".into()),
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
        let has_reached = |is_meant: &dyn Fn(&CodePoint) -> bool| {
            let mut points = entry.code_points.iter().enumerate();
            points.any(|(at, point)| is_meant(point) && self.has_point(at))
        };
        let reads_outputs = property.reads().is_some_and(|reads| reads.outputs);
        let is_read = |field: &str| fields.contains(&field) || field == "output" && reads_outputs;
        let may_be_set = has_reached(&|point| match point {
            CodePoint::Mention(field) => is_read(field),
            _ => false,
        });
        let is_sensitive = has_reached(&|point| match point {
            CodePoint::Sensitive(name) => name == property.name,
            _ => false,
        });
        // So the predicate was tested if the protocol has done something, a handler that may set
        // the field has run, and a change would have been noticed.
        let is_guarded = self.flags & (STATE_CHANGE | MESSAGE) != 0 && may_be_set && is_sensitive;
        if is_guarded {
            return None;
        }

        let what = if fields.is_empty() { "what it reads".into() } else { fields.join(" or ") };
        Some(format!("no step changes {what}"))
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
    pub fn never_ran(&self, entry: &CatalogueEntry) -> Vec<String> {
        let has_code = self.code.iter().any(|word| *word != 0);
        let mut phrases = if has_code { self.unrun_code(&entry.code_points) } else { Vec::new() };

        // The timers of simulated rounds are not the protocol's. With too many kinds of timers, the
        // record is incomplete.
        if entry.descriptor.in_rounds || self.timers.len() > TIMER_KINDS_MAX {
            return phrases;
        }

        // If there are code points, they have named the actions already.
        if !has_code {
            let is_idle_action = |used| used == TimerUse::Set { is_action: true };
            phrases.extend(self.list_kinds("action", is_idle_action));
        }
        let is_idle_timer = |used| used <= TimerUse::Set { is_action: false };
        phrases.extend(self.list_kinds("timer", is_idle_timer));
        phrases
    }

    /// Names the kinds of timers whose use `is_meant`, as in `the timers Retry, Lease`.
    fn list_kinds(&self, noun: &str, is_meant: fn(TimerUse) -> bool) -> Option<String> {
        let meant = self.timers.iter().filter(|(_, used)| is_meant(**used));
        let kinds = Vec::from_iter(meant.map(|(kind, _)| kind.as_str()));
        if kinds.is_empty() {
            return None;
        }

        // The only timer of a protocol may have an empty name.
        let plural = if kinds.len() == 1 { "" } else { "s" };
        Some(format!("the {noun}{plural} {}", kinds.join(", ")).trim_end().to_owned())
    }

    /// Returns a phrase for each function that has not run, and then a phrase for each file with
    /// further lines that have not run.
    fn unrun_code(&self, points: &[CodePoint]) -> Vec<String> {
        let mut phrases = Vec::new();
        let mut lines_by_file = BTreeMap::<&str, BTreeSet<u32>>::new();

        for (at, point) in points.iter().enumerate() {
            if self.has_point(at) {
                continue;
            }
            match point {
                CodePoint::Function(text) => phrases.push(text.clone()),
                // A function that has not run stands for all its statements.
                CodePoint::Statement { function, file, line }
                    if function.is_none_or(|function| self.has_point(function)) =>
                {
                    lines_by_file.entry(file).or_default().insert(*line);
                }
                _ => {}
            }
        }

        for (file, lines) in lines_by_file {
            let lines = Vec::from_iter(lines);
            let ranges = lines.chunk_by(|line, next| line + 1 == *next);
            let ranges = ranges.map(|range| match range {
                [first, .., last] => format!("{first}-{last}"),
                _ => range[0].to_string(),
            });
            let ranges = Vec::from_iter(ranges).join(", ");
            let noun = if lines.len() == 1 { "line" } else { "lines" };
            phrases.push(format!("{noun} {ranges} of {file}"));
        }
        phrases
    }
}
