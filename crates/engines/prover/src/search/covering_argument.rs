//! Builds three indistinguishable executions from a ring with two copies of every process (the
//! covering argument of Fischer, Lynch and Merritt, Distributed Computing 1986).
//!
//! The processes form three groups A, B and C of at most f each. Each process has a copy with input
//! 0 and a copy with input 1. A and B are connected to each other's copy with the same input, as
//! are B and C, but C and A are connected to the copy with the other input. To any two neighbouring
//! groups, the ring looks like an execution of n processes in which the third group is Byzantine
//! and sends what its copies send. So B and C with input 0 must decide 0, A and B with input 1 must
//! decide 1, and yet C with input 0 and A with input 1, which are neighbours, must agree.

use super::limits::SearchStopped;
use crate::certificate::{ChainLink, Execution, Question, RoundModel};

/// The length of a view's text, in characters, beyond which the construction gives up.
const TEXT_MAX: usize = 1 << 20;

/// Assigns each process to one of the two or three groups of the covering argument, if groups of at
/// most f processes suffice.
fn groups(question: &Question) -> Option<Vec<usize>> {
    let (n, f) = (usize::from(question.n), usize::from(question.f));
    match question.model {
        RoundModel::Byzantine if n <= 3 * f && n >= 3 => Some((0..n).map(|p| p * 3 / n).collect()),
        // With only two groups, no message has to be forged.
        RoundModel::Byzantine | RoundModel::Signed if n <= 2 * f => {
            Some((0..n).map(|p| p * 2 / n * 2).collect())
        }
        _ => None,
    }
}

/// Returns an indistinguishability chain of three executions that proves consensus impossible by
/// the covering or the partition argument, if n is too small for f.
pub(crate) fn covering_chain(question: &Question) -> Result<Option<Vec<ChainLink>>, SearchStopped> {
    if let Some(chain) = partition_chain(question)? {
        return Ok(Some(chain));
    }
    let Some(group) = groups(question) else { return Ok(None) };
    let ring = CoveringRing::new(&group, question)?;
    let chain = [(0, [2, 0, 0]), (1, [1, 2, 0]), (2, [1, 1, 2])];
    // Each scenario names the Byzantine group and the copy of each other group.
    let links = chain.map(|(faulty_group, copies)| {
        let copies = group.iter().map(|g| if *g == faulty_group { 0 } else { copies[*g] });
        ring.scenario(faulty_group, &copies.collect::<Vec<usize>>())
    });
    let first = |g: usize| group.iter().position(|other| *other == g).map(|p| p as u16);
    let witness = [first(2), first(0), None];
    let links = links.into_iter().zip(witness);
    Ok(Some(links.map(|(execution, same)| ChainLink { execution, same }).collect()))
}

/// Returns the chain of the partition argument, for models with late messages. Groups A and C never
/// hear from each other. The inputs are 0 in A and B; then 0 in A and 1 in C; then 1 in B and C. If
/// B is not empty, it is Byzantine in the second execution and behaves towards A as in the first
/// and towards C as in the last. In those two, the remaining group is faulty and silent.
fn partition_chain(question: &Question) -> Result<Option<Vec<ChainLink>>, SearchStopped> {
    let (n, f) = (usize::from(question.n), usize::from(question.f));
    let group: Vec<usize> = match question.model {
        RoundModel::Late if n <= 2 * f => (0..n).map(|p| p * 2 / n * 2).collect(),
        RoundModel::LateSigned if n <= 2 * f => (0..n).map(|p| p * 2 / n * 2).collect(),
        RoundModel::LateSigned if n <= 3 * f => (0..n).map(|p| p * 3 / n).collect(),
        _ => return Ok(None),
    };
    let mut runs =
        PartitionArgumentRuns { group: &group, views: Vec::new(), faults: Default::default() };
    for round in 1..=question.rounds {
        runs.add_round(round, question.model == RoundModel::LateSigned)?;
    }
    let first = |g: usize| group.iter().position(|other| *other == g).map(|p| p as u16);
    let witness = [first(0), first(2), None];
    let [low, mixed, high] = runs.faults;
    let of = |g: usize| (0..n as u16).filter(|p| group[usize::from(*p)] == g).collect::<Vec<u16>>();
    let signed =
        |g: usize| if question.model == RoundModel::LateSigned { of(g) } else { Vec::new() };
    let inputs = |value: fn(usize) -> u8| group.iter().map(|g| value(*g)).collect::<Vec<u8>>();
    let executions = [
        Execution { inputs: inputs(|_| 0), faulty: signed(2), faults: low },
        Execution { inputs: inputs(|g| u8::from(g == 2)), faulty: signed(1), faults: mixed },
        Execution { inputs: inputs(|_| 1), faulty: signed(0), faults: high },
    ];
    let links = executions.into_iter().zip(witness);
    Ok(Some(links.map(|(execution, same)| ChainLink { execution, same }).collect()))
}

/// The three executions of the partition argument, in which groups A and C never hear from each
/// other.
struct PartitionArgumentRuns<'g> {
    group: &'g [usize],
    /// Each process's latest view, as text, in two executions of the partition argument: that in
    /// which groups A and B have input 0, and that in which B and C have 1.
    views: Vec<[String; 2]>,
    /// The faults of each of the three executions of the partition argument, in certificate syntax.
    faults: [Vec<String>; 3],
}

impl PartitionArgumentRuns<'_> {
    /// Returns whether process `q` is heard in execution 0 of the partition argument (groups A and
    /// B) or in execution 1 (groups B and C), as `world` selects.
    fn hears(&self, world: usize, q: usize) -> bool {
        self.group[q] != 2 - 2 * world
    }

    fn add_round(&mut self, round: u16, silent: bool) -> Result<(), SearchStopped> {
        let n = self.group.len();
        let pairs = (0..n).flat_map(|p| (0..n).map(move |q| (p, q)));
        for (p, q) in pairs.filter(|(p, q)| p != q) {
            for (world, at) in [(0, 0), (1, 2)] {
                // A silent group and a late group look the same to the others.
                let cut = self.hears(world, p) && !self.hears(world, q);
                let fault = match silent {
                    true => format!("omit p{q}@{round}:p{p}"),
                    false => format!("miss p{p}@{round}:p{q}"),
                };
                self.faults[at].extend(Some(fault).filter(|_| cut));
                let back = !silent && !self.hears(world, p) && self.hears(world, q);
                self.faults[at].extend(Some(format!("miss p{p}@{round}:p{q}")).filter(|_| back));
            }
            if self.group[p].abs_diff(self.group[q]) == 2 {
                self.faults[1].push(format!("miss p{p}@{round}:p{q}"));
            } else if self.group[q] == 1 && self.group[p] != 1 {
                let world = self.group[p] / 2;
                let claim = match self.views.get(q) {
                    Some(views) => views[world].clone(),
                    None => world.to_string(),
                };
                self.faults[1].push(format!("lie p{q}@{round}:p{p}={claim}"));
            }
        }
        let before = |q: usize, world: usize| match self.views.get(q) {
            _ if !self.hears(world, q) => "-".to_string(),
            Some(views) => views[world].clone(),
            None => world.to_string(),
        };
        let views = (0..n).map(|_| {
            [0, 1].map(|world| {
                let parts: Vec<String> = (0..n).map(|q| before(q, world)).collect();
                format!("({})", parts.join(","))
            })
        });
        let views: Vec<[String; 2]> = views.collect();
        if views.iter().any(|views| views[0].len() > TEXT_MAX) {
            return Err(SearchStopped::Size);
        }
        self.views = views;
        Ok(())
    }
}

/// The views of the two copies of every process in the covering ring.
struct CoveringRing<'g> {
    group: &'g [usize],
    /// The full-information views in the covering ring as text, indexed by round, process and copy.
    views: Vec<Vec<[String; 2]>>,
}

impl<'g> CoveringRing<'g> {
    fn new(group: &'g [usize], question: &Question) -> Result<Self, SearchStopped> {
        let first = vec![["0".to_string(), "1".to_string()]; group.len()];
        let mut ring = Self { group, views: vec![first] };
        for _ in 1..question.rounds {
            let before = &ring.views[ring.views.len() - 1];
            if before.iter().any(|views| views[0].len() * group.len() > TEXT_MAX) {
                return Err(SearchStopped::Size);
            }
            let hears = |p: usize, copy: usize| {
                let parts: Vec<&str> =
                    (0..group.len()).map(|q| before[q][ring.copy(p, copy, q)].as_str()).collect();
                format!("({})", parts.join(","))
            };
            let now = (0..group.len()).map(|p| [hears(p, 0), hears(p, 1)]).collect();
            ring.views.push(now);
        }
        Ok(ring)
    }

    /// Returns the copy (0 or 1) of process `q` to which the given copy of `p` is connected in the
    /// covering ring.
    fn copy(&self, p: usize, copy: usize, q: usize) -> usize {
        let apart = self.group[p] + self.group[q] == 2 && self.group[p] != self.group[q];
        if apart { 1 - copy } else { copy }
    }

    /// Returns the execution in which one group is Byzantine and the other processes behave as
    /// their given copies in the covering ring.
    fn scenario(&self, faulty_group: usize, copies: &[usize]) -> Execution {
        let n = self.group.len();
        let faulty: Vec<usize> = (0..n).filter(|p| self.group[*p] == faulty_group).collect();
        let correct: Vec<usize> = (0..n).filter(|p| self.group[*p] != faulty_group).collect();
        let mut faults = Vec::new();
        for (round, views) in (1..).zip(&self.views) {
            for from in &faulty {
                for to in &correct {
                    let fault = &views[*from][self.copy(*to, copies[*to], *from)];
                    faults.push(format!("lie p{from}@{round}:p{to}={fault}"));
                }
            }
        }
        let inputs = copies.iter().map(|copy| *copy as u8).collect();
        let faulty = faulty.into_iter().map(|p| p as u16).collect();
        Execution { inputs, faulty, faults }
    }
}
