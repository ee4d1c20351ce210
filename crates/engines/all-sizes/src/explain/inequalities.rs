//! Shows the inequalities of a refutation in the notation of a textbook.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use quorate_threshold::automaton::Automaton;

use crate::certificate::{Inequality, Refutation, Variable};
use crate::search::formula::{Atom, Origin, Sum, instantiate};

/// The names of the variables in one lemma.
pub(super) struct Names<'a> {
    automaton: &'a Automaton,
    /// The labels of the messages that are counted.
    messages: Vec<&'a str>,
    /// The processes that have been named, in order.
    processes: RefCell<Vec<u32>>,
}

pub(super) type Leaf<'r> = &'r [(i64, Atom)];

/// Calls `visit` with every node of a refutation.
pub(super) fn visit<'r>(
    refutation: &'r Refutation<Atom>,
    each: &mut dyn FnMut(&'r Refutation<Atom>),
) {
    each(refutation);
    match refutation {
        Refutation::Sum(_) => {}
        Refutation::Split(_, sides) => sides.iter().for_each(|it| visit(it, each)),
        Refutation::Cases { branches, .. } => branches.iter().for_each(|it| visit(&it.1, each)),
    }
}

/// What makes a leaf worth showing.
pub(super) struct Features {
    pub(super) uses_bound: bool,
    /// The number of processes that compare a count.
    pub(super) testers: usize,
    /// The number of tests that a count has reached a threshold in n and f.
    pub(super) thresholds: usize,
    /// True if a test says that nothing came, which is seldom the point.
    pub(super) has_silence: bool,
    /// True if all tests have the same coefficients, as when two quorums intersect.
    pub(super) is_uniform: bool,
}

pub(super) fn features(leaf: Leaf<'_>) -> Features {
    let is_count = |it: &&(Variable, i64)| it.0.letter == 'c';
    let tests = leaf.iter().filter(|(_, it)| it.1 == Origin::Test).map(|(_, it)| &it.0);
    let tests: Vec<&Inequality> = tests.filter(|it| it.0.iter().any(|it| is_count(&it))).collect();
    let counts = tests.iter().flat_map(|it| &it.0).filter(is_count);
    let is_threshold = |it: &&&Inequality| {
        it.0.iter().all(|it| is_count(&it) == (it.1 < 0)) && !it.0.iter().all(|it| is_count(&it))
    };
    let shape = |it: &&Inequality| {
        (it.0.iter().map(|(name, factor)| (name.letter, *factor)).collect::<Vec<_>>(), it.1)
    };
    Features {
        uses_bound: leaf.iter().any(|(_, it)| it.1 == Origin::Bound),
        testers: counts.map(|(name, _)| name.process).collect::<BTreeSet<_>>().len(),
        thresholds: tests.iter().filter(is_threshold).count(),
        has_silence: tests
            .iter()
            .any(|it| it.1 == 0 && it.0.iter().all(|it| is_count(&it) && it.1 > 0)),
        is_uniform: tests.iter().map(shape).collect::<BTreeSet<_>>().len() == 1,
    }
}

/// Returns the sums of a refutation.
pub(super) fn leaves(refutation: &Refutation<Atom>) -> Vec<Leaf<'_>> {
    let mut leaves = Vec::new();
    visit(refutation, &mut |it| {
        leaves.extend(if let Refutation::Sum(leaf) = it { Some(&leaf[..]) } else { None })
    });
    leaves
}

impl<'a> Names<'a> {
    /// Creates names in which p and q are the processes `first`.
    pub(super) fn new(automaton: &'a Automaton, messages: Vec<&'a str>, first: &[u32]) -> Self {
        Self { automaton, messages, processes: RefCell::new(first.to_vec()) }
    }

    fn process(&self, process: u32) -> String {
        let mut known = self.processes.borrow_mut();
        let at = known.iter().position(|it| *it == process).unwrap_or(known.len());
        if at == known.len() {
            known.push(process);
        }
        "pqrs".get(at..=at).map_or_else(|| format!("p{at}"), String::from)
    }

    fn variable(&self, Variable { letter, index, process }: Variable) -> Option<String> {
        let label = || self.messages.get(index as usize);
        Some(match letter {
            'n' | 'f' | 't' => letter.into(),
            'h' => "(n/2)".into(),
            'p' => "phase".into(),
            'c' => format!("{}[{}]", self.process(process), label()?),
            's' | 'e' => format!("sent[{}]", label()?),
            'q' => {
                let (dividend, divisor) = &self.automaton.quotients[index as usize];
                let dividend = self.sum(&instantiate(dividend, process))?;
                if dividend.contains(' ') {
                    format!("(({dividend})/{divisor})")
                } else {
                    format!("({dividend}/{divisor})")
                }
            }
            _ => return None,
        })
    }

    pub(super) fn sum(&self, sum: &Sum) -> Option<String> {
        let [plus, minus] = self.sides(&sum.clone().terms())?;
        Some(if minus == "0" { plus } else { format!("{plus} - {}", minus.replace('+', "-")) })
    }

    /// Formats the positive and the negative terms of a sum.
    fn sides(&self, Inequality(terms, constant): &Inequality) -> Option<[String; 2]> {
        let (mut sides, mut terms) = ([Vec::new(), Vec::new()], terms.clone());
        terms.sort_by_key(|(name, _)| ("cseqpnhft".find(name.letter), name.process));
        for (name, coefficient) in terms {
            let (factor, name) = (coefficient.unsigned_abs(), self.variable(name)?);
            let space = if name.len() > 1 { " " } else { "" };
            sides[usize::from(coefficient < 0)].push(if factor == 1 {
                name
            } else {
                format!("{factor}{space}{name}")
            });
        }
        sides[usize::from(*constant < 0)]
            .extend((*constant != 0).then(|| constant.unsigned_abs().to_string()));
        Some(sides.map(|side| if side.is_empty() { "0".into() } else { side.join(" + ") }))
    }

    /// Formats an inequality, unless it has a variable that means nothing to a reader.
    pub(super) fn inequality(&self, Inequality(terms, constant): &Inequality) -> Option<String> {
        let is_strict = *constant == 1;
        let [smaller, larger] =
            self.sides(&Inequality(terms.clone(), constant - i64::from(is_strict)))?;
        let leading =
            terms.iter().min_by_key(|(name, it)| ("cseqpnhft".find(name.letter), *it < 0));
        let equal = if is_strict { "" } else { "=" };
        Some(match leading.is_some_and(|(_, coefficient)| *coefficient < 0) {
            true => format!("{larger} >{equal} {smaller}"),
            false => format!("{smaller} <{equal} {larger}"),
        })
    }

    /// Returns the inequalities that add up to a contradiction, each with where it comes from. The
    /// facts of the model are summed, so that only counts remain.
    pub(super) fn steps(&self, leaf: Leaf<'_>) -> Vec<(String, String)> {
        let owner = |atom: &Atom| atom.0.0.iter().map(|(name, _)| name.process).max().unwrap_or(0);
        let sum = |terms: &[&(i64, Atom)]| {
            terms.iter().map(|(factor, it)| Sum::from(&it.0) * *factor).sum::<Sum>().at_most_zero()
        };
        let (mut steps, mut facts) = (Vec::new(), BTreeMap::<u32, Vec<_>>::new());
        for term in leaf.iter().filter(|(_, it)| it.1 != Origin::Bound) {
            match self
                .inequality(&term.1.0)
                .filter(|_| term.1.1 == Origin::Test && owner(&term.1) > 0)
            {
                Some(test) => steps.push((format!("{} tests", self.process(owner(&term.1))), test)),
                None => facts.entry(owner(&term.1)).or_default().push(term),
            }
        }
        steps.sort();
        let mut rest = facts.remove(&0).unwrap_or_default();
        for (process, terms) in facts {
            match self.inequality(&sum(&terms)) {
                Some(text) => steps.push((format!("{} counts", self.process(process)), text)),
                None => rest.extend(terms),
            }
        }
        let rest = Some(sum(&rest)).filter(|it| !it.0.is_empty());
        steps.extend(rest.and_then(|it| self.inequality(&it)).map(|it| ("in all".into(), it)));
        let bound = leaf.iter().find(|(_, it)| it.1 == Origin::Bound).and_then(|(_, it)| {
            let negation = self.inequality(&(Sum::from(1) - &it.0).at_most_zero())?;
            Some(format!("{negation}, against {}", self.inequality(&it.0)?))
        });
        steps.push(("so".into(), bound.unwrap_or_else(|| "a contradiction".into())));
        steps
    }
}
