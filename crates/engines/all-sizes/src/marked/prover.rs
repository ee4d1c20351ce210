//! Runs the steps of the proof in their order, and collects the certificate.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_threshold::Group;
use quorate_threshold::ThresholdFact;
use quorate_threshold::theorem::{Sizes, Theorem};
use quorate_threshold::voting::machine::{Claim, Machine, OwnRequirement};
use rustc_hash::FxHashMap;

use super::alarm::Alarm;
use super::arithmetic::{self, Facts};
use super::certificate::{
    AGREEMENT, Certificate, Homes, LOG_AGREEMENT, NO_FAILURE, ONE_VALUE_CHOSEN, Part, TERMINATION,
    VALIDITY,
};
use super::effort::{Effort, Interruption, Result};
use super::handlers::Handlers;
use super::log_safety::Commitment;
use super::rules::{Ending, NOWHERE, Rules, Stimulus};
use super::safety::{self, Agreement};
use super::words::Writer;
use super::worlds::Worlds;
use super::{lists, log_safety, termination};

/// The work for a second attempt with undivided processes: some ten seconds.
const WHOLE_WORK: u64 = 15_000_000;

const LOG_SENTENCES: [&str; 3] = [
    "Say that a process appends an entry in some term, and mark the quorum that has elected it. No \
     marked process elects another in that term, and every quorum has a marked member. So a term \
     and an index name one entry, and two logs with that entry agree up to it.",
    "Say that two processes apply different entries at the index k. Of the logs that reach k and \
     were applied after a count of their copies, let L have the lowest last term, c. Mark the \
     processes whose copies of L were counted.",
    "A marked process stores L before it takes part in a term above c, and every later election \
     needs one of them. So every later leader has the first k entries of L, and no other entry is \
     applied at k.",
];

const SLOT_SENTENCES: [&str; 2] = [
    "Say that two processes apply different entries in the slot k. Let c be the lowest ballot in \
     which a process counts a quorum for k, and let v be its entry there. Mark the members of \
     that quorum.",
    "A marked process stores v in k before it takes part in a ballot above c, and every later \
     leader hears from one of them. So no later leader has another entry for k, and only v is \
     applied there.",
];

/// Returns true if the method can prove a requirement with this name, of a replicated log or else
/// of consensus.
pub fn is_covered(requirement: &str, has_log: bool) -> bool {
    if has_log {
        return requirement == LOG_AGREEMENT || NO_FAILURE.contains(&requirement);
    }
    [&AGREEMENT[..], &VALIDITY, &NO_FAILURE, &[ONE_VALUE_CHOSEN, TERMINATION]]
        .iter()
        .any(|names| names.contains(&requirement))
}

/// Why there is no attempt at a proof.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Obstacle {
    /// The prover was told to stop.
    Budget,
    /// The method does not apply to the handlers. The clause says why, and what to write instead.
    Refused(String),
}

impl From<Interruption> for Obstacle {
    fn from(interruption: Interruption) -> Self {
        match interruption {
            Interruption::Budget => Self::Budget,
            Interruption::Refused(why) => Self::Refused(why),
            Interruption::NewParts | Interruption::NewHome => {
                unreachable!("the lists follow each change of the division")
            }
        }
    }
}

/// The result of an attempt at a proof.
#[derive(Clone, Debug)]
pub struct Proof {
    /// The certificate of the requirements that are proved, which may be none.
    pub certificate: Certificate,
    /// Each other requirement, with a clause that says what the proof cannot rule out.
    pub unproved: Vec<(String, String)>,
    /// The proof in a few sentences.
    pub sentences: Vec<String>,
    /// The number of states of parts that are listed.
    pub states: usize,
}

impl Proof {
    /// Returns the better of this proof and one with undivided processes. The lists of parts are
    /// far shorter, so they stay if they prove the same. The other alarms are less often false.
    fn refined(self, whole: Self) -> Self {
        if whole.certificate.theorem == self.certificate.theorem {
            return Self { unproved: whole.unproved, ..self };
        }
        if whole.unproved.len() <= self.unproved.len() { whole } else { self }
    }
}

/// The alarms for some rules and some facts about thresholds.
struct Outcome {
    agreement: Agreement,
    alarms: Vec<(String, Alarm)>,
}

/// Proves a theorem about the handlers of a machine.
pub struct Prover<'a> {
    handlers: Handlers<'a>,
    effort: Effort<'a>,
    theorem: Theorem,
    own_requirements: Vec<OwnRequirement>,
    /// The rules of the parts, and then those of the whole process if they prove no less.
    rules: Vec<Rc<Rules>>,
    /// The requirements that the last of those leave unproved at a single size, by its facts.
    unproved: FxHashMap<Facts, Vec<String>>,
}

impl std::fmt::Debug for Prover<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Prover").field("theorem", &self.theorem).finish_non_exhaustive()
    }
}

impl<'a> Prover<'a> {
    /// Creates a prover. Work is counted in units of about a microsecond. `call_cost` is that of
    /// one call of the machine, and `must_stop` gets all work so far.
    ///
    /// # Panics
    /// If the theorem has a requirement that [is not covered](is_covered), and is none of the
    /// machine's own.
    pub fn new(
        machine: &'a mut dyn Machine,
        call_cost: u64,
        theorem: Theorem,
        must_stop: &'a dyn Fn(u64) -> bool,
    ) -> Self {
        let own_requirements = machine.own_requirements();
        let is_known = |name: &String| {
            is_covered(name, machine.has_log())
                || own_requirements.iter().any(|own| own.name == *name)
        };
        assert!(theorem.requirements.iter().all(is_known));
        Self {
            own_requirements,
            handlers: Handlers::new(machine, call_cost, theorem.sizes),
            effort: Effort::new(must_stop),
            theorem,
            rules: Vec::new(),
            unproved: FxHashMap::default(),
        }
    }

    /// Proves as many requirements as it can, for all sizes of the theorem. `values` are the names
    /// of the values.
    ///
    /// # Errors
    /// If it is told to stop, or the handlers are not anonymous or keep too much.
    pub fn prove(&mut self, values: &[String]) -> std::result::Result<Proof, Obstacle> {
        let (rules, proof) = self.attempt(self.handlers.machine.has_log(), values)?;
        let may_need_whole = !proof.unproved.is_empty() && self.may_need_whole(&rules)?;
        self.rules = vec![Rc::new(rules)];
        if !may_need_whole {
            return Ok(proof);
        }

        self.effort.limit.set(self.effort.done.get() + WHOLE_WORK);
        let whole = self.attempt(true, values);
        self.effort.limit.set(u64::MAX);
        match whole {
            Ok((rules, whole)) if whole.unproved.len() <= proof.unproved.len() => {
                self.rules.push(Rc::new(rules));
                Ok(proof.refined(whole))
            }
            _ => Ok(proof),
        }
    }

    /// Returns true if the division into parts may have caused an alarm, since what a part reads of
    /// another is not related to its own state. It has not if better thresholds would give a proof.
    fn may_need_whole(&self, rules: &Rules) -> Result<bool> {
        let all_facts = Facts::new(&rules.thresholds, |_| true);
        Ok(reads_other_parts(rules) && !self.outcome(rules, &all_facts)?.alarms.is_empty())
    }

    /// Proves what it can of a theorem about some of the sizes, with the rules that are known.
    ///
    /// # Errors
    /// If it is told to stop.
    ///
    /// # Panics
    /// Unless [`Prover::prove`] has had a result.
    pub fn prove_within(
        &mut self,
        sizes: Sizes,
        values: &[String],
    ) -> std::result::Result<Proof, Obstacle> {
        let all = self.rules.clone();
        let first = all.first().expect("the theorem for all of its sizes comes first");
        let proof = self.proof(first, sizes, values)?;
        match all.get(1).filter(|_| !proof.unproved.is_empty()) {
            Some(whole) => Ok(proof.refined(self.proof(whole, sizes, values)?)),
            None => Ok(proof),
        }
    }

    /// Returns the requirements that are not proved for one group of the theorem's sizes. Those are
    /// all, unless [`Prover::prove`] has had a result.
    ///
    /// # Errors
    /// If it is told to stop.
    pub fn unproved_in(&mut self, group: Group) -> std::result::Result<Vec<String>, Obstacle> {
        let Some(rules) = self.rules.last().cloned() else {
            return Ok(self.theorem.requirements.clone());
        };

        let facts = Facts::new(&rules.thresholds, |fact| arithmetic::holds_in(&fact, group));
        if !self.unproved.contains_key(&facts) {
            let alarms = self.outcome(&rules, &facts)?.alarms;
            self.unproved.insert(facts.clone(), alarms.into_iter().map(|(name, _)| name).collect());
        }
        Ok(self.unproved[&facts].clone())
    }

    fn attempt(&mut self, is_whole: bool, values: &[String]) -> Result<(Rules, Proof)> {
        let Theorem { sizes, has_restarts, .. } = self.theorem;
        let rules = lists::rules(&mut self.handlers, &self.effort, has_restarts, is_whole)?;
        let proof = self.proof(&rules, sizes, values)?;
        Ok((rules, proof))
    }

    fn proof(&mut self, rules: &Rules, sizes: Sizes, values: &[String]) -> Result<Proof> {
        let mut proved_facts = Vec::new();
        let mut holds = |fact: ThresholdFact| {
            let Some(certificate) = arithmetic::prove(&fact, sizes) else { return false };
            proved_facts.push((fact, certificate));
            true
        };
        for threshold in &rules.thresholds {
            holds(ThresholdFact::IsPositive(threshold.clone()));
        }
        let facts = Facts::new(&rules.thresholds, holds);
        let Outcome { agreement, alarms } = self.outcome(rules, &facts)?;

        let mut theorem = Theorem { sizes, ..self.theorem.clone() };
        theorem.requirements.retain(|name| alarms.iter().all(|(unproved, _)| unproved != name));
        let is_proved = |name: &str| theorem.requirements.iter().any(|proved| proved == name);
        let has_proved = |claim| {
            self.own_requirements.iter().any(|own| own.claim == claim && is_proved(&own.name))
        };

        let mut writer = Writer::new(self.handlers.machine, rules, values);
        let mut sentences = Vec::new();
        if let Some((case, world)) = &agreement.example
            && (AGREEMENT.into_iter().any(is_proved) || has_proved(Claim::Agreement))
        {
            sentences = writer.invariant(case, world);
        }
        if has_proved(Claim::OneLeader) {
            sentences.push(
                "Say that a process leads in some term, and mark the quorum that it has counted \
                 last before that. No marked process can be counted by a second leader of that \
                 term, and every quorum has a marked member."
                    .into(),
            );
        }
        if is_proved(LOG_AGREEMENT) && rules.has_log {
            let of_log = if rules.has_marked_slot { &SLOT_SENTENCES[..] } else { &LOG_SENTENCES };
            sentences.extend(of_log.iter().copied().map(String::from));
        }
        if is_proved(TERMINATION) {
            sentences.push(
                "In its turn, a process tries until it has a ballot above all others. If that \
                 ballot ended without a decision, a process that is up would be missing from the \
                 voters that were counted last. But each such process answers, and is counted."
                    .into(),
            );
        }

        let mut unproved = Vec::new();
        for (name, alarm) in alarms {
            unproved.push((name, writer.alarm(&alarm, &facts)));
        }
        let mut decisive = Vec::new();
        for &(pattern, threshold) in &agreement.decisive {
            decisive.push((writer.form(pattern), rules.thresholds[threshold].clone()));
        }
        let (parts, messages) = listed_texts(&mut writer)?;

        let certificate = Certificate { theorem, parts, messages, decisive, facts: proved_facts };
        let states = rules.states.len();
        Ok(Proof { certificate, unproved, sentences, states })
    }

    fn outcome(&self, rules: &Rules, facts: &Facts) -> Result<Outcome> {
        let worlds = Worlds::new(rules, facts, &self.effort);
        if rules.has_log {
            return Ok(Outcome {
                agreement: Agreement::default(),
                alarms: self.log_alarms(&worlds)?,
            });
        }
        let agreement = safety::prove_agreement(&worlds)?;

        // No rule follows a failure, so nothing is proved unless failures are ruled out.
        let has_failure = rules.rules.iter().any(|rule| matches!(rule.ending, Ending::Failure(_)));
        let may_fail = agreement.alarm.is_some() && has_failure;
        let mut alarms = Vec::new();
        for name in &self.theorem.requirements {
            let own = (0..).zip(&self.own_requirements).find(|(_, own)| own.name == *name);
            let alarm = if may_fail {
                agreement.alarm.clone()
            } else if let Some((index, own)) = own {
                match own.claim {
                    Claim::Agreement => agreement.alarm.clone(),
                    Claim::OneLeader => safety::prove_one_leader(&worlds, None, index)?,
                    Claim::UniqueEntries | Claim::CompleteLeaders => {
                        unreachable!("only a machine with a log makes these claims")
                    }
                }
            } else if AGREEMENT.contains(&name.as_str()) {
                agreement.alarm.clone()
            } else if VALIDITY.contains(&name.as_str()) {
                safety::prove_validity(&worlds)?
            } else if name == ONE_VALUE_CHOSEN {
                safety::prove_one_value_chosen(&worlds)?
            } else if name == TERMINATION {
                termination::prove(rules, facts, &self.effort)?
            } else {
                None
            };
            alarms.extend(alarm.map(|alarm| (name.clone(), alarm)));
        }
        Ok(Outcome { agreement, alarms })
    }

    fn log_alarms<'w>(&self, worlds: &'w Worlds<'w>) -> Result<Vec<(String, Alarm)>> {
        let open = log_safety::open_world(worlds)?;
        let of_entries = log_safety::prove_unique_entries(&open)?;

        let claim_of = |name: &String| {
            let requirement = (0..)
                .zip(&self.own_requirements)
                .find(|(_, requirement)| requirement.name == *name);
            requirement.map(|(index, requirement)| (index, requirement.claim))
        };
        let is_about_commitment = |name: &String| match claim_of(name) {
            Some((_, claim)) => claim == Claim::CompleteLeaders,
            None => name == LOG_AGREEMENT,
        };
        let mut commitment = Commitment::default();
        if of_entries.is_none() && self.theorem.requirements.iter().any(is_about_commitment) {
            commitment = log_safety::prove_commitment(&open)?;
        }

        let mut alarms = Vec::new();
        for name in &self.theorem.requirements {
            let alarm = match claim_of(name) {
                _ if of_entries.is_some() => of_entries.clone(),
                Some((index, Claim::OneLeader)) => {
                    safety::prove_one_leader(worlds, Some(&open), index)?
                }
                Some((_, Claim::CompleteLeaders)) => commitment.of_leaders.clone(),
                Some((_, Claim::Agreement)) => unreachable!("with a log, no value is decided"),
                None if name == LOG_AGREEMENT => commitment.of_agreement.clone(),
                Some((_, Claim::UniqueEntries)) | None => None,
            };
            alarms.extend(alarm.map(|alarm| (name.clone(), alarm)));
        }
        Ok(alarms)
    }
}

/// Returns true if a step other than a boot depends on a variable of another part.
fn reads_other_parts(rules: &Rules) -> bool {
    let mut first_read = BTreeMap::new();
    for rule in rules.rules.iter().filter(|rule| rule.stimulus != Stimulus::Boot) {
        for &(variable, content) in &rule.foreign {
            if *first_read.entry(variable).or_insert(content) != content {
                return true;
            }
        }
    }
    false
}

/// Returns the parts and the messages of a certificate.
fn listed_texts(writer: &mut Writer<'_>) -> Result<(Vec<Part>, Homes)> {
    let rules = writer.rules;

    // A certificate leaves out the part without variables.
    let index_of = |part: usize| (part != NOWHERE).then(|| part.saturating_sub(1));
    let mut parts = Vec::new();
    for (part, variables) in rules.parts.iter().enumerate() {
        if part != NOWHERE {
            let names = variables.iter().map(|variable| rules.variables[*variable].name.clone());
            parts.push(Part { variables: names.collect(), states: BTreeSet::new() });
        }
    }
    for (id, state) in rules.states.iter().enumerate() {
        if let Some(index) = index_of(state.part) {
            parts[index].states.insert(writer.contents(id));
        }
    }

    let mut messages = BTreeMap::new();
    for (message, &home) in rules.homes.iter().enumerate() {
        let text = writer.message(message);
        if messages.insert(text.clone(), index_of(home)).is_some() {
            return Err(Interruption::Refused(format!(
                "two different messages are both written `{text}`; give them different labels"
            )));
        }
    }
    Ok((parts, messages))
}
