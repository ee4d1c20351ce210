//! Makes the local states, messages and facts of a certificate again, and checks its form.
//!
//! A certificate is untrusted input. It cannot state a *datum* (a local state, or an *item* such as
//! a message) directly. It gives a *derivation* instead: the start of an agent, a step, or a
//! renumbering of ballots. An *agent* is a process or an independent part of one.
//!
//! A derivation need not be a real run. A certificate with additional states only has more to
//! prove, because the verifier follows every step from each of them. What is checked here is only
//! that each claim has the form on which the other checks rely:
//!
//! - A *cut* has a set of local states for each agent, as they can be between two ballots.
//! - A *representative* is a state that is to take the place of another at the end of a ballot.
//! - A *pattern* is a message up to the numbers of its ballots.

use std::collections::{BTreeMap, BTreeSet};

use super::{Rejection, Result, refuse};
use crate::network::question::ballots::{BallotCertificate, Derivation};
use crate::network::saturation::items::{Item, ItemId};
use crate::network::saturation::layers::numbering::{BALLOTS_MAX, NOW, old};
use crate::network::saturation::layers::system::{Datum, LocalId, System, Transition};

/// All combinations of some local states of each agent, beside some messages and facts.
pub(super) struct Cut {
    /// Invariant: there is a set for each agent, and its states hold only old ballots.
    pub(super) sets: Vec<BTreeSet<LocalId>>,
    /// Invariant: none of them holds a ballot.
    pub(super) items: BTreeSet<ItemId>,
}

/// What a certificate says, with the ids that its data have in a system.
pub(super) struct Claims {
    /// The patterns of all messages, each with the agent that receives it. Invariant: this has the
    /// patterns of the next three sets.
    pub(super) patterns: BTreeMap<ItemId, u16>,
    /// The patterns of answers to old messages. They may arrive in any ballot without being sent.
    pub(super) spontaneous: BTreeSet<ItemId>,
    /// The patterns that can have an effect after their ballot.
    pub(super) late: BTreeSet<ItemId>,
    /// The messages without a ballot that can take their receiver into one.
    pub(super) entering: BTreeSet<ItemId>,
    /// The representative of each local state that has one.
    pub(super) representatives: BTreeMap<LocalId, LocalId>,
    pub(super) cuts: Vec<Cut>,
    /// Whether an agent may add the items of a step that has nothing to do with a ballot, without
    /// taking that step. That only adds runs.
    pub(super) sends_ahead: bool,
}

fn damaged() -> Rejection {
    Rejection::Invalid("it refers to a state or a message that it does not have".into())
}

/// The data that have been made so far. A certificate names a datum by its index in this list.
#[derive(Default)]
struct Data(Vec<Datum>);

impl Data {
    /// Makes all data of a certificate. Fails if one cannot be made, or has another text than the
    /// certificate says, as happens if the protocol's code has changed.
    fn read(system: &mut System<'_>, certificate: &BallotCertificate) -> Result<Self> {
        let mut data = Self::default();
        for (index, (derivation, text)) in certificate.data.iter().enumerate() {
            match data.make(system, derivation, text)? {
                Some(datum) if system.text(datum) == *text => data.0.push(datum),
                _ => {
                    return refuse(format!(
                        "the protocol does not make its state or message number {index}. If the \
                         code has changed, make a new certificate"
                    ));
                }
            }
        }
        Ok(data)
    }

    fn datum(&self, index: u32) -> Result<Datum> {
        self.0.get(index as usize).copied().ok_or_else(damaged)
    }

    fn local(&self, index: u32) -> Result<LocalId> {
        match self.datum(index)? {
            Datum::Local(local) => Ok(local),
            Datum::Item(_) => Err(damaged()),
        }
    }

    fn item(&self, index: u32) -> Result<ItemId> {
        match self.datum(index)? {
            Datum::Item(item) => Ok(item),
            Datum::Local(_) => Err(damaged()),
        }
    }

    fn locals(&self, indices: &[u32]) -> Result<BTreeSet<LocalId>> {
        indices.iter().map(|index| self.local(*index)).collect()
    }

    fn items(&self, indices: &[u32]) -> Result<BTreeSet<ItemId>> {
        indices.iter().map(|index| self.item(*index)).collect()
    }

    /// Follows a derivation from the data so far. Returns `None` if the protocol has no such datum.
    /// Among the items of a step, the one with this `text` is meant.
    fn make(
        &self,
        system: &mut System<'_>,
        derivation: &Derivation,
        text: &str,
    ) -> Result<Option<Datum>> {
        match *derivation {
            Derivation::Start(agent) if agent >= system.agent_count() => Ok(None),
            Derivation::Start(agent) => Ok(Some(Datum::Local(system.start(agent)))),
            Derivation::After(from, message, index) => {
                let transition = self.transition(system, from, message, index)?;
                Ok(transition.map(|transition| Datum::Local(transition.next)))
            }
            Derivation::Added(from, message, index) => {
                let Some(transition) = self.transition(system, from, message, index)? else {
                    return Ok(None);
                };
                let mut items = system.items_added_by(&transition).into_iter().map(Datum::Item);
                Ok(items.find(|item| system.text(*item) == text))
            }
            Derivation::Renumbered(from, ref pairs) => {
                let from = self.datum(from)?;
                let new_number = |ballot| match pairs.iter().find(|(before, _)| *before == ballot) {
                    Some((_, after)) => *after,
                    None => ballot,
                };
                Ok(Some(from.with_id(system.renumber(from, new_number))))
            }
            Derivation::Forgotten(from) => {
                Ok(Some(Datum::Local(system.between_ballots(self.local(from)?))))
            }
            Derivation::Invented(pattern, is_spontaneous) => {
                let pattern = self.item(pattern)?;
                let is_replayed =
                    system.receiver(pattern)?.is_some_and(|agent| system.is_replayed(agent));
                if !is_replayed || system.message(pattern).is_none() {
                    return Ok(None);
                }
                let invented = Item::Invented { pattern, is_spontaneous };
                Ok(Some(Datum::Item(system.graph.items.intern(invented))))
            }
        }
    }

    /// Returns the transition with this `index`, among those of the datum `from` on the datum
    /// `message` or on none. Returns `None` if there is no such transition.
    fn transition(
        &self,
        system: &mut System<'_>,
        from: u32,
        message: Option<u32>,
        index: u32,
    ) -> Result<Option<Transition>> {
        let message = message.map(|message| self.item(message)).transpose()?;
        let from = self.local(from)?;

        // The system assumes that a message is given only to its receiver.
        if let Some(message) = message
            && system.receiver(message)? != Some(system.local(from).agent)
        {
            return Ok(None);
        }
        Ok(system.transitions(from, message)?.get(index as usize).copied())
    }
}

impl Claims {
    /// Makes the data of a certificate in a system, and returns its claims about them.
    pub(super) fn read(system: &mut System<'_>, certificate: &BallotCertificate) -> Result<Self> {
        let data = Data::read(system, certificate)?;

        // Only a message has a receiver, so no other item can pass for a pattern.
        let mut patterns = BTreeMap::new();
        for pattern in data.items(&certificate.patterns)? {
            system.message(pattern).ok_or_else(damaged)?;
            patterns.insert(pattern, system.receiver(pattern)?.ok_or_else(damaged)?);
        }

        let representatives = read_representatives(system, certificate, &data)?;
        let cuts = read_cuts(system, certificate, &data)?;

        // The other checks go through `patterns`, and would never try a pattern that is not there.
        let spontaneous = data.items(&certificate.spontaneous)?;
        let late = data.items(&certificate.late)?;
        let entering = data.items(&certificate.entering)?;
        for pattern in spontaneous.iter().chain(&late).chain(&entering) {
            if !patterns.contains_key(pattern) {
                return refuse("the certificate uses a message that its list \"patterns\" lacks");
            }
        }

        let sends_ahead = certificate.sends_ahead;
        Ok(Self { patterns, spontaneous, late, entering, representatives, cuts, sends_ahead })
    }
}

/// Returns the representative of each local state for which a certificate lists one. That it does
/// all that this state does is checked later.
fn read_representatives(
    system: &mut System<'_>,
    certificate: &BallotCertificate,
    data: &Data,
) -> Result<BTreeMap<LocalId, LocalId>> {
    let mut representatives = BTreeMap::new();
    for &(replaced, representative) in &certificate.representatives {
        let replaced = data.local(replaced)?;
        let representative = data.local(representative)?;

        if !has_form_of_representative(system, replaced, representative) {
            let text = system.texts_of(&[representative]).remove(0);
            return refuse(format!("the state \"{text}\" cannot take the place of another state"));
        }
        representatives.insert(replaced, representative);
    }
    Ok(representatives)
}

/// Returns true if two states are of one agent and have got the same inputs, which monitors read,
/// and if the representative holds only ballots of the replaced state. Any other ballot would have
/// no known place among those of the other agents.
fn has_form_of_representative(
    system: &System<'_>,
    replaced: LocalId,
    representative: LocalId,
) -> bool {
    let held = system.local_ballots(replaced);
    let kept = system.local_ballots(representative);
    if !are_old(held) || !kept.iter().all(|ballot| held.contains(ballot)) {
        return false;
    }

    let replaced = system.local(replaced);
    let representative = system.local(representative);
    // A replayed agent begins each ballot anew, so nothing can stand for it.
    !system.is_replayed(replaced.agent)
        && replaced.agent == representative.agent
        && replaced.inputs == representative.inputs
}

/// Returns the cuts of a certificate. Fails if one of them could not lie between two ballots.
fn read_cuts(
    system: &mut System<'_>,
    certificate: &BallotCertificate,
    data: &Data,
) -> Result<Vec<Cut>> {
    let mut cuts = Vec::new();
    for (set_indices, item_indices) in &certificate.cuts {
        let mut sets = Vec::new();
        for index in set_indices {
            let set = certificate.sets.get(*index as usize).ok_or_else(damaged)?;
            sets.push(data.locals(set)?);
        }

        let cut = Cut { sets, items: data.items(item_indices)? };
        if !is_between_ballots(system, &cut)? {
            return refuse("the certificate lists a state that cannot occur between two ballots");
        }
        cuts.push(cut);
    }
    Ok(cuts)
}

/// Returns true if a cut has states of each agent that have booted, and nothing of the current
/// ballot or of a later one.
fn is_between_ballots(system: &mut System<'_>, cut: &Cut) -> Result<bool> {
    if cut.sets.len() != usize::from(system.agent_count()) {
        return Ok(false);
    }
    if cut.items.iter().any(|item| system.has_ballot(*item) || !system.item(*item).may_last()) {
        return Ok(false);
    }

    for (agent, set) in (0..).zip(&cut.sets) {
        for &local in set {
            if system.local(local).agent != agent || !are_old(system.local_ballots(local)) {
                return Ok(false);
            }

            // The end of a ballot is looked up only once every process has booted. With a process
            // that has not, a forger could end the verification after one ballot.
            if system.must_boot(local)? {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Returns true if these are the numbers of old ballots, with room for others between them and
/// below the current one. Without that room, some orders of a message's ballots would not be tried.
fn are_old(ballots: &[u64]) -> bool {
    let gap = old(0);
    let is_old = |ballot: &u64| (gap..NOW / 2).contains(ballot) && ballot.is_multiple_of(gap);
    ballots.len() <= BALLOTS_MAX && ballots.iter().all(is_old)
}
