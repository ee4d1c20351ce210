//! The numbered rules of a protocol, and the annotations in which a step records the rules that
//! fired.

use alloc::string::String;
use alloc::vec::Vec;
use core::cell::{Cell, RefCell};

use crate::{Ballot, Figure, Footprint, Mutation, Process};

/// One rule of a protocol, as the paper numbers it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rule {
    /// The protocol rule's number in the paper, or our own label where the paper has none.
    pub id: &'static str,
    /// The statement of the rule, in one sentence.
    pub text: &'static str,
}

/// The index of a rule in the protocol's rule list; created by [`rules!`](crate::rules).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RuleId(pub u8);

/// Declares the rules of a protocol: one `RuleId` constant for each, and the list `RULES`.
///
/// ```
/// quorate_kernel::rules! {
///     FLOOD = "1": "send every value that has not been sent yet to all";
///     DECIDE = "2": "after the last round, decide the smallest value seen";
/// }
/// assert_eq!(RULES[1].id, "2");
/// ```
#[macro_export]
macro_rules! rules {
    ($($name:ident = $id:literal : $text:literal;)*) => {
        #[allow(non_camel_case_types, clippy::upper_case_acronyms)]
        enum RuleIndex { $($name),* }
        $(
            #[doc = $text]
            const $name: $crate::RuleId = $crate::RuleId(RuleIndex::$name as u8);
        )*
        /// The rules of this protocol, in the paper's order.
        pub const RULES: &[$crate::Rule] = &[$($crate::Rule { id: $id, text: $text }),*];
    };
}

/// A process's report that another process is Byzantine, with the evidence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Accusation {
    /// The process that is accused of being Byzantine.
    pub liar: Process,
    /// A human-readable description of the evidence that the accused process is Byzantine.
    pub evidence: String,
}

/// The side channel between a step and its engine: the active mutation, the rules that fired,
/// accusations and violated assumptions. Engines drain it after each step.
#[derive(Debug, Default)]
pub struct Annotations {
    mutation: Mutation,
    cited: Cell<u64>,
    recording: Cell<bool>,
    unmonitored: bool,
    is_hypothetical: Cell<bool>,
    /// The ballot that handlers get from their context in a proof for any number of ballots.
    current_ballot: Option<Ballot>,
    footprint: Cell<Footprint>,
    /// Whether the engine reads footprints. Finding the variables of one takes time.
    needs_footprints: bool,
    /// The number of ballots that handlers have asked for, in all steps.
    drawn_ballots: Cell<u64>,
    accusations: RefCell<Vec<Accusation>>,
    /// The intermediate results that a step recorded for the trace, such as a vote count, as (name,
    /// text) pairs.
    computed: RefCell<Vec<(&'static str, String)>>,
    figures: RefCell<Vec<(&'static str, Figure)>>,
    broken: RefCell<Vec<String>>,
    /// The number of reported violations of model assumptions, counted even when their texts are
    /// not recorded.
    broken_count: Cell<u32>,
}

/// The protocol rule that a mutant omits, with the rules fired and the number of accusations before
/// the step, so that both can be rolled back.
pub(crate) struct OmittedRule {
    rule: u64,
    cited: u64,
    accusations: usize,
    figures: usize,
}

impl Annotations {
    /// Creates the empty record of the rules, accusations and violated assumptions that steps
    /// report. Texts are kept only if `recording` is true, since they allocate.
    pub fn new(recording: bool) -> Self {
        Self { recording: Cell::new(recording), ..Self::default() }
    }

    /// Sets the deliberate bug (mutation) that is active in the run.
    pub fn with_mutation(self, mutation: Mutation) -> Self {
        Self { mutation, ..self }
    }

    /// Declares that no requirements are checked, so the protocol may skip outputs that only
    /// monitors need.
    pub fn unmonitored(self) -> Self {
        Self { unmonitored: true, ..self }
    }

    /// Returns the number of ballots that handlers have asked for so far.
    pub fn drawn_ballots(&self) -> u64 {
        self.drawn_ballots.get()
    }

    pub(crate) fn count_drawn_ballot(&self) {
        self.drawn_ballots.set(self.drawn_ballots.get() + 1);
    }

    /// Makes every step one of the ballot with this [key](crate::engine::ballot_key). A handler
    /// that asks for a new ballot gets that one if it can.
    pub fn in_ballot(self, key: u64) -> Self {
        Self { current_ballot: Some(Ballot::from_key(key)), ..self.with_footprints() }
    }

    /// Asks the steps to report which variables they touch.
    pub fn with_footprints(self) -> Self {
        Self { needs_footprints: true, ..self }
    }

    pub(crate) fn needs_footprints(&self) -> bool {
        self.needs_footprints
    }

    pub(crate) fn current_ballot(&self) -> Option<Ballot> {
        self.current_ballot
    }

    pub(crate) fn footprint(&self) -> Footprint {
        self.footprint.get()
    }

    /// Adds to the footprint of the step.
    #[inline]
    pub(crate) fn extend(&self, more: Footprint) {
        self.footprint.set(self.footprint.get().union(more));
    }

    /// Takes the footprint of the steps since the last call.
    pub fn take_footprint(&self) -> Footprint {
        self.footprint.take()
    }

    #[inline]
    pub(crate) fn is_monitored(&self) -> bool {
        !self.unmonitored
    }

    /// Says whether the next steps are only tried, and may belong to no run. Such steps do not
    /// count for the [`Coverage`](crate::Coverage).
    pub fn set_hypothetical(&self, is_hypothetical: bool) {
        self.is_hypothetical.set(is_hypothetical);
    }

    #[inline]
    pub(crate) fn is_hypothetical(&self) -> bool {
        self.is_hypothetical.get()
    }

    /// Returns true if `mutation` is the active mutation.
    #[inline]
    pub(crate) fn has_mutation(&self, mutation: Mutation) -> bool {
        self.mutation != Mutation::None && self.mutation == mutation
    }

    /// Returns true if the active mutation omits a rule.
    #[inline]
    pub(crate) fn omits_rule(&self) -> bool {
        matches!(self.mutation, Mutation::OmitRule(_))
    }

    /// If the active mutant omits a protocol rule, prepares to detect whether the next step fires
    /// that rule, and returns the rollback point.
    #[inline]
    pub(crate) fn omitted_rule(&self) -> Option<OmittedRule> {
        let Mutation::OmitRule(index) = self.mutation else { return None };
        let rule = 1u64.checked_shl(index.into()).unwrap_or(0);
        let (cited, accusations) = (self.cited.get(), self.accusations.borrow().len());
        self.cited.set(cited & !rule);
        Some(OmittedRule { rule, cited, accusations, figures: self.figures.borrow().len() })
    }

    /// Returns true if the step fired the protocol rule that the mutant omits, and then rolls back
    /// the rules and accusations that the step recorded.
    pub(crate) fn followed(&self, omitted_rule: &OmittedRule) -> bool {
        let followed = self.cited.get() & omitted_rule.rule != 0;
        if followed {
            self.cited.set(omitted_rule.cited);
            self.accusations.borrow_mut().truncate(omitted_rule.accusations);
            self.figures.borrow_mut().truncate(omitted_rule.figures);
        }
        followed
    }

    /// Returns the rules that `work` fires, or none if the mutant omits one. They are recorded only
    /// if it `counts`.
    pub(crate) fn cited_by(&self, counts: bool, work: impl FnOnce()) -> u64 {
        let before = self.cited.take();
        work();
        let cited = self.cited.get();
        self.cited.set(if counts { before | cited } else { before });
        match self.mutation {
            Mutation::OmitRule(index) if cited >> index & 1 == 1 => 0,
            _ => cited,
        }
    }

    /// Records that the rule at `index` fired. An index of 64 or more is ignored.
    pub(crate) fn cite(&self, index: u32) {
        self.cited.set(self.cited.get() | 1u64.checked_shl(index).unwrap_or(0));
    }

    /// Records that process `liar` is accused of being Byzantine, with the evidence, if a trace is
    /// being recorded.
    pub(crate) fn accuse(&self, liar: Process, evidence: impl FnOnce() -> String) {
        if self.recording.get() {
            self.accusations.borrow_mut().push(Accusation { liar, evidence: evidence() });
        }
    }

    /// Records an intermediate result of a step, if recording is on.
    pub(crate) fn computed(&self, name: &'static str, text: impl FnOnce() -> String) {
        if self.recording.get() {
            self.computed.borrow_mut().push((name, text()));
        }
    }

    #[inline]
    pub(crate) fn draw(&self, name: &'static str, figure: impl FnOnce() -> Figure) {
        if self.recording.get() {
            self.figures.borrow_mut().push((name, figure()));
        }
    }

    /// Takes the figures that were drawn since the last call, with their names.
    pub fn take_figures(&self) -> Vec<(&'static str, Figure)> {
        self.figures.take()
    }

    /// Records that an assumption of the system model was violated.
    pub(crate) fn broken(&self, describe: impl FnOnce() -> String) {
        self.broken_count.set(self.broken_count.get().saturating_add(1));
        if self.recording.get() {
            self.broken.borrow_mut().push(describe());
        }
    }

    /// Takes the descriptions of the model assumptions violated since the last call. There are none
    /// unless texts are being recorded.
    pub fn take_broken_assumptions(&self) -> Vec<String> {
        self.broken.take()
    }

    /// Takes the number of violations of model assumptions reported since the last call.
    pub fn take_broken_count(&self) -> u32 {
        self.broken_count.replace(0)
    }

    /// Takes the set of protocol rules that fired since the last call: bit k stands for rule k.
    pub fn take_cited(&self) -> u64 {
        self.cited.replace(0)
    }

    /// Takes the reports, made since the last call, that some process was detected as Byzantine.
    pub fn take_accusations(&self) -> Vec<Accusation> {
        self.accusations.take()
    }

    /// Takes the intermediate results, such as vote counts, that steps recorded for the trace since
    /// the last call, as (name, text) pairs.
    pub fn take_computed(&self) -> Vec<(&'static str, String)> {
        self.computed.take()
    }
}
