//! Agreement, validity, one chosen value, and that no handler fails. The numbers of the steps are
//! those of the section "Agreement" in decision 0079.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use quorate_threshold::Threshold;
use quorate_threshold::voting::machine::Pattern;
use rustc_hash::{FxHashMap, FxHashSet};

use super::closure::{Kind, Node, explore};
use super::rules::{Ending, Located, Move, Rules, Trigger};
use super::voters::Use;

const OWNER: Kind = Kind { is_owner: true, is_marked: false };
const NOT_OWNER: Kind = Kind { is_owner: false, is_marked: false };

/// What the theorem says that no run has.
#[derive(Clone, Copy)]
pub(super) struct Forbidden {
    pub(super) disagreement: bool,
    pub(super) failure: bool,
}

/// Something that a process is known to do at some time in the run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Deed<'a> {
    Send(Located),
    /// It sends a message of one of these patterns, whose highest ballot is c.
    SendEvidence(&'a BTreeSet<Pattern>),
    /// It reports a vote for this value in c.
    Vote(u8),
}

impl Deed<'_> {
    fn is_done_by(self, step: &Move) -> bool {
        match self {
            Self::Send(message) => step.sends.iter().any(|(_, sent)| *sent == message),
            Self::SendEvidence(patterns) => {
                step.sends.iter().any(|(_, sent)| is_evidence(*sent, patterns))
            }
            Self::Vote(value) => step.votes.contains(&(Ordering::Equal, value)),
        }
    }
}

fn is_evidence(message: Located, patterns: &BTreeSet<Pattern>) -> bool {
    message.highest().is_eq() && patterns.contains(&message.id)
}

/// For which message the members of a set of voters were counted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
enum Counted {
    #[default]
    Nobody,
    /// All were counted for evidence.
    ForEvidence,
    Otherwise,
}

/// The closure of step 2.
struct OpenWorld<'a> {
    rules: &'a Rules,
    /// The patterns of the decisive rules, or `None` if no step counts as decisive.
    patterns: Option<&'a BTreeSet<Pattern>>,
    /// Each move that can happen, with whether the owner makes it and the state before it.
    moves: Vec<(bool, Located, &'a Move)>,
    /// The threshold of each decisive step in c.
    thresholds: BTreeSet<usize>,
}

/// A deed, with the states from which a process can still do it.
struct Duty<'a> {
    deed: Deed<'a>,
    part: usize,
    /// Each of those states, with whether it is the owner's.
    hopeful: FxHashSet<(bool, Located)>,
}

/// What the world of a case records of a state.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct Marks {
    has_marked_member: Vec<bool>,
    /// Whether the duty of a marked process, and that of the owner, is done in this part.
    is_done: [bool; 2],
}

/// Checks agreement, or that no handler fails, or both. `decisive` is that of the certificate.
pub(super) fn check_decisions(
    rules: &Rules,
    decisive: &[(String, Threshold)],
    mut forbidden: Forbidden,
) -> Result<(), String> {
    forbidden.failure &= rules.all_moves().any(|(_, step)| step.ending == Ending::Failure);
    if !forbidden.disagreement && !forbidden.failure {
        return Ok(());
    }

    // Step 1. The owner can do all that the others can, so with it alone c has no meaning.
    explore(rules, &[OWNER], |_, step, _| {
        if rules.logs[step.log].is_decisive() {
            return Ok(None);
        }
        if forbidden.disagreement && !step.decisions.is_empty() {
            return Err("a value can be decided without a decisive step".into());
        }
        if forbidden.failure && step.ending == Ending::Failure {
            return Err("a handler can fail without a decisive step".into());
        }
        Ok(Some(()))
    })?;

    // Steps 2 to 6.
    let mut patterns = BTreeSet::new();
    for (pattern, message) in &rules.messages {
        if decisive.iter().any(|(text, _)| *text == message.text) {
            patterns.insert(*pattern);
        }
    }
    let evidence = Deed::SendEvidence(&patterns);

    let open = OpenWorld::new(rules, Some(&patterns))?;
    for &threshold in &open.thresholds {
        let quorum = &rules.arithmetic.thresholds[threshold];

        for request in open.requests(evidence) {
            let mut decided = BTreeSet::new();
            open.explore_case(evidence, quorum, request, |step| {
                decided.extend(step.decisions.iter().copied());
                if forbidden.disagreement && decided.len() > 1 {
                    return Err(format!("two values can be decided after a quorum of {quorum}"));
                }
                if forbidden.failure && step.ending == Ending::Failure {
                    return Err(format!("a handler can fail after a quorum of {quorum}"));
                }
                Ok(())
            })?;
        }
    }
    Ok(())
}

/// Checks that no value is decided unless it is proposed.
pub(super) fn check_validity(rules: &Rules) -> Result<(), String> {
    for value in 0..rules.value_count {
        explore(rules, &[OWNER], |_, step, _| {
            if step.trigger == Trigger::Input(value) {
                return Ok(None);
            }
            if step.decisions.contains(&value) {
                return Err(format!("the value {value} can be decided without being proposed"));
            }
            Ok(Some(()))
        })?;
    }
    Ok(())
}

/// Checks that majorities vote for at most one value. Here c is the lowest ballot with a majority.
pub(super) fn check_one_value_chosen(rules: &Rules) -> Result<(), String> {
    if rules.has_vote_without_ballot {
        return Err("a vote can be reported for the default ballot".into());
    }

    let open = OpenWorld::new(rules, None)?;
    let votes = open.moves.iter().flat_map(|(_, _, step)| &step.votes);
    let values: BTreeSet<u8> = votes.filter(|vote| vote.0.is_eq()).map(|vote| vote.1).collect();

    for chosen in values {
        for request in open.requests(Deed::Vote(chosen)) {
            open.explore_case(Deed::Vote(chosen), &Threshold::majority(), request, |step| {
                if step.votes.iter().any(|&(ballot, value)| ballot.is_ge() && value != chosen) {
                    return Err(format!("another value can get a vote once {chosen} is chosen"));
                }
                Ok(())
            })?;
        }
    }
    Ok(())
}

/// Compares the ballot of a move with c, if the move is decisive.
fn decisive_ballot(rules: &Rules, step: &Move) -> Option<Ordering> {
    let message = step.message()?;
    rules.logs[step.log].is_decisive().then(|| message.highest())
}

impl<'a> OpenWorld<'a> {
    fn new(rules: &'a Rules, patterns: Option<&'a BTreeSet<Pattern>>) -> Result<Self, String> {
        let mut world = Self { rules, patterns, moves: Vec::new(), thresholds: BTreeSet::new() };
        explore(rules, &[OWNER, NOT_OWNER], |node, step, _| world.visit(node, step))?;
        Ok(world)
    }

    /// Notes a move and its evidence. Returns for what the sets after it were counted.
    fn visit(
        &mut self,
        node: &Node<Vec<Counted>>,
        step: &'a Move,
    ) -> Result<Option<Vec<Counted>>, String> {
        let Some(patterns) = self.patterns else {
            self.moves.push((node.kind.is_owner, node.state, step));
            return Ok(Some(Vec::new()));
        };

        // The run has no decisive step below c, by the choice of c.
        let ballot = decisive_ballot(self.rules, step);
        if ballot == Some(Ordering::Less) {
            return Ok(None);
        }

        let log = &self.rules.logs[step.log];
        let mut sets = log.tags_during(&node.record);
        let mut reached = None;
        for &(set, used) in &log.uses {
            match (used, sets[set]) {
                (Use::Adds, before) => {
                    let is_uniform = before != Counted::Otherwise
                        && step.message().is_some_and(|message| is_evidence(message, patterns));
                    sets[set] = if is_uniform { Counted::ForEvidence } else { Counted::Otherwise };
                }
                (Use::Reaches { threshold, is_decisive: true }, Counted::ForEvidence) => {
                    reached.get_or_insert(threshold);
                }
                _ => {}
            }
        }

        // An empty set is no evidence, because step 3 needs at least one marked process.
        if ballot == Some(Ordering::Equal) {
            let why = "a decisive step tests voters that were not all counted for evidence";
            self.thresholds.insert(reached.ok_or(why)?);
        }
        self.moves.push((node.kind.is_owner, node.state, step));
        Ok(Some(log.tags_after(&sets)))
    }

    /// Returns the moves that do a deed.
    fn doing(&self, deed: Deed<'a>) -> impl Iterator<Item = &(bool, Located, &'a Move)> {
        self.moves.iter().filter(move |(_, _, step)| deed.is_done_by(step))
    }

    /// Step 3. Returns the request of each case of this evidence.
    fn requests(&self, evidence: Deed<'a>) -> BTreeSet<Option<Located>> {
        let causes: BTreeSet<_> = self.doing(evidence).map(|(_, _, step)| step.message()).collect();
        for cause in &causes {
            let is_request = cause.is_some_and(|message| {
                self.doing(Deed::Send(message)).all(|(is_owner, _, _)| *is_owner)
            });
            if !is_request {
                return BTreeSet::from([None]);
            }
        }
        causes
    }

    /// Step 4. Returns the duty to do a deed, if all moves that do it lie in one part.
    fn duty(&self, deed: Deed<'a>) -> Option<Duty<'a>> {
        let mut open: Vec<_> =
            self.doing(deed).map(|&(is_owner, from, _)| (is_owner, from)).collect();
        let part = self.rules.state(open.first()?.1).part;
        if open.iter().any(|(_, from)| self.rules.state(*from).part != part) {
            return None;
        }

        let mut sources: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for &(is_owner, from, step) in &self.moves {
            sources.entry((is_owner, step.to)).or_default().push((is_owner, from));
        }
        let mut hopeful = FxHashSet::default();
        while let Some(state) = open.pop() {
            if hopeful.insert(state) {
                open.extend(sources.remove(&state).unwrap_or_default());
            }
        }
        Some(Duty { deed, part, hopeful })
    }

    /// Step 5. Calls `check` for each move in the world of a case.
    fn explore_case(
        &self,
        evidence: Deed<'a>,
        quorum: &Threshold,
        request: Option<Located>,
        mut check: impl FnMut(&Move) -> Result<(), String>,
    ) -> Result<(), String> {
        let rules = self.rules;
        let intersects = rules.arithmetic.intersecting(quorum);
        let duties = [self.duty(evidence), request.and_then(|sent| self.duty(Deed::Send(sent)))];
        let duties_of = |kind: Kind| {
            [
                duties[0].as_ref().filter(|_| kind.is_marked),
                duties[1].as_ref().filter(|_| kind.is_owner),
            ]
        };

        // The run has no process of a kind that could never do its duty.
        let mut kinds = Vec::new();
        for (is_owner, is_marked) in [(false, false), (false, true), (true, false), (true, true)] {
            let kind = Kind { is_owner, is_marked };
            let can_do =
                |duty: &Duty<'_>| duty.hopeful.contains(&(is_owner, Rules::first_state(duty.part)));
            if duties_of(kind).into_iter().flatten().all(can_do) {
                kinds.push(kind);
            }
        }

        explore(rules, &kinds, |node: &Node<Marks>, step, is_sender_marked| {
            if self.patterns.is_some() && decisive_ballot(rules, step) == Some(Ordering::Less) {
                return Ok(None);
            }

            let log = &rules.logs[step.log];
            let mut has_mark = log.tags_during(&node.record.has_marked_member);
            for &(set, used) in &log.uses {
                let needs_mark = match used {
                    Use::Finds { is_member } => is_member && is_sender_marked,
                    Use::Reaches { threshold, .. } => intersects[threshold],
                    Use::Adds | Use::FallsShort { .. } => false,
                };
                if needs_mark && !has_mark[set] {
                    return Ok(None);
                }
                has_mark[set] |= used == Use::Adds && is_sender_marked;
            }

            let part = rules.state(node.state).part;
            let mut is_done = node.record.is_done;
            for (duty, is_done) in duties_of(node.kind).into_iter().zip(&mut is_done) {
                let Some(duty) = duty.filter(|duty| duty.part == part) else { continue };
                *is_done |= duty.deed.is_done_by(step);
                if !*is_done && !duty.hopeful.contains(&(node.kind.is_owner, step.to)) {
                    return Ok(None);
                }
            }

            check(step)?;
            Ok(Some(Marks { has_marked_member: log.tags_after(&has_mark), is_done }))
        })
    }
}
