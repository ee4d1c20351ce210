//! Formulas of linear integer arithmetic: inequalities, and disjunctions of lists of them.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::ops::{Add, Mul, Sub};
use std::rc::Rc;

use quorate_threshold::automaton::{Automaton, Linear, Tree, Unknown};
use quorate_threshold::theorem::{Resilience, Sizes};

use crate::certificate::{Clause, Inequality, Variable};

/// A linear expression. Its terms are in no order, and a variable may occur in several.
#[derive(Clone, Default, Debug)]
pub(crate) struct Sum(Vec<(Variable, i64)>, i64);

/// Returns a variable of the whole group that has no index, such as n.
pub(crate) fn global(letter: char) -> Sum {
    variable(letter, 0, 0)
}

pub(crate) fn variable(letter: char, index: usize, process: u32) -> Sum {
    Sum(vec![(Variable { letter, index: index as u32, process }, 1)], 0)
}

impl From<i64> for Sum {
    fn from(constant: i64) -> Self {
        Self(Vec::new(), constant)
    }
}

impl From<bool> for Sum {
    fn from(is_one: bool) -> Self {
        i64::from(is_one).into()
    }
}

impl From<&Sum> for Sum {
    fn from(sum: &Sum) -> Self {
        sum.clone()
    }
}

impl From<&Inequality> for Sum {
    fn from(inequality: &Inequality) -> Self {
        Self(inequality.0.clone(), inequality.1)
    }
}

impl<T: Into<Sum>> Add<T> for Sum {
    type Output = Self;

    fn add(mut self, other: T) -> Self {
        let other = other.into();
        self.0.extend(other.0);
        Self(self.0, self.1.saturating_add(other.1))
    }
}

impl<T: Into<Sum>> Sub<T> for Sum {
    type Output = Self;

    fn sub(self, other: T) -> Self {
        self + other.into() * -1
    }
}

impl Mul<i64> for Sum {
    type Output = Self;

    fn mul(mut self, factor: i64) -> Self {
        self.0.iter_mut().for_each(|(_, it)| *it = it.saturating_mul(factor));
        Self(self.0, self.1.saturating_mul(factor))
    }
}

impl std::iter::Sum for Sum {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), Add::add)
    }
}

pub(crate) fn gcd(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { gcd(b, a % b) }
}

impl Sum {
    /// Returns the terms in order, with one for each variable, and the constant.
    pub(crate) fn terms(mut self) -> Inequality {
        self.0.sort_unstable();
        self.0.dedup_by(|next, kept| {
            kept.1 = kept.1.saturating_add(if next.0 == kept.0 { next.1 } else { 0 });
            next.0 == kept.0
        });
        self.0.retain(|(_, coefficient)| *coefficient != 0);
        Inequality(self.0, self.1)
    }

    /// Returns the statement that this is at most 0, tightened by the divisor of its coefficients.
    pub(crate) fn at_most_zero(self) -> Inequality {
        let Inequality(mut terms, constant) = self.terms();
        let divisor = terms.iter().fold(0, |all, (_, it)| gcd(all, it.unsigned_abs()));
        let divisor = i64::try_from(divisor.max(1)).unwrap_or(1);
        terms.iter_mut().for_each(|(_, coefficient)| *coefficient /= divisor);
        Inequality(
            terms,
            constant.div_euclid(divisor) + i64::from(constant.rem_euclid(divisor) != 0),
        )
    }
}

/// Where an inequality comes from, for the explanation of a proof.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Origin {
    /// It is a comparison in a handler.
    Test,
    /// It is the resilience bound.
    Bound,
    /// It is a fact of the system model.
    Model,
}

/// An inequality with its origin.
pub(crate) type Atom = Rc<(Inequality, Origin)>;

pub(crate) fn at_most(left: impl Into<Sum>, right: impl Into<Sum>) -> Atom {
    Rc::new(((left.into() - right).at_most_zero(), Origin::Model))
}

pub(crate) fn at_least(left: impl Into<Sum>, right: impl Into<Sum>) -> Atom {
    at_most(right, left)
}

pub(crate) fn equal(left: impl Into<Sum>, right: impl Into<Sum>) -> [Atom; 2] {
    let (left, right) = (left.into(), right.into());
    [at_most(&left, &right), at_most(right, left)]
}

/// Cases of which at least one is true.
#[derive(Debug)]
pub(crate) struct Disjunction {
    pub(crate) clause: Clause,
    pub(crate) process: u32,
    pub(crate) cases: Vec<Vec<Atom>>,
}

/// A conjunction of inequalities and disjunctions.
#[derive(Clone, Default, Debug)]
pub(crate) struct Formula {
    pub(crate) atoms: Vec<Atom>,
    pub(crate) disjunctions: Vec<Rc<Disjunction>>,
}

impl Formula {
    pub(crate) fn of(atoms: impl IntoIterator<Item = Atom>) -> Self {
        Self { atoms: atoms.into_iter().collect(), disjunctions: Vec::new() }
    }

    /// Adds a disjunction, without the cases that are false or repeated.
    pub(crate) fn either(&mut self, clause: Clause, process: u32, mut cases: Vec<Vec<Atom>>) {
        cases.iter_mut().for_each(|case| case.retain(|it| !it.0.0.is_empty() || it.0.1 > 0));
        cases.retain(|case| case.iter().all(|it| !it.0.0.is_empty()));
        let mut seen = BTreeSet::new();
        cases.retain(|case| seen.insert(case.clone()));
        self.disjunctions.push(Rc::new(Disjunction { clause, process, cases }));
    }

    /// Returns the facts about n and f.
    pub(crate) fn of_sizes(sizes: &Sizes) -> Self {
        let (Resilience { per_n, per_f, constant }, n, f) = (sizes.bound, global('n'), global('f'));
        let bound = f.clone() * per_f.into() + i64::from(constant) - n.clone() * per_n.into();
        let mut atoms = vec![at_least(&f, 0), at_least(&n, f.clone() + 1)];
        atoms.push(Rc::new((bound.at_most_zero(), Origin::Bound)));
        for (range, it) in [(sizes.n, &n), (sizes.f, &f)] {
            let limits = |[a, b]: [u16; 2]| [at_least(it, i64::from(a)), at_most(it, i64::from(b))];
            atoms.extend(range.into_iter().flat_map(limits));
        }
        atoms.extend(
            sizes.is_odd.into_iter().flat_map(|is_odd| equal(&n, global('h') * 2 + is_odd)),
        );
        Self::of(atoms)
    }

    /// Writes the declarations and assertions of SMT-LIB 2, in the logic QF_LIA.
    pub(crate) fn write_smtlib(&self, out: &mut String) {
        let number =
            |it: i64| if it < 0 { format!("(- {})", it.unsigned_abs()) } else { it.to_string() };
        let atom = |atom: &Atom| {
            let terms = atom.0.0.iter().map(|(name, it)| format!(" (* {} {name})", number(*it)));
            format!(" (<= (+ 0 {}{}) 0)", number(atom.0.1), terms.collect::<String>())
        };
        let all = |atoms: &[Atom]| {
            format!("(and true true{})", atoms.iter().map(atom).collect::<String>())
        };
        let in_cases = self.disjunctions.iter().flat_map(|it| it.cases.iter().flatten());
        let terms = self.atoms.iter().chain(in_cases).flat_map(|atom| &atom.0.0);
        for name in terms.map(|(name, _)| name).collect::<BTreeSet<_>>() {
            let _ = writeln!(out, "(declare-const {name} Int)");
        }
        let _ = writeln!(out, "(assert {})", all(&self.atoms));
        for disjunction in &self.disjunctions {
            let cases: Vec<String> = disjunction.cases.iter().map(|case| all(case)).collect();
            let _ = writeln!(out, "(assert (or false false {}))", cases.join(" "));
        }
    }
}

/// Returns an expression of an automaton, in the variables of one process.
pub(crate) fn instantiate(expression: &Linear, process: u32) -> Sum {
    let of = |unknown| match unknown {
        Unknown::N => global('n'),
        Unknown::F => global('f'),
        Unknown::Phase => global('p'),
        Unknown::IsKing => variable('r', 0, process),
        Unknown::Count(message) => variable('c', message, process),
        Unknown::Quotient(index) => variable('q', index, process),
    };
    expression.terms.iter().map(|(it, factor)| of(*it) * *factor).sum::<Sum>() + expression.constant
}

/// Returns the definitions of the quotients in an expression, for one process.
pub(crate) fn quotients(automaton: &Automaton, expression: &Linear, process: u32) -> Vec<Atom> {
    let mut atoms = Vec::new();
    for (unknown, _) in &expression.terms {
        let Unknown::Quotient(index) = *unknown else { continue };
        let (dividend, divisor) = &automaton.quotients[index];
        let remainder = instantiate(dividend, process) - variable('q', index, process) * *divisor;
        atoms.extend([at_least(&remainder, 0), at_most(remainder, divisor - 1)]);
        atoms.extend(quotients(automaton, dividend, process));
    }
    atoms
}

/// The tests on a path through a handler, each with its answer.
pub(crate) type Guard<'t> = Vec<(&'t Linear, bool)>;

/// Returns each leaf of a handler with the tests that lead to it.
pub(crate) fn paths<L>(tree: &Tree<L>) -> Vec<(Guard<'_>, &L)> {
    match tree {
        Tree::Leaf(leaf) => vec![(Vec::new(), leaf)],
        Tree::Coin(sides) => sides.iter().flat_map(paths).collect(),
        Tree::Test(test, sides) => {
            let sides = sides.iter().zip([true, false]);
            let all = sides
                .flat_map(|(side, is_yes)| paths(side).into_iter().map(move |it| (it, is_yes)));
            all.map(|((guard, leaf), is_yes)| ([vec![(test, is_yes)], guard].concat(), leaf))
                .collect()
        }
    }
}

/// Returns the inequalities that are true if one process takes a path.
pub(crate) fn guard_atoms(automaton: &Automaton, guard: &Guard<'_>, process: u32) -> Vec<Atom> {
    let mut atoms = Vec::new();
    for (test, is_yes) in guard {
        let sum = instantiate(test, process);
        let sum = if *is_yes { sum } else { Sum::from(1) - sum };
        atoms.push(Rc::new((sum.at_most_zero(), Origin::Test)));
        atoms.extend(quotients(automaton, test, process));
    }
    atoms
}
