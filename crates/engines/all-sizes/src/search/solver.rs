//! Decides formulas of linear integer arithmetic, and proves each answer "no solution".
//!
//! The simplex method with Bland's rule finds a rational solution of the inequalities, or the
//! factors of a contradiction (Dutertre, de Moura 2006). A disjunction that the solution breaks is
//! split into its cases, and a fractional solution is cut off by a split in the manner of Gomory.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::formula::{Atom, Disjunction, Formula, Origin, Sum, gcd, variable};
use crate::certificate::{Clause, Inequality, Refutation, Variable};

/// The number of pivots and branches after which one query is left undecided.
const STEPS_MAX: u64 = 100_000;

/// The largest number of nested splits.
const SPLITS_MAX: u32 = 24;

/// A variable of the tableau. Unknowns are unbounded. A slack is the sum of one inequality, so it
/// is at most 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Column {
    Unknown(Variable),
    Slack(usize),
}

/// A basic variable: `denominator` times it equals the terms plus the constant. The terms are
/// sorted, and have only non-basic variables, which are all 0.
#[derive(Clone, Debug)]
struct Row {
    denominator: i64,
    terms: Vec<(Column, i64)>,
    constant: i64,
}

impl Row {
    /// Replaces the term at `at` by the row of its variable. Returns `None` on overflow.
    fn substituted(&self, at: usize, row: &Self) -> Option<Self> {
        let factor = self.terms[at].1;
        let mix = |own: i64, new: i64| {
            let sum = own.checked_mul(row.denominator)?.checked_add(new.checked_mul(factor)?);
            sum.filter(|sum| *sum != i64::MIN)
        };
        let mut own = self.terms[..at].iter().chain(&self.terms[at + 1..]).peekable();
        let mut new = row.terms.iter().peekable();
        let mut terms = Vec::with_capacity(self.terms.len() + row.terms.len());
        while let Some(column) = own.peek().into_iter().chain(new.peek()).map(|it| it.0).min() {
            let own = own.next_if(|it| it.0 == column).map_or(0, |it| it.1);
            let sum = mix(own, new.next_if(|it| it.0 == column).map_or(0, |it| it.1))?;
            terms.extend((sum != 0).then_some((column, sum)));
        }
        let (denominator, constant) =
            (mix(self.denominator, 0)?, mix(self.constant, row.constant)?);
        let mut divisor = gcd(constant.unsigned_abs(), denominator.unsigned_abs());
        if divisor > 1 {
            divisor = terms.iter().fold(divisor, |all, it| gcd(it.1.unsigned_abs(), all));
            terms.iter_mut().for_each(|it| it.1 /= divisor as i64);
        }
        Some(Self {
            denominator: denominator / divisor as i64,
            terms,
            constant: constant / divisor as i64,
        })
    }
}

/// The answer to a query.
pub(crate) enum Answer {
    /// The formula has a solution.
    Satisfiable,
    /// The solver has given up, or its numbers have overflowed.
    Unknown,
    /// The formula has no solution. The set has the positions of the inequalities that show it.
    Refuted(Refutation<Atom>, BTreeSet<usize>),
}

/// A formula with its simplex tableau. It is cheap to copy and to extend.
#[derive(Clone, Default)]
pub(crate) struct Solver {
    pub(crate) formula: Formula,
    rows: BTreeMap<Column, Rc<Row>>,
    has_overflowed: bool,
}

impl Solver {
    /// Returns a solver for the conjunction of this formula and another.
    pub(crate) fn and(&self, formula: &Formula) -> Self {
        let mut both = self.clone();
        both.formula.disjunctions.extend(formula.disjunctions.iter().cloned());
        for atom in &formula.atoms {
            match both.row(&atom.0) {
                Some(row) => {
                    drop(both.rows.insert(Column::Slack(both.formula.atoms.len()), row.into()))
                }
                None => both.has_overflowed = true,
            }
            both.formula.atoms.push(Rc::clone(atom));
        }
        both
    }

    fn row(&self, sum: &Inequality) -> Option<Row> {
        let terms = sum.0.iter().map(|(name, it)| (Column::Unknown(*name), *it)).collect();
        let mut row = Row { denominator: 1, terms, constant: sum.1 };
        for column in sum.0.iter().map(|(name, _)| Column::Unknown(*name)) {
            if let Some(basic) = self.rows.get(&column) {
                row = row
                    .substituted(row.terms.binary_search_by_key(&column, |it| it.0).ok()?, basic)?;
            }
        }
        Some(row)
    }

    /// Decides the formula, and adds the steps taken to `steps`. The tableau keeps the solution of
    /// the inequalities, from which extensions start.
    pub(crate) fn solve(&mut self, steps: &Cell<u64>) -> Answer {
        let left = Cell::new(STEPS_MAX);
        let answer = self.search(0, &left);
        steps.set(steps.get() + STEPS_MAX - left.get());
        answer.unwrap_or(Answer::Unknown)
    }

    /// Pivots until all inequalities hold, and then returns `Some(Satisfiable)`.
    fn simplex(&mut self, left: &Cell<u64>) -> Option<Answer> {
        loop {
            left.set(left.get().checked_sub(1).filter(|_| !self.has_overflowed)?);
            let mut slacks = self.rows.range(Column::Slack(0)..);
            let Some((&broken, row)) = slacks.find(|(_, row)| row.constant > 0) else {
                return Some(Answer::Satisfiable);
            };
            let can_lower = |it: &&(Column, i64)| it.1 > 0 || matches!(it.0, Column::Unknown(_));
            let Some(&(entering, coefficient)) = row.terms.iter().find(can_lower) else {
                let factors = row.terms.iter().map(|(column, it)| (*column, -it));
                return Some(self.contradiction(factors.chain([(broken, row.denominator)])));
            };
            let sign = coefficient.signum();
            let others =
                row.terms.iter().filter(|it| it.0 != entering).map(|it| (it.0, -sign * it.1));
            let mut terms: Vec<_> = others.chain([(broken, sign * row.denominator)]).collect();
            terms.sort_unstable();
            let solved =
                Row { denominator: coefficient.abs(), terms, constant: -sign * row.constant };
            self.rows.remove(&broken);
            for row in self.rows.values_mut() {
                if let Ok(at) = row.terms.binary_search_by_key(&entering, |it| it.0) {
                    match row.substituted(at, &solved) {
                        Some(new) => *row = new.into(),
                        None => self.has_overflowed = true,
                    }
                }
            }
            self.rows.insert(entering, solved.into());
        }
    }

    fn contradiction(&self, factors: impl Iterator<Item = (Column, i64)>) -> Answer {
        let slacks = factors.filter_map(|(column, factor)| match column {
            Column::Slack(at) => Some(((factor, Rc::clone(&self.formula.atoms[at])), at)),
            Column::Unknown(_) => None,
        });
        let (sum, used) = slacks.unzip();
        Answer::Refuted(Refutation::Sum(sum), used)
    }

    /// Returns true if the current solution satisfies an inequality.
    fn holds(&self, atom: &Atom) -> Option<bool> {
        let (mut numerator, mut denominator) = (i128::from(atom.0.1), 1i128);
        for (name, coefficient) in &atom.0.0 {
            let Some(row) = self.rows.get(&Column::Unknown(*name)) else { continue };
            let mut term = i128::from(*coefficient) * i128::from(row.constant);
            if denominator != i128::from(row.denominator) {
                term = term.checked_mul(denominator)?;
                numerator = numerator.checked_mul(row.denominator.into())?;
                denominator = denominator.checked_mul(row.denominator.into())?;
            }
            numerator = numerator.checked_add(term)?;
        }
        Some(numerator <= 0)
    }

    /// Returns a disjunction that the current solution breaks: one with the fewest cases that the
    /// inequalities allow.
    fn most_constrained(&self, left: &Cell<u64>) -> Option<&Rc<Disjunction>> {
        let holds =
            |atom: &Atom| self.holds(atom).or_else(|| Some(self.row(&atom.0)?.constant <= 0));
        let is_true = |case: &Vec<Atom>| case.iter().all(|atom| holds(atom) == Some(true));
        let all = self.formula.disjunctions.iter();
        let mut broken: Vec<_> = all.filter(|it| !it.cases.iter().any(is_true)).collect();
        if broken.len() <= 2 {
            return broken.into_iter().min_by_key(|it| it.cases.len());
        }
        let is_open = |case: &&Vec<Atom>| {
            let answer = self.and(&Formula::of(case.iter().cloned())).simplex(left);
            !matches!(answer, Some(Answer::Refuted(..)))
        };
        broken.sort_by_key(|it| matches!(it.clause, Clause::Last(..)));
        let mut best = (usize::MAX, None);
        for disjunction in broken {
            let open = disjunction.cases.iter().filter(is_open).take(best.0).count();
            best = if open < best.0 { (open, Some(disjunction)) } else { best };
            if open <= 1 {
                break;
            }
        }
        best.1
    }

    fn search(&mut self, splits: u32, left: &Cell<u64>) -> Option<Answer> {
        if let refuted @ Answer::Refuted(..) = self.simplex(left)? {
            return Some(refuted);
        }
        if let Some(disjunction) = self.most_constrained(left) {
            let (clause, process) = (disjunction.clause.clone(), disjunction.process);
            let join = |branches| Refutation::Cases { clause, process, branches };
            return self.branch(&disjunction.cases, (splits, left), join);
        }
        let mut unknowns = self.rows.range(..Column::Slack(0));
        let Some((column, row)) = unknowns.find(|(_, row)| row.constant % row.denominator != 0)
        else {
            return Some(Answer::Satisfiable);
        };
        // A split on the unknown itself would never settle whether n is odd.
        let mut form = self.expression(*column) - row.constant.div_euclid(row.denominator);
        for (column, coefficient) in &row.terms {
            let nearest =
                coefficient.checked_add((row.denominator - 1) / 2)?.div_euclid(row.denominator);
            form = form - self.expression(*column) * nearest;
        }
        let below = form.at_most_zero();
        let above = (Sum::from(1) - &below).at_most_zero();
        let [below, above] = [below, above].map(|it| Rc::new((it, Origin::Model)));
        let cases = (splits < SPLITS_MAX).then(|| [vec![Rc::clone(&below)], vec![above]])?;
        self.branch(&cases, (splits + 1, left), |mut branches| {
            let (above, under) = (branches.remove(1).1, branches.remove(0).1);
            Refutation::Split(below, [under, above].into())
        })
    }

    fn expression(&self, column: Column) -> Sum {
        match column {
            Column::Unknown(it) => variable(it.letter, it.index as usize, it.process),
            Column::Slack(at) => Sum::from(&self.formula.atoms[at].0),
        }
    }

    /// Refutes each case. `join` gets the refutations, each with the inequalities of its case that
    /// it uses.
    fn branch(
        &self,
        cases: &[Vec<Atom>],
        (splits, left): (u32, &Cell<u64>),
        join: impl FnOnce(Vec<(Vec<Atom>, Refutation<Atom>)>) -> Refutation<Atom>,
    ) -> Option<Answer> {
        let (known, mut is_unknown) = (self.formula.atoms.len(), false);
        let (mut branches, mut all_used) = (Vec::<(Vec<Atom>, _)>::new(), BTreeSet::new());
        for case in cases {
            if branches.iter().any(|(assumed, _)| covers(assumed, case)) {
                continue;
            }
            match self.and(&Formula::of(case.iter().cloned())).search(splits, left) {
                Some(Answer::Satisfiable) => return Some(Answer::Satisfiable),
                Some(Answer::Refuted(refutation, mut used)) => {
                    let own = used.split_off(&known);
                    // A refutation that does not use its case refutes all cases.
                    if own.is_empty() {
                        return Some(Answer::Refuted(refutation, used));
                    }
                    all_used.append(&mut used);
                    branches.push((
                        own.iter().map(|at| Rc::clone(&case[at - known])).collect(),
                        refutation,
                    ));
                }
                Some(Answer::Unknown) | None => is_unknown = true,
            }
        }
        // A later branch may cover the cases of an earlier one. A certificate has no spare branch.
        for at in (0..branches.len()).rev() {
            let others = || branches.iter().enumerate().filter(|(other, _)| *other != at);
            if cases.iter().all(|case| others().any(|(_, (assumed, _))| covers(assumed, case))) {
                branches.remove(at);
            }
        }
        (!is_unknown).then(|| Answer::Refuted(join(branches), all_used))
    }
}

/// Returns true if each assumption follows from one inequality of the case. A number of processes
/// is never negative, so its coefficient may be lower in the assumption.
fn covers(assumed: &[Atom], case: &[Atom]) -> bool {
    let implies = |Inequality(known, above): &Inequality, Inequality(claim, below): &Inequality| {
        below <= above
            && known.iter().chain(claim).all(|(name, _)| {
                let [known, claim] = [known, claim]
                    .map(|all| all.iter().find(|(it, _)| it == name).map_or(0, |(_, it)| *it));
                claim == known || claim < known && matches!(name.letter, 'k' | 'd')
            })
    };
    assumed.iter().all(|claim| case.iter().any(|known| implies(&known.0, &claim.0)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::formula::{at_least, at_most, equal, global};

    fn is_refuted(atoms: impl IntoIterator<Item = Atom>) -> bool {
        match Solver::default().and(&Formula::of(atoms)).solve(&Cell::new(0)) {
            Answer::Unknown => panic!("the solver has given up"),
            answer => matches!(answer, Answer::Refuted(..)),
        }
    }

    #[test]
    fn no_number_is_both_odd_and_even() {
        let (n, h, t) = (global('n'), global('h'), global('t'));
        assert!(is_refuted([equal(&n, h.clone() * 2), equal(&n, t.clone() * 2 + 1)].concat()));
        assert!(!is_refuted([equal(&n, h * 3), equal(&n, t * 2 + 1)].concat()));
    }

    #[test]
    fn two_halves_of_an_odd_group_overlap() {
        let (n, a, b) = (global('n'), variable('k', 0, 0), variable('k', 1, 0));
        let halves = [at_least(a.clone() * 2, &n), at_least(b.clone() * 2, &n), at_most(a + b, &n)];
        let parity = |rest| equal(&n, global('h') * 2 + rest).into_iter().chain(halves.clone());
        assert!(is_refuted(parity(1)));
        assert!(!is_refuted(parity(0)));
    }
}
