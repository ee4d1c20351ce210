//! Lemma 3 of termination: a ballot c that is above all others, and is left alone, decides.
//!
//! The search follows the leader's main part state by state, and each part of the witness as a set
//! of states. Every delivery of a real run is either that of a pending [`Letter`], which must
//! arrive, or one that the [`Traffic`] allows. At the end of the real ballot no letter is pending.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_threshold::voting::machine::{self, Audience};
use rustc_hash::{FxHashMap, FxHashSet};

use super::rules::{Arrow, MAIN, Move, Rules, Trigger};
use super::voters::{Size, Use};
use crate::marked::Few;

/// The most nodes of one search.
const NODES_MAX: usize = 2_000_000;

/// The most sets of voters of a leader. The witness may be in any of them at first.
const SETS_MAX: usize = 12;

/// A sender or a receiver. A leader that is its own witness is the `Witness`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Party {
    Leader,
    Witness,
    /// Some process that is not the witness.
    Other,
}

/// A message that is sure to be in flight.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Letter {
    sender: Party,
    receiver: Party,
    message: usize,
}

/// The leader's messages so far. A message maps to true if it has gone out in one send that was no
/// reply, so that each process gets it at most once.
type Sent = BTreeMap<usize, bool>;

/// The messages of one step.
type Sends = Vec<(Audience, usize)>;

/// The messages that may arrive any number of times.
#[derive(Default)]
struct Traffic {
    to_anybody: BTreeSet<usize>,
    /// Replies that only the leader's main part gets.
    to_leader: BTreeSet<usize>,
}

/// A situation during the ballot.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Node {
    /// Either `Leader`, or `Witness` in the search where the two are one process.
    leader: Party,
    state: usize,
    /// Whether each of the leader's sets of voters has the witness.
    has_witness: Few<bool>,
    /// Whether the witness was in the set at the last test that fell short of an available
    /// threshold, if there was one.
    last_test: Option<bool>,
    sent: Sent,
    /// A second copy of a letter is dropped, which is sound because the traffic has it.
    pending: BTreeSet<Letter>,
    /// The index of the set of states in which each part of the witness can be.
    witness: Vec<usize>,
}

/// The searches for all ballots, with the results that they share.
pub(super) struct CalmBallots<'a> {
    rules: &'a Rules,
    is_available: Vec<bool>,
    /// Sets of states. The first ones have the states of each part that are up and below c.
    state_sets: Vec<Rc<BTreeSet<usize>>>,
    set_ids: FxHashMap<Rc<BTreeSet<usize>>, usize>,
    traffic: FxHashMap<Sent, Rc<Traffic>>,
    reactions: FxHashMap<(usize, Sent, usize), Vec<(Sends, usize)>>,
    /// The result of [`Self::is_final`] for each state and timer so far.
    finals: FxHashMap<(usize, Trigger), bool>,
    /// The result of [`Self::decides`] for the nodes of which it is known.
    verdicts: FxHashMap<Node, bool>,
}

/// Returns the moves on messages in which no ballot is above c, each with its message.
fn calm_moves(rules: &Rules, state: usize) -> impl Iterator<Item = (usize, Arrow, &Move)> {
    let calm =
        rules.moves_from(state).filter(|(_, step)| step.is_in_turn() && step.highest.is_le());
    calm.filter_map(|(arrow, step)| Some((step.message()?, arrow, step)))
}

impl<'a> CalmBallots<'a> {
    /// Prepares the searches. They rely on lemma 1, by which no step on a message draws.
    pub(super) fn new(rules: &'a Rules) -> Self {
        let mut first_sets = vec![BTreeSet::new(); rules.part_count];
        for (id, state) in rules.states.items.iter().enumerate() {
            if state.is_up && rules.is_early(id) {
                first_sets[state.part].insert(id);
            }
        }

        Self {
            rules,
            is_available: rules.arithmetic.available(),
            state_sets: first_sets.into_iter().map(Rc::new).collect(),
            set_ids: FxHashMap::default(),
            traffic: FxHashMap::default(),
            reactions: FxHashMap::default(),
            finals: FxHashMap::default(),
            verdicts: FxHashMap::default(),
        }
    }

    /// Returns true if the leader is sure to decide once a timer draws c in an early state.
    pub(super) fn is_final(&mut self, from: usize, timer: Trigger) -> Result<bool, String> {
        if let Some(known) = self.finals.get(&(from, timer)) {
            return Ok(*known);
        }

        let draws_c = |(_, step): &(Arrow, &Move)| {
            let is_calm = step.is_in_turn() && step.highest.is_eq();
            is_calm && step.trigger == timer && step.draw == Some(Ordering::Equal)
        };
        let timeouts = Vec::from_iter(self.rules.moves_from(from).filter(draws_c));
        let mut is_final = !timeouts.is_empty();
        for (timeout, _) in timeouts {
            is_final = is_final && self.decides_after(from, timeout)?;
        }
        self.finals.insert((from, timer), is_final);
        Ok(is_final)
    }

    fn decides_after(&mut self, from: usize, timeout: Arrow) -> Result<bool, String> {
        let sizes = self.rules.sizes(from);
        let set_count = sizes.len();
        if set_count > SETS_MAX {
            return Err("a process has too many sets of voters".into());
        }

        for leader in [Party::Leader, Party::Witness] {
            for members in 0..1_u32 << set_count {
                let sizes = sizes.iter().enumerate();
                let has_witness =
                    sizes.map(|(set, size)| *size != Size::Empty && members >> set & 1 == 1);
                let before = Node {
                    leader,
                    state: from,
                    has_witness: has_witness.collect(),
                    last_test: None,
                    sent: Sent::new(),
                    pending: BTreeSet::new(),
                    witness: (0..self.rules.part_count).collect(),
                };
                if let Some(first) = self.after_leader(&before, timeout, Party::Other)
                    && !self.decides(first)?
                {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Returns true if no path from a node can be a ballot that ends without a decision.
    fn decides(&mut self, first: Node) -> Result<bool, String> {
        let mut seen = FxHashSet::default();
        let mut open = vec![first.clone()];
        while let Some(node) = open.pop() {
            let verdict = self.verdicts.get(&node).copied();
            if verdict == Some(true) || seen.contains(&node) {
                continue;
            }
            if seen.len() >= NODES_MAX {
                return Err("a calm ballot has too many states".into());
            }

            // The witness is chosen to be missing at the last test. If there is no test, it is the
            // leader, because no other process need be up.
            let fits_choice = match node.last_test {
                Some(had_witness) => !had_witness,
                None => node.leader == Party::Witness,
            };
            let mut uses = calm_moves(self.rules, node.state).flat_map(|(.., step)| &step.log.uses);
            let recalls = uses.any(|(_, used)| *used == Use::Recalls);
            if verdict == Some(false) || recalls || (node.pending.is_empty() && fits_choice) {
                self.verdicts.insert(first, false);
                return Ok(false);
            }

            open.extend(self.successors(&node));
            seen.insert(node);
        }

        self.verdicts.extend(seen.into_iter().map(|node| (node, true)));
        Ok(true)
    }

    /// Returns the nodes after one more delivery, unless the leader decides in it.
    fn successors(&mut self, node: &Node) -> Vec<Node> {
        let rules = self.rules;
        let traffic = self.traffic(&node.sent);
        let mut successors = Vec::new();

        for (message, arrow, _) in calm_moves(rules, node.state) {
            let may_arrive =
                traffic.to_anybody.contains(&message) || traffic.to_leader.contains(&message);
            if may_arrive && !arrow.is_idle {
                successors.extend(self.after_leader(node, arrow, Party::Witness));
                successors.extend(self.after_leader(node, arrow, Party::Other));
            }
        }

        for letter in &node.pending {
            let mut rest = node.clone();
            rest.pending.remove(letter);
            let home = rules.messages[letter.message].home;

            if letter.receiver == node.leader && home == MAIN {
                for (message, arrow, _) in calm_moves(rules, node.state) {
                    if message == letter.message {
                        successors.extend(self.after_leader(&rest, arrow, letter.sender));
                    }
                }
            } else {
                for (sends, set) in self.reactions(node.witness[home], &node.sent, letter.message) {
                    let mut next = rest.clone();
                    next.witness[home] = set;
                    self.post(&mut next, Party::Witness, letter.sender, &sends);
                    successors.push(next);
                }
            }
        }
        successors
    }

    /// Returns the node after a move of the leader's main part on a message from `sender`. Returns
    /// `None` if the move decides, or if it contradicts what is known of the witness.
    fn after_leader(&self, node: &Node, arrow: Arrow, sender: Party) -> Option<Node> {
        let step = self.rules.step(arrow);
        if !step.decisions.is_empty() {
            return None;
        }

        let is_witness = |party| match party {
            machine::Party::Sender => sender == Party::Witness,
            machine::Party::Itself => node.leader == Party::Witness,
        };
        let log = &step.log;
        let mut has_witness = log.tags_during(&node.has_witness);
        let mut last_test = node.last_test;
        for &(set, used) in &log.uses {
            match used {
                Use::Finds { party, is_member }
                    if is_witness(party) && is_member != has_witness[set] =>
                {
                    return None;
                }
                Use::Adds { party, .. } if is_witness(party) => has_witness[set] = true,
                Use::FallsShort { threshold } if self.is_available[threshold] => {
                    last_test = Some(has_witness[set]);
                }
                _ => {}
            }
        }

        let has_witness = log.tags_after(&has_witness);
        let mut next = Node { state: arrow.to, has_witness, last_test, ..node.clone() };
        for &(audience, message) in &step.sends {
            let is_once = matches!(audience, Audience::All | Audience::Others | Audience::Itself)
                && !next.sent.contains_key(&message);
            next.sent.insert(message, is_once);
        }
        self.post(&mut next, node.leader, sender, &step.sends);
        Some(next)
    }

    /// Adds the letters of a step in which `actor` handles a message from `sender`.
    fn post(&self, node: &mut Node, actor: Party, sender: Party, sends: &[(Audience, usize)]) {
        for &(audience, message) in sends {
            for receiver in [node.leader, Party::Witness] {
                let is_addressed = match audience {
                    Audience::Sender => receiver == sender,
                    Audience::Itself => receiver == actor,
                    Audience::Others => receiver != actor,
                    Audience::All => true,
                    Audience::Owner | Audience::NotOwner => false,
                };
                // The traffic covers the other parts of a leader that is not the witness.
                let is_followed =
                    receiver == Party::Witness || self.rules.messages[message].home == MAIN;
                if is_addressed && is_followed {
                    node.pending.insert(Letter { sender: actor, receiver, message });
                }
            }
        }
    }

    /// Returns what a part of the witness can send on a message, each with its states after that.
    fn reactions(&mut self, set: usize, sent: &Sent, letter: usize) -> Vec<(Sends, usize)> {
        let key = (set, sent.clone(), letter);
        if let Some(reactions) = self.reactions.get(&key) {
            return reactions.clone();
        }

        // The traffic only grows, so it has all that may have come since the part's last letter.
        let traffic = self.traffic(sent);
        let mut open: Vec<usize> = self.state_sets[set].iter().copied().collect();
        let mut seen = FxHashSet::default();
        let mut targets: BTreeMap<Sends, BTreeSet<usize>> = BTreeMap::new();
        while let Some(state) = open.pop() {
            if !seen.insert(state) {
                continue;
            }
            for (message, arrow, step) in calm_moves(self.rules, state) {
                if traffic.to_anybody.contains(&message) {
                    open.push(arrow.to);
                }
                if message == letter {
                    targets.entry(step.sends.clone()).or_default().insert(arrow.to);
                }
            }
        }

        let mut reactions = Vec::new();
        for (sends, states) in targets {
            let id = *self.set_ids.entry(Rc::new(states)).or_insert_with_key(|states| {
                self.state_sets.push(Rc::clone(states));
                self.state_sets.len() - 1
            });
            reactions.push((sends, id));
        }
        self.reactions.insert(key, reactions.clone());
        reactions
    }

    /// Returns all that any process can send in answer to the leader's messages so far.
    fn traffic(&mut self, sent: &Sent) -> Rc<Traffic> {
        if let Some(traffic) = self.traffic.get(sent) {
            return Rc::clone(traffic);
        }

        let mut traffic = Traffic::default();
        traffic.to_anybody.extend(sent.keys().filter(|message| !sent[message]));
        loop {
            let known = traffic.to_anybody.len();
            self.add_answers(sent, &mut traffic);
            if traffic.to_anybody.len() == known {
                break;
            }
        }

        let traffic = Rc::new(traffic);
        self.traffic.insert(sent.clone(), Rc::clone(&traffic));
        traffic
    }

    /// Adds what any part sends if it gets the traffic so far, and each other message of the leader
    /// at most once.
    fn add_answers(&self, sent: &Sent, traffic: &mut Traffic) {
        let first_sets = &self.state_sets[..self.rules.part_count];
        let first_states = first_sets.iter().flat_map(|states| states.iter());
        let mut open: Vec<_> = first_states.map(|state| (*state, BTreeSet::new())).collect();
        let mut seen = FxHashSet::default();

        while let Some((state, taken)) = open.pop() {
            if !seen.insert((state, taken.clone())) {
                continue;
            }
            for (message, arrow, step) in calm_moves(self.rules, state) {
                // Unless the message is in the traffic, its sender is known to be the leader.
                let is_from_leader = !traffic.to_anybody.contains(&message);
                let can_arrive =
                    !is_from_leader || (sent.contains_key(&message) && !taken.contains(&message));
                if arrow.is_idle || !can_arrive {
                    continue;
                }

                for &(audience, answer) in &step.sends {
                    let is_reply = is_from_leader && audience == Audience::Sender;
                    if is_reply && self.rules.messages[answer].home == MAIN {
                        traffic.to_leader.insert(answer);
                    } else {
                        traffic.to_anybody.insert(answer);
                    }
                }

                let mut taken = taken.clone();
                if is_from_leader {
                    taken.insert(message);
                }
                open.push((arrow.to, taken));
            }
        }
    }
}
