//! Vacuity: whether a requirement holds only because no run had anything that could break it.
//!
//! Source of the term: Beer, Ben-David, Eisner, Rodeh 1997. A requirement was tested by a run if
//! the run would have broken it with one output more, or by ending before another output.

use alloc::vec::Vec;

use quorate_kernel::any::NO_PANIC;
use quorate_kernel::{
    Domain, End, Group, Ledger, Problem, Process, Renamed, Requirement, Seen, Value, engine,
};

/// Outputs to try: those given, and each of them with every value, or every process, exchanged for
/// the next.
///
/// So a run in which all decide 0 tells that somebody could have decided 1.
pub fn outputs_to_try<O: Renamed + Clone + Ord>(
    outputs: impl Iterator<Item = O>,
    (group, domain): (Group, Domain),
) -> Vec<O> {
    let values = (0..domain.size).map(|value| Value((value + 1) % domain.size)).collect();
    let processes = (0..group.n).map(|process| Process((process + 1) % group.n)).collect();
    let by = [engine::renaming(Vec::new(), values), engine::renaming(processes, Vec::new())];
    let mut all: Vec<O> = outputs.collect();
    for by in by {
        let renamed = |output: &O| {
            let mut output = output.clone();
            output.rename(&by);
            output
        };
        let more: Vec<O> = all.iter().map(renamed).collect();
        all.extend(more);
    }
    all.sort_unstable();
    all.dedup();
    all
}

/// The requirements that count as tested in any case: bit k for the k-th. Their ledgers and judges
/// must not be given what no run has.
pub fn exempt<P: Problem>(requirements: &[Requirement<P>]) -> u64 {
    let numbered = requirements.iter().enumerate();
    let exempt = numbered.filter(|(_, one)| !one.is_standard() || one.name == NO_PANIC);
    exempt.fold(0, |set, (at, _)| set | 1 << at)
}

/// The requirements among `asked` that were tested at this moment of a run: bit k for the k-th.
///
/// `ledger` is what was seen up to then, `outputs` are tried at every process that does not lie.
pub fn tested<P: Problem>(
    requirements: &[Requirement<P>],
    asked: u64,
    (ledger, end): (&P::Ledger, &End),
    outputs: &[P::Output],
) -> u64 {
    let broken = |ledger: &P::Ledger, end: &End, which: u64| {
        let numbered = requirements.iter().enumerate().filter(|(at, _)| which >> at & 1 == 1);
        let broken = numbered.filter(|(_, one)| one.judge(ledger, end).is_err());
        broken.fold(0u64, |set, (at, _)| set | 1 << at)
    };
    let mut found = exempt(requirements) & asked;
    let open = End { settled: false, ..end.clone() };
    // What is broken as long as nothing more is handed out.
    found |= broken(ledger, &open, asked & !found);
    found |= broken(ledger, &End { settled: true, ..end.clone() }, asked & !found);
    let at = match end.deadline {
        u64::MAX => end.over_at,
        deadline => end.over_at.max(deadline + 1),
    };
    for who in end.group.processes().filter(|who| !end.liars.contains(*who)) {
        for output in outputs {
            if found == asked {
                return found;
            }
            let mut after = ledger.clone();
            after.observe(who, at, Seen::Output(output));
            found |= broken(&after, &open, asked & !found);
        }
    }
    found
}

/// The ledger of a problem in which each process decides once, had `who` not decided yet; `blank`
/// is the one before anything happened.
pub fn before_decision<P: Problem>(
    blank: P::Ledger,
    (ledger, end): (&P::Ledger, &End),
    inputs: &[Option<P::Input>],
    who: Process,
) -> P::Ledger {
    let mut before = blank;
    for (process, input) in end.group.processes().zip(inputs) {
        if let Some(input) = input {
            before.observe(process, 0, Seen::Input(input));
        }
        if let Some((output, at)) = ledger.decision(process).filter(|_| process != who) {
            before.observe(process, at, Seen::Output(&output));
        }
    }
    before
}
