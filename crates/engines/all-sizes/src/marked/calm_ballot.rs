//! Lemma 3 of termination: a ballot above all others decides, if no timer disturbs it.
//!
//! The search follows the main part of the *leader*, and one *witness* that is up. A message
//! between these two *must* arrive. All other processes are the *crowd*, whose messages *may*
//! arrive. The ballot is c, and no rule of the search has a higher one.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_threshold::voting::machine::{Audience, Party};
use rustc_hash::{FxHashMap, FxHashSet};

use super::arithmetic::Facts;
use super::effort::{Effort, Result};
use super::rules::{
    Counting, Ending, MAIN, MessageId, Numbered, Rule, Rules, Size, StateId, Stimulus,
};

type Sends = Vec<(Audience, MessageId)>;

/// Each thing that a part of the witness can send on a message, with the number of the set of its
/// states after that.
type Reactions = Rc<[(Sends, usize)]>;

/// What the leader's main part has sent, each with whether it is a broadcast that was made once.
type Sent = BTreeMap<MessageId, bool>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Who {
    Leader,
    Witness,
}

/// A message that must arrive.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Due {
    message: MessageId,
    from: Who,
    to: Who,
}

/// A state of the search.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Scene {
    /// Who the witness is. It may be the leader, whose main part is then not followed twice.
    witness: Who,
    leader: StateId,
    /// For each set of voters of the leader, whether the witness is in it.
    has_witness: Vec<bool>,
    /// Whether the last set that was found to be too small had the witness. The scene is then no
    /// end of a run in which the witness is chosen as the lemma says.
    is_excused: bool,
    /// For each part of the witness, the number of the set of states that it may be in.
    parts: Vec<usize>,
    due: BTreeSet<Due>,
    sent: Sent,
}

/// The messages that may arrive, each with whether a process other than the leader may get it.
type Possible = BTreeMap<MessageId, bool>;

pub(super) struct CalmBallots<'a> {
    rules: &'a Rules,
    facts: &'a Facts,
    effort: &'a Effort<'a>,

    /// The sets of states of a part. The first have all early states, in the order of the
    /// parts.
    sets: Numbered<BTreeSet<StateId>>,
    reactions: FxHashMap<(usize, MessageId), Reactions>,
    possible: FxHashMap<Sent, Rc<Possible>>,
    /// The scenes from which every end has a decision.
    decided: FxHashSet<Scene>,
    /// The result of [`Self::undecided_end`] for each state and timer so far.
    ends: FxHashMap<(StateId, Stimulus), Option<StateId>>,
}

/// Returns true for a complete step that sees no ballot above c.
fn is_calm(rule: &Rule) -> bool {
    rule.ending == Ending::Complete && rule.highest.is_le()
}

impl<'a> CalmBallots<'a> {
    pub(super) fn new(rules: &'a Rules, facts: &'a Facts, effort: &'a Effort<'a>) -> Self {
        let mut sets = Numbered::default();
        for part in 0..rules.parts.len() {
            let is_of_part = |id: &StateId| {
                let state = &rules.states[*id];
                state.flags.is_up && state.part == part && rules.is_early(*id)
            };
            let number = sets.number((0..rules.states.len()).filter(is_of_part).collect());
            assert_eq!(number, part, "each part boots, because no handler fails");
        }

        let (reactions, possible, decided, ends) = Default::default();
        Self { rules, facts, effort, sets, reactions, possible, decided, ends }
    }

    /// Returns a state in which the leader may end without a decision, after a timer has drawn c in
    /// an early state.
    pub(super) fn undecided_end(
        &mut self,
        source: StateId,
        timer: Stimulus,
    ) -> Result<Option<StateId>> {
        if let Some(known) = self.ends.get(&(source, timer)) {
            return Ok(*known);
        }

        let mut scenes = Vec::new();
        for (rule, target) in self.rules.on(source, timer) {
            if is_calm(rule) && rule.drawn == Some(Ordering::Equal) {
                scenes.extend(self.first_scenes(rule, target));
            }
        }
        let end = if scenes.is_empty() { Some(source) } else { self.search(scenes)? };
        self.ends.insert((source, timer), end);
        Ok(end)
    }

    /// Returns the scenes after the rule that draws c.
    fn first_scenes(&self, rule: &Rule, target: StateId) -> Vec<Scene> {
        let mut scenes = Vec::new();
        for witness in [Who::Witness, Who::Leader] {
            // A set that has survived from an earlier ballot may have the witness. A leader that
            // has just counted itself is in its set.
            let mut memberships = vec![Vec::new()];
            for (size, &register) in self.rules.sizes(target).zip(&rule.kept) {
                let has_leader = rule.counting.iter().any(|counting| match *counting {
                    Counting::Adds(added, Party::Itself, _) => added == register,
                    _ => false,
                });

                let mut longer = Vec::new();
                for membership in memberships {
                    if !(has_leader && witness == Who::Leader) {
                        longer.push([&membership[..], &[false]].concat());
                    }
                    if size != Size::Empty {
                        longer.push([&membership[..], &[true]].concat());
                    }
                }
                memberships = longer;
            }

            for has_witness in memberships {
                let mut scene = Scene {
                    witness,
                    leader: target,
                    has_witness,
                    is_excused: false,
                    parts: (0..self.rules.parts.len()).collect(),
                    due: BTreeSet::new(),
                    sent: Sent::new(),
                };
                self.send_from_leader(&mut scene, &rule.sends, None);
                scenes.push(scene);
            }
        }
        scenes
    }

    /// Returns the leader's state at an end without a decision that some of the scenes lead to.
    fn search(&mut self, mut pending: Vec<Scene>) -> Result<Option<StateId>> {
        let mut seen = FxHashSet::default();
        while let Some(scene) = pending.pop() {
            let has_decided = self.rules.states[scene.leader].flags.has_decided;
            if has_decided || self.decided.contains(&scene) || !seen.insert(scene.clone()) {
                continue;
            }

            // It is not known whether a forgotten set has the witness.
            let mut calm = self.rules.from(scene.leader).filter(|(rule, _)| is_calm(rule));
            let may_forget = calm.any(|(rule, _)| rule.counting.contains(&Counting::Forgotten));
            if may_forget || scene.due.is_empty() && !scene.is_excused {
                return Ok(Some(scene.leader));
            }
            self.add_successors(&scene, &mut pending)?;
        }

        self.decided.extend(seen);
        Ok(None)
    }

    fn home(&self, message: MessageId) -> usize {
        self.rules.homes[message]
    }

    /// Returns the steps on a message. No process crashes or fails.
    fn steps(&self, state: StateId, message: MessageId) -> Result<Vec<(&'a Rule, StateId)>> {
        let all = self.rules.on(state, Stimulus::Message(message));
        let steps = Vec::from_iter(all.filter(|(rule, _)| is_calm(rule)));
        self.effort.spend(1 + steps.len() as u64 / 16)?;
        Ok(steps)
    }

    fn add_successors(&mut self, scene: &Scene, pending: &mut Vec<Scene>) -> Result<()> {
        for &due in &scene.due {
            let mut rest = scene.clone();
            rest.due.remove(&due);
            if due.to == Who::Leader && self.home(due.message) == MAIN {
                let is_of_witness = due.from == scene.witness;
                self.give_to_leader(&rest, due.message, Some(due.from), is_of_witness, pending)?;
            } else {
                self.give_to_witness(&rest, due.message, Some(due.from), pending)?;
            }
        }

        for (&message, &reaches_others) in self.possible(&scene.sent)?.iter() {
            let is_for_main = self.home(message) == MAIN;
            if is_for_main {
                self.give_to_leader(scene, message, None, false, pending)?;
                self.give_to_leader(scene, message, None, true, pending)?;
            }
            if !is_for_main || (reaches_others && scene.witness != Who::Leader) {
                self.give_to_witness(scene, message, None, pending)?;
            }
        }
        Ok(())
    }

    /// Delivers a message to the leader's main part. `from` is `None` unless it had to arrive.
    fn give_to_leader(
        &self,
        scene: &Scene,
        message: MessageId,
        from: Option<Who>,
        is_of_witness: bool,
        pending: &mut Vec<Scene>,
    ) -> Result<()> {
        let is_witness = |party| match party {
            Party::Sender => is_of_witness,
            Party::Itself => scene.witness == Who::Leader,
        };

        'steps: for (rule, target) in self.steps(scene.leader, message)? {
            let mut registers = scene.has_witness.clone();
            let mut is_excused = scene.is_excused;
            for &counting in &rule.counting {
                match counting {
                    Counting::New => registers.push(false),
                    Counting::Forgotten => unreachable!("the search has ended at such a step"),
                    Counting::Finds(register, party, is_member) => {
                        if is_witness(party) && is_member != registers[usize::from(register)] {
                            continue 'steps;
                        }
                    }
                    Counting::Adds(register, party, _) => {
                        registers[usize::from(register)] |= is_witness(party);
                    }
                    Counting::Tests(register, threshold, is_reached) => {
                        if !is_reached && self.facts.is_available(threshold) {
                            is_excused = registers[usize::from(register)];
                        }
                    }
                    Counting::Selects(_) | Counting::Replicated(..) => {}
                }
            }

            self.effort.spend(1)?;
            let has_witness = rule.kept.iter().map(|kept| registers[usize::from(*kept)]).collect();
            let mut next = Scene { leader: target, has_witness, is_excused, ..scene.clone() };
            self.send_from_leader(&mut next, &rule.sends, from);
            pending.push(next);
        }
        Ok(())
    }

    /// Delivers a message to a part of the witness. `from` is `None` unless it had to arrive.
    fn give_to_witness(
        &mut self,
        scene: &Scene,
        message: MessageId,
        from: Option<Who>,
        pending: &mut Vec<Scene>,
    ) -> Result<()> {
        let part = self.home(message);
        for (sends, set) in self.reactions(scene.parts[part], message)?.iter() {
            self.effort.spend(1)?;
            let mut next = scene.clone();
            next.parts[part] = *set;

            // The answer to any other message is among those of the crowd.
            if from.is_some() {
                for &(audience, message) in sends {
                    self.post(&mut next, scene.witness, audience, message, from);
                }
            }
            pending.push(next);
        }
        Ok(())
    }

    fn reactions(&mut self, set: usize, message: MessageId) -> Result<Reactions> {
        if let Some(known) = self.reactions.get(&(set, message)) {
            return Ok(Rc::clone(known));
        }

        let mut targets = BTreeMap::<Sends, BTreeSet<StateId>>::new();
        for &local in &self.sets[set] {
            for (rule, target) in self.steps(local, message)? {
                targets.entry(rule.sends.clone()).or_default().insert(target);
            }
        }

        let numbered = targets.into_iter().map(|(sends, states)| (sends, self.sets.number(states)));
        let reactions = Rc::from_iter(numbered);
        self.reactions.insert((set, message), Rc::clone(&reactions));
        Ok(reactions)
    }

    fn send_from_leader(&self, scene: &mut Scene, sends: &Sends, asker: Option<Who>) {
        for &(audience, message) in sends {
            let is_broadcast = matches!(audience, Audience::All | Audience::Others);
            let is_once = is_broadcast && !scene.sent.contains_key(&message);
            scene.sent.insert(message, is_once);
            self.post(scene, Who::Leader, audience, message, asker);
        }
    }

    /// Notes where a message must arrive. A second copy in flight is among those that may arrive.
    fn post(
        &self,
        scene: &mut Scene,
        from: Who,
        audience: Audience,
        message: MessageId,
        asker: Option<Who>,
    ) {
        for to in [Who::Leader, scene.witness] {
            let is_addressed = match audience {
                Audience::All => true,
                Audience::Others => to != from,
                Audience::Itself => to == from,
                Audience::Sender => asker == Some(to),
                Audience::Owner | Audience::NotOwner => false,
            };
            // The other parts of a leader that is not the witness belong to the crowd.
            let is_followed = to == scene.witness || self.home(message) == MAIN;
            if is_addressed && is_followed {
                scene.due.insert(Due { message, from, to });
            }
        }
    }

    /// Returns all that may arrive once the leader has sent so much. Any part of any process is
    /// covered, except for the leader's main part.
    fn possible(&mut self, sent: &Sent) -> Result<Rc<Possible>> {
        if let Some(known) = self.possible.get(sent) {
            return Ok(Rc::clone(known));
        }

        let mut possible = Possible::new();
        let mut broadcasts = Vec::new();
        for (&message, &is_once) in sent {
            if is_once {
                broadcasts.push(message);
            } else {
                possible.insert(message, true);
            }
        }

        // Each state comes with the broadcasts that it has taken.
        let mut crowd = Numbered::default();
        for part in 0..self.rules.parts.len() {
            for &local in &self.sets[part] {
                crowd.number((local, BTreeSet::new()));
            }
        }

        let mut before = None;
        while before.as_ref() != Some(&possible) {
            before = Some(possible.clone());
            let mut index = 0;
            while index < crowd.len() {
                let (local, taken) = crowd[index].clone();
                index += 1;

                let part = self.rules.states[local].part;
                let unlimited = possible.iter().filter(|(_, reaches)| **reaches || part != MAIN);
                let mut arriving = Vec::from_iter(unlimited.map(|(message, _)| (*message, false)));
                arriving.extend(
                    broadcasts
                        .iter()
                        .filter(|sent| !taken.contains(*sent))
                        .map(|sent| (*sent, true)),
                );
                arriving.retain(|(message, _)| self.home(*message) == part);

                for (message, is_broadcast) in arriving {
                    let mut taken = taken.clone();
                    taken.extend(is_broadcast.then_some(message));
                    for (rule, target) in self.steps(local, message)? {
                        crowd.number((target, taken.clone()));
                        for &(audience, answer) in &rule.sends {
                            let is_for_leader = is_broadcast && audience == Audience::Sender;
                            *possible.entry(answer).or_default() |= !is_for_leader;
                        }
                    }
                }
            }
        }

        let possible = Rc::new(possible);
        self.possible.insert(sent.clone(), Rc::clone(&possible));
        Ok(possible)
    }
}
