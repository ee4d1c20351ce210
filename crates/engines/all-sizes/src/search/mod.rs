//! The search for a proof: builds the formulas of a theorem, and has the solver refute them.

pub(crate) mod events;
pub(crate) mod formula;
mod queries;
pub(crate) mod rounds;
mod solver;

use std::cell::{Cell, OnceCell};
use std::collections::BTreeSet;

use quorate_threshold::automaton::{Automaton, Body, Linear, Tree};
use quorate_threshold::theorem::{FaultKind, Theorem};

use self::events::EventFormulas;
use self::formula::{
    Atom, Formula, at_least, at_most, global, guard_atoms, instantiate, paths, quotients,
};
use self::queries::Queries;
pub use self::queries::Stopped;
use self::rounds::RoundResult;
use self::solver::Solver;
use crate::certificate::{Certificate, Clause, Inequality, Node, Query, Refutation};

/// Proves theorems about one automaton under one fault model.
pub struct Prover<'a> {
    automaton: &'a Automaton,
    /// The theorem whose sizes and requirements each proof replaces.
    pub(crate) theorem: Theorem,
    must_stop: &'a dyn Fn(u64) -> bool,
    steps: Cell<u64>,
    events: OnceCell<EventFormulas>,
}

/// The result of an attempt at a proof. The verifier has accepted its certificate.
#[derive(Debug)]
pub struct Proof {
    /// The certificate of the requirements that are proved, which may be none.
    pub certificate: Certificate,
    /// The requirements that are not proved.
    pub unproved: Vec<String>,
    /// The number of queries to the solver.
    pub queries: u64,
    /// The queries in SMT-LIB 2, each with its answer as `:status`, if they were asked for.
    pub smtlib: Option<String>,
    pub(crate) refutations: Vec<(Query, Refutation<Atom>)>,
    pub(crate) rounds: Vec<RoundResult>,
}

/// Returns true if the method can prove this requirement of the automaton in the theorem's model.
pub fn is_covered(automaton: &Automaton, theorem: &Theorem, requirement: &str) -> bool {
    match &automaton.body {
        Body::Rounds(rounds) => rounds::is_covered(rounds, theorem, requirement),
        Body::Events(_) => events::is_covered(&automaton.problem, theorem, requirement),
        Body::Quorums(_) => matches!(requirement, "quorum-intersection" | "quorum-availability"),
    }
}

impl<'a> Prover<'a> {
    /// Creates a prover for `theorem` and its variations. Before each query `must_stop` gets the
    /// number of the solver's steps so far, of which a second has some hundred thousand.
    pub fn new(
        automaton: &'a Automaton,
        theorem: Theorem,
        must_stop: &'a dyn Fn(u64) -> bool,
    ) -> Self {
        Self { automaton, theorem, must_stop, steps: Cell::new(0), events: OnceCell::new() }
    }

    /// Proves as many requirements of the theorem as it can. `keeps_queries` asks for SMT-LIB.
    ///
    /// # Errors
    /// If it is told to stop, or the verifier refuses the proof.
    pub fn prove(&self, keeps_queries: bool) -> Result<Proof, Stopped> {
        self.attempt(&self.theorem, false, keeps_queries)
    }

    /// Returns true if all requirements are proved for these sizes.
    ///
    /// # Errors
    /// As [`Prover::prove`].
    pub fn proves(&self, sizes: crate::Sizes) -> Result<bool, Stopped> {
        Ok(self
            .attempt(&Theorem { sizes, ..self.theorem.clone() }, true, false)?
            .unproved
            .is_empty())
    }

    /// Returns the requirements that are not proved for these sizes.
    ///
    /// # Errors
    /// As [`Prover::prove`].
    pub fn unproved(&self, sizes: crate::Sizes) -> Result<Vec<String>, Stopped> {
        Ok(self.attempt(&Theorem { sizes, ..self.theorem.clone() }, false, false)?.unproved)
    }

    fn attempt(
        &self,
        theorem: &Theorem,
        needs_all: bool,
        keeps_queries: bool,
    ) -> Result<Proof, Stopped> {
        let mut queries = Queries::new(theorem, &self.steps, self.must_stop, needs_all);
        queries.smtlib = keeps_queries.then(|| "(set-logic QF_LIA)\n".into());
        queries.fail(|name| !is_covered(self.automaton, theorem, name));
        let (mut nodes, mut rounds) = (Vec::new(), Vec::new());
        match &self.automaton.body {
            Body::Rounds(body) => {
                (nodes, rounds) = rounds::prove(self.automaton, body, &mut queries)?
            }
            Body::Events(body) => {
                let formulas =
                    self.events.get_or_init(|| EventFormulas::new(self.automaton, body, theorem));
                formulas.prove(self.automaton, body, &mut queries)?;
            }
            Body::Quorums(size) => prove_quorums(self.automaton, size, &mut queries)?,
        }
        self.conclude(queries, nodes, rounds)
    }

    fn conclude(
        &self,
        queries: Queries<'_>,
        mut nodes: Vec<Node>,
        rounds: Vec<RoundResult>,
    ) -> Result<Proof, Stopped> {
        let (all, is_hopeless) =
            (queries.theorem.requirements.iter().cloned(), queries.is_hopeless());
        let (unproved, mut requirements): (Vec<_>, Vec<_>) =
            all.partition(|it| queries.failed.contains(it));
        let mut refutations = queries.refutations;
        if is_hopeless {
            (requirements, nodes, refutations) = Default::default();
        }
        let proved: BTreeSet<&String> = requirements.iter().collect();
        refutations
            .retain(|(it, _)| !matches!(it, Query::Violation(name, _) if !proved.contains(name)));
        let certificate = Certificate {
            theorem: Theorem { requirements, ..queries.theorem.clone() },
            automaton: self.automaton.clone(),
            nodes,
            refutations: refutations.iter().map(|(query, it)| (query.clone(), plain(it))).collect(),
        };
        if !is_hopeless {
            crate::verify(&certificate).map_err(Stopped::Refused)?;
        }
        Ok(Proof {
            certificate,
            unproved,
            queries: queries.count,
            smtlib: queries.smtlib,
            refutations,
            rounds,
        })
    }
}

/// Drops the origins of the inequalities.
fn plain(refutation: &Refutation<Atom>) -> Refutation<Inequality> {
    let all = |atoms: &[Atom]| atoms.iter().map(|it| it.0.clone()).collect();
    match refutation {
        Refutation::Sum(terms) => {
            Refutation::Sum(terms.iter().map(|(k, it)| (*k, it.0.clone())).collect())
        }
        Refutation::Split(at, sides) => {
            Refutation::Split(at.0.clone(), sides.each_ref().map(plain).into())
        }
        Refutation::Cases { clause, process, branches } => Refutation::Cases {
            clause: clause.clone(),
            process: *process,
            branches: branches.iter().map(|(assumed, it)| (all(assumed), plain(it))).collect(),
        },
    }
}

/// Proves that two quorums share a process that does not lie, and that the correct ones are one.
fn prove_quorums(
    automaton: &Automaton,
    size: &Tree<Linear>,
    queries: &mut Queries<'_>,
) -> Result<(), Stopped> {
    let theorem = queries.theorem;
    let faulty = |is_counted: bool| global('f') * i64::from(is_counted);
    for name in &theorem.requirements {
        let cases = paths(size).into_iter().map(|(guard, size)| {
            let mut case =
                [guard_atoms(automaton, &guard, 1), quotients(automaton, size, 1)].concat();
            let (size, n) = (instantiate(size, 1), global('n'));
            case.push(match name == "quorum-intersection" {
                true => at_most(size * 2 - n, faulty(theorem.faults == FaultKind::Byzantine)),
                false => at_least(size, n - faulty(theorem.faults != FaultKind::None) + 1),
            });
            case
        });
        let mut formula = Formula::of_sizes(&theorem.sizes);
        formula.either(Clause::Path, 1, cases.collect());
        let query = Query::Violation(name.clone(), Vec::new());
        if queries.is_possible(query, &mut Solver::default().and(&formula))? {
            queries.fail(|it| it == name);
        }
    }
    Ok(())
}
