//! Levels of consistency for single operations: linearizability, and two that are weaker.

mod accesses;
mod causal;
mod component;
mod explore;
mod forced;
mod objects;
mod queue;
mod registers;

use std::collections::{HashMap, HashSet};
use std::time::Instant;

use rustc_hash::FxBuildHasher;

use crate::history::{History, Operation};
use crate::judge::least_part;
use crate::judge::{Judgement, Order, Shows, Verdict, Witness, half, is_verified, judge_from};
use crate::keys::{found, left};
use crate::levels::accesses::Unsure;
use crate::levels::component::{Component, components};
use crate::levels::explore::{Known, Proof};
use crate::object::Initial;
use crate::search::{Limits, Spent};
use crate::value::Value;
use crate::verify;

/// A level of consistency. Each one implies the next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Consistency {
    /// One order of all operations explains every answer and agrees with real time: an operation
    /// that was over before another was asked for comes first (Herlihy and Wing, TOPLAS 1990).
    #[default]
    Linearizable,
    /// One order of all operations explains every answer and agrees with the order of each process
    /// (Lamport, IEEE Transactions on Computers 1979).
    Sequential,
    /// Causal memory (Ahamad, Neiger, Burns, Kohli and Hutto, Distributed Computing 1995): for each
    /// process, an order of its operations and all writes explains what it read, and no effect
    /// comes before its cause. An operation causes what its process does later, and a write causes
    /// the reads that see it.
    ///
    /// Two other definitions are also called causal (Bouajjani, Enea, Guerraoui and Hamza, POPL
    /// 2017). Causal consistency (CC) explains each read by an order of its own. It forbids the
    /// patterns `CyclicCO`, `WriteCOInitRead`, `ThinAirRead` and `WriteCORead`. Causal convergence
    /// (CCv) wants one order of the writes for all processes, and forbids `CyclicCF` too. Causal
    /// memory forbids `WriteHBInitRead` and `CyclicHB` instead: it is stronger than the first, and
    /// neither weaker nor stronger than the second.
    Causal,
}

impl Consistency {
    /// All levels, the strongest first.
    pub const ALL: [Self; 3] = [Self::Linearizable, Self::Sequential, Self::Causal];

    /// The word for it.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Sequential => "sequential",
            Self::Causal => "causal",
        }
    }

    /// The level with a word.
    #[must_use]
    pub fn named(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.word() == word)
    }

    /// A definition in one sentence, without its full stop.
    #[must_use]
    pub fn about(self) -> &'static str {
        match self {
            Self::Linearizable => "One order of all operations, in agreement with real time",
            Self::Sequential => {
                "One order of all operations, in agreement with the order of each process"
            }
            Self::Causal => "An order for each process, in which no effect comes before its cause",
        }
    }
}

/// A judgement, and the reason for it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Assessment {
    /// The judgement.
    pub judgement: Judgement,
    /// The reason why the history violates the level, or why that cannot be decided: a sentence
    /// without its full stop. There is none if it holds, or if a limit was met.
    pub reason: Option<String>,
}

/// Judges whether a history has a level of consistency, if its object has this value at first.
///
/// An operation without an answer may take effect at any time after what its process did before,
/// or never. It comes before nothing that its process did later.
///
/// Sequential consistency is NP-complete, for registers with unique values as well (Gibbons and
/// Korach, SIAM Journal on Computing 1997). It is decided soon where the history is linearizable,
/// or where what was read forces an order, or a contradiction. Else the search may look at as many
/// configurations as the product of the lengths of all processes, for registers with unique values,
/// and for others once more for each state. So a violation that involves values that were written
/// several times, or several queues, may take too long for some hundred operations.
///
/// Causal consistency is decided in polynomial time for reads and writes, if it is known which
/// write each read saw. If values were written twice, a contradiction among the other reads is a
/// violation, and one guess is tried. Any history is causal if it is sequentially consistent. Else
/// the verdict is inconclusive.
///
/// The answers up to that of [`Witness::broke`] are a violation already, whatever came later.
#[must_use]
pub fn judge_at(
    history: &History,
    consistency: Consistency,
    initial: &Initial,
    limits: Limits,
) -> Assessment {
    if consistency == Consistency::Linearizable {
        let judgement = judge_from(history, initial, limits);
        let reason = match &judgement.verdict {
            Verdict::Violated(witness) => Some(witness.reason(history)),
            _ => None,
        };
        return Assessment { judgement, reason };
    }
    let overlap = overlap(history);
    let mut all = Assessment { judgement: Judgement::new(0), reason: None };
    let components = components(history, initial);
    all.judgement.keys = components.iter().map(Component::keys).sum();
    let last = components.len().saturating_sub(1);
    for (number, component) in components.iter().enumerate() {
        let share = if number == last { limits } else { half(limits) };
        let mut work = Work { history, consistency, limits: share, looked: 0 };
        let came = work.judge(component, overlap.as_deref());
        all.judgement.configurations += work.looked;
        all.judgement.searched += if work.looked > 0 { component.keys() } else { 0 };
        match came.map(|proof| verified(history, initial, component, proof)) {
            Ok(Ok(orders)) => all.judgement.orders.extend(orders),
            Ok(Err(why)) => {
                return Assessment { judgement: all.judgement.rejected(why), reason: None };
            }
            Err(other) => (all.judgement.verdict, all.reason) = *other,
        }
        // The verifier knows no causal memory without its views.
        if let (Verdict::Violated(witness), Consistency::Sequential) =
            (&mut all.judgement.verdict, consistency)
        {
            let some: Vec<usize> = component.all.iter().map(|at| *at as usize).collect();
            match is_verified(history, initial, (&some, witness), true) {
                Ok(is_verified) => witness.is_verified = is_verified,
                Err(why) => {
                    return Assessment { judgement: all.judgement.rejected(why), reason: None };
                }
            }
        }
        if matches!(all.judgement.verdict, Verdict::Violated(_)) {
            break;
        }
    }
    all
}

/// The orders of a proof for a component, if the verifier accepts them.
fn verified(
    history: &History,
    initial: &Initial,
    component: &Component<'_>,
    proof: Proof,
) -> Result<Vec<Order>, String> {
    let some: Vec<usize> = component.all.iter().map(|at| *at as usize).collect();
    let (views, sources) = match proof {
        Proof::Views(views, sources) => (views, sources),
        Proof::Sequence(operations) => {
            verify::sequence(history, initial, &some, &operations)?;
            return Ok(vec![Order { key: None, process: None, operations }]);
        }
    };
    let reads = some
        .iter()
        .map(|at| &history.operations[*at])
        .filter(|one| one.call.is_read() && one.returned.is_some());
    let mut readers: HashSet<&Value, FxBuildHasher> = reads.map(|one| &one.process).collect();
    let mut orders = Vec::new();
    for (read, operations) in views {
        let process = &history.operations[read].process;
        verify::causal_view(history, initial, &some, (process, &operations), &sources)?;
        readers.remove(process);
        orders.push(Order { key: None, process: Some(process.clone()), operations });
    }
    if readers.is_empty() { Ok(orders) } else { Err("a process has no view".into()) }
}

/// A sentence on a process that did several things at once, so that they have no order.
fn overlap(history: &History) -> Option<String> {
    let mut last: HashMap<&Value, &Operation, FxBuildHasher> = HashMap::default();
    for one in &history.operations {
        if let Some(before) = last.get(&one.process)
            && before.returned.is_some_and(|returned| returned > one.invoked)
        {
            return Some(format!(
                "process {} did the operations of lines {} and {} at once, so they have no order",
                one.process, before.line, one.line
            ));
        }
        if one.returned.is_some() {
            last.insert(&one.process, one);
        }
    }
    None
}

/// The largest number of configurations that a try with fewer operations may look at, and all tries
/// together.
const TRY_MAX: u64 = 20_000;
const TRIES_MAX: u64 = 3_000_000;

/// The largest witness that is shown although it may not be the least, and the number of latest
/// operations that are shown in place of a larger one.
const ENOUGH_MAX: usize = 40;
const LATEST: usize = 8;

/// The work on one component.
struct Work<'h> {
    history: &'h History,
    consistency: Consistency,
    limits: Limits,
    looked: u64,
}

impl Work<'_> {
    /// A proof, or else the verdict and the reason for it.
    fn judge(
        &mut self,
        one: &Component<'_>,
        overlap: Option<&str>,
    ) -> Result<Proof, Box<(Verdict, Option<String>)>> {
        if let Some(order) = one.linearization(half(self.limits), &mut self.looked) {
            return Ok(Proof::Sequence(order));
        }
        if let Some(overlap) = overlap {
            return Err(Box::new((Verdict::Inconclusive(Spent::Methods), Some(overlap.into()))));
        }
        let unsure = self.unsure(one);
        match self.known(one, &one.all, self.limits) {
            Some(Known::Broken) => {
                let witness = self.witness(one);
                let reason = self.reason(&witness);
                return Err(Box::new((Verdict::Violated(witness), Some(reason))));
            }
            Some(Known::Holds(proof)) if unsure.is_none() => return Ok(proof),
            Some(Known::Stopped(spent)) if unsure.is_none() => {
                return Err(Box::new((Verdict::Inconclusive(spent), None)));
            }
            Some(Known::Holds(_)) => {
                if let Some(Known::Holds(proof)) = one.judge_likely_causal(self.limits) {
                    return Ok(proof);
                }
            }
            _ => {}
        }
        match one.judge_sequential(&one.all, self.limits, &mut self.looked) {
            Known::Holds(proof) => Ok(proof),
            Known::Broken => Err(Box::new((Verdict::Inconclusive(Spent::Methods), unsure))),
            Known::Stopped(spent) => Err(Box::new((Verdict::Inconclusive(spent), unsure))),
        }
    }

    /// What is known of some operations of a component; nothing if no method fits.
    fn known(&mut self, one: &Component<'_>, kept: &[u32], limits: Limits) -> Option<Known> {
        match self.consistency {
            Consistency::Causal => one.judge_causal(kept, limits),
            _ => Some(one.judge_sequential(kept, limits, &mut self.looked)),
        }
    }

    /// The reason why the level may not be decided, although no limit is met.
    fn unsure(&self, one: &Component<'_>) -> Option<String> {
        if self.consistency != Consistency::Causal {
            return None;
        }
        let line = |at: u32| self.history.operations[at as usize].line;
        let Some(accesses) = &one.accesses else {
            return Some("causal consistency is decided for single reads and writes only".into());
        };
        if let Some(swap) = accesses.swap {
            return Some(format!(
                "causal consistency is decided for reads and writes only, and line {} has a \
                 compare-and-set",
                line(swap)
            ));
        }
        let why = match accesses.unsure? {
            Unsure::Twice(one, other) => {
                format!("lines {} and {} write the same value", line(one), line(other))
            }
            Unsure::Again(one) => {
                format!("line {} writes the value that was there at first", line(one))
            }
            Unsure::First => "it is not known what was there at first".into(),
        };
        Some(format!("{why}, so nobody can tell which write was read"))
    }

    /// A small set of operations that shows a violation: first those before the first answer that
    /// cannot be explained, then the least of them.
    fn witness(&mut self, one: &Component<'_>) -> Witness {
        let returned = |at: &u32| self.history.operations[*at as usize].returned;
        let mut all = one.all.clone();
        all.sort_by_key(|at| returned(at).unwrap_or(u32::MAX));
        let (most, end) = (TRY_MAX.max(2 * self.looked), self.looked + TRIES_MAX);
        let mut is_sure = true;
        let mut breaks = |kept: &[u32]| {
            let configurations = most.min(end.saturating_sub(self.looked));
            let is_late = self.limits.deadline.is_some_and(|deadline| Instant::now() >= deadline);
            let known = if is_late || configurations == 0 {
                Some(Known::Stopped(Spent::Configurations))
            } else {
                self.known(one, kept, Limits { configurations, ..self.limits })
            };
            is_sure &= !matches!(known, Some(Known::Stopped(_)));
            known == Some(Known::Broken)
        };
        let (mut holds, mut broken) = (0, all.len());
        while holds + 1 < broken {
            let middle = holds.midpoint(broken);
            *(if breaks(&all[..middle]) { &mut broken } else { &mut holds }) = middle;
        }
        let (broke, before) = (all[broken - 1], &all[..broken - 1]);
        let mut few = least_part(&mut breaks, &mut vec![broke], true, before);
        few.push(broke);
        let shows = match is_sure {
            true => Shows::Least,
            false if few.len() <= ENOUGH_MAX => Shows::Enough,
            false => {
                few = before[before.len().saturating_sub(LATEST)..].to_vec();
                few.push(broke);
                Shows::Latest
            }
        };
        // Without the read that has shown an unknown initial value, any other could have been
        // there.
        let key = |at: u32| &self.history.operations[at as usize].key;
        let first_reads = one.accesses.iter().flat_map(|all| &all.first_reads).map(|at| *at as u32);
        let is_needed = |at: &u32| !few.contains(at) && few.iter().any(|one| key(*one) == key(*at));
        let needed: Vec<u32> = first_reads.filter(is_needed).collect();
        let shows = if shows == Shows::Least && !needed.is_empty() { Shows::Enough } else { shows };
        few.extend(needed);
        few.sort_unstable();
        let operations: Vec<usize> = few.into_iter().map(|at| at as usize).collect();
        let mut keys = operations.iter().map(|at| &self.history.operations[*at].key);
        let key = keys.next().filter(|key| keys.all(|other| other == *key)).cloned().flatten();
        Witness {
            key,
            operations,
            shows,
            broke: Some(broke as usize),
            states: Vec::new(),
            is_verified: false,
        }
    }

    fn reason(&self, witness: &Witness) -> String {
        let all = &self.history.operations;
        if let [one] = witness.operations[..] {
            let written = |value| all.iter().any(|one| left(one).contains(value));
            let seen = found(self.history.object, &all[one]);
            if let Some((_, value)) = seen.iter().find(|value| !written(value)) {
                let Operation { line, process, call, .. } = &all[one];
                return format!(
                    "line {line} (process {process}, {call}): nobody ever wrote {value}"
                );
            }
        }
        match self.consistency {
            Consistency::Causal => {
                "no order of the writes in which causes come first explains what one process read"
            }
            _ => "no order that agrees with that of each process explains all answers",
        }
        .into()
    }
}
