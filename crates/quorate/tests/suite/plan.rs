//! The plan is the same for every protocol, every machine and every number of threads.

use std::cell::RefCell;
use std::ops::ControlFlow;

use quorate::capabilities::Capabilities;
use quorate::internal::ask_unwatched;
use quorate::prelude::*;
use quorate::question::Bytes;
use quorate::verdict::{JobOutcome, JobRecord};
use quorate::{CatalogueEntry, Progress, Stop};
use quorate_seeds::{seed, size};

fn question(keys: &str) -> Question {
    keys.replace("; ", "\n").parse().expect(keys)
}

fn check(keys: &str) -> Verdict {
    quorate::check(quorate_built_in::catalogue(), &question(keys)).expect(keys)
}

/// Returns a line for each job of a verdict, without its question.
fn ledger(verdict: &Verdict) -> Vec<String> {
    let jobs = verdict.jobs.iter();
    jobs.map(|job| format!("{}: {}: {}", job.purpose, job.engine, job.outcome)).collect()
}

/// Returns fifty questions that use every strategy: the first mutants of some protocols, and the
/// protocols themselves. The first ones are the fastest.
fn fifty_questions() -> Vec<Question> {
    let names = [
        "flood-set",
        "reliable",
        "two-phase-commit",
        "phase-king",
        "uniform",
        "paxos",
        "bracha",
        "three-phase-commit",
        "om",
        "craq",
    ];
    let of = |name: &str| {
        let plain = Question::default().protocol(name).seed(seed(1));
        let mutants =
            &quorate_built_in::with_omissions().find(name).expect(name).descriptor.mutant_variants;
        let mutants = mutants.iter().cycle().take(4).map(|mutant| plain.clone().mutant(&mutant.id));
        Vec::from_iter(mutants.chain([plain.clone()]))
    };
    names.into_iter().flat_map(of).collect()
}

#[test]
fn verdicts_are_equal_with_one_thread_and_with_four() {
    let questions = fifty_questions();
    assert_eq!(questions.len(), 50);
    for question in &questions[..size(4, 50)] {
        let [one, four] = [1, 4].map(|threads| {
            let mut question = question.clone();
            question.budget.threads = Some(threads);
            let verdict =
                quorate::ask(quorate_built_in::with_omissions(), &question).expect("it is valid");
            (verdict.leading_outcome(), verdict.headline(), verdict.lines(), ledger(&verdict))
        });
        assert_eq!(one, four, "{question}");
    }
}

#[test]
fn the_proof_comes_right_after_the_first_sample() {
    // The budget only spares the later stages. On a busy machine it may end before the proof.
    let mut verdicts = [1, 4, 60]
        .into_iter()
        .map(|seconds| {
            let keys = "protocol = 'paxos'; n = 2; f = 0; no-theorem = true";
            check(&format!("{keys}; budget = '{seconds}s'"))
        });
    let verdict = verdicts.find(|verdict| verdict.jobs.iter().any(|job| job.purpose == "proof"));
    let verdict = verdict.expect("the plan has a proof");

    // With a larger budget, brief random runs of the other parameters follow the sample. No guided
    // search by another method may delay the proof.
    let mut jobs = verdict.jobs.clone();
    jobs.retain(|job| job.purpose != "guided" || job.engine != "random runs");
    let mut purposes = Vec::from_iter(jobs.iter().map(|job| job.purpose));
    purposes.dedup();
    assert_eq!(purposes[..4], ["probe", "first search", "sample", "proof"], "{verdict}");
}

#[test]
fn a_built_in_protocol_gets_the_jobs_of_a_users_protocol() {
    for keys in ["protocol = 'flood-set'", "protocol = 'reliable'; n = 3; f = 1"] {
        let (mut catalogue, question) = (quorate_built_in::catalogue().clone(), question(keys));
        let name = question.subject.protocol.as_deref().expect("it is named");
        let mut copy = catalogue.find(name).expect(name).clone();
        copy.capabilities = Capabilities::USER;
        catalogue.add(copy);
        let users = quorate::ask(&catalogue, &question).expect(keys);
        assert_eq!(ledger(&users), ledger(&check(keys)), "{keys}");
    }
}

#[test]
fn the_shards_of_a_guided_search_have_each_job_once() {
    let whole = "protocol = 'paxos'; guided = 2";
    let guided = |keys: &str| {
        let jobs = check(keys).jobs.clone().into_iter().filter(|job| job.purpose == "guided");
        let line = |job: JobRecord| {
            let variation = job.question.map(|question| (question.group, question.subject));
            format!("{} {:?} {variation:?}", job.engine, job.work)
        };
        Vec::from_iter(jobs.map(line))
    };
    let mut all = guided(whole);
    let parts = [1, 2, 3].map(|number| guided(&format!("{whole}; shard = '{number}/3'")));
    assert!(parts.iter().all(|part| part.len().abs_diff(all.len() / 3) <= 2 && all.len() > 9));
    let mut together = parts.concat();
    together.sort();
    all.sort();
    assert_eq!(together, all);
}

#[test]
fn only_a_guided_check_has_shards() {
    let refusal = quorate::check(
        quorate_built_in::catalogue(),
        &question("protocol = 'paxos'; shard = '1/2'"),
    )
    .expect_err("no");
    assert!(refusal.to_string().contains("only a guided search or a sweep has shards"));
}

#[test]
fn durations_count_for_a_built_in_protocol_that_assumes_synchrony() {
    let verdict = check("protocol = 'three-phase-commit'; max-crashes = 1");
    verdict.assert_proved();
    assert!(verdict.to_string().contains("a message takes at most 10 ms"), "{verdict}");
    assert_eq!(verdict.jobs[0].outcome, JobOutcome::Finished);
}

/// The coordinator decides, restarts, and decides otherwise when its timer fires six delays later.
/// The simulator had ended that run four delays after the decision, and so could not confirm it.
#[test]
fn a_timer_that_fires_long_after_all_have_decided_is_replayed() {
    check("protocol = 'three-phase-commit'; n = 1; max-restarts = 1")
        .assert_violated("irrevocability");
}

/// The coordinator aborts and says so. The replay had counted that message as lost, although it was
/// still in flight, and a loss excuses an abort.
#[test]
fn a_message_in_flight_is_not_lost_in_a_run_with_durations() {
    for links in ["lossy", "tcp"] {
        let keys =
            "protocol = 'three-phase-commit'; n = 2; mutant = 'without-2'; max-timeouts = 'any'";
        let asked = question(&format!("{keys}; require = 'abort-validity'; links = '{links}'"));
        let verdict = quorate::ask(quorate_built_in::with_omissions(), &asked).expect(keys);
        verdict.assert_violated("abort-validity");
    }
}

#[test]
fn memory_from_before_a_question_does_not_count_against_its_limit() {
    let held = std::hint::black_box(vec![1u8; 1 << 30]);
    let mut question = question("protocol = 'reliable'; n = 3; f = 1; max-timeouts = 0");
    question.budget.memory = Some(Bytes(held.len() as u64 - 1));
    let verdict =
        quorate::check(quorate_built_in::catalogue(), &question).expect("the question is valid");
    assert_eq!(verdict.cut_short, None::<Stop>);
    verdict.assert_proved();
}

/// A process that does nothing, so that it never reaches what it says can happen.
#[derive(Clone, Default, Data)]
struct Idle {
    is_busy: bool,
    has_input: bool,
}

impl Protocol for Idle {
    type Problem = Unspecified;
    type Message = ();
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {
        self.has_input = true;
    }

    fn on_message(&mut self, _: Process, (): (), _: &mut Context<'_, Self>) {}
}

#[test]
fn a_proof_that_may_be_empty_is_no_interim_verdict() {
    thread_local! {
        static LINES: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
    }
    quorate::set_progress_handler(|progress| {
        if let Progress::Verdict(line) = progress {
            LINES.with_borrow_mut(|lines| lines.push(line));
        }
        ControlFlow::Continue(())
    });
    let has_interim_proof = |entry: CatalogueEntry| {
        let (mut catalogue, name) = (quorate_built_in::catalogue().clone(), entry.descriptor.name);
        catalogue.add(entry);
        // This keeps the question on the thread of the test, apart from those of other tests.
        let verdict = ask_unwatched(&catalogue, &Question::new(2, 1).protocol(name));
        drop(verdict.expect("the question is valid"));
        LINES.take().iter().any(|line| line.starts_with("proved"))
    };
    let idle = protocol::<Idle>().invariant("idle", |state| state.processes().all(|p| !p.is_busy));
    let doubted = idle.clone().reachable("busy", |state| state.processes().any(|p| p.is_busy));
    assert!(has_interim_proof(idle.into()));
    assert!(!has_interim_proof(doubted.into()));
}
