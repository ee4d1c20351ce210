//! The first line of a verdict, which has at most 100 characters.
//!
//! After the word of the outcome, it has three parts. In `proved within bounds: agreement (paxos,
//! n = 3, f = 1)`, the *qualifier* is ` within bounds`, the *claim* is `: agreement`, and the
//! *subject* is the text in parentheses. Each part has several forms, from the most detailed to the
//! shortest, and the line takes the most detailed ones that fit. The lines that follow say the
//! rest.
//!
//! Terms:
//! - Of the outcomes, `Proved` is about every run of a scope, `NoViolation` only about the runs
//!   that were tried, and `Holds` about a single run. `NotTested` means that no run could have
//!   violated the requirement.
//! - A verdict is *clean* if its outcome is "proved", "no violation" or, for a single run, "holds".
//! - The *extent* says how far a proof goes. It is *within bounds* if Quorate has chosen a bound
//!   that the question does not give. It holds *only if* an assumption does, if a counterexample is
//!   known without that assumption.
//! - `Report::proof` is set if a search has proved something only within such bounds, and
//!   `Report::shown` if the verdict shows a violation.
//! - A requirement is *promised* if the protocol claims it in the model of the question, and
//!   *claimed* if it does so in any model.
//! - A *ballot* is a numbered attempt to decide, such as a term of Raft. A proof *for all ballots*
//!   covers any number of them.
//! - A proof *for all sizes* covers every n and f. One *of quorums* covers only the sizes of the
//!   protocol's quorums, and not its steps.
//! - A *library* is third-party code behind an adapter. Its states are *opaque*: the engines know
//!   them only by name.

use quorate_kernel::any::is_no_panic;
use quorate_trace::Outcome;

use crate::engine::TERMINATION;
use crate::note::except_for;
use crate::phrase::{abridged, count, each};
use crate::question::Size;
use crate::task::Task;
use crate::verdict::{AllSizes, Assumed, Note, Report, Status};

/// The most characters of the first line.
const WIDTH: usize = 100;

/// A first line without the word of its outcome.
pub(super) struct Headline {
    text: String,
    /// Whether the line had room for the most detailed form of the claim.
    pub(super) has_whole_claim: bool,
}

/// Returns a text with at most `room` characters. Dots stand for what is left out of its middle.
fn shortened(text: &str, room: usize) -> String {
    let characters = Vec::from_iter(text.chars());
    if characters.len() <= room {
        return text.into();
    }

    let start = &characters[..(room - 3) / 2];
    let end = &characters[characters.len() - (room - 2) / 2..];
    format!("{}...{}", String::from_iter(start), String::from_iter(end))
}

impl Report {
    /// Returns the outcome whose word begins the first line. A proof within bounds is said first,
    /// even if other requirements were only tested in random runs.
    pub fn leading_outcome(&self) -> Outcome {
        let is_partly_proved = self.proof.is_some() && self.outcome == Outcome::NoViolation;
        if is_partly_proved { Outcome::Proved } else { self.outcome }
    }

    /// Returns the first line after the word of the outcome: how far that word goes, the
    /// requirements, and in parentheses the protocol and the group. With that word it has at most
    /// 100 characters.
    pub fn headline(&self) -> String {
        self.fitted().text
    }

    /// Returns true unless the first line only counts the requirements, or names sizes instead.
    pub fn headline_names_requirements(&self) -> bool {
        self.fitted().has_whole_claim
            && self.sizes_in_own_words().is_none()
            && !self.claims()[0].is_empty()
    }

    /// Returns the most detailed headline that fits.
    ///
    /// The loops say what is given up first: the second assumption of an "only if", then the names
    /// in the claim, then the rest of the qualifier, and last the long form of the subject.
    pub(super) fn fitted(&self) -> Headline {
        let room = WIDTH - self.leading_outcome().word().len();
        let qualifiers = self.qualifiers();
        let subjects = self.subjects();

        // The reader needs the first assumption of a proof more than the names of its requirements.
        // Without any claim, the next line names the requirements.
        let mut claims = self.claims();
        if !self.extent.needed().is_empty() {
            claims.push(String::new());
        }

        for subject in &subjects {
            // The two forms of a pair differ only in whether they name every assumption.
            for pair in qualifiers.chunks(2) {
                for (index, claim) in claims.iter().enumerate() {
                    for qualifier in pair {
                        let text = format!("{qualifier}{claim} {subject}");
                        if text.chars().count() <= room {
                            return Headline { text, has_whole_claim: index == 0 };
                        }
                    }
                }
            }
        }

        // Some name is very long. The subject gets at least half of the line, and both halves lose
        // their middle if they must.
        let [qualifier, claim, subject] =
            [qualifiers, claims, subjects].map(|mut forms| forms.pop().unwrap_or_default());
        let start = qualifier + &claim;
        let subject = shortened(&subject, (room / 2).max(room.saturating_sub(start.len() + 1)));
        let start = shortened(&start, room - subject.chars().count() - 1);
        Headline { text: format!("{start} {subject}"), has_whole_claim: false }
    }

    /// Returns the forms of the words that say how far a proof goes. If the proof needs an
    /// assumption that nobody has declared, every form has "only if".
    fn qualifiers(&self) -> Vec<String> {
        if self.sizes_in_own_words().is_some() {
            return vec![String::new()];
        }

        let extent = &self.extent;
        let is_proved = self.leading_outcome() == Outcome::Proved;
        let is_bounded = is_proved && extent.is_within_bounds;
        let needed = if is_proved { extent.needed() } else { Vec::new() };

        let mut parts = Vec::new();
        let ballots = self.asked.descriptor.ballots;
        let safe = if is_proved && self.proves_safety_and_condition() { " safe" } else { "" };
        match (extent.sizes, extent.covers_all_ballots()) {
            _ if !is_proved => {}
            (Some(sizes), true) => parts.push(format!("{safe} for {sizes} and all {ballots}")),
            (Some(sizes), false) => parts.push(format!("{safe} for {sizes}")),
            (None, true) => parts.push(format!("{safe} for all {ballots}")),
            (None, false) if safe.is_empty() => {}
            (None, false) => parts.push(safe.into()),
        }
        if is_bounded && needed.is_empty() {
            parts.push(" within bounds".into());
        }
        if is_proved && extent.is_probabilistic {
            parts.push(" with probability 1".into());
        }

        let (named, abridged, counted) = match needed[..] {
            // The line `for any` has the ballots too, whereas the bounds must be said here.
            [] if is_bounded && extent.sizes.is_some() => {
                let whole = parts.join(",");
                return vec![whole.clone(), whole.replace(&format!(" and all {ballots}"), "")];
            }
            [] => return vec![parts.join(",")],
            [only] => (only.to_owned(), only.to_owned(), "a rule holds".to_owned()),
            [first, ..] => (
                needed.join(" and "),
                format!("{first}, and more"),
                format!("{} rules hold", needed.len()),
            ),
        };
        parts.push(" only if".into());
        let start = parts.join(",");

        // A known counterexample matters more than a bound. So the bound follows the assumption,
        // and gives way to its name, since the line `only up to` has the bounds too.
        let end = if is_bounded { ", within bounds" } else { "" };
        vec![
            format!("{start} {named}{end}"),
            format!("{start} {abridged}{end}"),
            format!("{start} {named}"),
            format!("{start} {abridged}"),
            format!("{start} {counted}{end}"),
        ]
    }

    /// Returns true if termination is proved under a condition, which has a line of its own, and
    /// some other requirement is proved without it.
    fn proves_safety_and_condition(&self) -> bool {
        let is_safety = |name: &&str| *name != TERMINATION && !is_no_panic(name);
        self.extent.condition_of_termination().is_some()
            && self.names(Outcome::Proved).iter().any(is_safety)
    }

    /// Returns the summary of the proof for all sizes that was asked for, unless a counterexample
    /// or a plain theorem is the answer.
    pub(super) fn sizes_in_own_words(&self) -> Option<&AllSizes> {
        let summary =
            self.statistics.all_sizes.as_ref().filter(|_| self.asked.task == Task::AllSizes)?;
        let is_special = summary.is_of_quorums || summary.threshold.is_some();
        (self.shown.is_none() && (is_special || self.outcome == Outcome::Inconclusive))
            .then_some(summary)
    }

    /// Returns the protocol and the group in parentheses, in a long and a short form. If a clean
    /// check has not done all its work, both say so, because the rest might have found a bug.
    fn subjects(&self) -> Vec<String> {
        let subject = self.subject();
        let is_named = self.asked.question.group != Size::default();
        let has_no_group =
            self.asked.task == Task::AllSizes || self.extent.sizes.is_some() && !is_named;
        let size = if has_no_group && self.shown.is_none() {
            String::new()
        } else {
            format!(", n = {}, f = {}", subject.group.n, subject.group.f)
        };

        // The line has no room for the folders of a Python file.
        let name = match subject.descriptor.name.rsplit_once('/') {
            Some((_, file)) if file.contains(".py") => file,
            _ => subject.descriptor.name,
        };

        let is_cut_short = self.cut_short.is_some() && self.is_clean() && !self.is_finished_proof();
        let mut forms = Vec::new();
        for (before_mutant, warning) in
            [(" with the bug ", ", but the check was cut short"), (" ", ", cut short")]
        {
            let mutant = each(&subject.mutant, "", |bug| format!("{before_mutant}{}", bug.id));
            let warning = if is_cut_short { warning } else { "" };
            forms.push(format!("({name}{mutant}{size}){warning}"));
        }
        forms
    }

    /// Returns what the outcome is said of, in full and then in shorter forms.
    pub(super) fn claims(&self) -> Vec<String> {
        if let Some(broken) = self.violation() {
            let name = broken.required.name;
            if broken.status == Status::Violated {
                return vec![format!(": {name}")];
            }
            return vec![format!(" (not promised here): {name}"), format!(" (unpromised): {name}")];
        }
        if let Some(all_sizes) = self.sizes_in_own_words() {
            return vec![self.claim_of_sizes(all_sizes)];
        }

        match self.leading_outcome() {
            Outcome::Proved => self.claims_of_proof(),
            Outcome::NotTested => self.listed(&self.names(Outcome::NotTested)),
            Outcome::Holds => vec![self.claim_of_run()],
            Outcome::NoViolation => vec![self.claim_of_samples()],
            Outcome::Violated | Outcome::Inconclusive => vec![String::new()],
        }
    }

    /// Returns the forms of the claim of a proof.
    fn claims_of_proof(&self) -> Vec<String> {
        let names = self.names(Outcome::Proved);
        let is_whole = names.len() == self.requirements.len();
        let condition = match self.extent.condition_of_termination() {
            Some(Assumed::StrongDetector) => "a leader stays trusted",
            Some(_) => "one process tries alone",
            None if is_whole && self.extent.sizes.is_some() => return vec![String::new()],
            None => return self.listed(&names),
        };

        // The names would put termination among what is proved without a condition.
        if !self.proves_safety_and_condition() {
            vec![format!(": terminates if {condition}"), ": terminates, on a condition".into()]
        } else if is_whole {
            vec![String::new()]
        } else {
            self.listed(&names).split_off(1)
        }
    }

    /// Returns a claim that lists some requirements, and one that only counts them.
    fn listed(&self, names: &[&str]) -> Vec<String> {
        let total = count(self.requirements.len() as u64, "requirement");
        let counted = if names.len() < self.requirements.len() {
            format!(": {} of {total}", names.len())
        } else {
            format!(": {total}")
        };
        vec![format!(": {}", names.join(", ")), counted]
    }

    /// Returns the claim of a single run. A replay that had to skip events says so, since its
    /// verdict is then about another run than the saved one.
    fn claim_of_run(&self) -> String {
        for note in &self.notes {
            if let Note::Followed { events, skipped } = note
                && !skipped.is_empty()
            {
                return format!(
                    ": this run, without {} of the trace's {events} events",
                    skipped.len()
                );
            }
        }
        ": this run".into()
    }

    /// Returns the claim of a verdict without a violation and without a proof: the work done.
    fn claim_of_samples(&self) -> String {
        let statistics = &self.statistics;
        // Long runs are a part of the guided search of a library, which steers runs by coverage.
        if self.asked.capabilities.has_opaque_states() && statistics.long_runs > 0 {
            return " in a guided search (not a proof)".into();
        }

        // A search on a network counts states, and one in synchronous rounds counts runs.
        let runs = match &statistics.search {
            None => statistics.runs.into(),
            Some(search) => match search.runs {
                Some(runs) => runs,
                None if statistics.runs == 0 => {
                    return format!(" in {}", count(search.states, "state"));
                }
                None => {
                    let states = count(search.states, "state");
                    return format!(" in {states} and {}", count(statistics.runs, "run"));
                }
            },
        };
        format!(" in {} (not a proof)", count(runs, "run"))
    }

    /// Returns the claim of a proof for all sizes. If the outcome is inconclusive, it says which
    /// part is proved, or why none is.
    fn claim_of_sizes(&self, proof: &AllSizes) -> String {
        let sizes = proof.sizes;
        let except = except_for(&proof.uncovered);
        let is_proved = self.leading_outcome() == Outcome::Proved;
        let start = if is_proved { "" } else { ": proved" };

        // The question has left a threshold open, and asks which formulas for it are safe.
        if let Some((key, formulas)) = &proof.threshold {
            if proof.proved.is_none() {
                return format!(": no formula for {key} is proved for {sizes}");
            }
            return format!("{start} for {sizes}{except} with {key} = {}", formulas.join(" or "));
        }

        let Some(proved) = proof.proved else {
            let has_reason = |note: &Note| matches!(note, Note::NoProofOfSizes { .. });
            if self.cut_short.is_some() && !self.notes.iter().any(has_reason) {
                return ": the budget is spent".into();
            }
            let mut names = self.requirements.iter().map(|judgment| judgment.required.name);
            if names.all(|name| proof.uncovered.contains(&name) || is_no_panic(name))
                && !proof.uncovered.is_empty()
            {
                let uncovered = proof.uncovered.join(", ");
                return format!(": no proof for all sizes can cover {uncovered}");
            }
            if proof.is_of_ballots && self.names(Outcome::Inconclusive) == ["termination"] {
                return format!(": no proof of termination for {sizes}");
            }
            return format!(": no proof for {sizes}");
        };

        if proved != sizes {
            format!(": proved only for {proved}")
        } else if !proof.is_of_quorums {
            // Some requirement is beyond the method, or a state is not known to be reachable.
            let open = self.names(Outcome::Inconclusive);
            if open.is_empty() {
                return String::new();
            }
            format!(": no proof of {} for {sizes}", abridged(&open, ", ", WIDTH / 3))
        } else if is_proved {
            let names = self.names(Outcome::Proved).join(", ");
            format!(" for {sizes}, of the quorums alone: {names}")
        } else {
            format!(": the quorums are proved for {sizes}, and that is all")
        }
    }
}
