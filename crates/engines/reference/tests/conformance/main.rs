//! Tests every protocol of the catalogue against what it declares: claims, costs, rules and lies.
//!
//! A protocol needs no test code of its own. Each check is one case for each protocol, such as
//! `simulation::every_rule_fires::paxos`.

mod generated;
mod lie_spaces;
mod model_checking;
mod network_fixture;
mod round_claims;
mod round_runs;
mod rounds_fixture;
mod run_counts;
mod simulation;

use libtest_mimic::{Arguments, Trial};
use quorate_kernel::{Parameter, ProtocolDescriptor};
use quorate_seeds::seed;

/// Pairs each function with its name.
macro_rules! named {
    ($($check:path),* $(,)?) => { &[$((stringify!($check), $check)),*] };
}

type Check = (&'static str, fn(&ProtocolDescriptor));

const IN_ROUNDS: &[Check] = named![
    lie_spaces::distinct_lies_have_distinct_labels,
    lie_spaces::lies_cover_every_distinguishable_message,
    round_claims::claims_hold_at_the_smallest_groups_inside_the_bound,
    round_claims::every_rule_fires,
    round_claims::tight_claims_have_replayable_violations_just_outside_the_bound,
    round_runs::claims_hold_in_random_runs,
    round_runs::no_flipped_bit_makes_a_protocol_panic,
    round_runs::no_size_no_number_of_rounds_and_no_lie_makes_a_protocol_panic,
    round_runs::recording_a_trace_changes_no_outcome,
    round_runs::runs_of_any_length_end_with_decisions,
    round_runs::runs_without_failures_cost_what_the_formulas_say,
    round_runs::the_same_seed_makes_the_same_trace,
    run_counts::counts_match_golden_file,
    run_counts::symmetry_changes_no_verdict_and_no_number_of_runs,
    run_counts::the_search_agrees_with_the_reference,
    simulation::rounds_in_lockstep_keep_their_claims,
];

const ON_A_NETWORK: &[Check] = named![
    model_checking::claims_hold_in_every_run_of_small_groups,
    model_checking::declared_violations_are_never_proved_absent,
    model_checking::lie_space_finds_every_violation_that_twins_find,
    model_checking::no_reduction_changes_a_verdict,
    simulation::a_run_without_failures_costs_what_the_formula_says,
    simulation::claims_hold_in_their_weakest_model,
    simulation::claims_survive_a_crash_within_any_step,
    simulation::declared_violations_are_found_and_minimised,
    simulation::every_rule_fires,
    simulation::runs_are_deterministic_and_recovery_is_faithful,
];

const ONCE: &[(&str, fn())] = named![
    generated::the_cases_are_varied,
    generated::the_reference_and_the_generator_import_no_engine,
    run_counts::crash_runs_are_as_many_as_the_formula_says,
    run_counts::om_violation_counts_match_an_independent_count,
    run_counts::the_search_counts_each_run_once,
];

fn main() {
    let mut trials =
        Vec::from_iter(ONCE.iter().map(|(name, check)| trial(name.to_string(), check)));
    // `plant-faults.py` tries the seeds of the fast tier.
    for first in (0..3_000).step_by(50) {
        let name = format!("generated::the_engines_agree_with_the_reference::from_seed_{first}");
        trials
            .push(trial(name, move || generated::assert_agreement(seed(first)..seed(first + 50))));
    }
    for protocol in quorate_built_in::catalogue().descriptors() {
        for (name, check) in if protocol.in_rounds { IN_ROUNDS } else { ON_A_NETWORK } {
            trials.push(trial(format!("{name}::{}", protocol.name), move || check(protocol)));
        }
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit();
}

fn trial(name: String, check: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, || {
        check();
        Ok(())
    })
}

/// Returns the texts of the rules whose bits are not set in `fired`.
fn idle_rules(descriptor: &ProtocolDescriptor, fired: u64) -> Vec<&'static str> {
    let rules = descriptor.rules.iter().enumerate();
    rules.filter(|(at, _)| fired >> at & 1 == 0).map(|(_, rule)| rule.text).collect()
}

/// Returns the default settings, followed by each alternative value of one parameter at a time.
fn settings(descriptor: &ProtocolDescriptor) -> Vec<Vec<(String, String)>> {
    let one = |parameter: &Parameter, value: &&str| {
        vec![(parameter.key.to_string(), (*value).to_string())]
    };
    let all = descriptor
        .parameters
        .iter()
        .flat_map(|parameter| parameter.values[1..].iter().map(move |value| one(parameter, value)));
    std::iter::once(Vec::new()).chain(all).collect()
}
