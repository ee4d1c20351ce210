//! The states that a campaign keeps because they showed something new, and how they were reached.

use std::hash::{Hash, Hasher};
use std::rc::Rc;

use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashSet};

use crate::execution::GlobalState;
use crate::policy::Policy;
use crate::random::Random;

/// What counts as new.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Coverage {
    /// The local states of this many nodes together (novelty: Lipovetzky, Geffner 2012).
    LocalStates(usize),
    /// The observations, and the round of each node. For a log they include every process's
    /// entries.
    Observations,
}

/// A state that was reached, and how.
pub(crate) struct Path {
    pub(crate) state: GlobalState,
    /// The index of the initial state.
    pub(crate) start: usize,
    /// The number of views that led to a later round.
    pub(crate) level: usize,
    /// The number of views since the last of those.
    pub(crate) pauses: usize,
    /// The state before the last view, and the policy of that view.
    last: Option<(Rc<Path>, Policy)>,
}

impl Path {
    pub(crate) fn start(start: usize, state: GlobalState) -> Rc<Self> {
        Rc::new(Self { state, start, level: 0, pauses: 0, last: None })
    }

    /// Returns this path followed by a view under `policy` that ends in `state`.
    pub(crate) fn then(self: &Rc<Self>, policy: Policy, state: GlobalState) -> Rc<Self> {
        let (level, pauses) = match state.view == self.state.view {
            true => (self.level, self.pauses + 1),
            false => (self.level + 1, 0),
        };
        let last = Some((Rc::clone(self), policy));
        Rc::new(Self { state, start: self.start, level, pauses, last })
    }

    /// Returns the policies of its views in order.
    pub(crate) fn policies(&self) -> Vec<&Policy> {
        let views = std::iter::successors(self.last.as_ref(), |(before, _)| before.last.as_ref());
        let mut policies: Vec<&Policy> = views.map(|(_, policy)| policy).collect();
        policies.reverse();
        policies
    }
}

/// A long path is freed in a loop, since a recursion could overflow the stack.
impl Drop for Path {
    fn drop(&mut self) {
        let mut last = self.last.take();
        while let Some(mut before) = last.and_then(|(before, _)| Rc::into_inner(before)) {
            last = before.last.take();
        }
    }
}

pub(crate) struct Corpus {
    coverage: Coverage,
    seen: FxHashSet<u64>,
    /// The kept states, by level and then by their outputs and the rules that have fired.
    levels: Vec<IndexMap<u64, Vec<Rc<Path>>, FxBuildHasher>>,
}

impl Corpus {
    pub(crate) fn new(coverage: Coverage, starts: &[Rc<Path>]) -> Self {
        let mut corpus = Self { coverage, seen: FxHashSet::default(), levels: Vec::new() };
        starts.iter().for_each(|start| corpus.keep(start));
        corpus
    }

    /// Draws a level, a class of its states, and one of those. So the costs of reaching the levels
    /// add up, where they would multiply in runs from the start, and rare classes get their share.
    pub(crate) fn draw(&self, random: &mut Random) -> Rc<Path> {
        let level = &self.levels[random.below(self.levels.len())];
        let class = &level[random.below(level.len())];
        Rc::clone(&class[random.below(class.len())])
    }

    pub(crate) fn keep(&mut self, path: &Rc<Path>) {
        if path.level == self.levels.len() {
            self.levels.push(IndexMap::default());
        }
        let mut rules: Vec<u64> = path.state.nodes.iter().map(|node| node.cited).collect();
        rules.sort_unstable();
        let class = hash((rules, path.state.observations));
        self.levels[path.level].entry(class).or_default().push(Rc::clone(path));
    }

    /// Returns true if `state` shows something that no state before it did.
    pub(crate) fn is_new(&mut self, state: &GlobalState) -> bool {
        let context = hash((state.initial.byzantine, state.view));
        match self.coverage {
            Coverage::LocalStates(size) => {
                self.has_new_tuple(state, context, size.min(state.nodes.len()), 0)
            }
            Coverage::Observations => {
                let rounds = state.nodes.iter().fold(context, |all, node| hash((all, node.round)));
                self.seen.insert(hash((rounds, state.observations)))
            }
        }
    }

    /// Notes every way to add `size` nodes from `first` on to a tuple whose hash is `tuple`.
    fn has_new_tuple(
        &mut self,
        state: &GlobalState,
        tuple: u64,
        size: usize,
        first: usize,
    ) -> bool {
        if size == 0 {
            return self.seen.insert(tuple);
        }
        (first..state.nodes.len()).fold(false, |is_new, at| {
            let tuple = hash((tuple, at as u32, state.nodes[at].local));
            self.has_new_tuple(state, tuple, size - 1, at + 1) | is_new
        })
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = Fingerprint(0);
    value.hash(&mut hasher);
    hasher.finish()
}

/// A hash of 64 bits on every platform, so that a search in a browser keeps the same states.
struct Fingerprint(u64);

impl Hasher for Fingerprint {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for word in bytes.chunks(8) {
            let word = word.iter().fold(1, |all: u64, byte| all.rotate_left(8) ^ u64::from(*byte));
            let wide = u128::from(self.0 ^ word ^ 0x9e37_79b9_7f4a_7c15) * 0xa076_1d64_78bd_642f;
            self.0 = wide as u64 ^ (wide >> 64) as u64;
        }
    }
}
