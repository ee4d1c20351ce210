//! Enumerates the global states after each round: every process's view and the adversary's state.

use std::borrow::Cow;
use std::collections::HashMap;
use std::rc::Rc;

use rustc_hash::FxBuildHasher;

use super::adversary::{
    Adversary, AdversaryState, ByzantineMessageModel, ExecutionPath, NONE, Reception, RoundChoices,
    members,
};
use super::limits::{ProofSearchLimits, SearchStopped};
use super::view_interning::{RowInterner, ViewAnonymity};

/// A cache of the views that a Byzantine process can claim with oral (unsigned) messages, by round
/// and process.
#[derive(Default)]
pub(super) struct OralClaimCache(pub(super) HashMap<(usize, usize), Vec<u32>>);

/// The number of transitions between two checks of the time and memory limits.
const LIMIT_CHECK_INTERVAL: u64 = 4_096;

/// The distinct global states after one round, each with the first transition found to it.
pub(crate) struct RoundStates {
    /// The encoded global states, one row each: a view for each process and the id of the
    /// adversary's state.
    rows: RowInterner,
    /// For each global state, the index of its predecessor in the previous round or, in round 0, of
    /// its input vector.
    parents: Vec<u32>,
    /// For each global state, the transition from its predecessor: the index of the adversary's
    /// choice, and that of the combination of received messages within the choice.
    choices: Vec<(u16, u32)>,
}

impl RoundStates {
    fn new(width: usize) -> Self {
        Self { rows: RowInterner::new(width), parents: Vec::new(), choices: Vec::new() }
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    fn add(
        &mut self,
        row: &[u32],
        parent: u32,
        combination: (u16, u32),
    ) -> Result<(), SearchStopped> {
        let (_, new) = self.rows.intern(row)?;
        if new {
            self.parents.push(parent);
            self.choices.push(combination);
        }
        Ok(())
    }

    fn bytes(&self) -> usize {
        self.rows.bytes() + self.parents.capacity() * 4 + self.choices.capacity() * 8
    }
}

/// The reachable states and views of all rounds expanded so far.
pub(crate) struct StateSpace<'a> {
    pub(crate) adversary: &'a dyn Adversary,
    pub(crate) names: ViewAnonymity,
    inputs: Vec<Vec<u8>>,
    situations: Vec<AdversaryState>,
    situation_ids: HashMap<AdversaryState, u32, FxBuildHasher>,
    blocks: HashMap<(u32, u16), Rc<Vec<RoundChoices>>, FxBuildHasher>,
    pub(crate) layers: Vec<RoundStates>,
    /// The interned process views of each expanded round, starting with round 1.
    pub(crate) views: Vec<RowInterner>,
    limits: ProofSearchLimits,
    pub(super) claims: OralClaimCache,
}

impl<'a> StateSpace<'a> {
    /// Returns the state space with only the initial configurations.
    pub(crate) fn new(
        adversary: &'a dyn Adversary,
        names: ViewAnonymity,
        limits: ProofSearchLimits,
    ) -> Result<Self, SearchStopped> {
        let mut states = Self {
            adversary,
            names,
            inputs: adversary.inputs(),
            situations: Vec::new(),
            situation_ids: HashMap::default(),
            blocks: HashMap::default(),
            layers: Vec::new(),
            views: Vec::new(),
            limits,
            claims: OralClaimCache::default(),
        };
        let mut layer = RoundStates::new(adversary.n() + 1);
        for (number, inputs) in states.inputs.clone().iter().enumerate() {
            for start in adversary.initial_states() {
                let start = AdversaryState {
                    unanimous_input: adversary.unanimous_input(inputs, start),
                    ..start
                };
                let views =
                    inputs.iter().enumerate().map(|(p, input)| match start.alive & (1 << p) {
                        0 => NONE,
                        _ => names.initial_view(p, *input),
                    });
                let row = states.row(views.collect(), start);
                layer.add(&row, number as u32, (0, 0))?;
            }
        }
        states.layers.push(layer);
        Ok(states)
    }

    /// Encodes a global state as a row of view ids followed by the id of the adversary's state.
    /// With anonymous views, processes are sorted into a canonical order.
    fn row(&mut self, mut views: Vec<u32>, mut situation: AdversaryState) -> Vec<u32> {
        if self.names == ViewAnonymity::Anonymous {
            let mut order: Vec<usize> = (0..views.len()).collect();
            let faulty = |p: usize| situation.faulty & (1 << p) != 0;
            order.sort_by_key(|p| (views[*p] == NONE, faulty(*p), views[*p]));
            situation = situation.permuted(&order);
            views = order.iter().map(|p| views[*p]).collect();
        }
        let known = self.situations.len() as u32;
        let number = *self.situation_ids.entry(situation).or_insert(known);
        if number == known {
            self.situations.push(situation);
        }
        views.push(number);
        views
    }

    /// Returns the adversary's choices from a state in a round, cached.
    pub(crate) fn blocks(&mut self, situation: u32, round: u16) -> Rc<Vec<RoundChoices>> {
        let adversary = self.adversary;
        let situations = &self.situations;
        let make = || Rc::new(adversary.round(situations[situation as usize], round));
        Rc::clone(self.blocks.entry((situation, round)).or_insert_with(make))
    }

    /// Returns the views and the adversary's state id of state `at` after `round`.
    pub(crate) fn state(&self, round: usize, at: u32) -> (&[u32], u32) {
        let (n, row) = (self.adversary.n(), self.layers[round].rows.get(at));
        (&row[..n], row[n])
    }

    /// Extends the state space by one round, computing all successors of the latest global states.
    pub(crate) fn extend(&mut self) -> Result<(), SearchStopped> {
        let n = self.adversary.n();
        let done = self.layers.len() - 1;
        let (mut layer, mut rows) =
            (RoundStates::new(n + 1), RowInterner::new(self.names.width(n)));
        let mut options: Vec<Vec<u32>> = vec![Vec::new(); n];
        let mut steps = 0_u64;
        self.limits.check(self.bytes())?;
        for at in 0..self.layers[done].len() as u32 {
            let (before, situation) = self.state(done, at);
            let before = before.to_vec();
            let blocks = self.blocks(situation, done as u16 + 1);
            for (number, block) in blocks.iter().enumerate() {
                let block = self.with_lies(block, done, &before)?;
                self.intern_views(&block, &before, &mut rows, &mut options)?;
                for combination in 0..block.combinations() {
                    steps += 1;
                    if steps.is_multiple_of(LIMIT_CHECK_INTERVAL) {
                        self.limits.check(self.bytes() + layer.bytes() + rows.bytes())?;
                    }
                    let mut rest = combination;
                    let chosen = options.iter().map(|views| {
                        let count = views.len().max(1) as u64;
                        let index = (rest % count) as usize;
                        rest /= count;
                        views.get(index).copied().unwrap_or(NONE)
                    });
                    let chosen = chosen.collect();
                    let mut next = block.next;
                    next.unanimous_input = self.situations[situation as usize].unanimous_input;
                    let row = self.row(chosen, next);
                    let combination =
                        u32::try_from(combination).map_err(|_| SearchStopped::Size)?;
                    layer.add(&row, at, (number as u16, combination))?;
                }
            }
        }
        self.layers.push(layer);
        self.views.push(rows);
        Ok(())
    }

    /// Extends the adversary's choices for a round with every message that the Byzantine process
    /// can send.
    pub(crate) fn with_lies<'b>(
        &mut self,
        block: &'b RoundChoices,
        done: usize,
        before: &[u32],
    ) -> Result<Cow<'b, RoundChoices>, SearchStopped> {
        let lie_model = self.adversary.lie_model();
        if lie_model == ByzantineMessageModel::Honest {
            return Ok(Cow::Borrowed(block));
        }
        let claims = self.claims(lie_model, done, before)?;
        let mut block = block.clone();
        for options in &mut block.heard {
            let with_claims = options
                .iter()
                .flat_map(|heard| claims.iter().map(|claim| Reception { claim: *claim, ..*heard }));
            *options = with_claims.collect();
        }
        Ok(Cow::Owned(block))
    }

    /// Interns the view that results from each set of messages that each process can receive in a
    /// round, and writes the ids to `options`.
    pub(super) fn intern_views(
        &self,
        block: &RoundChoices,
        before: &[u32],
        rows: &mut RowInterner,
        options: &mut [Vec<u32>],
    ) -> Result<(), SearchStopped> {
        let mut view = Vec::new();
        for (p, (heard, views)) in block.heard.iter().zip(options).enumerate() {
            views.clear();
            for heard in heard {
                self.names.view(p, *heard, before, &mut view);
                views.push(rows.intern(&view)?.0);
            }
        }
        Ok(())
    }

    pub(crate) fn bytes(&self) -> usize {
        let layers: usize = self.layers.iter().map(RoundStates::bytes).sum();
        layers + self.views.iter().map(RowInterner::bytes).sum::<usize>()
    }

    pub(crate) fn limits(&self) -> ProofSearchLimits {
        self.limits
    }

    pub(crate) fn situation(&self, number: u32) -> AdversaryState {
        self.situations[number as usize]
    }

    /// Reconstructs the execution that first reached state `at` after `round`.
    pub(crate) fn path(&mut self, round: usize, at: u32) -> Result<ExecutionPath, SearchStopped> {
        let mut ancestors = vec![at];
        for round in (1..=round).rev() {
            ancestors.push(self.layers[round].parents[ancestors[ancestors.len() - 1] as usize]);
        }
        ancestors.reverse();
        let number = self.layers[0].parents[ancestors[0] as usize];
        let inputs = self.inputs[number as usize].clone();
        let (_, situation) = self.state(0, ancestors[0]);
        let situations = vec![self.situation(situation)];
        let mut path = ExecutionPath { inputs, situations, heard: Vec::new(), lies: Vec::new() };
        for (round, at) in (1..).zip(&ancestors[1..]) {
            let (before, situation) = self.state(round - 1, ancestors[round - 1]);
            let before = before.to_vec();
            let (block, combination) = self.layers[round].choices[*at as usize];
            let blocks = self.blocks(situation, round as u16);
            let block = self.with_lies(&blocks[usize::from(block)], round - 1, &before)?;
            self.push_round(&mut path, &block.combination(combination.into()));
            let (_, situation) = self.state(round, *at);
            path.situations.push(self.situation(situation));
        }
        Ok(path)
    }

    /// Appends a round to an execution path, given the messages that each process receives in it.
    pub(crate) fn push_round(&self, path: &mut ExecutionPath, heard: &[Reception]) {
        let round = path.heard.len();
        let faulty = path.situations[round].faulty;
        path.heard.push(heard.iter().map(|heard| heard.from).collect());
        if self.adversary.lie_model() == ByzantineMessageModel::Honest {
            return;
        }
        for liar in members(faulty) {
            for (to, heard) in heard.iter().enumerate().filter(|(_, heard)| heard.from != 0) {
                path.lies.push(match heard.claim {
                    NONE => format!("omit p{liar}@{}:p{to}", round + 1),
                    claim => {
                        format!("lie p{liar}@{}:p{to}={}", round + 1, self.view_text(round, claim))
                    }
                });
            }
        }
    }

    /// Formats a view after `round` in certificate syntax.
    pub(super) fn view_text(&self, round: usize, view: u32) -> String {
        match round.checked_sub(1) {
            _ if view == NONE => "-".into(),
            None => (view % 2).to_string(),
            Some(before) => {
                let row = &self.views[before].get(view)[1..];
                let parts: Vec<String> = row.iter().map(|v| self.view_text(before, *v)).collect();
                format!("({})", parts.join(","))
            }
        }
    }
}
