//! Computes reachability probabilities in an acyclic Markov decision process (MDP) by backward
//! induction.

use num_rational::BigRational;

use super::fractions::{ExactProbability, FractionTable, RoundDecisionProbability};

/// The progress of the correct processes towards a decision in one state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MdpDecisionStatus {
    /// All correct processes have decided.
    Decided,
    /// An undecided correct process has passed the last round for which probabilities are computed.
    PastLastRound,
    /// Some correct process is undecided, and `round` is the highest round of any such process.
    Undecided {
        round: u32,
        /// True if the adversary may end the run in this state, because no event is obligatory.
        may_end: bool,
    },
}

/// The interned ids of the fractions 0 and 1.
const ZERO: u32 = 0;
const ONE: u32 = 1;

/// An acyclic Markov decision process. Each state has actions, and each action has a distribution
/// over successor states.
#[derive(Debug)]
pub(crate) struct Mdp {
    last: u32,
    statuses: Vec<MdpDecisionStatus>,
    /// For each expanded state of the MDP: the end offset of its actions in the action list, and
    /// whether a search bound cut off any of them.
    states: Vec<(u32, bool)>,
    /// For each action of the MDP, the end offset of its outcomes in the outcome list.
    actions: Vec<u32>,
    /// The target state and interned probability of each outcome of the MDP's actions.
    outcomes: Vec<(u32, u32)>,
    /// The interned probabilities; few distinct ones occur.
    fractions: FractionTable,
}

impl Mdp {
    pub(crate) fn new(last: u32) -> Self {
        let mut fractions = FractionTable::default();
        fractions.insert(BigRational::from_integer(0.into()));
        fractions.insert(BigRational::from_integer(1.into()));
        let (statuses, states, actions, outcomes) =
            (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        Self { last, statuses, states, actions, outcomes, fractions }
    }

    /// Adds a state to the Markov decision process and returns its id.
    pub(crate) fn add_state(&mut self, status: MdpDecisionStatus) -> u32 {
        self.statuses.push(status);
        self.statuses.len() as u32 - 1
    }

    /// Returns true if a state is undecided and within the round bound, so that it must be
    /// expanded.
    pub(crate) fn is_undecided(&self, at: usize) -> bool {
        matches!(self.statuses[at], MdpDecisionStatus::Undecided { .. })
    }

    /// Starts a new action of the MDP state being expanded.
    pub(crate) fn begin_action(&mut self) {
        self.actions.push(self.outcomes.len() as u32);
    }

    /// Adds a successor state with its probability to the MDP action being built.
    pub(crate) fn add_outcome(&mut self, target: u32, probability: BigRational) {
        let probability = self.intern(probability);
        self.outcomes.push((target, probability));
        if let Some(end) = self.actions.last_mut() {
            *end = self.outcomes.len() as u32;
        }
    }

    /// Finishes the actions of a state; `cut` is true if a search bound removed some. States must
    /// be finished in id order. Fails if `cut` is false and an action's probabilities do not sum to
    /// 1, or if a random action can return to the state.
    pub(crate) fn finish_state(&mut self, at: usize, cut: bool) -> Result<(), &'static str> {
        debug_assert_eq!(at, self.states.len(), "states are expanded in their order");
        let from = self.first_action(at);
        self.states.push((self.actions.len() as u32, cut));
        for one in from..self.actions.len() {
            let all = self.outcomes_of(one);
            let probabilities =
                all.iter().map(|(_, probability)| &self.fractions[*probability as usize]);
            let sum: BigRational = probabilities.sum();
            if !cut && sum != self.fractions[ONE as usize] {
                return Err(TOO_MANY_OUTCOMES);
            }
            if all.len() > 1 && !self.leaves_state(at, one) {
                return Err(CYCLIC);
            }
        }
        Ok(())
    }

    /// Marks a state as one in which the adversary may end the run.
    pub(crate) fn may_end(&mut self, at: usize) {
        if let MdpDecisionStatus::Undecided { may_end, .. } = &mut self.statuses[at] {
            *may_end = true;
        }
    }

    pub(crate) fn transitions(&self) -> u64 {
        self.outcomes.len() as u64
    }

    /// Returns the approximate size in bytes, including the value vectors computed at the end.
    pub(crate) fn bytes(&self) -> u64 {
        let states = self.statuses.len() * (24 + 12 * 2);
        (states + self.actions.len() * 4 + self.outcomes.len() * 8) as u64
    }

    fn intern(&mut self, fraction: BigRational) -> u32 {
        self.fractions.insert_full(fraction).0 as u32
    }

    fn first_action(&self, at: usize) -> usize {
        if at == 0 { 0 } else { self.states[at - 1].0 as usize }
    }

    fn actions_of(&self, at: usize) -> std::ops::Range<usize> {
        match self.states.get(at) {
            None => 0..0,
            Some((end, _)) => self.first_action(at)..*end as usize,
        }
    }

    fn outcomes_of(&self, one: usize) -> &[(u32, u32)] {
        let from = if one == 0 { 0 } else { self.actions[one - 1] as usize };
        &self.outcomes[from..self.actions[one] as usize]
    }

    /// Returns true if no outcome of an action is a self-loop.
    fn leaves_state(&self, at: usize, one: usize) -> bool {
        self.outcomes_of(one).iter().all(|(target, _)| *target != at as u32)
    }

    /// Returns, for each round, the minimum and maximum probability of deciding by that round from
    /// any of `roots`.
    pub(crate) fn bounds_by_round(
        &mut self,
        roots: &[u32],
    ) -> Result<Vec<RoundDecisionProbability>, &'static str> {
        let order = self.post_order(roots)?;
        let mut all = Vec::new();
        for round in 1..=self.last {
            let mut values = vec![(ZERO, ZERO); self.statuses.len()];
            for at in &order {
                values[*at as usize] = self.value(*at as usize, round, &values);
            }
            let from = || roots.iter().map(|root| values[*root as usize]);
            let min = from().map(|(min, _)| &self.fractions[min as usize]).min();
            let max = from().map(|(_, max)| &self.fractions[max as usize]).max();
            if let (Some(min), Some(max)) = (min, max) {
                let (min, max) = (ExactProbability(min.clone()), ExactProbability(max.clone()));
                all.push(RoundDecisionProbability { round, min, max });
            }
        }
        Ok(all)
    }

    /// Returns the reachable states in reverse topological order, or an error if there is a cycle.
    fn post_order(&self, roots: &[u32]) -> Result<Vec<u32>, &'static str> {
        const NEW: u8 = 0;
        const OPEN: u8 = 1;
        const DONE: u8 = 2;
        let mut marks = vec![NEW; self.statuses.len()];
        let mut order = Vec::new();
        let mut stack: Vec<(u32, usize)> = Vec::new();
        for root in roots {
            stack.push((*root, 0));
            while let Some((at, next)) = stack.pop() {
                let here = at as usize;
                if next == 0 && marks[here] != NEW {
                    continue;
                }
                marks[here] = OPEN;
                let actions = self.actions_of(here);
                let first = if actions.is_empty() { 0 } else { self.first_outcome(actions.start) };
                let end =
                    if actions.is_empty() { 0 } else { self.actions[actions.end - 1] as usize };
                match self.outcomes[first..end].get(next) {
                    None => {
                        marks[here] = DONE;
                        order.push(at);
                    }
                    Some((target, _)) => {
                        stack.push((at, next + 1));
                        match marks[*target as usize] {
                            NEW => stack.push((*target, 0)),
                            OPEN if *target != at => return Err(CYCLIC),
                            _ => {}
                        }
                    }
                }
            }
        }
        Ok(order)
    }

    fn first_outcome(&self, one: usize) -> usize {
        if one == 0 { 0 } else { self.actions[one - 1] as usize }
    }

    /// Computes the minimum and maximum decision probability of a state from those of its
    /// successors.
    fn value(&mut self, at: usize, round: u32, values: &[(u32, u32)]) -> (u32, u32) {
        let may_end = match self.statuses[at] {
            MdpDecisionStatus::Decided => return (ONE, ONE),
            MdpDecisionStatus::PastLastRound => return (ZERO, ZERO),
            MdpDecisionStatus::Undecided { round: now, .. } if now > round => return (ZERO, ZERO),
            MdpDecisionStatus::Undecided { may_end, .. } => may_end,
        };
        let Some((_, cut)) = self.states.get(at).copied() else { return (ZERO, ONE) };
        let (mut min, mut max) = (may_end || cut).then_some((ZERO, ZERO)).unzip();
        if cut {
            max = Some(ONE);
        }
        for one in self.actions_of(at).filter(|one| self.leaves_state(at, *one)).collect::<Vec<_>>()
        {
            let low = self.expected(one, |at| values[at as usize].0);
            let high = self.expected(one, |at| values[at as usize].1);
            min = Some(min.map_or(low, |min| self.better(min, low, false)));
            max = Some(max.map_or(high, |max| self.better(max, high, true)));
        }
        // If no action leaves the state, the run ends undecided.
        (min.unwrap_or(ZERO), max.unwrap_or(ZERO))
    }

    /// Returns the greater of two interned fractions if `greater` is true, otherwise the smaller.
    fn better(&self, a: u32, b: u32, greater: bool) -> u32 {
        let is_greater = a != b && self.fractions[a as usize] > self.fractions[b as usize];
        if is_greater == greater { a } else { b }
    }

    /// Returns the expected value of an action over its outcomes.
    fn expected(&mut self, one: usize, value: impl Fn(u32) -> u32) -> u32 {
        if let [(target, ONE)] = self.outcomes_of(one) {
            return value(*target);
        }
        let outcomes = self.outcomes_of(one).iter();
        let part = |(target, probability): &(u32, u32)| {
            &self.fractions[*probability as usize] * &self.fractions[value(*target) as usize]
        };
        let sum = outcomes.map(part).sum();
        self.intern(sum)
    }
}

/// The error for a step whose outcome probabilities cannot be computed or do not sum to 1.
pub(crate) const TOO_MANY_OUTCOMES: &str =
    "a step has too many random outcomes to compute their probabilities";
/// The error for a state graph with a cycle.
const CYCLIC: &str = "the state graph has a cycle, and probabilities can be computed only for \
    acyclic graphs: use a protocol in which every round has its own messages";

#[cfg(test)]
mod tests {
    use super::*;

    const OPEN: MdpDecisionStatus = MdpDecisionStatus::Undecided { round: 1, may_end: false };

    fn fraction(numerator: u32, denominator: u32) -> BigRational {
        BigRational::new(numerator.into(), denominator.into())
    }

    /// The actions of a state, each a list of (target, numerator, denominator).
    type MdpActionsSpec<'w> = &'w [&'w [(u32, u32, u32)]];
    type MdpStateSpec<'w> = (MdpDecisionStatus, MdpActionsSpec<'w>);

    /// Builds an MDP from a list of states and their actions.
    fn build_mdp(states: &[MdpStateSpec<'_>]) -> Result<Mdp, &'static str> {
        let mut all = Mdp::new(1);
        states.iter().for_each(|(status, _)| {
            all.add_state(*status);
        });
        for (at, (_, actions)) in states.iter().enumerate() {
            for outcomes in *actions {
                all.begin_action();
                for (target, numerator, denominator) in *outcomes {
                    all.add_outcome(*target, fraction(*numerator, *denominator));
                }
            }
            all.finish_state(at, false)?;
        }
        Ok(all)
    }

    fn first_round_bounds(mut mdp: Mdp) -> Result<(String, String), &'static str> {
        let by = mdp.bounds_by_round(&[0])?;
        Ok((by[0].min.to_string(), by[0].max.to_string()))
    }

    #[test]
    fn actions_are_optimised_and_outcomes_averaged() {
        // One action decides with probability 1/2. The other decides with probability 1/3, and
        // otherwise reaches a state that decides with probability 1/4.
        let last: MdpActionsSpec<'_> = &[&[(2, 1, 4), (3, 3, 4)]];
        let first: MdpActionsSpec<'_> = &[&[(2, 1, 2), (3, 1, 2)], &[(2, 1, 3), (1, 2, 3)]];
        let may_end = MdpDecisionStatus::Undecided { round: 1, may_end: true };
        let model = |status| {
            [
                (OPEN, first),
                (status, last),
                (MdpDecisionStatus::Decided, &[][..]),
                (MdpDecisionStatus::PastLastRound, &[]),
            ]
        };
        let text = |min: &str, max: &str| Ok((min.to_string(), max.to_string()));
        assert_eq!(build_mdp(&model(OPEN)).and_then(first_round_bounds), text("1/2", "1/2"));
        assert_eq!(build_mdp(&model(may_end)).and_then(first_round_bounds), text("1/3", "1/2"));
        let later = MdpDecisionStatus::Undecided { round: 2, may_end: false };
        assert_eq!(build_mdp(&model(later)).and_then(first_round_bounds), text("1/3", "1/2"));
    }

    #[test]
    fn unexpanded_states_give_conservative_bounds() {
        let mut open = Mdp::new(1);
        open.add_state(OPEN);
        open.begin_action();
        open.add_outcome(1, fraction(1, 2));
        open.add_outcome(2, fraction(1, 2));
        assert_eq!(open.finish_state(0, false), Ok(()));
        open.add_state(MdpDecisionStatus::Decided);
        open.add_state(OPEN);
        assert_eq!(first_round_bounds(open), Ok(("1/2".to_string(), "1".to_string())));
    }

    #[test]
    fn cycles_and_improper_distributions_are_rejected() {
        let cycle: [MdpStateSpec<'_>; 2] = [(OPEN, &[&[(1, 1, 1)]]), (OPEN, &[&[(0, 1, 1)]])];
        assert_eq!(build_mdp(&cycle).and_then(first_round_bounds), Err(CYCLIC));
        assert_eq!(build_mdp(&[(OPEN, &[&[(0, 1, 2), (0, 1, 2)]])]).map(drop), Err(CYCLIC));
        let half: [MdpStateSpec<'_>; 2] =
            [(OPEN, &[&[(1, 1, 2)]]), (MdpDecisionStatus::Decided, &[])];
        assert_eq!(build_mdp(&half).map(drop), Err(TOO_MANY_OUTCOMES));
        // A deterministic self-loop is ignored.
        let self_loop: [MdpStateSpec<'_>; 2] =
            [(OPEN, &[&[(0, 1, 1)], &[(1, 1, 1)]]), (MdpDecisionStatus::Decided, &[])];
        assert_eq!(
            build_mdp(&self_loop).and_then(first_round_bounds),
            Ok(("1".to_string(), "1".to_string()))
        );
    }
}
