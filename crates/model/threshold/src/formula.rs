//! The formulas in n and f with which a user replaces a threshold, such as `(n+f)/2+1`.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use core::fmt::{self, Display};
use core::str::FromStr;

use quorate_kernel::Group;
use serde::{Deserialize, Serialize};

use crate::count::Count;

/// The largest number in a formula, and the largest product of its factors and divisors.
const NUMBER_MAX: u32 = 100_000;

/// The largest length of a formula, in bytes.
const LENGTH_MAX: usize = 80;

/// A number of processes, as a formula in n and f. A handler cannot evaluate it.
///
/// ```
/// # use quorate_threshold::Threshold;
/// let two_thirds: Threshold = "2n/3+1".parse()?;
/// assert_ne!(two_thirds, Threshold::majority());
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Threshold {
    text: String,
    pub(crate) formula: Formula,
}

impl Threshold {
    /// Returns the smallest majority, `n/2+1`.
    pub fn majority() -> Self {
        let half = Formula::Quotient(Formula::N.into(), 2);
        Self { text: "n/2+1".into(), formula: Formula::Sum([half, Formula::Number(1)].into()) }
    }

    /// Returns the number of processes in one group, or 0 if the formula is negative there.
    pub fn in_group(&self, group: Group) -> usize {
        let size = self.formula.evaluate(Count::of(group.n), Count::of(group.f)).value();
        size.and_then(|size| size.try_into().ok()).unwrap_or(0)
    }
}

/// Reads sums, differences, and products and quotients by constants. Division rounds down.
impl FromStr for Threshold {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match Formula::parse(text) {
            Some(formula) => Ok(Self { text: text.trim().into(), formula }),
            None => Err(format!(
                "{text:?} is no threshold; write a short linear formula in n and f, such as n/2+1"
            )),
        }
    }
}

impl TryFrom<String> for Threshold {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Threshold> for String {
    fn from(threshold: Threshold) -> Self {
        threshold.text
    }
}

impl Display for Threshold {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

/// A formula with sums, differences, and products and quotients by constants.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Formula {
    N,
    F,
    Number(u32),
    Sum(Box<[Self; 2]>),
    Difference(Box<[Self; 2]>),
    Product(Box<Self>, u32),
    Quotient(Box<Self>, u32),
}

impl Formula {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parser = Parser { rest: text, scale: 1 };
        let formula = (text.len() <= LENGTH_MAX).then(|| parser.sum())??;
        parser.rest.trim().is_empty().then_some(formula)
    }

    pub(crate) fn evaluate<'a>(&self, n: Count<'a>, f: Count<'a>) -> Count<'a> {
        match self {
            Self::N => n,
            Self::F => f,
            Self::Number(number) => Count::from(*number),
            Self::Sum(parts) => parts[0].evaluate(n, f) + parts[1].evaluate(n, f),
            Self::Difference(parts) => parts[0].evaluate(n, f) - parts[1].evaluate(n, f),
            Self::Product(inner, factor) => inner.evaluate(n, f) * *factor,
            Self::Quotient(inner, divisor) => inner.evaluate(n, f) / *divisor,
        }
    }
}

struct Parser<'t> {
    rest: &'t str,
    /// The product of all factors and divisors so far, which bounds every coefficient.
    scale: u32,
}

impl Parser<'_> {
    fn eat(&mut self, symbol: char) -> bool {
        let rest = self.rest.trim_start().strip_prefix(symbol);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn sum(&mut self) -> Option<Formula> {
        let mut sum = self.product()?;
        loop {
            sum = match () {
                () if self.eat('+') => Formula::Sum([sum, self.product()?].into()),
                () if self.eat('-') => Formula::Difference([sum, self.product()?].into()),
                () => return Some(sum),
            };
        }
    }

    fn product(&mut self) -> Option<Formula> {
        let mut product = self.atom()?;
        loop {
            let is_quotient = self.eat('/');
            let is_implicit = self.rest.trim_start().starts_with(['n', 'f', '(']);
            if !is_quotient && !self.eat('*') && !is_implicit {
                return Some(product);
            }
            let (inner, number) = match (product, self.atom()?) {
                (inner, Formula::Number(number)) => (inner, number),
                (Formula::Number(number), inner) if !is_quotient => (inner, number),
                _ => return None,
            };
            self.scale = self.scale.checked_mul(number.max(1)).filter(|it| *it <= NUMBER_MAX)?;
            product = match is_quotient {
                true => Formula::Quotient(inner.into(), (number > 0).then_some(number)?),
                false => Formula::Product(inner.into(), number),
            };
        }
    }

    fn atom(&mut self) -> Option<Formula> {
        if self.eat('(') {
            return self.sum().filter(|_| self.eat(')'));
        }
        if self.eat('n') {
            return Some(Formula::N);
        }
        if self.eat('f') {
            return Some(Formula::F);
        }
        let text = self.rest.trim_start();
        self.rest = text.trim_start_matches(|it: char| it.is_ascii_digit());
        let number = text[..text.len() - self.rest.len()].parse().ok();
        number.filter(|number| *number <= NUMBER_MAX / 10).map(Formula::Number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at_13_and_3(text: &str) -> Option<i64> {
        Formula::parse(text)?.evaluate(Count::of(13), Count::of(3)).value()
    }

    #[test]
    fn formulas_are_read_as_in_the_papers() {
        let all = [("n/2+f+1", 10), ("(n + f)/2 + 1", 9), ("7n/10+1", 10), ("n - 2*f", 7)];
        for (text, value) in all.into_iter().chain([("2(f+1)", 8), ("(f-n)/4", -3), ("5", 5)]) {
            assert_eq!(at_13_and_3(text), Some(value), "{text}");
        }
    }

    #[test]
    fn what_is_not_linear_or_too_large_is_refused() {
        for text in ["", "nf", "n/f", "2/n", "n/0", "(n", "n)", "0.7n", "n+", "9999*9999n", "-f"] {
            assert_eq!(at_13_and_3(text), None, "{text}");
        }
    }
}
