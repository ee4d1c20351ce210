//! Replays an execution of the full-information protocol and computes every process's views.

use std::collections::{BTreeSet, HashMap};

use crate::certificate::{Execution, Question, RoundModel};

/// An interner for views.
#[derive(Default)]
pub(crate) struct ViewInterner(HashMap<FullInformationView, u32>, Vec<FullInformationView>);

/// The view of a process in the full-information protocol.
#[derive(Clone, PartialEq, Eq, Hash)]
enum FullInformationView {
    /// The initial view: the process and its input.
    Input(u16, u8),
    /// The view after a round: the process and the view received from each sender, including
    /// itself.
    Received(u16, Vec<Option<u32>>),
}

impl ViewInterner {
    /// Returns the views received in the latest round of a view, or `None` for an initial view.
    pub(crate) fn received(&self, number: u32) -> Option<&[Option<u32>]> {
        match &self.1[number as usize] {
            FullInformationView::Received(_, parts) => Some(parts),
            FullInformationView::Input(..) => None,
        }
    }

    /// Formats a view in certificate syntax.
    pub(crate) fn text(&self, number: u32) -> String {
        match &self.1[number as usize] {
            FullInformationView::Input(_, value) => value.to_string(),
            FullInformationView::Received(_, parts) => {
                let part = |seen: &Option<u32>| seen.map_or("-".into(), |seen| self.text(seen));
                let parts: Vec<String> = parts.iter().map(part).collect();
                format!("({})", parts.join(","))
            }
        }
    }

    fn intern(&mut self, view: FullInformationView) -> u32 {
        if let Some(known) = self.0.get(&view) {
            return *known;
        }
        let fresh = self.1.len() as u32;
        self.0.insert(view.clone(), fresh);
        self.1.push(view);
        fresh
    }

    /// Parses and interns the view that the Byzantine process `p` claims after `rounds` rounds,
    /// such as `(0,1,-)` after one round.
    fn parse_claim(&mut self, p: u16, rounds: u16, n: u16, text: &str) -> Option<u32> {
        if rounds == 0 {
            let input = parse_number(text).and_then(|value| u8::try_from(value).ok());
            return input
                .filter(|value| *value < 2)
                .map(|value| self.intern(FullInformationView::Input(p, value)));
        }
        let inner = text.strip_prefix('(')?.strip_suffix(')')?;
        let (mut parts, mut depth, mut start) = (Vec::new(), 0_i32, 0);
        for (at, mark) in inner.char_indices() {
            match mark {
                '(' => depth += 1,
                ')' => depth -= 1,
                ',' if depth == 0 => {
                    parts.push(&inner[start..at]);
                    start = at + 1;
                }
                _ => {}
            }
        }
        parts.push(&inner[start..]);
        if parts.len() != usize::from(n) {
            return None;
        }
        let mut seen = Vec::new();
        for (q, part) in (0..n).zip(parts) {
            seen.push(match part {
                "-" => None,
                part => Some(self.parse_claim(q, rounds - 1, n, part)?),
            });
        }
        Some(self.intern(FullInformationView::Received(p, seen)))
    }
}

/// One fault (a crash, omission, loss or lie) of an execution, parsed from a certificate.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct CertificateFault {
    pub(crate) kind: CertificateFaultKind,
    /// The process that crashes, lies, or omits or misses a message, or the sender of a lost
    /// message.
    pub(crate) who: u16,
    pub(crate) round: u16,
    /// For a crash, the processes that still receive the last message. For any other fault, the
    /// process at the other end of the affected message.
    pub(crate) others: BTreeSet<u16>,
    /// If the fault is a Byzantine lie, the id of the view that the liar claims to have.
    pub(crate) claim: Option<u32>,
}

/// The kind of a fault in a certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CertificateFaultKind {
    Crash,
    Omit,
    Miss,
    Lose,
    Lie,
}

/// An execution with the views of all processes in every round.
pub(crate) struct ExecutionViews {
    pub(crate) inputs: Vec<u8>,
    pub(crate) faulty: BTreeSet<u16>,
    pub(crate) faults: Vec<CertificateFault>,
    /// Round, receiver and sender of each message that does not arrive.
    pub(crate) undelivered: BTreeSet<(u16, u16, u16)>,
    /// The view of each process, by round from 0. `None` once the process has crashed.
    pub(crate) views: Vec<Vec<Option<u32>>>,
}

impl ExecutionViews {
    pub(crate) fn final_view(&self, p: u16) -> Option<u32> {
        self.views[self.views.len() - 1][usize::from(p)]
    }
}

/// Replays an execution from a certificate: parses its faults and computes the view of every
/// process in every round.
pub(crate) fn replay(
    question: &Question,
    execution: &Execution,
    interner: &mut ViewInterner,
) -> Result<ExecutionViews, String> {
    let n = question.n;
    if execution.inputs.len() != usize::from(n) {
        return Err(format!("{n} processes propose, not {}", execution.inputs.len()));
    }
    if let Some(input) = execution.inputs.iter().find(|input| **input > 1) {
        return Err(format!("0 or 1 can be proposed, not {input}"));
    }
    let faulty: BTreeSet<u16> = execution.faulty.iter().copied().collect();
    if faulty.len() != execution.faulty.len() || faulty.iter().any(|p| *p >= n) {
        return Err("a faulty process is listed twice or does not exist".into());
    }
    let faults = execution.faults.iter().map(|text| parse_fault(text, question, interner));
    let faults = faults.collect::<Result<Vec<CertificateFault>, String>>()?;
    let undelivered = undelivered(question, &faults);
    let crashed: HashMap<u16, u16> = faults
        .iter()
        .filter(|fault| fault.kind == CertificateFaultKind::Crash)
        .map(|fault| (fault.who, fault.round))
        .collect();
    let inputs = execution.inputs.clone();
    let first = (0..n)
        .zip(&inputs)
        .map(|(p, input)| Some(interner.intern(FullInformationView::Input(p, *input))));
    let mut latest: Vec<Option<u32>> = first.collect();
    let mut all = vec![latest.clone()];
    let lies: HashMap<(u16, u16, u16), u32> = faults
        .iter()
        .filter_map(|lie| Some(((lie.round, *lie.others.first()?, lie.who), lie.claim?)))
        .collect();
    for round in 1..=question.rounds {
        let next = (0..n).map(|p| {
            if crashed.get(&p).is_some_and(|at| *at <= round) {
                return None;
            }
            let heard = |q: u16| match undelivered.contains(&(round, p, q)) {
                true => None,
                false => lies.get(&(round, p, q)).copied().or(latest[usize::from(q)]),
            };
            Some(interner.intern(FullInformationView::Received(p, (0..n).map(heard).collect())))
        });
        latest = next.collect();
        all.push(latest.clone());
    }
    Ok(ExecutionViews { inputs, faulty, faults, undelivered, views: all })
}

/// Returns every undelivered message as `(round, receiver, sender)`.
fn undelivered(question: &Question, faults: &[CertificateFault]) -> BTreeSet<(u16, u16, u16)> {
    let Question { model, n, rounds, .. } = *question;
    let mut undelivered = BTreeSet::new();
    for fault in faults {
        for other in &fault.others {
            match fault.kind {
                CertificateFaultKind::Crash | CertificateFaultKind::Lie => {}
                CertificateFaultKind::Omit | CertificateFaultKind::Lose => {
                    undelivered.insert((fault.round, *other, fault.who));
                }
                CertificateFaultKind::Miss => {
                    undelivered.insert((fault.round, fault.who, *other));
                }
            }
        }
        if fault.kind == CertificateFaultKind::Crash {
            let cut = (0..n).filter(|to| !fault.others.contains(to));
            undelivered.extend(cut.map(|to| (fault.round, to, fault.who)));
            let later = fault.round + 1..=rounds;
            undelivered
                .extend(later.flat_map(|round| (0..n).map(move |to| (round, to, fault.who))));
        }
    }
    if model == RoundModel::LossInTurn {
        // p0 sends in odd rounds and p1 in even ones.
        let silent = |round: u16| if round % 2 == 1 { (round, 0, 1) } else { (round, 1, 0) };
        undelivered.extend((1..=rounds).map(silent));
    }
    undelivered
}

/// Parses a fault such as `crash p0@1:p1,p2`.
fn parse_fault(
    text: &str,
    question: &Question,
    interner: &mut ViewInterner,
) -> Result<CertificateFault, String> {
    let malformed = || format!("{text:?} is not a fault such as \"crash p0@1:p1\"");
    let (kind, rest) = text.split_once(' ').ok_or_else(malformed)?;
    let kind = match kind {
        "crash" => CertificateFaultKind::Crash,
        "omit" => CertificateFaultKind::Omit,
        "miss" => CertificateFaultKind::Miss,
        "lose" => CertificateFaultKind::Lose,
        "lie" => CertificateFaultKind::Lie,
        _ => return Err(malformed()),
    };
    let (who, rest) = rest.split_once('@').ok_or_else(malformed)?;
    let (rest, claim) = match kind {
        CertificateFaultKind::Lie => rest.split_once('=').ok_or_else(malformed)?,
        _ => (rest, ""),
    };
    let (round, others) = rest.split_once(':').unwrap_or((rest, ""));
    let process = |name: &str| name.strip_prefix('p').and_then(parse_number);
    let who = process(who).ok_or_else(malformed)?;
    let round = parse_number(round).ok_or_else(malformed)?;
    let names = others.split(',').filter(|_| !others.is_empty());
    let others = names.map(process).collect::<Option<Vec<u16>>>().ok_or_else(malformed)?;
    let set: BTreeSet<u16> = others.iter().copied().collect();
    let out_of_range = set.iter().chain([&who]).any(|p| *p >= question.n);
    if out_of_range || set.contains(&who) || set.len() != others.len() {
        return Err(format!(
            "{text:?} does not name different processes of p0 to p{}",
            question.n - 1
        ));
    }
    if !(1..=question.rounds).contains(&round) {
        return Err(format!("{text:?} is not in rounds 1 to {}", question.rounds));
    }
    if kind != CertificateFaultKind::Crash && set.len() != 1 {
        return Err(malformed());
    }
    let claim = match kind {
        CertificateFaultKind::Lie => {
            Some(interner.parse_claim(who, round - 1, question.n, claim).ok_or_else(malformed)?)
        }
        _ => None,
    };
    Ok(CertificateFault { kind, who, round, others: set, claim })
}

fn parse_number(digits: &str) -> Option<u16> {
    let plain = digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| plain)
}
