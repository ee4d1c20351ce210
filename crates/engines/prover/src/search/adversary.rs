//! Adversaries, which choose the heard-of set of every process in each round.

pub(crate) mod byzantine;
pub(crate) mod crash;
pub(crate) mod message_loss;

use crate::certificate::Execution;

/// A set of processes as a bit mask.
pub(crate) type ProcessSet = u16;

/// The maximum number of processes in a proof search. Process sets have 16 bits, and larger
/// searches would not finish.
pub(crate) const PROCESSES_MAX: usize = 12;

/// The view id that represents a missing message, or a process that has crashed or is Byzantine.
pub(crate) const NONE: u32 = u32::MAX;

/// The bit mask of allowed decisions that permits both 0 and 1.
pub(crate) const BOTH_VALUES: u8 = 0b11;

/// Returns the set of all `n` processes.
pub(crate) fn all(n: usize) -> ProcessSet {
    ((1_u32 << n) - 1) as ProcessSet
}

/// Iterates over the members of a set in ascending order.
pub(crate) fn members(set: ProcessSet) -> impl Iterator<Item = usize> {
    (0..ProcessSet::BITS as usize).filter(move |p| set & (1 << p) != 0)
}

/// Iterates over all subsets, from the full set to the empty one.
pub(crate) fn subsets(set: ProcessSet) -> impl Iterator<Item = ProcessSet> {
    let mut next = Some(set);
    std::iter::from_fn(move || {
        let now = next?;
        next = (now != 0).then(|| (now - 1) & set);
        Some(now)
    })
}

/// The state that an adversary carries from round to round.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct AdversaryState {
    /// The processes that have not crashed and are not Byzantine.
    pub(crate) alive: ProcessSet,
    /// The processes that are faulty without having crashed. Under a limit on the total number of
    /// lost messages, no process is faulty, and this field counts the losses in unary.
    pub(crate) faulty: ProcessSet,
    /// Whether any message has been lost. Only the models of the two generals set it.
    pub(crate) lost: bool,
    /// The common input of the processes that validity considers, if all of them have the same one.
    pub(crate) unanimous_input: Option<u8>,
}

impl AdversaryState {
    /// Returns the adversary's state with process `order[p]` renamed to `p`.
    pub(crate) fn permuted(self, order: &[usize]) -> Self {
        let permute = |set: ProcessSet| {
            let there = order.iter().enumerate().filter(|(_, old)| set & (1 << **old) != 0);
            there.fold(0, |sum, (new, _)| sum | 1 << new)
        };
        Self { alive: permute(self.alive), faulty: permute(self.faulty), ..self }
    }
}

/// The messages that one process receives in a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Reception {
    /// The heard-of set: the processes whose messages this process receives in the round, including
    /// itself.
    pub(crate) from: ProcessSet,
    /// The id of the view that the Byzantine process claims to this receiver, or `NONE` if it is
    /// silent or no process is Byzantine.
    pub(crate) claim: u32,
}

/// Returns the reception of truthful messages from `from`.
pub(crate) fn honest(from: ProcessSet) -> Reception {
    Reception { from, claim: NONE }
}

/// The kind of false messages that a Byzantine process can send: none, oral or signed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ByzantineMessageModel {
    /// There is no Byzantine process.
    Honest,
    /// Oral (unsigned) messages: the Byzantine process can claim any well-formed view.
    Oral,
    /// Signed messages: the Byzantine process can lie about itself or stay silent, but can relay
    /// only what others signed.
    Signed,
}

/// A set of the adversary's options in one round, as a product of independent choices: each process
/// that completes the round receives one of its listed message sets, regardless of what the others
/// receive.
#[derive(Clone, Debug)]
pub(crate) struct RoundChoices {
    /// For each process, the sets of messages that it may receive in the round. Empty if it does
    /// not complete the round.
    pub(crate) heard: Vec<Vec<Reception>>,
    /// The adversary's state after the round.
    pub(crate) next: AdversaryState,
}

impl RoundChoices {
    /// Returns the number of ways to choose one set of received messages for each process in the
    /// round.
    pub(crate) fn combinations(&self) -> u64 {
        let each = self.heard.iter().map(|options| options.len().max(1) as u64);
        each.fold(1, u64::saturating_mul)
    }

    /// Decodes a mixed-radix index into the messages that each process receives in the round.
    pub(crate) fn combination(&self, mut number: u64) -> Vec<Reception> {
        let option = |options: &Vec<Reception>| {
            let count = options.len().max(1) as u64;
            let index = (number % count) as usize;
            number /= count;
            options.get(index).copied().unwrap_or(honest(0))
        };
        self.heard.iter().map(option).collect()
    }
}

/// An execution as the heard-of sets of each round and the adversary's states between rounds.
#[derive(Clone, Debug)]
pub(crate) struct ExecutionPath {
    pub(crate) inputs: Vec<u8>,
    pub(crate) situations: Vec<AdversaryState>,
    pub(crate) heard: Vec<Vec<ProcessSet>>,
    /// The messages of the Byzantine process, in certificate syntax.
    pub(crate) lies: Vec<String>,
}

/// Returns all binary input vectors of `n` processes. If `reduced`, returns only the non-increasing
/// ones, which suffice for most impossibility proofs. Those with both values then come first.
pub(crate) fn proposals(n: usize, reduced: bool) -> Vec<Vec<u8>> {
    let vector = |ones: ProcessSet| (0..n).map(|p| (ones >> p & 1) as u8).collect();
    let mut vectors: Vec<Vec<u8>> = (0..=all(n)).map(vector).collect();
    if reduced {
        vectors.retain(|inputs| inputs.is_sorted_by(|a, b| a >= b));
        vectors.sort_by_key(|inputs| inputs.first() == inputs.last());
    }
    vectors
}

/// A fault model, as the set of choices that the adversary has in each round.
pub(crate) trait Adversary {
    /// Returns the number of processes.
    fn n(&self) -> usize;

    /// Returns the input vectors to explore.
    fn inputs(&self) -> Vec<Vec<u8>> {
        proposals(self.n(), false)
    }

    /// Returns the adversary's possible initial states.
    fn initial_states(&self) -> Vec<AdversaryState> {
        vec![AdversaryState { alive: all(self.n()), faulty: 0, lost: false, unanimous_input: None }]
    }

    /// Returns the common input of the relevant processes, if validity makes it the only allowed
    /// decision.
    fn unanimous_input(&self, inputs: &[u8], start: AdversaryState) -> Option<u8> {
        let mut relevant = members(start.alive).map(|p| inputs[p]);
        let first = relevant.next()?;
        relevant.all(|input| input == first).then_some(first)
    }

    /// Returns the kind of lies that a Byzantine process can tell.
    fn lie_model(&self) -> ByzantineMessageModel {
        ByzantineMessageModel::Honest
    }

    /// Returns the number of distinct input vectors for each initial state of the adversary.
    fn input_count(&self) -> u128 {
        self.inputs().len() as u128
    }

    /// Returns the number of different messages that a Byzantine process can send to one receiver
    /// in a round.
    fn lie_count(&self, _round: u16) -> u128 {
        1
    }

    /// Returns the adversary's choices in a round, counted from 1.
    fn round(&self, situation: AdversaryState, round: u16) -> Vec<RoundChoices>;

    /// Returns the decisions that validity allows, as a bit mask.
    fn allowed(&self, situation: AdversaryState) -> u8 {
        situation.unanimous_input.map_or(BOTH_VALUES, |value| 1 << value)
    }

    /// Returns whether the model is invariant under permutations of the processes.
    fn is_symmetric(&self) -> bool {
        true
    }

    /// Converts the search's record of an execution (its heard-of sets) to the certificate's form:
    /// inputs, faulty processes and faults.
    fn to_execution(&self, path: &ExecutionPath) -> Execution;
}

/// Iterates over the `(round, from, to)` of an execution for which `from` is missing from the
/// heard-of set of `to`, with rounds from 1. This includes messages that were never sent.
pub(crate) fn undelivered(
    path: &ExecutionPath,
    n: usize,
) -> impl Iterator<Item = (usize, usize, usize)> + '_ {
    let rounds = path.heard.iter().enumerate();
    rounds.flat_map(move |(at, heard)| {
        (0..n).flat_map(move |to| {
            let missing = all(n) & !heard[to];
            members(missing).map(move |from| (at + 1, from, to))
        })
    })
}
