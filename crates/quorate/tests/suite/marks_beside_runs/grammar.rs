//! A *program* is a correct protocol in which up to three *sites* are changed. A site is a
//! statement, a comparison, a threshold, or an expression, and a grammar gives its replacement.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use quorate::prelude::*;
use quorate::problems::LogRequest;
use quorate::threshold::voting::Index;
use quorate_reference::generator::Random;

/// The orders for which a comparison is true.
pub(super) type Relation = &'static [Ordering];

pub(super) const BELOW: Relation = &[Less];
pub(super) const EQUAL: Relation = &[Equal];
pub(super) const AT_LEAST: Relation = &[Equal, Greater];
pub(super) const ABOVE: Relation = &[Greater];

const RELATIONS: [Relation; 7] =
    [&[Less, Equal, Greater], BELOW, EQUAL, AT_LEAST, ABOVE, &[Less, Equal], &[Less, Greater]];

const THRESHOLDS: [&str; 8] = ["n/2", "(n+1)/2", "f+1", "n-f", "n", "2n/3+1", "n/2+2", "1"];

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Program {
    sites: &'static [&'static str],
    /// Each site that is changed, with a number whose digits choose from the grammar. The number 0
    /// gives the usual mistake.
    changes: Vec<(&'static str, usize)>,
    /// The thresholds of the grammar, and then the majority.
    thresholds: Vec<Threshold>,
}

impl Program {
    /// Returns the program with the seed `program`, the one with the usual mistake at the site
    /// `mistake`, or else the correct one.
    pub(super) fn of(setup: &Setup, sites: &'static [&'static str]) -> Result<Self, String> {
        let mut changes = Vec::new();
        if let Some(seed) = setup.text("program") {
            let mut random = Random::new(seed.parse().map_err(|_| "the program is no seed")?);
            for _ in 0..random.pick(&[1, 1, 2, 3]) {
                changes.push((sites[random.below(sites.len())], random.below(1 << 16)));
            }
        }
        let mistake = sites.iter().find(|site| setup.text("mistake") == Some(**site));
        changes.extend(mistake.map(|site| (*site, 0)));

        let thresholds = THRESHOLDS.iter().map(|text| text.parse().expect("it is a formula"));
        Ok(Self { sites, changes, thresholds: thresholds.chain([Threshold::majority()]).collect() })
    }

    pub(super) fn changes(&self) -> &[(&'static str, usize)] {
        &self.changes
    }

    fn change(&self, site: &str) -> Option<usize> {
        assert!(self.sites.contains(&site), "the site {site} is not declared");
        self.changes.iter().find(|(changed, _)| *changed == site).map(|(_, digits)| *digits)
    }

    /// Returns false if a statement or a test is left out.
    pub(super) fn keeps(&self, site: &str) -> bool {
        self.change(site).is_none()
    }

    pub(super) fn compare<T: Ord>(&self, site: &str, left: T, usual: Relation, right: T) -> bool {
        let relation =
            self.change(site).map_or(usual, |digits| RELATIONS[digits % RELATIONS.len()]);
        relation.contains(&left.cmp(&right))
    }

    pub(super) fn threshold(&self, site: &str) -> &Threshold {
        let count = THRESHOLDS.len();
        &self.thresholds[self.change(site).map_or(count, |digits| digits % count)]
    }

    /// Returns the usual datum, or one of the others. Those are made only if they are needed.
    pub(super) fn datum<T>(&self, site: &str, usual: T, others: impl FnOnce() -> Vec<T>) -> T {
        let Some(digits) = self.change(site) else { return usual };
        let mut others = others();
        others.swap_remove(digits % others.len())
    }

    /// Returns the usual index, or an expression in it and some others.
    pub(super) fn index(
        &self,
        site: &str,
        usual: Index,
        others: impl FnOnce() -> Vec<Index>,
    ) -> Index {
        let Some(digits) = self.change(site) else { return usual };
        let mut atoms = others();
        atoms.extend([usual, Index::default(), 1.into()]);

        let atom = atoms[digits % atoms.len()];
        match digits / atoms.len() % 8 {
            0 | 1 => atom,
            2 => atom.previous(),
            3 => atom.next(),
            4 => atom.plus(2),
            5 => usual.max(atom),
            6 => usual.min(atom.next()),
            _ => usual.min(atom),
        }
    }
}

pub(super) fn description(name: &'static str, restarts: bool) -> Description {
    Description {
        bound: Bound::HALF,
        timing: Timing::Partial,
        links: Links::Lossy,
        restarts,
        ..Description::new(name)
    }
}

/// Each process writes its input once.
pub(super) fn writes(inputs: &[Option<Value>]) -> Vec<Request<LogRequest>> {
    Request::at_start(inputs.iter().map(|input| input.map(LogRequest::Write)))
}
