//! Defines each model's admissible executions and its validity condition.

use std::collections::BTreeSet;

use super::replay::{CertificateFault, CertificateFaultKind, ExecutionViews, ViewInterner};
use crate::certificate::{Question, RoundModel};

impl RoundModel {
    /// Returns whether the model is one of two generals who lose messages.
    pub fn is_two_generals(self) -> bool {
        matches!(self, Self::Loss | Self::LossInTurn | Self::LossFew)
    }

    /// Returns the kinds of fault that the model allows.
    fn fault_kinds(self) -> &'static [CertificateFaultKind] {
        match self {
            Self::Crash => &[CertificateFaultKind::Crash],
            Self::Loss | Self::LossInTurn | Self::LossFew => &[CertificateFaultKind::Lose],
            Self::Byzantine => &[CertificateFaultKind::Lie],
            Self::Signed => &[CertificateFaultKind::Lie, CertificateFaultKind::Omit],
            Self::LateSigned => {
                &[CertificateFaultKind::Lie, CertificateFaultKind::Omit, CertificateFaultKind::Miss]
            }
            Self::Late | Self::LateOrder => &[CertificateFaultKind::Miss],
            Self::ImmediateSnapshot | Self::Snapshot => &[CertificateFaultKind::Miss],
        }
    }

    /// Returns whether the model attributes faults to a set of faulty processes.
    fn has_faulty_processes(self) -> bool {
        self == Self::Crash || self.is_byzantine()
    }

    /// Returns whether faulty processes may lie.
    pub fn is_byzantine(self) -> bool {
        matches!(self, Self::Byzantine | Self::Signed | Self::LateSigned)
    }
}

/// Checks that the faults and undelivered messages of a replayed execution are allowed by the round
/// model.
pub(super) fn check_admissible(
    question: &Question,
    replayed: &ExecutionViews,
    views: &ViewInterner,
) -> Result<(), String> {
    let Question { model, f, .. } = *question;
    if replayed.faulty.len() > usize::from(f) {
        return Err(format!("{} processes are faulty, and {f} may be", replayed.faulty.len()));
    }
    let mut crashed = BTreeSet::new();
    for fault in &replayed.faults {
        if !model.fault_kinds().contains(&fault.kind) {
            return Err(format!("the model does not allow the fault of p{}", fault.who));
        }
        let late = model == RoundModel::LateSigned && fault.kind == CertificateFaultKind::Miss;
        if model.has_faulty_processes() && !late && !replayed.faulty.contains(&fault.who) {
            return Err(format!("p{} has a fault and is not said to be faulty", fault.who));
        }
        if fault.kind == CertificateFaultKind::Crash && !crashed.insert(fault.who) {
            return Err(format!("p{} crashes twice", fault.who));
        }
    }
    if model == RoundModel::Crash && crashed != replayed.faulty {
        return Err("the faulty processes are not those that crash".into());
    }
    if !model.has_faulty_processes() && !replayed.faulty.is_empty() {
        return Err("no process is faulty in this model".into());
    }
    if matches!(model, RoundModel::Signed | RoundModel::LateSigned) {
        check_signatures(replayed, views)?;
    }
    check_turns(question, &replayed.faults)?;
    if model == RoundModel::LossFew && replayed.undelivered.len() > usize::from(f) {
        return Err(format!("more than {f} messages are lost"));
    }
    (1..=question.rounds).try_for_each(|round| {
        check_round_pattern(question, round, |p, q| !replayed.undelivered.contains(&(round, p, q)))
    })
}

/// Checks that every view a Byzantine process attributes to a correct one is that process's true
/// view.
fn check_signatures(replayed: &ExecutionViews, views: &ViewInterner) -> Result<(), String> {
    for lie in &replayed.faults {
        let Some(claim) = lie.claim else { continue };
        // A stack of claimed views, each with the round after which it is claimed.
        let mut open = vec![(claim, usize::from(lie.round) - 1)];
        while let Some((claim, rounds)) = open.pop() {
            for (q, part) in (0..).zip(views.received(claim).unwrap_or_default()) {
                let Some(part) = part else { continue };
                if replayed.faulty.contains(&q) {
                    open.push((*part, rounds - 1));
                } else if replayed.views[rounds - 1][usize::from(q)] != Some(*part) {
                    return Err(format!("p{} forges a signature of p{q}", lie.who));
                }
            }
        }
    }
    Ok(())
}

/// Checks that, in the two-generals model with alternating senders, every lost message was sent in
/// its sender's turn.
fn check_turns(question: &Question, faults: &[CertificateFault]) -> Result<(), String> {
    let sends = |fault: &&CertificateFault| fault.who == (fault.round + 1) % 2;
    if question.model == RoundModel::LossInTurn
        && let Some(fault) = faults.iter().find(|fault| !sends(fault))
    {
        return Err(format!("p{} does not send in round {}", fault.who, fault.round));
    }
    Ok(())
}

/// Checks that the model allows the heard-of relation `hears(receiver, sender)` in a round.
pub(super) fn check_round_pattern(
    question: &Question,
    round: u16,
    hears: impl Fn(u16, u16) -> bool,
) -> Result<(), String> {
    let n = question.n;
    let pairs = || (0..n).flat_map(|p| (0..n).map(move |q| (p, q)));
    let within = |p: u16, q: u16| (0..n).all(|r| !hears(p, r) || hears(q, r));
    match question.model {
        RoundModel::Late | RoundModel::LateOrder | RoundModel::LateSigned => {
            let missed = |p: &u16| (0..n).filter(|q| !hears(*p, *q)).count();
            match (0..n).find(|p| missed(p) > usize::from(question.f)) {
                Some(p) => Err(format!("p{p} misses {} messages in round {round}", missed(&p))),
                None => Ok(()),
            }
        }
        RoundModel::Snapshot | RoundModel::ImmediateSnapshot => {
            if pairs().any(|(p, q)| !within(p, q) && !within(q, p)) {
                return Err(format!("the snapshots of round {round} are not nested"));
            }
            let immediate = question.model == RoundModel::ImmediateSnapshot;
            if immediate && pairs().any(|(p, q)| hears(p, q) && !within(q, p)) {
                return Err(format!("a snapshot of round {round} is not immediate"));
            }
            Ok(())
        }
        RoundModel::Loss => {
            let sets = question.losses.all();
            let set = sets.get(usize::from(round) - 1).or(sets.last()).copied().unwrap_or(u8::MAX);
            let lost = u8::from(!hears(1, 0)) + 2 * u8::from(!hears(0, 1));
            let never = || format!("the losses of round {round} are not allowed");
            (set >> lost & 1 == 1).then_some(()).ok_or_else(never)
        }
        _ => Ok(()),
    }
}

/// Returns the decision that validity forces, if any. For consensus, that is the common input,
/// ignoring Byzantine processes. In `LateOrder`, it is the input of p0. Two generals must attack
/// only if every message arrives.
pub(crate) fn forced_decision(question: &Question, replayed: &ExecutionViews) -> Option<u8> {
    if question.model == RoundModel::LateOrder {
        return replayed.inputs.first().copied();
    }
    let counts = |p: &u16| !question.model.is_byzantine() || !replayed.faulty.contains(p);
    let mut proposed = (0..).zip(&replayed.inputs).filter(|(p, _)| counts(p)).map(|(_, v)| *v);
    let first = proposed.next()?;
    let same = proposed.all(|value| value == first);
    let excused = question.model.is_two_generals() && first == 1 && !replayed.faults.is_empty();
    (same && !excused).then_some(first)
}
