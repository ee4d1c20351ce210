//! Checks that no protocol claims what an impossibility theorem forbids, and that the prover
//! confirms each theorem.

use quorate_kernel::any::AnyRounds;
use quorate_kernel::{
    Domain, Faults, Group, Links, ProtocolDescriptor, Rounds, Setup, SystemAssumptions, Timing,
};
use quorate_problems::theorems::{
    ImpossibilityTheorem, PROBLEM_SPECS, ProofCommand, impossible, rounds_needed,
};
use quorate_protocols::descriptors;
use quorate_prover::{Answer, Certificate, ProofSearchLimits, Question, RoundModel, prove, verify};

/// Iterates over all groups with at most `largest` processes and any f < n.
fn groups(largest: u16) -> impl Iterator<Item = Group> {
    (1..=largest).flat_map(|n| (0..n).map(move |f| Group { n, f }))
}

/// Iterates over all system models with up to seven processes: every kind of fault, timing and
/// link, with and without restarts.
fn models() -> impl Iterator<Item = SystemAssumptions> {
    groups(7).flat_map(|group| {
        Faults::ALL.into_iter().flat_map(move |faults| {
            Timing::ALL.into_iter().flat_map(move |timing| {
                Links::ALL.into_iter().flat_map(move |links| {
                    let restarts = [false, true].into_iter();
                    restarts.map(move |restarts| SystemAssumptions {
                        group,
                        faults,
                        timing,
                        links,
                        restarts,
                    })
                })
            })
        })
    })
}

/// Iterates over the system models that the `advise` command covers: no restarts, and links without
/// loss.
fn advised_models() -> impl Iterator<Item = SystemAssumptions> {
    let links =
        |timing| if timing == Timing::Synchronous { Links::Strong } else { Links::Reliable };
    models().filter(move |terms| !terms.restarts && terms.links == links(terms.timing))
}

#[test]
fn no_protocol_promises_what_a_theorem_forbids() {
    let descriptors = descriptors();
    let (mut randomised, mut checked) = (Vec::new(), 0_u32);
    for terms in models() {
        for core in PROBLEM_SPECS {
            for descriptor in
                descriptors.iter().filter(|descriptor| core.is_solved_by(descriptor, terms))
            {
                // A protocol that needs no signatures also works where they are available.
                for signed in
                    [false, true].into_iter().filter(|signed| *signed || !descriptor.signed)
                {
                    checked += 1;
                    let theorem = impossible(core.problem, terms, signed);
                    let Some(theorem) = theorem else { continue };
                    assert!(theorem.deterministic, "{}: {theorem:?} at {terms:?}", descriptor.name);
                    randomised.push(descriptor.name);
                }
            }
        }
    }
    randomised.sort_unstable();
    randomised.dedup();
    assert_eq!(randomised, ["ben-or", "ben-or-byzantine", "mmr"]);
    assert!(checked > 10_000, "{checked} promises were looked at");
}

#[test]
fn every_solvable_byzantine_model_has_a_protocol() {
    let descriptors = descriptors();
    let traitors = |terms: &SystemAssumptions| {
        terms.timing == Timing::Synchronous && terms.faults == Faults::Byzantine
    };
    for terms in advised_models().filter(traitors).filter(|terms| terms.group.n > 1) {
        for signed in [false, true] {
            for core in PROBLEM_SPECS.iter().filter(|core| core.problem != "replicated-log") {
                let solves = |descriptor: &&ProtocolDescriptor| {
                    (signed || !descriptor.signed) && core.is_solved_by(descriptor, terms)
                };
                let solved = descriptors.iter().any(|descriptor| solves(&descriptor));
                let is_solvable = impossible(core.problem, terms, signed).is_none();
                // No protocol targets the degenerate case of two generals, one of them faulty.
                let small = core.problem != "consensus" && terms.group.n == 2;
                assert!(
                    solved == is_solvable || small,
                    "{}, signed: {signed}, {terms:?}",
                    core.problem
                );
            }
        }
    }
}

/// Returns the number of rounds that a round-based protocol takes, if it accepts the group.
fn rounds_of(descriptor: &ProtocolDescriptor, group: Group) -> Option<u16> {
    let configure = quorate_built_in::catalogue().find(descriptor.name)?.code.in_rounds.clone()?;
    let protocol = configure(&Setup::of(group, Domain::BINARY)).ok()?;
    Some(AnyRounds::rounds(group, protocol.config()))
}

#[test]
fn no_protocol_beats_the_round_lower_bound() {
    let mut exact = Vec::new();
    let consensus = PROBLEM_SPECS.iter().find(|core| core.problem == "consensus").unwrap();
    for terms in advised_models().filter(|terms| terms.timing == Timing::Synchronous) {
        let Group { n, f } = terms.group;
        if f == 0 || terms.faults == Faults::None {
            continue;
        }
        for descriptor in
            descriptors().iter().filter(|descriptor| consensus.is_solved_by(descriptor, terms))
        {
            let Some(rounds) = rounds_of(descriptor, terms.group) else { continue };
            let needed = rounds_needed(terms.group);
            assert!(rounds >= needed, "{}: {rounds} rounds, n = {n}, f = {f}", descriptor.name);
            if rounds == needed {
                exact.push(descriptor.name);
            }
        }
    }
    for name in ["flood-set", "min-flood", "eig"] {
        assert!(exact.contains(&name), "{name} is never as fast as can be");
    }
}

/// Returns the solvability problem that the `advise` command suggests giving to the prover to
/// confirm an impossibility theorem.
fn prover_question(theorem: &ImpossibilityTheorem, group: Group, signed: bool) -> Question {
    let Group { n, f } = group;
    match theorem.proof {
        ProofCommand::Traitors if signed => Question::new(RoundModel::Signed, n, f, 2),
        ProofCommand::Traitors => Question::new(RoundModel::Byzantine, n, f, 2),
        ProofCommand::LateTraitors => Question::new(RoundModel::LateSigned, n, f, 2),
        ProofCommand::Partition => Question::new(RoundModel::Late, n, f, 2),
        ProofCommand::Asynchrony => Question::new(RoundModel::Late, 3, 1, 2),
        ProofCommand::SlowSender => Question::new(RoundModel::LateOrder, 3, 1, 2),
    }
}

/// Returns whether the prover finds an algorithm that solves the given agreement problem, after
/// verifying the prover's certificate.
fn is_possible(question: Question) -> bool {
    let proof = prove(question, ProofSearchLimits::NONE)
        .unwrap_or_else(|why| panic!("{question:?}: {why}"));
    let certificate = Certificate::new(question, proof.answer);
    verify(&certificate).unwrap_or_else(|refused| panic!("{question:?}: {refused}"));
    matches!(certificate.answer, Answer::Solvable { .. })
}

#[test]
fn every_theorem_is_proved_at_every_small_size() {
    let mut proved: Vec<(Question, ProofCommand)> = Vec::new();
    for terms in advised_models() {
        for signed in [false, true] {
            for core in PROBLEM_SPECS {
                let Some(theorem) = impossible(core.problem, terms, signed) else { continue };
                let question = prover_question(&theorem, terms.group, signed);
                if !proved.iter().any(|(known, _)| *known == question) {
                    assert!(!is_possible(question), "{theorem:?} at {terms:?}");
                    proved.push((question, theorem.proof));
                }
            }
        }
    }
    let all = [
        ProofCommand::Traitors,
        ProofCommand::LateTraitors,
        ProofCommand::Asynchrony,
        ProofCommand::Partition,
        ProofCommand::SlowSender,
    ];
    for proof in all {
        assert!(proved.iter().any(|(_, known)| *known == proof), "{proof:?} is asked for nowhere");
    }
}

#[test]
fn round_lower_bound_matches_the_prover() {
    for group in groups(4).filter(|group| group.n > 1 && group.f > 0) {
        let needed = rounds_needed(group);
        for rounds in 1..=needed {
            let Group { n, f } = group;
            let crash = Question::new(RoundModel::Crash, n, f, rounds);
            assert_eq!(is_possible(crash), rounds == needed, "{group:?}, {rounds} rounds");
        }
    }
    // Where one traitor can be tolerated, the prover finds an algorithm.
    for (model, n) in [(RoundModel::Byzantine, 4), (RoundModel::Signed, 3), (RoundModel::Signed, 4)]
    {
        assert!(is_possible(Question::new(model, n, 1, 2)), "{model:?}, n = {n}");
    }
}
