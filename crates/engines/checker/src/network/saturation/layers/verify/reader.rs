//! Makes the local states, messages and facts of a certificate again.

use std::collections::{BTreeMap, BTreeSet};

use super::{Rejection, Result, ensure};
use crate::network::question::ballots::{BallotCertificate, Derivation};
use crate::network::saturation::layers::numbering::{BALLOTS_MAX, NOW, old};
use crate::network::saturation::layers::system::{Datum, System};

/// A set of local states for each agent, and a set of messages and facts.
pub(super) type Cut = (Vec<BTreeSet<u32>>, BTreeSet<u32>);

/// What a certificate says, with the ids that its data have in a system.
pub(super) struct Claims {
    /// The patterns, each with the agent that receives it.
    pub(super) patterns: BTreeMap<u32, u16>,
    pub(super) spontaneous: BTreeSet<u32>,
    pub(super) late: BTreeSet<u32>,
    pub(super) entering: BTreeSet<u32>,
    pub(super) representatives: BTreeMap<u32, u32>,
    pub(super) cuts: Vec<Cut>,
    pub(super) sends_ahead: bool,
}

fn damaged() -> Rejection {
    Rejection::Invalid("it refers to a state or a message that it does not have".into())
}

#[derive(Default)]
struct Data(Vec<Datum>);

impl Data {
    fn local(&self, index: u32) -> Result<u32> {
        if let Some(Datum::Local(id)) = self.0.get(index as usize) {
            Ok(*id)
        } else {
            Err(damaged())
        }
    }

    fn item(&self, index: u32) -> Result<u32> {
        if let Some(Datum::Item(id)) = self.0.get(index as usize) {
            Ok(*id)
        } else {
            Err(damaged())
        }
    }

    fn items(&self, indices: &[u32]) -> Result<BTreeSet<u32>> {
        indices.iter().map(|index| self.item(*index)).collect()
    }

    fn make(
        &self,
        system: &mut System<'_>,
        derivation: &Derivation,
        text: &str,
    ) -> Result<Option<Datum>> {
        Ok(match *derivation {
            Derivation::Start(agent) => {
                (agent < system.agents()).then(|| Datum::Local(system.start(agent)))
            }
            Derivation::After(from, message, outcome)
            | Derivation::Added(from, message, outcome) => {
                let message = message.map(|index| self.item(index)).transpose()?;
                let from = self.local(from)?;
                if let Some(message) = message
                    && system.receiver(message)? != Some(system.local(from).agent)
                {
                    return Ok(None);
                }
                let all = system.transitions(from, message)?;
                let Some(step) = all.get(outcome as usize) else { return Ok(None) };
                let mut items = system.graph.items.of(step.label).iter().copied().map(Datum::Item);
                match derivation {
                    Derivation::After(..) => Some(Datum::Local(step.next)),
                    _ => items.find(|item| system.text(*item) == text),
                }
            }
            Derivation::Renumbered(from, ref pairs) => {
                let from = *self.0.get(from as usize).ok_or_else(damaged)?;
                let number = |ballot| {
                    pairs.iter().find(|pair| pair.0 == ballot).map_or(ballot, |pair| pair.1)
                };
                let id = system.renumber(from, number);
                Some(if matches!(from, Datum::Local(_)) {
                    Datum::Local(id)
                } else {
                    Datum::Item(id)
                })
            }
        })
    }
}

/// Returns true if these are the numbers of old ballots, with room for others between them.
fn are_old(ballots: &[u64]) -> bool {
    let is_old =
        |ballot: &u64| *ballot < NOW / 2 && *ballot >= old(0) && ballot.is_multiple_of(old(0));
    ballots.len() <= BALLOTS_MAX && ballots.iter().all(is_old)
}

/// Returns true if a cut has states of each agent that have booted, and nothing of a ballot.
fn is_between_ballots(system: &mut System<'_>, cut: &Cut) -> Result<bool> {
    let fits = |(agent, set): (u16, &BTreeSet<u32>)| {
        set.iter().all(|local| {
            system.local(*local).agent == agent && are_old(system.local_ballots(*local))
        })
    };
    let is_whole = cut.0.len() == usize::from(system.agents()) && (0..).zip(&cut.0).all(fits);
    let is_timeless = cut.1.iter().all(|item| system.highest(Datum::Item(*item)) == 0);
    // The end of a ballot is looked up only once every process has booted.
    let mut have_booted = true;
    for local in cut.0.iter().flatten() {
        have_booted &= !system.must_boot(*local)?;
    }
    Ok(is_whole && is_timeless && have_booted)
}

impl Claims {
    pub(super) fn read(system: &mut System<'_>, certificate: &BallotCertificate) -> Result<Self> {
        let mut data = Data::default();
        for (derivation, text) in &certificate.data {
            let made =
                data.make(system, derivation, text)?.filter(|datum| system.text(*datum) == *text);
            let Some(made) = made else {
                return Err(Rejection::Invalid(format!(
                    "the protocol does not make its state or message number {}. If the code has \
                     changed, make a new certificate",
                    data.0.len()
                )));
            };
            data.0.push(made);
        }
        let mut patterns = BTreeMap::new();
        for pattern in data.items(&certificate.patterns)? {
            patterns.insert(pattern, system.receiver(pattern)?.ok_or_else(damaged)?);
        }
        let mut representatives = BTreeMap::new();
        for (own, other) in &certificate.representatives {
            let (own, other) = (data.local(*own)?, data.local(*other)?);
            let (held, kept) = (system.local_ballots(own), system.local_ballots(other));
            let fits = are_old(held) && kept.iter().all(|ballot| held.contains(ballot));
            let [one, its] =
                [own, other].map(|local| (system.local(local).agent, system.local(local).inputs));
            ensure(fits && one == its, || {
                let text = system.texts_of(&[other]).remove(0);
                format!("\"{text}\" cannot take the place of another state")
            })?;
            representatives.insert(own, other);
        }
        let mut cuts = Vec::new();
        for (sets, items) in &certificate.cuts {
            let set = |index: &u32| {
                certificate
                    .sets
                    .get(*index as usize)
                    .ok_or_else(damaged)?
                    .iter()
                    .map(|id| data.local(*id))
                    .collect()
            };
            let cut: Cut = (sets.iter().map(set).collect::<Result<_>>()?, data.items(items)?);
            ensure(is_between_ballots(system, &cut)?, || {
                "a cut is no set of states between two ballots".into()
            })?;
            cuts.push(cut);
        }
        let [spontaneous, late, entering] =
            [&certificate.spontaneous, &certificate.late, &certificate.entering]
                .map(|all| data.items(all));
        let claims = Self {
            patterns,
            spontaneous: spontaneous?,
            late: late?,
            entering: entering?,
            representatives,
            cuts,
            sends_ahead: certificate.sends_ahead,
        };
        let mut special = claims.spontaneous.iter().chain(&claims.late).chain(&claims.entering);
        ensure(special.all(|pattern| claims.patterns.contains_key(pattern)), || {
            "a pattern is missing".into()
        })?;
        Ok(claims)
    }
}
