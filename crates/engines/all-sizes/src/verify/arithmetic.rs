//! Checks refutations. It only adds, multiplies and compares whole numbers.

use std::collections::BTreeMap;
use std::ops::{Add, Mul, Sub};
use std::rc::Rc;

use quorate_threshold::automaton::{Automaton, Linear, Tree, Unknown};
use quorate_threshold::theorem::Sizes;

use crate::certificate::{Clause, Inequality, Query, Refutation, Variable};

/// A linear expression. As a statement it says that the expression is at most 0.
///
/// An expression of the verifier is a sum of at most some thousand numbers below 2^63, so it cannot
/// overflow.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub(super) struct Expression {
    terms: BTreeMap<Variable, i128>,
    constant: i128,
}

pub(super) fn number(constant: impl Into<i128>) -> Expression {
    Expression { terms: BTreeMap::new(), constant: constant.into() }
}

pub(super) fn of_process(letter: char, index: usize, process: u32) -> Expression {
    Expression {
        terms: [(Variable { letter, index: index as u32, process }, 1)].into(),
        constant: 0,
    }
}

pub(super) fn indexed(letter: char, index: usize) -> Expression {
    of_process(letter, index, 0)
}

pub(super) fn named(letter: char) -> Expression {
    indexed(letter, 0)
}

pub(super) fn total(all: impl IntoIterator<Item = Expression>) -> Expression {
    all.into_iter().fold(number(0), Add::add)
}

impl Add for Expression {
    type Output = Self;

    fn add(mut self, other: Self) -> Self {
        other.terms.into_iter().for_each(|(name, it)| *self.terms.entry(name).or_default() += it);
        Self { terms: self.terms, constant: self.constant + other.constant }
    }
}

impl Sub for Expression {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        self + other * -1
    }
}

impl<T: Into<i128>> Mul<T> for Expression {
    type Output = Self;

    fn mul(mut self, factor: T) -> Self {
        let factor = factor.into();
        self.terms.values_mut().for_each(|it| *it *= factor);
        Self { terms: self.terms, constant: self.constant * factor }
    }
}

/// Returns the statement `left <= right`. If its coefficients have a common divisor, it is divided
/// by that and rounded, which is sound for integers.
pub(super) fn le(left: Expression, right: Expression) -> Expression {
    let Expression { mut terms, constant } = left - right;
    terms.retain(|_, coefficient| *coefficient != 0);
    let mut divisor = 0;
    for mut rest in terms.values().map(|it| it.abs()) {
        while rest != 0 {
            (divisor, rest) = (rest, divisor % rest);
        }
    }
    terms.values_mut().for_each(|it| *it /= divisor);
    Expression { terms, constant: -(-constant).div_euclid(divisor.max(1)) }
}

pub(super) fn eq(left: Expression, right: Expression) -> [Expression; 2] {
    [le(left.clone(), right.clone()), le(right, left)]
}

fn statement(Inequality(terms, constant): &Inequality) -> Expression {
    let terms = terms
        .iter()
        .map(|(name, it)| of_process(name.letter, name.index as usize, name.process) * *it);
    total(terms) + number(*constant)
}

/// Returns true if `claim` follows from `known` because numbers of processes are not negative.
fn implies(known: &Expression, claim: &Expression) -> bool {
    let is_weaker = |name: &Variable| {
        let [known, claim] = [known, claim].map(|it| it.terms.get(name).copied().unwrap_or(0));
        claim == known || claim < known && matches!(name.letter, 'k' | 'd' | 'u')
    };
    claim.constant <= known.constant && known.terms.keys().chain(claim.terms.keys()).all(is_weaker)
}

pub(super) fn facts_of_sizes(sizes: &Sizes) -> Vec<Expression> {
    let (n, f, bound) = (|| named('n'), || named('f'), sizes.bound);
    let mut facts = vec![le(number(0), f()), le(f() + number(1), n())];
    facts.push(le(f() * bound.per_f + number(bound.constant), n() * bound.per_n));
    for (letter, [least, most]) in
        [('n', sizes.n), ('f', sizes.f)].into_iter().filter_map(|(letter, it)| Some((letter, it?)))
    {
        facts.extend([le(number(least), named(letter)), le(named(letter), number(most))]);
    }
    facts.extend(sizes.is_odd.iter().flat_map(|is_odd| eq(n(), named('h') * 2 + number(*is_odd))));
    facts
}

/// Returns the value that an expression of an automaton has at one process.
pub(super) fn value_at(linear: &Linear, process: u32) -> Expression {
    let terms = linear.terms.iter().map(|(unknown, factor)| {
        let value = match *unknown {
            Unknown::N => named('n'),
            Unknown::F => named('f'),
            Unknown::Phase => named('p'),
            Unknown::IsKing => of_process('r', 0, process),
            Unknown::Count(message) => of_process('c', message, process),
            Unknown::Quotient(index) => of_process('q', index, process),
        };
        value * *factor
    });
    total(terms) + number(linear.constant)
}

/// Calls `visit` with each leaf of a handler, and what is true if one process gets there.
pub(super) fn walk<'t, L>(
    tree: &'t Tree<L>,
    process: u32,
    known: &[Expression],
    visit: &mut dyn FnMut(&'t L, &[Expression]),
) {
    match tree {
        Tree::Leaf(leaf) => visit(leaf, known),
        Tree::Coin(sides) => sides.iter().for_each(|side| walk(side, process, known, visit)),
        Tree::Test(test, sides) => {
            let (yes, no) =
                (le(value_at(test, process), number(0)), le(number(1), value_at(test, process)));
            walk(&sides[0], process, &[known, &[yes]].concat(), visit);
            walk(&sides[1], process, &[known, &[no]].concat(), visit);
        }
    }
}

/// The cases of a disjunction.
pub(super) type Cases = Rc<Vec<Vec<Expression>>>;

/// Checks one refutation against what is true in a run.
pub(super) struct Checker<'a> {
    automaton: &'a Automaton,
    known: Vec<&'a [Expression]>,
    assumed: Vec<Expression>,
    /// Returns the cases of a disjunction about one process, if it is true in the run.
    disjunction: &'a dyn Fn(&Clause, u32) -> Option<Cases>,
    /// The disjunction that each process stands in. No process may stand in two.
    processes: BTreeMap<u32, Clause>,
}

impl<'a> Checker<'a> {
    pub(super) fn new(
        automaton: &'a Automaton,
        known: &[&'a [Expression]],
        disjunction: &'a dyn Fn(&Clause, u32) -> Option<Cases>,
    ) -> Self {
        Self {
            automaton,
            known: known.to_vec(),
            assumed: Vec::new(),
            disjunction,
            processes: BTreeMap::new(),
        }
    }

    /// Returns true if a statement is part of the definition of one of its quotients.
    fn is_definition(&self, claim: &Expression) -> bool {
        claim.terms.keys().filter(|name| name.letter == 'q').any(|name| {
            self.automaton.quotients.get(name.index as usize).is_some_and(|(dividend, divisor)| {
                let multiple = of_process('q', name.index as usize, name.process) * *divisor;
                let remainder = value_at(dividend, name.process) - multiple;
                *claim == le(number(0), remainder.clone())
                    || *claim == le(remainder, number(divisor - 1))
            })
        })
    }

    pub(super) fn check(&mut self, refutation: &Refutation) -> Result<(), String> {
        match refutation {
            Refutation::Sum(terms) => self.check_sum(terms),
            Refutation::Split(at, sides) => {
                let (below, above) = (le(statement(at), number(0)), le(number(1), statement(at)));
                self.check_under(vec![below], &sides[0])?;
                self.check_under(vec![above], &sides[1])
            }
            Refutation::Cases { clause, process, branches } => {
                let is_own = *process > 0
                    && self.processes.entry(*process).or_insert_with(|| clause.clone()) == clause;
                let cases = (self.disjunction)(clause, *process).filter(|_| is_own);
                let cases = cases.ok_or("it takes the cases of a disjunction that is not known")?;
                let assumed: Vec<Vec<Expression>> =
                    branches.iter().map(|(all, _)| all.iter().map(statement).collect()).collect();
                for case in cases.iter() {
                    let follows = |claim: &Expression| {
                        case.iter().any(|it| implies(it, claim)) || self.is_definition(claim)
                    };
                    let is_false = case.iter().any(|it| it.terms.is_empty() && it.constant > 0);
                    if !is_false && !assumed.iter().any(|all| all.iter().all(follows)) {
                        return Err(format!("a case of {clause:?} is missing"));
                    }
                }
                assumed
                    .into_iter()
                    .zip(branches)
                    .try_for_each(|(all, (_, it))| self.check_under(all, it))
            }
        }
    }

    fn check_under(
        &mut self,
        assumed: Vec<Expression>,
        refutation: &Refutation,
    ) -> Result<(), String> {
        let before = self.assumed.len();
        self.assumed.extend(assumed);
        self.check(refutation).map(|()| self.assumed.truncate(before))
    }

    fn check_sum(&self, terms: &[(i64, Inequality)]) -> Result<(), String> {
        let (mut sum, mut constant) = (BTreeMap::<Variable, i128>::new(), 0i128);
        for (factor, inequality) in terms {
            let claim = statement(inequality);
            let is_known =
                self.assumed.contains(&claim) || self.known.iter().any(|all| all.contains(&claim));
            if *factor <= 0 || !is_known && !self.is_definition(&claim) {
                return Err(
                    "it adds an inequality that is not known, or with a factor below 1".into()
                );
            }
            let add = |sum: &mut i128, it: i128| {
                *sum = it
                    .checked_mul((*factor).into())
                    .and_then(|it| sum.checked_add(it))
                    .ok_or("its numbers are too large")?;
                Ok::<(), String>(())
            };
            claim
                .terms
                .iter()
                .try_for_each(|(name, it)| add(sum.entry(*name).or_default(), *it))?;
            add(&mut constant, claim.constant)?;
        }
        let is_contradiction = constant > 0 && sum.values().all(|it| *it == 0);
        if is_contradiction {
            Ok(())
        } else {
            Err("its inequalities add up to no contradiction".into())
        }
    }
}

/// The refutations of a certificate that have not been used yet.
pub(super) struct Refutations<'c>(pub(super) BTreeMap<&'c Query, &'c Refutation>);

impl Refutations<'_> {
    /// Returns true if the certificate refutes the query.
    ///
    /// # Errors
    /// If its refutation is wrong.
    pub(super) fn refute<'a>(
        &mut self,
        query: &Query,
        checker: impl FnOnce() -> Checker<'a>,
    ) -> Result<bool, String> {
        let Some(refutation) = self.0.remove(query) else { return Ok(false) };
        let checked = checker().check(refutation);
        checked.map(|()| true).map_err(|why| format!("the refutation of {query:?} is wrong: {why}"))
    }

    /// Checks that the certificate refutes the query.
    pub(super) fn require<'a>(
        &mut self,
        query: &Query,
        checker: impl FnOnce() -> Checker<'a>,
    ) -> Result<(), String> {
        if self.refute(query, checker)? { Ok(()) } else { Err(format!("{query:?} is not refuted")) }
    }
}
