//! The queries of one attempt at a proof, with their answers.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fmt::Write;

use quorate_threshold::theorem::Theorem;

use super::formula::Atom;
use super::solver::{Answer, Solver};
use crate::certificate::{Query, Refutation};

/// Why an attempt at a proof has no result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stopped {
    /// The budget is spent.
    Budget,
    /// The verifier refuses the proof for this reason. That is a defect of the prover.
    Refused(String),
}

pub(crate) struct Queries<'a> {
    pub(crate) theorem: &'a Theorem,
    steps: &'a Cell<u64>,
    must_stop: &'a dyn Fn(u64) -> bool,
    /// True if the attempt is useless once one requirement has failed.
    needs_all: bool,
    pub(crate) failed: BTreeSet<String>,
    pub(crate) refutations: Vec<(Query, Refutation<Atom>)>,
    pub(crate) count: u64,
    pub(crate) smtlib: Option<String>,
}

impl<'a> Queries<'a> {
    pub(crate) fn new(
        theorem: &'a Theorem,
        steps: &'a Cell<u64>,
        must_stop: &'a dyn Fn(u64) -> bool,
        needs_all: bool,
    ) -> Self {
        let (failed, refutations) = Default::default();
        Self { theorem, steps, must_stop, needs_all, failed, refutations, count: 0, smtlib: None }
    }

    /// Gives up on the requirements that `is_affected` selects.
    pub(crate) fn fail(&mut self, is_affected: impl Fn(&str) -> bool) {
        self.failed.extend(self.theorem.requirements.iter().filter(|it| is_affected(it)).cloned());
    }

    /// Returns true if there is no point in going on.
    pub(crate) fn is_hopeless(&self) -> bool {
        let has_failed = |name| self.failed.contains(name);
        self.needs_all && !self.failed.is_empty()
            || self.theorem.requirements.iter().all(has_failed)
    }

    /// Returns false if the solver refutes its formula, and then keeps the refutation.
    pub(crate) fn is_possible(
        &mut self,
        query: Query,
        solver: &mut Solver,
    ) -> Result<bool, Stopped> {
        if (self.must_stop)(self.steps.get()) {
            return Err(Stopped::Budget);
        }
        let answer = solver.solve(self.steps);
        self.count += 1;
        if let Some(out) = &mut self.smtlib {
            let status = match answer {
                Answer::Satisfiable => "sat",
                Answer::Unknown => "unknown",
                Answer::Refuted(..) => "unsat",
            };
            let _ = writeln!(out, "; {query:?}\n(push 1)\n(set-info :status {status})");
            solver.formula.write_smtlib(out);
            out.push_str("(check-sat)\n(pop 1)\n");
        }
        let Answer::Refuted(refutation, _) = answer else { return Ok(true) };
        self.refutations.push((query, refutation));
        Ok(false)
    }
}
