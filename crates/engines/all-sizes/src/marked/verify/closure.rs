//! The closure of the moves over the kinds of process, where a message may arrive any number of
//! times.

use std::cmp::Ordering;
use std::collections::VecDeque;

use quorate_threshold::voting::machine::{Audience, Party};
use rustc_hash::{FxHashMap, FxHashSet};

use super::rules::{Arrow, Ending, Move, Rules, Table, Trigger};
use super::voters::Use;
use crate::marked::Few;

/// A kind of process.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Kind {
    pub(super) is_owner: bool,
    /// Whether it belongs to each marked quorum.
    pub(super) is_marked: [bool; 2],
}

/// One process takes an arrow.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Action {
    pub(super) is_owner: bool,
    pub(super) from: usize,
    pub(super) arrow: Arrow,
    /// Whether the move handles a message of the owner.
    pub(super) answers_owner: bool,
}

impl Action {
    /// Returns true if a message to an audience can reach the owner, or else another process.
    pub(super) fn reaches(self, audience: Audience, is_owner: bool) -> bool {
        match audience {
            Audience::All => true,
            Audience::Others => !self.is_owner || !is_owner,
            Audience::Itself => self.is_owner == is_owner,
            Audience::Sender => self.answers_owner == is_owner,
            Audience::Owner | Audience::NotOwner => (audience == Audience::Owner) == is_owner,
        }
    }
}

/// Something that certain processes do at some time in the run.
pub(super) struct Duty {
    pub(super) part: usize,
    /// The actions that do it.
    pub(super) actions: FxHashSet<Action>,
    /// The states from which a process can still do it, each with whether it is the owner's.
    pub(super) hopeful: FxHashSet<(bool, usize)>,
}

/// A marked quorum.
pub(super) struct Marked {
    /// For each threshold, whether a set that reaches it has a member of the quorum.
    pub(super) meets: Vec<bool>,
    pub(super) duty: Option<Duty>,
}

/// What is assumed of a run.
#[derive(Clone, Copy)]
pub(super) struct Assumptions<'a> {
    /// Whether there is an owner. If not, each new ballot is below c.
    pub(super) has_owner: bool,
    /// Whether only the owner draws c.
    pub(super) is_owned: bool,
    /// Returns true for a move that the owner, or else another process, does not make.
    pub(super) excludes: &'a dyn Fn(&Move, bool) -> bool,
    pub(super) quorums: [Option<&'a Marked>; 2],
    pub(super) duty_of_owner: Option<&'a Duty>,
}

/// A state of one part of one kind of process, with the duties that it still has: those of the two
/// quorums, and that of the owner.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Node {
    kind: Kind,
    state: usize,
    is_due: [bool; 3],
}

/// The members that a set may have, as bits. See [`member_bit`].
type Members = smallvec::SmallVec<[u64; 2]>;

/// Returns the bit of a member with an entry. `quorum` is `None` for any member.
fn member_bit(entry: Option<usize>, quorum: Option<usize>) -> usize {
    3 * entry.map_or(0, |entry| entry + 1) + quorum.map_or(0, |quorum| quorum + 1)
}

fn has_bit(members: &Members, bit: usize) -> bool {
    members.get(bit / 64).is_some_and(|word| word >> (bit % 64) & 1 == 1)
}

fn set_bit(members: &mut Members, bit: usize) {
    members.resize(members.len().max(bit / 64 + 1), 0);
    members[bit / 64] |= 1 << (bit % 64);
}

/// Something that a move needs, and another move provides.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Supply {
    /// A message, and whether its receiver is the owner.
    Message(usize, bool),
    /// The same for any message of a union.
    Union(usize, bool),
    /// A content of a variable, in one kind of process.
    Content(Kind, usize, Option<usize>),
}

/// The state of a search for the closure.
struct Search<'a> {
    rules: &'a Rules,
    assumed: Assumptions<'a>,
    nodes: Table<Node>,
    /// The members of each set of voters of each node, and whether the node is in the `queue`.
    members: Vec<(Few<Members>, bool)>,
    /// For each supply, all marks of its providers that are not the owner, and of those that are. A
    /// sender with more marks enables all that one with fewer does.
    supplies: FxHashMap<Supply, [Option<[bool; 2]>; 2]>,
    /// The arrows of nodes that must be tried again if a supply grows.
    customers: FxHashMap<Supply, Vec<(usize, Arrow)>>,
    /// The nodes all of whose arrows must be tried, each with whether that is for the first time.
    queue: VecDeque<(usize, bool)>,
    retries: Vec<(usize, Arrow)>,
    visit: &'a mut dyn FnMut(Action, bool),
}

/// Calls `visit` at least once with each action that can happen, and whether the duty of the owner
/// was due before it. Idle ones are left out, because they reach nothing new.
pub(super) fn explore(
    rules: &Rules,
    assumed: Assumptions<'_>,
    mut visit: impl FnMut(Action, bool),
) {
    let mut search = Search {
        rules,
        assumed,
        nodes: Table::default(),
        members: Vec::new(),
        supplies: FxHashMap::default(),
        customers: FxHashMap::default(),
        queue: VecDeque::new(),
        retries: Vec::new(),
        visit: &mut visit,
    };

    let cases = |exists: bool| [false, true].into_iter().take(1 + usize::from(exists));
    for is_owner in cases(assumed.has_owner) {
        for first in cases(assumed.quorums[0].is_some()) {
            for second in cases(assumed.quorums[1].is_some()) {
                search.begin(Kind { is_owner, is_marked: [first, second] });
            }
        }
    }

    for turn in 0_u64.. {
        if turn % 256 == 0 && (rules.must_stop)() {
            return;
        }

        if let Some((node, arrow)) = search.retries.pop() {
            search.attempt(node, arrow);
        } else if let Some((node, is_new)) = search.queue.pop_front() {
            search.expand(node, is_new);
        } else {
            return;
        }
    }
}

impl<'a> Search<'a> {
    fn duties(&self, kind: Kind) -> [Option<&'a Duty>; 3] {
        let of_quorum = |index: usize| {
            self.assumed.quorums[index].filter(|_| kind.is_marked[index])?.duty.as_ref()
        };
        [of_quorum(0), of_quorum(1), self.assumed.duty_of_owner.filter(|_| kind.is_owner)]
    }

    /// Adds the first states of a kind, unless it could never do a duty. The run then has none.
    fn begin(&mut self, kind: Kind) {
        let duties = self.duties(kind);
        if duties.iter().flatten().all(|duty| duty.hopeful.contains(&(kind.is_owner, duty.part))) {
            for part in 0..self.rules.part_count {
                let is_due = duties.map(|duty| duty.is_some_and(|duty| duty.part == part));
                self.reach(Node { kind, state: part, is_due }, Few::new());
            }
        }
    }

    fn provide(&mut self, supply: Supply, kind: Kind) {
        let known = &mut self.supplies.entry(supply).or_default()[usize::from(kind.is_owner)];
        let before = *known;
        let [first, second] = before.unwrap_or_default();
        *known = Some([first || kind.is_marked[0], second || kind.is_marked[1]]);
        if *known == before {
            return;
        }

        if let Supply::Message(message, is_for_owner) = supply {
            for &union in &self.rules.messages[message].unions {
                self.provide(Supply::Union(union, is_for_owner), kind);
            }
        }

        // Further marks matter only to a move that uses voters.
        let cares = |(_, arrow): &&(usize, Arrow)| {
            before.is_none() || !self.rules.step(*arrow).log.uses.is_empty()
        };
        self.retries.extend(self.customers.get(&supply).into_iter().flatten().filter(cares));
    }

    fn reach(&mut self, node: Node, sets: Few<Members>) {
        let (index, is_new) = self.nodes.insert(node);
        if is_new {
            self.members.push((sets, true));
            self.queue.push_back((index, true));

            let state = self.rules.state(node.state);
            for &(variable, part) in &self.rules.shared {
                let exists = state.is_up || self.rules.variables[variable].kind.survives_crash();
                if part == state.part && exists {
                    self.provide(
                        Supply::Content(node.kind, variable, state.get(variable)),
                        node.kind,
                    );
                }
            }
            return;
        }

        let (known, is_queued) = &mut self.members[index];
        for (known, more) in known.iter_mut().zip(sets) {
            known.resize(known.len().max(more.len()), 0);
            for (known, more) in known.iter_mut().zip(more) {
                if more & !*known != 0 && !std::mem::replace(is_queued, true) {
                    self.queue.push_back((index, false));
                }
                *known |= more;
            }
        }
    }

    /// Returns true if the assumptions let some kind of process make a move.
    fn permits(&self, step: &Move, kind: Kind) -> bool {
        let Assumptions { has_owner, is_owned, excludes, .. } = self.assumed;
        let is_forbidden_draw = match step.draw {
            Some(Ordering::Equal) => !has_owner || is_owned && !kind.is_owner,
            Some(Ordering::Greater) => !has_owner,
            Some(Ordering::Less) | None => false,
        };
        let is_for_kind = step.needs_owner[0].is_none_or(|is_owner| is_owner == kind.is_owner);
        is_for_kind && !is_forbidden_draw && !excludes(step, kind.is_owner)
    }

    fn needs(step: &Move, kind: Kind) -> impl Iterator<Item = Supply> {
        let reads =
            step.reads.iter().map(move |&(variable, shape)| Supply::Content(kind, variable, shape));
        reads.chain(Self::arrival(step, kind))
    }

    fn arrival(step: &Move, kind: Kind) -> Option<Supply> {
        match step.trigger {
            Trigger::Message(message) => Some(Supply::Message(message, kind.is_owner)),
            Trigger::Union(union) => Some(Supply::Union(union, kind.is_owner)),
            _ => None,
        }
    }

    fn expand(&mut self, index: usize, is_new: bool) {
        self.members[index].1 = false;
        let Node { kind, state, .. } = self.nodes.items[index];
        for (arrow, step) in self.rules.moves_from(state) {
            if arrow.is_idle || !self.permits(step, kind) {
                continue;
            }
            if is_new {
                for supply in Self::needs(step, kind) {
                    self.customers.entry(supply).or_default().push((index, arrow));
                }
            }
            self.attempt(index, arrow);
        }
    }

    /// Takes an arrow of a node in each way that the supplies so far allow.
    fn attempt(&mut self, index: usize, arrow: Arrow) {
        let Node { kind, state: from, .. } = self.nodes.items[index];
        let step = self.rules.step(arrow);
        if !Self::needs(step, kind).all(|supply| self.supplies.contains_key(&supply)) {
            return;
        }

        let action = Action { is_owner: kind.is_owner, from, arrow, answers_owner: false };
        let Some(arrival) = Self::arrival(step, kind) else {
            return self.act(index, action, [false; 2]);
        };

        let marks = self.supplies[&arrival];
        for (answers_owner, marks) in [false, true].into_iter().zip(marks) {
            if let Some(marks) = marks.filter(|_| step.needs_owner[1] != Some(!answers_owner)) {
                self.act(index, Action { answers_owner, ..action }, marks);
            }
        }
    }

    fn act(&mut self, index: usize, action: Action, marks_of_sender: [bool; 2]) {
        let node = self.nodes.items[index];
        let step = self.rules.step(action.arrow);
        let Some(sets) = self.sets_after(index, step, marks_of_sender) else { return };
        if step.ending == Ending::Failure {
            (self.visit)(action, node.is_due[2]);
            return;
        }

        let mut is_due = node.is_due;
        for (duty, is_due) in self.duties(node.kind).into_iter().zip(&mut is_due) {
            let Some(duty) = duty.filter(|_| *is_due) else { continue };
            *is_due = !duty.actions.contains(&action);
            if *is_due && !duty.hopeful.contains(&(action.is_owner, action.arrow.to)) {
                return;
            }
        }

        (self.visit)(action, node.is_due[2]);
        self.reach(Node { kind: node.kind, state: action.arrow.to, is_due }, sets);
        for &(audience, message) in &step.sends {
            for is_owner in [false, true].into_iter().filter(|to| action.reaches(audience, *to)) {
                self.provide(Supply::Message(message, is_owner), node.kind);
            }
        }
    }

    /// Returns the members of the sets after a move, or `None` if the move needs other members.
    fn sets_after(
        &self,
        index: usize,
        step: &Move,
        marks_of_sender: [bool; 2],
    ) -> Option<Few<Members>> {
        let rules = self.rules;
        let met_by = |threshold: usize| {
            let meets =
                move |marked: Option<&Marked>| marked.is_some_and(|marked| marked.meets[threshold]);
            (0..2).filter(move |quorum| meets(self.assumed.quorums[*quorum]))
        };

        let mut sets = step.log.tags_during(&self.members[index].0);
        for &(set, used) in &step.log.uses {
            let members = &mut sets[set];
            match used {
                Use::Recalls => {
                    let bits = member_bit(Some(rules.entries.items.len()), None);
                    *members = Members::from_elem(u64::MAX, bits / 64 + 1);
                }
                Use::Adds { party, entry } => {
                    let own_marks = self.nodes.items[index].kind.is_marked;
                    let marks = if party == Party::Itself { own_marks } else { marks_of_sender };
                    set_bit(members, member_bit(entry, None));
                    for quorum in (0..2).filter(|quorum| marks[*quorum]) {
                        set_bit(members, member_bit(None, Some(quorum)));
                        set_bit(members, member_bit(entry, Some(quorum)));
                    }
                }
                Use::Reaches { threshold } | Use::Copies { threshold } => {
                    if !met_by(threshold)
                        .all(|quorum| has_bit(members, member_bit(None, Some(quorum))))
                    {
                        return None;
                    }
                }
                Use::Picks { entry, order, reached } => {
                    let has_lower = |quorum| {
                        (0..rules.entries.items.len()).any(|low| {
                            has_bit(members, member_bit(Some(low), Some(quorum)))
                                && rules.at_most.contains(&(order, low, entry))
                        })
                    };
                    let has_entry = has_bit(members, member_bit(Some(entry), None));
                    if !has_entry || !reached.into_iter().flat_map(met_by).all(has_lower) {
                        return None;
                    }
                }
                Use::Finds { .. } | Use::FallsShort { .. } => {}
            }
        }
        Some(step.log.tags_after(&sets))
    }
}
