//! The closure of the moves over some kinds of process, where any message may arrive anywhere.

use std::cmp::Ordering;
use std::hash::Hash;

use rustc_hash::{FxHashMap, FxHashSet};

use super::rules::{Ending, Located, Move, Rules};

/// A kind of process.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Kind {
    /// Only the owner draws c.
    pub(super) is_owner: bool,
    pub(super) is_marked: bool,
}

/// A state of one part of one kind of process, with what a proof records of it.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Node<R> {
    pub(super) kind: Kind,
    pub(super) state: Located,
    pub(super) record: R,
}

/// Something that a move needs, and another move provides.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Supply {
    /// A message, and whether its sender is marked.
    Message(Located, bool),
    /// A content of a variable, in one kind of process.
    Content(Kind, usize, Located),
}

/// A move from the node with this index, and whether the sender of its message is marked.
type Attempt<'a> = (usize, &'a Move, bool);

/// The state of a search for the closure.
struct Search<'a, R> {
    rules: &'a Rules,
    has_marks: bool,
    nodes: Vec<Node<R>>,
    seen: FxHashSet<Node<R>>,
    supplies: FxHashSet<Supply>,
    ready: Vec<Attempt<'a>>,
    /// Each of these attempts lacks the supply under which it is kept.
    blocked: FxHashMap<Supply, Vec<Attempt<'a>>>,
}

/// Calls `visit` for each move that can happen, with the node before it and with whether the sender
/// is marked. It returns the record after the move, or `None` to leave the move out.
///
/// Idle moves are not visited, because they reach nothing new.
pub(super) fn explore<'a, R: Clone + Eq + Hash + Default>(
    rules: &'a Rules,
    kinds: &[Kind],
    mut visit: impl FnMut(&Node<R>, &'a Move, bool) -> Result<Option<R>, String>,
) -> Result<(), String> {
    let mut search = Search {
        rules,
        has_marks: kinds.iter().any(|kind| kind.is_marked),
        nodes: Vec::new(),
        seen: FxHashSet::default(),
        supplies: FxHashSet::default(),
        ready: Vec::new(),
        blocked: FxHashMap::default(),
    };
    for &kind in kinds {
        for part in 0..rules.part_count {
            search.reach(Node { kind, state: Rules::first_state(part), record: R::default() });
        }
    }

    while let Some(attempt) = search.ready.pop() {
        let (index, step, is_sender_marked) = attempt;
        let kind = search.nodes[index].kind;

        let message = step.message().map(|message| Supply::Message(message, is_sender_marked));
        let reads =
            step.reads.iter().map(|&(index, content)| Supply::Content(kind, index, content));
        let mut needs = message.into_iter().chain(reads);
        if let Some(missing) = needs.find(|supply| !search.supplies.contains(supply)) {
            search.blocked.entry(missing).or_default().push(attempt);
            continue;
        }

        let Some(record) = visit(&search.nodes[index], step, is_sender_marked)? else { continue };
        if step.ending == Ending::Failure {
            continue;
        }
        for &(_, message) in &step.sends {
            search.provide(Supply::Message(message, kind.is_marked));
        }
        search.reach(Node { kind, state: step.to, record });
    }
    Ok(())
}

impl<R: Clone + Eq + Hash> Search<'_, R> {
    fn provide(&mut self, supply: Supply) {
        if self.supplies.insert(supply) {
            self.ready.extend(self.blocked.remove(&supply).unwrap_or_default());
        }
    }

    fn reach(&mut self, node: Node<R>) {
        if self.seen.contains(&node) {
            return;
        }
        for (variable, content) in self.rules.offers(node.state) {
            self.provide(Supply::Content(node.kind, variable, content));
        }

        let index = self.nodes.len();
        for step in self.rules.moves_from(node.state) {
            if step.is_idle || (step.draw == Some(Ordering::Equal) && !node.kind.is_owner) {
                continue;
            }
            self.ready.push((index, step, false));
            if self.has_marks && step.message().is_some() {
                self.ready.push((index, step, true));
            }
        }

        self.seen.insert(node.clone());
        self.nodes.push(node);
    }
}
