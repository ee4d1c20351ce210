//! Exposes an execution, as replayed by the verifier, to the code that draws it.

use crate::certificate::{Execution, Question, RoundModel};
use crate::verify::{
    CertificateFault, CertificateFaultKind, ExecutionViews, ViewInterner, forced_decision, replay,
};

/// An execution from a proof certificate, with the full-information views of the processes that
/// replaying it produced.
pub struct ReplayedExecution {
    question: Question,
    replayed: ExecutionViews,
    views: ViewInterner,
}

/// One fault of an execution, in printable form.
pub struct FaultDescription {
    /// The kind of fault, as its keyword: `crash`, `omit`, `miss`, `lose` or `lie`.
    pub kind: &'static str,
    /// The process that has the fault, or the sender of a lost message.
    pub who: u16,
    /// The round, counted from 1.
    pub round: u16,
    /// The processes that a crashing one still reaches, or else the other end of the message.
    pub others: Vec<u16>,
    /// If the fault is a Byzantine lie, the text of the view (knowledge) that the sender claims
    /// instead of its true one.
    pub claim: String,
}

impl ReplayedExecution {
    /// Replays an execution. Returns `None` if it is malformed.
    pub fn new(question: &Question, execution: &Execution) -> Option<Self> {
        let mut views = ViewInterner::default();
        let replayed = replay(question, execution, &mut views).ok()?;
        Some(Self { question: *question, replayed, views })
    }

    /// Returns the faults in the order of the certificate.
    pub fn faults(&self) -> impl Iterator<Item = FaultDescription> + '_ {
        self.replayed.faults.iter().map(|fault| FaultDescription {
            kind: match fault.kind {
                CertificateFaultKind::Crash => "crash",
                CertificateFaultKind::Omit => "omit",
                CertificateFaultKind::Miss => "miss",
                CertificateFaultKind::Lose => "lose",
                CertificateFaultKind::Lie => "lie",
            },
            who: fault.who,
            round: fault.round,
            others: fault.others.iter().copied().collect(),
            claim: fault.claim.map(|views| self.views.text(views)).unwrap_or_default(),
        })
    }

    /// Returns the faulty processes.
    pub fn faulty(&self) -> impl Iterator<Item = u16> {
        self.replayed.faulty.iter().copied()
    }

    /// Returns the decision that validity forces, if there is one.
    pub fn forced(&self) -> Option<u8> {
        forced_decision(&self.question, &self.replayed)
    }

    /// Lists, as text, the messages that process `p` receives, if the execution has a single round.
    pub fn heard_in_one_round(&self, p: u16) -> Option<String> {
        let last = self.replayed.final_view(p).filter(|_| self.question.rounds == 1)?;
        let heard = |(q, received): (u16, &Option<u32>)| match received {
            None => format!("p{q}: -"),
            Some(received) => format!("p{q}: {}", self.views.text(*received)),
        };
        let heard: Vec<String> = (0..).zip(self.views.received(last)?).map(heard).collect();
        Some(heard.join(", "))
    }
}

/// The outcome of a message in a round.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageOutcome {
    /// The message is not sent, or its receiver has crashed.
    NotSent,
    /// The message arrives as it was sent.
    Delivered,
    /// The message does not arrive.
    Lost,
    /// The Byzantine sender's message claims the full-information view with this id, which may
    /// happen to be its true view.
    Lie(u32),
}

impl ReplayedExecution {
    /// Returns the number of processes.
    pub fn n(&self) -> u16 {
        self.question.n
    }

    /// Returns the number of rounds.
    pub fn rounds(&self) -> u16 {
        self.question.rounds
    }

    /// Returns the input of a process, or `None` if it is Byzantine.
    pub fn input(&self, p: u16) -> Option<u8> {
        let lies = self.question.model.is_byzantine() && self.replayed.faulty.contains(&p);
        self.replayed.inputs.get(usize::from(p)).copied().filter(|_| !lies)
    }

    /// Returns the round in which a process crashes, or `None` if it does not.
    pub fn crash_round(&self, p: u16) -> Option<u16> {
        let crash_round =
            |fault: &&CertificateFault| fault.kind == CertificateFaultKind::Crash && fault.who == p;
        self.replayed.faults.iter().find(crash_round).map(|fault| fault.round)
    }

    /// Returns the outcome of the message from `from` to `to` in a round.
    pub fn delivery(&self, round: u16, from: u16, to: u16) -> MessageOutcome {
        let has_crashed = |p: u16, by: u16| self.crash_round(p).is_some_and(|at| at <= by);
        if has_crashed(to, round)
            || has_crashed(from, round - 1)
            || !sends(&self.question, round, from)
        {
            return MessageOutcome::NotSent;
        }
        if self.replayed.undelivered.contains(&(round, to, from)) {
            return MessageOutcome::Lost;
        }
        let received = self.replayed.faults.iter().find(|fault| {
            fault.kind == CertificateFaultKind::Lie
                && (fault.who, fault.round) == (from, round)
                && fault.others.contains(&to)
        });
        let honest = self.replayed.views[usize::from(round) - 1][usize::from(from)];
        match received.and_then(|lie| lie.claim) {
            // A Byzantine sender's claim is drawn as a lie even if it matches its true view.
            Some(claim) if honest != Some(claim) || self.input(from).is_none() => {
                MessageOutcome::Lie(claim)
            }
            _ => MessageOutcome::Delivered,
        }
    }
}

/// Returns whether the model lets a process send in a round.
fn sends(question: &Question, round: u16, from: u16) -> bool {
    question.model != RoundModel::LossInTurn || from == (round + 1) % 2
}
