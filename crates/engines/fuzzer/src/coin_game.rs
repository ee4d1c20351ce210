//! A scheduler that sees each common coin as soon as a process has asked for it.
//!
//! A run with coins that the search chose proves nothing, since a randomised protocol terminates
//! only with probability 1. So this is a game. A *move* is a schedule up to the step that asks for
//! a new coin, and has one successor for each result. The scheduler wins if it has a set of states,
//! up to a shift of rounds, in each of which some move has no output and both successors in the
//! set. Then no sequence of coins leads to a decision, once some coins have led into that set.

use indexmap::IndexMap;
use quorate_kernel::{Protocol, Randomness};
use rustc_hash::{FxBuildHasher, FxHashSet};

use crate::execution::{Action, Envelope, Execution, GlobalState, Status};
use crate::lasso::NormalForm;
use crate::random::Random;

/// The number of schedules that are drawn for each state. A quarter do if none of them is a move.
const SCHEDULES: u32 = 200;

/// The largest number of steps in a move, for each pair of nodes.
const STEPS_PER_LINK: usize = 16;

/// The work of putting a state into normal form, in units of a memoised step.
const NORMAL_FORM_WORK: u64 = 30;

/// A schedule, by its seed, with the indices of its successors for tails and for heads.
type Move = (u64, [usize; 2]);

struct Position {
    state: GlobalState,
    /// The moves that are not known to lose, once they have been drawn. The first is the one
    /// played.
    moves: Option<Vec<Move>>,
    /// The position, schedule and coin by which it was first reached.
    parent: Option<(usize, u64, bool)>,
}

/// The states of the game that have been met.
pub(crate) struct CoinGame {
    positions: IndexMap<NormalForm, Position, FxBuildHasher>,
    /// The first position that is not known to lose.
    root: usize,
}

impl CoinGame {
    /// Looks for a winning strategy from `start`, for as long as `has_work_left` says so.
    pub(crate) fn solve(
        execution: &mut Execution<'_>,
        start: &GlobalState,
        random: &mut Random,
        has_work_left: impl Fn(&Execution<'_>) -> bool,
    ) -> Option<Self> {
        let mut game = Self { positions: IndexMap::default(), root: 0 };
        game.index(execution, start.clone(), None);
        while has_work_left(execution) {
            game.root = (game.root..game.positions.len()).find(|index| !game.is_lost(*index))?;
            match game.open_position(&mut execution.transitions.work) {
                Some(open) => game.draw_moves(execution, open, random),
                None => return Some(game),
            }
        }
        None
    }

    fn index(
        &mut self,
        execution: &mut Execution<'_>,
        state: GlobalState,
        parent: Option<(usize, u64, bool)>,
    ) -> usize {
        execution.transitions.work += NORMAL_FORM_WORK * execution.transitions.handler_cost;
        let entry = self.positions.entry(NormalForm::of(execution, &state));
        let index = entry.index();
        entry.or_insert(Position { state, moves: None, parent });
        index
    }

    fn is_lost(&self, index: usize) -> bool {
        self.positions[index].moves.as_ref().is_some_and(Vec::is_empty)
    }

    /// Follows the present strategy from the root, and drops the moves on its way that have turned
    /// out to lose. Returns a position that needs attention, or `None` if the strategy is complete.
    fn open_position(&mut self, work: &mut u64) -> Option<usize> {
        let (mut is_visited, mut queue) = (vec![false; self.positions.len()], vec![self.root]);
        is_visited[self.root] = true;
        let mut next = 0;
        while let Some(&index) = queue.get(next) {
            (next, *work) = (next + 1, *work + 1);
            let Some(mut moves) = self.positions[index].moves.clone() else { return Some(index) };
            moves.retain(|(_, successors)| successors.iter().all(|at| !self.is_lost(*at)));
            // The set closes soonest with known positions, and otherwise with the simplest.
            let cost = |at: &usize| match &self.positions[*at] {
                _ if is_visited[*at] => 0,
                Position { moves: Some(_), .. } => 1,
                Position { state, .. } => 100 + state.network.len(),
            };
            let total = |at: &usize| moves[*at].1.iter().map(cost).sum::<usize>();
            let best = (0..moves.len()).min_by_key(total);
            *work += moves.len() as u64 / 4;
            best.inspect(|best| moves.swap(0, *best));
            self.positions[index].moves = Some(moves.clone());
            let Some((_, successors)) = moves.first() else { return Some(index) };
            let is_new = |at: &usize| !std::mem::replace(&mut is_visited[*at], true);
            queue.extend(successors.iter().copied().filter(is_new));
        }
        None
    }

    fn draw_moves(&mut self, execution: &mut Execution<'_>, index: usize, random: &mut Random) {
        if self.positions[index].moves.is_some() {
            return;
        }
        let (state, mut moves) = (self.positions[index].state.clone(), Vec::<Move>::new());
        let mut seen = FxHashSet::default();
        for drawn in 0..SCHEDULES {
            if drawn == SCHEDULES / 4 && moves.is_empty() {
                break;
            }
            let seed = random.bits();
            let Some(tails) = play(execution, &state, seed, false) else { continue };
            let locals: Vec<_> = tails.nodes.iter().map(|node| node.local).collect();
            let network: Vec<_> =
                tails.network.iter().map(|it| (it.from, it.to, it.message)).collect();
            if !seen.insert((locals, network)) {
                continue;
            }
            let Some(heads) = play(execution, &state, seed, true) else { continue };
            let successors = [(tails, false), (heads, true)]
                .map(|(state, coin)| self.index(execution, state, Some((index, seed, coin))));
            if moves.iter().all(|(_, known)| *known != successors) {
                moves.push((seed, successors));
            }
        }
        self.positions[index].moves = Some(moves);
    }

    /// Plays the strategy against random coins until a state recurs. Returns the number of steps
    /// before the cycle, or `None` if the protocol does not behave the same in higher rounds.
    pub(crate) fn lasso(&self, execution: &mut Execution<'_>, random: &mut Random) -> Option<u64> {
        let parent = |index: usize| self.positions[index].parent;
        let way: Vec<_> = std::iter::successors(parent(self.root), |last| parent(last.0)).collect();
        let mut state = self.positions[0].state.clone();
        for (_, seed, coin) in way.into_iter().rev() {
            state = play(execution, &state, seed, coin)?;
        }
        let (mut index, mut visited) = (self.root, Vec::new());
        loop {
            if let Some((_, steps)) = visited.iter().find(|(known, _)| *known == index) {
                return Some(*steps);
            }
            visited.push((index, state.steps));
            let ((seed, successors), coin) =
                (self.positions[index].moves.as_ref()?.first()?, random.chance(4));
            state = play(execution, &state, *seed, coin)?;
            index = self.positions.get_index_of(&NormalForm::of(execution, &state))?;
            if index != successors[usize::from(coin)] {
                return None;
            }
        }
    }
}

/// Plays the schedule `seed` from `from`, up to a step that asks for a new coin and gets `coin`.
///
/// Returns `None` if there is an output or a local random choice, or if the move is unfair: a
/// message may wait for two moves, and no timer may run.
fn play(
    execution: &mut Execution<'_>,
    from: &GlobalState,
    seed: u64,
    coin: bool,
) -> Option<GlobalState> {
    let (mut state, mut random) = (from.clone(), Random::new(seed));
    let (nodes, mut source) = (state.nodes.len(), OneCoin { coin, has_chosen: false });
    let slow = random.below(nodes) as u8;
    for _ in 0..STEPS_PER_LINK * nodes * nodes {
        if state.network.is_empty() || state.coins.len() > from.coins.len() {
            break;
        }
        // Messages that must arrive soon are preferred, and those to one slow process avoided.
        let weight = |one: &Envelope| match one.status {
            Status::Due => 16,
            _ if one.to == slow => 1,
            _ => 8,
        };
        let mut left = random.below(state.network.iter().map(weight).sum());
        let is_drawn = |one: &Envelope| left.checked_sub(weight(one)).map(|it| left = it).is_none();
        let at = state.network.iter().position(is_drawn)?;
        deliver(execution, &mut state, at, &mut source);
    }
    let is_obsolete = |execution: &Execution<'_>, state: &GlobalState, one: &Envelope| {
        let known = &execution.transitions;
        let receiver = &known.locals[state.nodes[usize::from(one.to)].local as usize].state;
        let (from, message) = (usize::from(one.from), &known.messages[one.message as usize]);
        receiver.as_ref().is_some_and(|it| it.is_obsolete(state.initial.identities[from], message))
    };
    while let Some(at) = state.network.iter().position(|one| is_obsolete(execution, &state, one)) {
        deliver(execution, &mut state, at, &mut source);
    }
    let is_fair =
        state.timers.is_empty() && state.network.iter().all(|it| it.status != Status::Due);
    let is_move = state.coins.len() == from.coins.len() + 1 && !source.has_chosen;
    if !is_fair || !is_move || state.observations != from.observations {
        return None;
    }
    for one in &mut state.network {
        one.status = if one.status == Status::Open { Status::Late } else { Status::Due };
    }
    let messages = &execution.transitions.messages;
    state.network.sort_by_key(|it| (it.from, it.to, it.status, &messages[it.message as usize]));
    Some(state)
}

fn deliver(
    execution: &mut Execution<'_>,
    state: &mut GlobalState,
    at: usize,
    source: &mut OneCoin,
) {
    let Envelope { from, to, message, .. } = state.network.remove(at);
    execution.step(state, to, Action::Receive { from, message }, source);
}

/// Gives a fixed result for a new coin, and notes whether a process made a choice of its own.
struct OneCoin {
    coin: bool,
    has_chosen: bool,
}

impl Randomness for OneCoin {
    fn choose(&mut self, _: u32) -> u32 {
        self.has_chosen = true;
        0
    }

    fn common_coin(&mut self, _: u64) -> bool {
        self.coin
    }
}
