//! Decides in which dimensions a counterexample may differ from the question.
//!
//! `quorate check raft` asks whether Raft is correct, and names no group. A proof is then about the
//! usual group, which the verdict names. But a bug may show only with five processes, three values
//! or another setting, so the check also tries such *variations*, as far as the protocol claims to
//! be correct in them. A variation never changes what the question names.
//!
//! Terms:
//! - The *descriptor* is what a protocol declares about itself, such as the faults, timing and
//!   links that it is made for.
//! - A *derived* question is one that Quorate makes from the user's, for example with other bounds.
//! - A *scenario* is a question that is saved as a TOML file. A question that was read from one has
//!   an `origin`.
//! - A *library* is third-party code behind an adapter. Its states are *opaque*: the engines know
//!   them only by name.
//! - A *dimension* is one respect in which two sets of runs can differ, such as n or the timing.
//! - `has_variations` is the stored result of `leaves_room_for_variations`.

use quorate_kernel::{Links, Process};

use crate::experiment::Experiment;
use crate::question::{Method, Question, Size, Values};
use crate::scope::{Dimension, Limit};
use crate::task::Task;

/// The keys that do not point at one particular system, so that variations make sense beside them.
const GENERAL_KEYS: [&str; 7] =
    ["set", "mutant", "require", "seed", "max-flips", "no-duplicates", "requests-first"];

impl Experiment {
    /// Returns true for a check that does not point at one particular group, model or script.
    ///
    /// If the user names a default, such as the protocol's own timing, only that dimension is
    /// fixed. If the plan names it in a question that it has derived, it means that one system.
    pub(super) fn leaves_room_for_variations(&self, is_derived: bool) -> bool {
        // A scenario describes one experiment, and a library declares no claims. A bound on losses
        // fixes the kind of links.
        if !self.task.is_check()
            || self.question.origin.is_some()
            || self.capabilities.has_opaque_states()
            || self.clocks().is_some()
            || self.scope.limits.named(Limit::Losses).is_some()
        {
            return false;
        }

        // The processes of roles come after the group, so another n would give them other numbers.
        if self.conditions.iter().any(|condition| condition.names_process_from(self.group.n)) {
            return false;
        }

        let mut harmless = GENERAL_KEYS.to_vec();
        if !is_derived {
            harmless.extend(self.keys_with_default_values());
        }
        // A single run has no bounds and no options of a search, so this leaves those out.
        self.question.clone().method(Method::Run).key_other_than(&harmless).is_none()
    }

    /// Returns true for a check that is also about the other values of the parameters.
    pub(super) fn leaves_settings_open(&self) -> bool {
        let is_general = self.task.is_check()
            && !self.task.needs_state_graph()
            && self.question.origin.is_none()
            && !self.capabilities.has_opaque_states();
        is_general && (self.has_variations || self.capabilities.lists_settings_to_check)
    }

    /// Returns the question about the protocol's usual group.
    pub(crate) fn with_usual_group(&self) -> Option<Self> {
        self.try_with(Question { group: Size::default(), ..self.question.clone() })
    }

    pub(crate) fn is_larger_than_usual(&self) -> bool {
        self.with_usual_group().is_some_and(|usual| self.group.n > usual.group.n)
    }

    /// Returns false for a protocol of the catalogue as it stands, whose claims the tests confirm.
    pub(crate) fn is_untried(&self) -> bool {
        let mut settings = self.question.subject.set.iter();
        !self.is_listed_in_catalogue() || !settings.all(|(key, value)| self.is_default(key, value))
    }

    /// Returns true for a protocol of the catalogue without a mutant, if each of its settings is a
    /// default or lies within its ranges.
    pub(crate) fn is_listed_in_catalogue(&self) -> bool {
        let is_listed = |(key, value): (&String, &String)| {
            let mut ranges = self.descriptor.ranges.iter();
            self.is_default(key, value)
                || ranges.any(|(listed, values)| listed == key && values.contains(&value.as_str()))
        };
        self.capabilities.trusts_declarations()
            && self.mutant.is_none()
            && self.question.subject.set.iter().all(is_listed)
    }

    fn is_default(&self, key: &str, value: &str) -> bool {
        let mut parameters = self.descriptor.parameters.iter();
        parameters.any(|parameter| parameter.key == key && parameter.values[0] == value)
    }

    /// Returns the keys of the subject and the model that the question sets to their defaults.
    pub(crate) fn keys_with_default_values(&self) -> Vec<&'static str> {
        let descriptor = &self.descriptor;
        let subject = &self.question.subject;
        let model = &self.question.model;
        // Lossy links that are named duplicate, even if those of the protocol do not.
        let has_usual_links = model.links == Some(descriptor.links)
            && !descriptor.in_rounds
            && (descriptor.links != Links::Lossy || descriptor.duplicates);

        let candidates = [
            ("values", subject.values == Some(Values::Count(2))),
            ("commander", subject.commander == Some(Process::default())),
            ("faults", model.faults == Some(self.usual_faults())),
            ("timing", model.timing == Some(descriptor.timing)),
            ("links", has_usual_links),
            ("fifo", descriptor.fifo),
            ("reorder", !descriptor.fifo && !descriptor.in_rounds),
            ("queue-self-messages", descriptor.queues_self_messages),
            ("optional-requests", descriptor.optional_requests),
            ("crash-stop", !descriptor.has_restarts()),
            ("protect", model.protect.is_some_and(|code| code.is_none())),
        ];
        candidates.into_iter().filter(|(_, is_default)| *is_default).map(|(key, _)| key).collect()
    }

    /// Returns true if a counterexample answers the question although it differs from the scope in
    /// this dimension.
    pub(crate) fn may_vary(&self, dimension: &Dimension) -> bool {
        let question = &self.question;
        // A proof for all sizes is about every group that the question does not rule out.
        let is_any_size = self.has_variations || self.task == Task::AllSizes;
        // A protocol may declare that its first search needs worse links than it assumes, because
        // surviving them is its purpose.
        let has_other_links = self.given_links().is_none()
            && (self.has_variations || self.descriptor.search.links.is_some());

        match dimension {
            Dimension::N => is_any_size && question.group.n.is_none(),
            Dimension::F => is_any_size && question.group.f.is_none(),
            Dimension::Values => self.has_variations && question.subject.values.is_none(),
            Dimension::Timing => self.has_variations && question.model.timing.is_none(),
            Dimension::Faults => self.has_variations && question.model.faults.is_none(),
            Dimension::Links => has_other_links,
            Dimension::Duplicates => has_other_links && !question.model.no_duplicates,
            // These follow from the kind of faults.
            Dimension::Recovery | Dimension::Roles => self.has_variations,
            // Some requirements say nothing unless a parameter is set, so the plan may set it.
            Dimension::Setting(key) => !question.subject.set.contains_key(key),
            _ => false,
        }
    }
}
