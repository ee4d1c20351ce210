//! `Count`: a number that a handler can add, scale and compare, but not read.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use core::cell::RefCell;
use core::cmp::Ordering;
use core::ops::{Add, Div, Mul, Sub};

use crate::automaton::{COEFFICIENT_MAX, Linear, Unknown};

/// The largest number of comparisons and coins in one step. A loop over a count has no such bound.
const QUESTIONS_MAX: usize = 100;

/// An integer that depends on the size of the group, such as n, f or a number of votes.
///
/// It has `+`, `-` and comparisons with counts and with `u32`, and `*` and `/` by `u32`. It may be
/// negative, and division rounds down. There is no way back to an integer:
///
/// ```compile_fail,E0277
/// fn leak(count: quorate_threshold::Count<'_>) -> String { format!("{count:?}") }
/// ```
///
/// ```compile_fail,E0277
/// fn leak(count: quorate_threshold::Count<'_>) -> i64 { count.into() }
/// ```
///
/// It does not outlive the step, so no state can hold it:
///
/// ```compile_fail
/// use quorate_threshold::Count;
/// fn keep(count: Count<'_>) -> Count<'static> { count }
/// ```
#[derive(Clone, Copy)]
pub struct Count<'a> {
    /// The value, or with an oracle the index of an expression there.
    number: i64,
    oracle: Option<&'a Oracle>,
}

impl<'a> Count<'a> {
    #[inline]
    pub(crate) fn of(number: impl Into<i64>) -> Self {
        Self { number: number.into(), oracle: None }
    }

    /// Returns the value, unless the count is symbolic.
    #[inline]
    pub(crate) fn value(self) -> Option<i64> {
        self.oracle.is_none().then_some(self.number)
    }

    pub(crate) fn linear(self) -> Linear {
        match self.oracle {
            Some(oracle) => oracle.0.borrow().expressions[self.number as usize].clone(),
            None => Linear { terms: Vec::new(), constant: self.number },
        }
    }

    /// Returns `self + factor * other`.
    #[inline]
    fn plus(self, factor: i64, other: Self) -> Self {
        match self.oracle.or(other.oracle) {
            None => Self::of(self.number + factor * other.number),
            Some(oracle) => oracle.keep(plus(&self.linear(), factor, &other.linear())),
        }
    }

    #[inline]
    fn is_at_most(self, other: Self) -> bool {
        let difference = self.plus(-1, other);
        match difference.oracle {
            None => difference.number <= 0,
            Some(oracle) => oracle.is_at_most_zero(difference.linear()),
        }
    }

    /// Returns the smaller of two counts.
    #[must_use]
    pub fn min(self, other: impl Into<Self>) -> Self {
        let other = other.into();
        if self <= other { self } else { other }
    }

    /// Returns the larger of two counts.
    #[must_use]
    pub fn max(self, other: impl Into<Self>) -> Self {
        let other = other.into();
        if self >= other { self } else { other }
    }
}

impl From<u32> for Count<'_> {
    #[inline]
    fn from(number: u32) -> Self {
        Self::of(number)
    }
}

macro_rules! operators {
    ($($other:ty),*) => {$(
        impl<'a> Add<$other> for Count<'a> {
            type Output = Self;
            #[inline]
            fn add(self, other: $other) -> Self {
                self.plus(1, other.into())
            }
        }

        impl<'a> Sub<$other> for Count<'a> {
            type Output = Self;
            #[inline]
            fn sub(self, other: $other) -> Self {
                self.plus(-1, other.into())
            }
        }

        impl<'a> PartialEq<$other> for Count<'a> {
            fn eq(&self, other: &$other) -> bool {
                self.partial_cmp(other) == Some(Ordering::Equal)
            }
        }

        // Each operator asks one question, where `partial_cmp` needs two.
        impl<'a> PartialOrd<$other> for Count<'a> {
            fn partial_cmp(&self, other: &$other) -> Option<Ordering> {
                Some(match () {
                    () if self < other => Ordering::Less,
                    () if self > other => Ordering::Greater,
                    () => Ordering::Equal,
                })
            }
            #[inline]
            fn le(&self, other: &$other) -> bool {
                self.is_at_most((*other).into())
            }
            #[inline]
            fn ge(&self, other: &$other) -> bool {
                Count::from(*other).is_at_most(*self)
            }
            #[inline]
            fn lt(&self, other: &$other) -> bool {
                !Count::from(*other).is_at_most(*self)
            }
            #[inline]
            fn gt(&self, other: &$other) -> bool {
                !self.is_at_most((*other).into())
            }
        }
    )*};
}

operators!(Count<'a>, u32);

impl Mul<u32> for Count<'_> {
    type Output = Self;
    #[inline]
    fn mul(self, factor: u32) -> Self {
        Self::of(0).plus(factor.into(), self)
    }
}

impl<'a> Mul<Count<'a>> for u32 {
    type Output = Count<'a>;
    #[inline]
    fn mul(self, count: Count<'a>) -> Count<'a> {
        count * self
    }
}

impl Div<u32> for Count<'_> {
    type Output = Self;
    #[inline]
    fn div(self, divisor: u32) -> Self {
        assert!(divisor > 0, "a count is divided by zero");
        match self.oracle {
            None => Self::of(self.number.div_euclid(divisor.into())),
            Some(oracle) => oracle.quotient(self.linear(), divisor.into()),
        }
    }
}

/// Returns `left + factor * right`.
fn plus(left: &Linear, factor: i64, right: &Linear) -> Linear {
    let sum = |left: i64, right: i64| {
        let sum = left.saturating_add(factor.saturating_mul(right));
        assert!((-COEFFICIENT_MAX..=COEFFICIENT_MAX).contains(&sum), "a count exceeds 2^31");
        sum
    };
    let mut terms: BTreeMap<Unknown, i64> = left.terms.iter().copied().collect();
    for (unknown, coefficient) in &right.terms {
        let term = terms.entry(*unknown).or_default();
        *term = sum(*term, *coefficient);
    }
    let terms = terms.into_iter().filter(|(_, coefficient)| *coefficient != 0).collect();
    Linear { terms, constant: sum(left.constant, right.constant) }
}

fn constant(constant: i64) -> Linear {
    Linear { terms: Vec::new(), constant }
}

/// Answers the comparisons of a handler that runs on symbols, and records them.
#[derive(Default)]
pub(crate) struct Oracle(RefCell<OracleState>);

#[derive(Default)]
struct OracleState {
    expressions: Vec<Linear>,
    quotients: Vec<(Linear, i64)>,
    /// The first answers of this run. All later ones are yes.
    script: Vec<bool>,
    /// The questions of this run: whether an expression is at most 0, or `None` for a coin.
    questions: Vec<Option<Linear>>,
    /// The expressions that are at most 0, given the answers so far.
    facts: Vec<Linear>,
}

impl Oracle {
    /// Runs a handler with the given first answers. Returns its result and all its questions.
    pub(crate) fn run<T>(
        &self,
        script: &[bool],
        handler: impl FnOnce() -> T,
    ) -> (T, Vec<Option<Linear>>) {
        let quotients = self.0.take().quotients;
        self.0.replace(OracleState { quotients, script: script.into(), ..OracleState::default() });
        let result = handler();
        (result, core::mem::take(&mut self.0.borrow_mut().questions))
    }

    pub(crate) fn quotients(&self) -> Vec<(Linear, i64)> {
        self.0.borrow().quotients.clone()
    }

    pub(crate) fn unknown(&self, unknown: Unknown) -> Count<'_> {
        self.keep(Linear { terms: vec![(unknown, 1)], constant: 0 })
    }

    fn keep(&self, expression: Linear) -> Count<'_> {
        if expression.terms.is_empty() {
            return Count::of(expression.constant);
        }
        let expressions = &mut self.0.borrow_mut().expressions;
        expressions.push(expression);
        Count { number: expressions.len() as i64 - 1, oracle: Some(self) }
    }

    fn quotient(&self, dividend: Linear, divisor: i64) -> Count<'_> {
        assert!(divisor <= COEFFICIENT_MAX, "a divisor exceeds 2^31");
        let (quotient, mut state) = ((dividend, divisor), self.0.borrow_mut());
        let known = state.quotients.iter().position(|known| *known == quotient);
        let index = known.unwrap_or(state.quotients.len());
        state.quotients.extend(known.is_none().then_some(quotient));
        drop(state);
        self.unknown(Unknown::Quotient(index))
    }

    /// Returns the result of a coin.
    pub(crate) fn coin(&self) -> bool {
        !self.ask(None)
    }

    fn ask(&self, question: Option<Linear>) -> bool {
        let mut state = self.0.borrow_mut();
        let asked = state.questions.len();
        assert!(asked < QUESTIONS_MAX, "one step compares counts over {QUESTIONS_MAX} times");
        state.questions.push(question);
        state.script.get(asked).copied().unwrap_or(true)
    }

    fn is_at_most_zero(&self, expression: Linear) -> bool {
        let expression = self.multiplied_out(expression);
        let negation = plus(&constant(1), -1, &expression);
        let is_known = |claim: &Linear| {
            let implies = |it: &Linear| it.terms == claim.terms && it.constant >= claim.constant;
            implies(&constant(0)) || self.0.borrow().facts.iter().any(implies)
        };
        if is_known(&expression) || is_known(&negation) {
            return is_known(&expression);
        }
        let answer = self.ask(Some(expression.clone()));
        self.0.borrow_mut().facts.push(if answer { expression } else { negation });
        answer
    }

    /// Returns an expression with fewer quotients that is at most 0 exactly if this one is.
    fn multiplied_out(&self, mut expression: Linear) -> Linear {
        while let Some(&(Unknown::Quotient(index), sign @ (1 | -1))) = expression.terms.last() {
            expression.terms.pop();
            let (dividend, divisor) = self.0.borrow().quotients[index].clone();
            // floor(x / k) <= y means x <= ky + k - 1, and y <= floor(x / k) means ky <= x.
            let remainder = constant(if sign == 1 { 1 - divisor } else { 0 });
            expression = plus(&plus(&remainder, divisor, &expression), sign, &dividend);
        }
        expression
    }
}
