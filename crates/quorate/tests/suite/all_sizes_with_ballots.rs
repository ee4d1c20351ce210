//! `all-sizes` proves a protocol with anonymous handlers for every n and f and for all ballots.

use quorate::Result;
use quorate::kernel::{Data, Mutation};
use quorate::prelude::*;
use quorate::threshold::theorem::{FaultKind, Resilience, Sizes, Theorem};
use quorate::threshold::voting::AnonymousCode;
use quorate_all_sizes::marked::{self, Prover};
use quorate_built_in::catalogue;
use quorate_protocols::consensus::paxos::{MUTANTS, Paxos};
use serde_json::{Value as Json, json};

use crate::certificates::read_certificate;

fn paxos() -> Question {
    Question::default().protocol("paxos")
}

fn check(question: &Question) -> Result<Verdict> {
    quorate::check(catalogue(), question)
}

fn in_one_line(verdict: &Verdict) -> String {
    Vec::from_iter(verdict.to_string().split_whitespace()).join(" ")
}

#[test]
fn a_plain_check_of_paxos_gives_the_whole_theorem_beside_real_runs() -> Result<()> {
    let verdict = check(&paxos())?;
    assert_eq!(verdict.outcome, Outcome::Proved, "{verdict}");
    assert_eq!(verdict.headline(), " safe for all n > 2f and all ballots (paxos)");
    assert!(in_one_line(&verdict).contains("terminates if in the end one process"), "{verdict}");

    for name in ["uniform-agreement", "validity-proposed", "one-value-chosen", "termination"] {
        assert!(verdict.names(Outcome::Proved).contains(&name), "{name}: {verdict}");
    }
    assert!(verdict.statistics.runs > 0 && verdict.states().is_none(), "{verdict}");
    Ok(())
}

#[test]
fn flexible_quorums_are_proved() -> Result<()> {
    // The search for a stall beside a proof of termination takes most of the time.
    let question = paxos().all_sizes().set("promises", "n-f").set("votes", "f+1");
    let verdict = check(&quorate_seeds::size(question.clone().require("agreement"), question))?;
    assert_eq!(verdict.outcome, Outcome::Proved, "{verdict}");
    Ok(())
}

/// The plan relies on this, and leaves out its own search for a stall in these settings.
#[test]
fn no_listed_setting_of_anonymous_handlers_stalls() -> Result<()> {
    let mut searched = 0;
    for descriptor in catalogue().descriptors() {
        let entry = catalogue().find(descriptor.name).expect("it is in the catalogue");
        if entry.code.anonymous.is_none() || descriptor.problem != "consensus" {
            continue;
        }

        let mut questions = vec![Question::default().protocol(descriptor.name)];
        for (key, values) in descriptor.ranges {
            for question in questions.clone() {
                questions.extend(values.iter().map(|value| question.clone().set(key, value)));
            }
        }

        for question in questions.into_iter().skip(1) {
            let mut question = question.require("termination");
            question.search.guided = Some(quorate_seeds::size(1, 100));
            let verdict = check(&question)?;
            assert_eq!(verdict.outcome, Outcome::NoViolation, "{verdict}");
            searched += 1;
        }
    }
    assert!(searched >= 3);
    Ok(())
}

#[test]
#[ignore = "slow: a proof takes long to fail"]
fn a_quorum_that_is_a_majority_up_to_five_is_violated_at_six() -> Result<()> {
    let question = paxos().all_sizes().set("quorum", "(4n+11)/9");
    let verdict = check(&question.require("uniform-agreement"))?;
    verdict.assert_violated("uniform-agreement");
    assert!(verdict.headline().contains("n = 6"), "{verdict}");
    assert!(in_one_line(&verdict).contains("it is proved for n = 1 to 5"), "{verdict}");
    Ok(())
}

#[test]
#[ignore = "slow: a proof takes long to fail"]
fn promises_of_two_thirds_do_not_terminate_with_a_bare_majority() -> Result<()> {
    let question = paxos().all_sizes().set("promises", "2n/3+1").set("votes", "(n+2)/3");
    let verdict = check(&question)?;
    verdict.assert_violated("termination");
    assert!(verdict.headline().contains("n = 3, f = 1"), "{verdict}");
    assert!(verdict.names(Outcome::Proved).contains(&"agreement"), "{verdict}");
    Ok(())
}

/// Without rejections a proposer only needs more ballots, so that mutant is correct.
#[test]
#[ignore = "slow: a proof takes long to fail"]
fn each_mutant_of_paxos_gets_a_counterexample() -> Result<()> {
    let mutants = &catalogue().find("paxos").expect("it is in the catalogue").descriptor.mutants;
    for mutant in mutants {
        let verdict = check(&paxos().all_sizes().mutant(mutant.id))?;
        let wanted = if mutant.id == "never-rejects" { Outcome::Proved } else { Outcome::Violated };
        assert_eq!(verdict.outcome, wanted, "{verdict}");
    }
    Ok(())
}

/// A Paxos without rejections, as one part, with some bugs to choose from.
#[derive(Clone, Data)]
struct Synod {
    best: Option<(Ballot, Value)>,
    is_preparing: bool,
}

#[derive(Clone, Default, Data)]
struct Disk {
    wish: Option<Value>,
    mine: Ballot,
    promised: Ballot,
    vote: Option<(Ballot, Value)>,
}

#[derive(Clone, Data)]
enum SynodMessage {
    Prepare(Ballot),
    Promise(Ballot, Option<(Ballot, Value)>),
    Accept(Ballot, Value),
    Accepted(Ballot, Value),
}

#[derive(Clone, Data)]
enum Tally {
    Promises,
    Votes,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct SynodConfig {
    bug: String,
    /// With a bug, acceptors break their promises from this ballot on.
    limit: Option<Ballot>,
}

impl VotingHandlers for Synod {
    type Problem = Consensus;
    type Message = SynodMessage;
    type Config = SynodConfig;
    type Timer = ();
    type Stable = Stored<Disk>;
    type Tally = Tally;

    fn describe() -> Description {
        Description {
            bound: Bound::HALF,
            timing: Timing::Partial,
            links: Links::Lossy,
            ..Description::new("synod")
        }
    }

    fn configure(setup: &Setup) -> std::result::Result<SynodConfig, String> {
        let bug = setup.text("bug").unwrap_or_default();
        let limit = Ballot::read("100.0").filter(|_| bug == "constant-ballot");
        Ok(SynodConfig { bug: bug.into(), limit })
    }

    fn start(cx: &mut VotingContext<'_, Self>) -> Self {
        if cx.stable().wish.is_some() && cx.config.bug != "idle-after-restart" {
            cx.set_timer_with_backoff((), 50_000);
        }
        Self { best: None, is_preparing: false }
    }

    fn on_input(&mut self, input: Value, cx: &mut VotingContext<'_, Self>) {
        let input = if cx.config.bug == "proposes-zero" { Value(0) } else { input };
        cx.persist(Disk { wish: Some(input), ..cx.stable().0.clone() });
        cx.set_timer_with_backoff((), 50_000);
    }

    fn on_timer(&mut self, (): (), cx: &mut VotingContext<'_, Self>) {
        // With the bug too the step has seen its last ballot, and may draw one that is no higher.
        let last = cx.stable().mine;
        let last = if cx.config.bug == "same-ballot" { Ballot::default() } else { last };
        let mine = cx.ballot_above(last);
        cx.persist(Disk { mine, ..cx.stable().0.clone() });
        *self = Self { best: None, is_preparing: true };
        cx.clear_all_voters();
        cx.broadcast(SynodMessage::Prepare(mine));
        cx.set_timer_with_backoff((), 50_000);
    }

    fn on_message(&mut self, message: SynodMessage, cx: &mut VotingContext<'_, Self>) {
        let disk = cx.stable().0.clone();
        let is_beyond_limit = |ballot| cx.config.limit.is_some_and(|limit| ballot > limit);
        match message {
            SynodMessage::Prepare(ballot)
                if cx.config.bug == "echoes" && ballot < disk.promised =>
            {
                cx.broadcast(SynodMessage::Prepare(ballot));
            }
            SynodMessage::Accept(..) if cx.config.bug == "ignores-accept" => {}
            SynodMessage::Prepare(ballot) if ballot >= disk.promised => {
                let is_late = cx.config.bug == "prints-ballot" && ballot.to_string().len() > 4;
                cx.reply(SynodMessage::Promise(ballot, disk.vote.filter(|_| !is_late)));
                cx.persist(Disk { promised: ballot, ..disk });
            }
            SynodMessage::Accept(ballot, value)
                if ballot >= disk.promised || is_beyond_limit(ballot) =>
            {
                cx.persist(Disk { promised: ballot, vote: Some((ballot, value)), ..disk });
                cx.reply(SynodMessage::Accepted(ballot, value));
            }
            SynodMessage::Promise(ballot, vote) if ballot == disk.mine && self.is_preparing => {
                self.best = self.best.max(vote);
                cx.voters(Tally::Promises).add_sender();
                if cx.voters(Tally::Promises).has_reached(&Threshold::majority()) {
                    let value = self.best.take().map(|(_, value)| value).or(disk.wish);
                    self.is_preparing = false;
                    cx.broadcast(SynodMessage::Accept(
                        ballot,
                        value.expect("it has had its input"),
                    ));
                }
            }
            SynodMessage::Accepted(ballot, value) if ballot == disk.mine => {
                cx.voters(Tally::Votes).add_sender();
                if cx.voters(Tally::Votes).has_reached(&Threshold::majority()) {
                    cx.cancel_timer(());
                    cx.output(value);
                }
            }
            _ => {}
        }
    }
}

fn check_synod(question: Question) -> Result<Verdict> {
    let question = question.all_sizes().require("uniform-agreement").require("termination");
    protocol::<Voting<Synod>>().with_voters().check(&question)
}

#[test]
#[ignore = "slow: handlers that are not optimised, as one part"]
fn a_users_paxos_is_proved() -> Result<()> {
    let verdict = check_synod(Question::default())?;
    assert_eq!(verdict.outcome, Outcome::Proved, "{verdict}");
    Ok(())
}

/// The prover gives ballots small numbers, so it would never take the branch with either bug.
#[test]
fn handlers_that_know_more_than_the_order_of_ballots_are_refused() -> Result<()> {
    for (bug, reason) in [
        ("constant-ballot", "its configuration has a ballot"),
        ("prints-ballot", "prints or encodes"),
    ] {
        let verdict = check_synod(Question::default().group(Group { n: 1, f: 0 }).set("bug", bug))?;
        assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
        assert!(in_one_line(&verdict).contains(reason), "{verdict}");
    }
    Ok(())
}

/// Writes the certificate of Paxos, and returns what the verifier says of it after each change.
fn verify_changed(changes: &[&dyn Fn(&mut Json)]) -> Result<Vec<Result<Vec<String>>>> {
    let folder = tempfile::tempdir().expect("there is a temporary folder");
    let path = folder.path().join("proof.json");
    let mut question = paxos().all_sizes();
    question.files.certificate = Some(path.clone());
    assert_eq!(check(&question)?.outcome, Outcome::Proved);
    let text = std::fs::read_to_string(&path).expect("the certificate is written");

    let mut results = Vec::new();
    for change in changes {
        let mut file: Json = serde_json::from_str(&text).expect("a certificate is JSON");
        change(&mut file);
        std::fs::write(&path, file.to_string()).expect("the folder is writable");
        let file = read_certificate(&path)?;
        results.push(file.verify(catalogue()).map(|verified| verified.requirements));
    }
    Ok(results)
}

#[test]
fn a_certificate_is_accepted_only_as_it_was_written() -> Result<()> {
    let results = verify_changed(&[
        &|_| {},
        &|file| file["all_sizes"]["facts"] = json!([]),
        &|file| file["all_sizes"]["decisive"] = json!([]),
        &|file| file["all_sizes"]["theorem"]["sizes"]["bound"]["per_f"] = json!(1),
        &|file| file["all_sizes"]["theorem"]["has_restarts"] = json!(false),
        &|file| file["all_sizes"]["theorem"]["requirements"] = json!(["integrity"]),
        &|file| drop(file["all_sizes"]["parts"][0]["states"].as_array_mut().map(Vec::pop)),
        &|file| file["all_sizes"]["messages"]["prepare b"] = json!(null),
        &|file| file["question"]["set"] = json!({"quorum": "n/2"}),
    ])?;

    assert!(results[0].as_ref().is_ok_and(|names| names.iter().any(|name| name == "termination")));
    for (index, result) in results.iter().enumerate().skip(1) {
        assert!(result.is_err(), "change {index} is accepted");
    }
    Ok(())
}

#[test]
fn the_certificate_of_paxos_is_refused_for_each_wrong_mutant() -> Result<()> {
    let mutants = &catalogue().find("paxos").expect("it is in the catalogue").descriptor.mutants;
    let wrong = mutants.iter().filter(|mutant| mutant.id != "never-rejects");
    let changes = Vec::from_iter(
        wrong
            .take(quorate_seeds::size(1, usize::MAX))
            .map(|mutant| move |file: &mut Json| file["question"]["mutant"] = json!(mutant.id)),
    );

    let changes = Vec::from_iter(changes.iter().map(|change| change as &dyn Fn(&mut Json)));
    assert!(verify_changed(&changes)?.iter().all(Result::is_err));
    Ok(())
}

/// A wrong protocol: a mutant of Paxos or `synod`, its settings, and a requirement that it
/// violates.
type Wrong = (&'static str, &'static [(&'static str, &'static str)], &'static str);

const WRONG: &[Wrong] = &[
    ("half-quorum", &[], "agreement"),
    ("never-retries", &[], "termination"),
    ("synod", &[("bug", "proposes-zero")], "validity-proposed"),
    ("synod", &[("bug", "idle-after-restart")], "termination"),
    ("synod", &[("bug", "same-ballot")], "termination"),
    ("synod", &[("bug", "echoes")], "termination"),
    ("synod", &[("bug", "ignores-accept")], "termination"),
    ("paxos", &[("quorum", "n")], "termination"),
    ("paxos", &[("promises", "1"), ("votes", "n")], "one-value-chosen"),
    ("ignores-report", &[], "agreement"),
    ("lowest-ballot", &[], "agreement"),
    ("promise-not-stored", &[], "agreement"),
    ("vote-not-stored", &[], "agreement"),
    ("late-promise", &[], "agreement"),
    ("accept-raises-nothing", &[], "agreement"),
    ("mixed-ballots", &[], "agreement"),
    ("one-ballot", &[], "agreement"),
    ("heeds-smaller", &[], "agreement"),
    ("reuses-ballot", &[], "agreement"),
    ("hides-vote", &[], "agreement"),
];

/// A check shows only what both have accepted, so a fault in one of them would go unnoticed there.
/// Here the verifier gets the prover's lists, with a claim that the prover has not made.
#[test]
fn the_prover_and_the_verifier_each_reject_every_wrong_protocol() {
    for &(name, settings, violated) in &WRONG[..quorate_seeds::size(1, WRONG.len())] {
        let code = if name == "synod" {
            AnonymousCode::of::<Voting<Synod>>()
        } else {
            AnonymousCode::of::<Paxos>()
        };
        let mutant = MUTANTS.iter().find(|mutant| mutant.id == name);
        let mutation = mutant.map_or(Mutation::None, |mutant| mutant.mutation);
        let mut setup = Setup::of(Group { n: 3, f: 1 }, Domain::BINARY);
        setup.settings.extend(settings.iter().map(|(key, value)| ((*key).into(), (*value).into())));
        let machine = || {
            let made = (code.machine)(&setup, mutation, |work| quorate::contain(work));
            made.expect("the handlers are anonymous")
        };

        let theorem = Theorem {
            requirements: vec![violated.into()],
            sizes: Sizes::within(Resilience { per_n: 1, per_f: 2, constant: 1 }),
            faults: FaultKind::Crash,
            has_restarts: true,
            has_losses: true,
        };
        let proof = Prover::new(&mut *machine(), 1, theorem.clone(), &|_| false).prove(&[]);
        let mut proof = proof.expect("the lists are finite");
        assert_eq!(proof.unproved.len(), 1, "the prover accepts {name} {settings:?}");

        proof.certificate.theorem = theorem;
        let verified = marked::verify(&proof.certificate, &mut *machine());
        assert!(verified.is_err(), "the verifier accepts {name} {settings:?}");
    }
}
