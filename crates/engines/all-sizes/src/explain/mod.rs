//! States a proof in sentences, each with the inequalities that make it true.

mod events;
mod inequalities;
mod lemma;
mod rounds;

use quorate_threshold::automaton::Body;
use quorate_threshold::theorem::{FaultKind, Lemma};

use self::inequalities::{Names, leaves};
use crate::certificate::Query;
use crate::search::Proof;

impl Proof {
    /// Returns the lemmas of the proof, in the order in which they are used. Of those that differ
    /// only in their values, there is the first.
    ///
    /// In the inequalities, `p[m]` is the number of copies of the message m that the process p has,
    /// `sent[m]` the number of processes that send it and do not lie, and t the number of faulty
    /// processes.
    pub fn lemmas(&self) -> Vec<Lemma> {
        match &self.certificate.automaton.body {
            Body::Rounds(body) => rounds::lemmas(self, body),
            Body::Events(body) => events::lemmas(self, body),
            Body::Quorums(_) => self.quorum_lemmas(),
        }
    }

    fn quorum_lemmas(&self) -> Vec<Lemma> {
        let has_traitors = self.certificate.theorem.faults == FaultKind::Byzantine;
        let lemmas = self.refutations.iter().filter_map(|(query, refutation)| {
            let (statement, supposition) = match query {
                Query::Violation(name, _) if name == "quorum-availability" => (
                    "The correct processes are a quorum.",
                    "Suppose that a quorum is larger than n - f.",
                ),
                _ if has_traitors => (
                    "Any two quorums share a correct process.",
                    "Suppose that they share at most f.",
                ),
                _ => ("Any two quorums share a process.", "Suppose that they share none."),
            };
            let (names, leaf) = (
                Names::new(&self.certificate.automaton, Vec::new(), &[]),
                leaves(refutation).pop()?,
            );
            let facts = leaf.iter().filter_map(|(_, it)| names.inequality(&it.0));
            let mut steps: Vec<_> = facts.map(|it| (String::new(), it)).collect();
            steps.push(("so".into(), "a contradiction".into()));
            Some(Lemma { statement: statement.into(), supposition: supposition.into(), steps })
        });
        lemmas.collect()
    }
}
