//! Lemma 3 of termination: a ballot above all others decides, if no timer disturbs it.
//!
//! The search follows the main part of the *leader*, and one *witness* that is up. A message
//! between these two *must* arrive. All other processes are the *crowd*, whose messages *may*
//! arrive. The ballot is called c. It is the highest, so an item either has c or does not.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_threshold::voting::machine::{Audience, Pattern};
use rustc_hash::{FxHashMap, FxHashSet};

use super::arithmetic::Facts;
use super::effort::{Effort, Result};
use super::rules::{Counting, MAIN, Numbered, Ranks, Rule, Rules, Size, StateId};

/// A state, with whether it has c.
type Local = (StateId, bool);

/// A message, with whether it has c.
type Message = (Pattern, bool);

type Sends = Vec<(Audience, Message)>;

/// Each thing that a part of the witness can send on a message, with the number of the set of its
/// states after that.
type Reactions = Rc<[(Sends, usize)]>;

/// What the leader's main part has sent, each with whether it is a broadcast that was made once.
type Sent = BTreeMap<Message, bool>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Who {
    Leader,
    Witness,
}

/// A message that must arrive.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Due {
    message: Message,
    from: Who,
    to: Who,
}

/// A state of the search.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Scene {
    /// Who the witness is. It may be the leader, whose main part is then not followed twice.
    witness: Who,
    leader: Local,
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

/// One step on a message.
struct Step<'a> {
    rule: &'a Rule,
    target: Local,
    sends: Sends,
}

/// The messages that may arrive, each with whether a process other than the leader may get it.
type Possible = BTreeMap<Message, bool>;

pub(super) struct CalmBallots<'a> {
    rules: &'a Rules,
    facts: &'a Facts,
    effort: &'a Effort<'a>,

    /// The sets of states of a part. The first have all states without c, in the order of the
    /// parts.
    sets: Numbered<BTreeSet<Local>>,
    reactions: FxHashMap<(usize, Message), Reactions>,
    possible: FxHashMap<Sent, Rc<Possible>>,
    /// The scenes from which every end has a decision.
    decided: FxHashSet<Scene>,
}

fn sends_of(rule: &Rule, position: u8) -> Sends {
    let locate =
        |&(audience, pattern, ranks): &(_, _, Ranks)| (audience, (pattern, ranks.has_c(position)));
    rule.sends.iter().map(locate).collect()
}

impl<'a> CalmBallots<'a> {
    pub(super) fn new(rules: &'a Rules, facts: &'a Facts, effort: &'a Effort<'a>) -> Self {
        let mut sets = Numbered::default();
        for part in 0..rules.parts.len() {
            let is_of_part =
                |id: &StateId| rules.states[*id].is_up && rules.states[*id].part == part;
            let states = (0..rules.states.len()).filter(is_of_part);
            let number = sets.number(states.map(|id| (id, false)).collect());
            assert_eq!(number, part, "each part boots, because no handler fails");
        }

        let (reactions, possible, decided) = Default::default();
        Self { rules, facts, effort, sets, reactions, possible, decided }
    }

    /// Returns a state in which the leader may end without a decision, after a rule that draws the
    /// highest ballot.
    pub(super) fn undecided_end(&mut self, rule: &Rule) -> Result<Option<StateId>> {
        let position = 2 * rule.ballot_count - 1;
        let mut pending = Vec::new();
        for witness in [Who::Witness, Who::Leader] {
            // A set that has survived from an earlier ballot may have the witness.
            let mut memberships = vec![Vec::new()];
            for size in &self.rules.states[rule.target].sizes {
                let mut longer = Vec::new();
                for membership in memberships {
                    longer.push([&membership[..], &[false]].concat());
                    if *size != Size::Empty {
                        longer.push([&membership[..], &[true]].concat());
                    }
                }
                memberships = longer;
            }

            for has_witness in memberships {
                let mut scene = Scene {
                    witness,
                    leader: (rule.target, rule.of_target.has_c(position)),
                    has_witness,
                    is_excused: false,
                    parts: (0..self.rules.parts.len()).collect(),
                    due: BTreeSet::new(),
                    sent: Sent::new(),
                };
                self.send_from_leader(&mut scene, &sends_of(rule, position), None);
                pending.push(scene);
            }
        }

        let mut seen = FxHashSet::default();
        while let Some(scene) = pending.pop() {
            let has_decided = self.rules.states[scene.leader.0].has_decided;
            if has_decided || self.decided.contains(&scene) || !seen.insert(scene.clone()) {
                continue;
            }
            if scene.due.is_empty() && !scene.is_excused {
                return Ok(Some(scene.leader.0));
            }
            self.add_successors(&scene, &mut pending)?;
        }

        self.decided.extend(seen);
        Ok(None)
    }

    fn home(&self, message: Message) -> usize {
        self.rules.message(message.0).1
    }

    /// Returns the steps on a message. No process crashes or fails.
    fn steps(&self, (state, has_c): Local, message: Message) -> Result<Vec<Step<'a>>> {
        let rules = self.rules.on_message(state, message.0);
        self.effort.spend(1 + rules.len() as u64 / 16)?;

        let mut steps = Vec::new();
        for rule in rules {
            if rule.failure.is_some() || !self.rules.states[rule.target].is_up {
                continue;
            }

            // Either c is the highest ballot of the rule, or it is above all of them.
            let above_all = 2 * rule.ballot_count;
            for position in above_all.saturating_sub(1)..=above_all {
                if rule.of_source.has_c(position) == has_c
                    && rule.of_message.has_c(position) == message.1
                {
                    let target = (rule.target, rule.of_target.has_c(position));
                    steps.push(Step { rule, target, sends: sends_of(rule, position) });
                }
            }
        }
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
        message: Message,
        from: Option<Who>,
        is_of_witness: bool,
        pending: &mut Vec<Scene>,
    ) -> Result<()> {
        'steps: for step in self.steps(scene.leader, message)? {
            let mut registers = scene.has_witness.clone();
            let mut is_excused = scene.is_excused;
            for &counting in &step.rule.counting {
                match counting {
                    Counting::New => registers.push(false),
                    Counting::Finds(register, has_sender) => {
                        if is_of_witness && has_sender != registers[usize::from(register)] {
                            continue 'steps;
                        }
                    }
                    Counting::Adds(register) => registers[usize::from(register)] |= is_of_witness,
                    Counting::Tests(register, threshold, is_reached) => {
                        if !is_reached && self.facts.is_available(threshold) {
                            is_excused = registers[usize::from(register)];
                        }
                    }
                }
            }

            self.effort.spend(1)?;
            let has_witness = step.rule.kept.iter().map(|it| registers[usize::from(*it)]).collect();
            let mut next = Scene { leader: step.target, has_witness, is_excused, ..scene.clone() };
            self.send_from_leader(&mut next, &step.sends, from);
            pending.push(next);
        }
        Ok(())
    }

    /// Delivers a message to a part of the witness. `from` is `None` unless it had to arrive.
    fn give_to_witness(
        &mut self,
        scene: &Scene,
        message: Message,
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

    fn reactions(&mut self, set: usize, message: Message) -> Result<Reactions> {
        if let Some(known) = self.reactions.get(&(set, message)) {
            return Ok(Rc::clone(known));
        }

        let mut targets = BTreeMap::<Sends, BTreeSet<Local>>::new();
        for &local in &self.sets[set] {
            for step in self.steps(local, message)? {
                targets.entry(step.sends).or_default().insert(step.target);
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
        message: Message,
        asker: Option<Who>,
    ) {
        for to in [Who::Leader, scene.witness] {
            let is_addressed = match audience {
                Audience::All => true,
                Audience::Others => to != from,
                Audience::Itself => to == from,
                Audience::Sender => asker == Some(to),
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

                let part = self.rules.states[local.0].part;
                let unlimited = possible.iter().filter(|(_, reaches)| **reaches || part != MAIN);
                let mut arriving = Vec::from_iter(unlimited.map(|(message, _)| (*message, false)));
                arriving.extend(
                    broadcasts.iter().filter(|it| !taken.contains(*it)).map(|it| (*it, true)),
                );
                arriving.retain(|(message, _)| self.home(*message) == part);

                for (message, is_broadcast) in arriving {
                    let mut taken = taken.clone();
                    taken.extend(is_broadcast.then_some(message));
                    for step in self.steps(local, message)? {
                        crowd.number((step.target, taken.clone()));
                        for (audience, answer) in step.sends {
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
