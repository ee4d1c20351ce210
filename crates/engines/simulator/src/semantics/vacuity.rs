//! Vacuity detection: finds requirements that hold only because no run could have violated them.
//!
//! The term is from Beer, Ben-David, Eisner, Rodeh 1997. A run tests a requirement if one
//! additional output, or ending before some output, would have violated it.

use quorate_kernel::any::is_no_panic;
use quorate_kernel::{
    Domain, Group, Observation, Observations, Problem, Process, Renamed, Requirement, RunEnd,
    Value, engine,
};

/// Returns hypothetical outputs for the vacuity check: the given ones, also with all values, all
/// process ids, or both rotated.
///
/// Thus a run in which all decide 0 suggests the output 1.
pub fn outputs_to_try<O: Renamed + Clone + Ord>(
    outputs: impl Iterator<Item = O>,
    (group, domain): (Group, Domain),
) -> Vec<O> {
    let values = (0..domain.size).map(|value| Value((value + 1) % domain.size)).collect();
    let processes = (0..group.n).map(|process| Process((process + 1) % group.n)).collect();
    let next_value = engine::renaming(Vec::new(), values);
    let next_process = engine::renaming(processes, Vec::new());

    // The processes propose at most n values, so n rotations reach one that nobody has proposed.
    let rotations = usize::from(domain.size).saturating_sub(1).min(usize::from(group.n));
    let mut all: Vec<O> = outputs.collect();
    for by in std::iter::repeat_n(&next_value, rotations).chain([&next_process]) {
        let renamed = |output: &O| {
            let mut output = output.clone();
            output.rename(by);
            output
        };
        let more: Vec<O> = all.iter().map(renamed).collect();
        all.extend(more);
        all.sort_unstable();
        all.dedup();
    }
    all
}

/// Returns, as a bit set, the requirements that are never reported as vacuous: `no-panic` and those
/// that are not built in, whose checks must not see invented outputs.
pub fn always_tested<P: Problem>(requirements: &[Requirement<P>]) -> u64 {
    let indexed = requirements.iter().enumerate();
    let always_tested = indexed.filter(|(_, one)| !one.is_standard() || is_no_panic(one.name));
    always_tested.fold(0, |set, (at, _)| set | 1 << at)
}

/// Returns the requirements in the bit set `candidates` that are not vacuous at this point of a
/// run: ending here, or one more output, would violate them. Those of `always_tested` count as not
/// vacuous.
///
/// `observations` is the run's recorded history so far. Each of `outputs` is tried at every
/// non-Byzantine process.
pub fn tested_requirements<P: Problem>(
    requirements: &[Requirement<P>],
    candidates: u64,
    (observations, end): (&P::Observations, &RunEnd),
    outputs: &[P::Output],
) -> u64 {
    let violated = |observations: &P::Observations, end: &RunEnd, which: u64| {
        let indexed = requirements.iter().enumerate().filter(|(at, _)| which >> at & 1 == 1);
        let violated = indexed.filter(|(_, one)| one.check(observations, end).is_err());
        violated.fold(0u64, |set, (at, _)| set | 1 << at)
    };
    let mut found = always_tested(requirements) & candidates;
    let open = RunEnd { complete: false, ..end.clone() };
    // First, the requirements that would be violated if no further output came.
    found |= violated(observations, &open, candidates & !found);
    found |= violated(observations, &RunEnd { complete: true, ..end.clone() }, candidates & !found);
    let at = match end.deadline {
        u64::MAX => end.end_time,
        deadline => end.end_time.max(deadline + 1),
    };
    let honest = || end.group.processes().filter(|who| !end.byzantine.contains(*who));

    // No single vote chooses a value, so the auxiliary outputs are tried all at once.
    let auxiliary = || outputs.iter().filter(|output| P::is_auxiliary(output));
    if found != candidates && auxiliary().next().is_some() {
        let mut after = observations.clone();
        for output in auxiliary() {
            honest().for_each(|who| after.observe(who, at, Observation::Output(output)));
        }
        found |= violated(&after, &open, candidates & !found);
    }

    for who in honest() {
        for output in outputs.iter().filter(|output| !P::is_auxiliary(output)) {
            if found == candidates {
                return found;
            }
            let mut after = observations.clone();
            after.observe(who, at, Observation::Output(output));
            found |= violated(&after, &open, candidates & !found);
        }
    }
    found
}

/// Rebuilds the recorded inputs and decisions of a run as if `who` had not decided yet, starting
/// from the empty history `initial`.
pub fn before_decision<P: Problem>(
    initial: P::Observations,
    (observations, end): (&P::Observations, &RunEnd),
    inputs: &[Option<P::Input>],
    who: Process,
) -> P::Observations {
    let mut before = initial;
    for (process, input) in end.group.processes().zip(inputs) {
        if let Some(input) = input {
            before.observe(process, 0, Observation::Input(input));
        }
        if let Some((output, at)) = observations.decision(process).filter(|_| process != who) {
            before.observe(process, at, Observation::Output(&output));
        }
    }
    before
}
