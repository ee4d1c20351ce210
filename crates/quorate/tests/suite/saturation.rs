//! The saturated search, as a user meets it: any restarts, proofs within bounds, and its runs.

use quorate::Result;
use quorate::kernel::{Bits, Renamed, Signed};
use quorate::prelude::*;
use quorate::verdict::Note;
use quorate::verdict::{Gap, Limit, Unbounded};

/// Checks a protocol of the catalogue, with options that each have a value.
fn check(line: &str) -> Result<Verdict> {
    let words = Vec::from_iter(["protocol"].into_iter().chain(line.split_whitespace()));
    let keys = words.chunks(2).map(|it| (it[0].trim_start_matches('-').into(), it[1].into()));
    quorate::check(quorate_built_in::catalogue(), &Question::default().read(keys)?)
}

fn is_saturated(verdict: &Verdict) -> bool {
    verdict.statistics.search.as_ref().and_then(|it| it.network.as_ref()?.saturation).is_some()
}

#[test]
fn paxos_with_three_ballots_has_few_states() -> Result<()> {
    let verdict = check(include_str!("../searches/paxos-three-ballots.args"))?;
    verdict.assert_proved();
    assert!(verdict.states() < Some(10_000), "{verdict}");
    Ok(())
}

#[test]
#[ignore = "slow: a minute"]
fn questions_that_the_breadth_first_search_leaves_open_are_proved() -> Result<()> {
    for file in std::fs::read_dir("tests/searches").expect("it exists").flatten() {
        check(&std::fs::read_to_string(file.path()).expect("it is text"))?.assert_proved();
    }
    Ok(())
}

#[test]
fn any_restarts_are_stated_with_the_bounds_that_they_need() -> Result<()> {
    let line =
        "raft-core --require election-safety --inputs 0,-,- --max-timeouts any --max-restarts any";
    let verdict = check(line)?;
    verdict.assert_proved();
    assert!(
        [Unbounded::Timeouts, Unbounded::Restarts]
            .iter()
            .all(|any| verdict.extent.unbounded.contains(any)),
        "{verdict}"
    );
    let gaps = Vec::from_iter(verdict.extent.bounds.iter().map(|bound| bound.gap.clone()));
    assert_eq!(gaps, [Gap::Limit(Limit::Rounds, 2), Gap::Limit(Limit::Retries, 1)]);
    assert_eq!(
        quorate::check(quorate_built_in::catalogue(), &verdict.again())?.headline(),
        verdict.headline()
    );
    check(&format!("{line} --mutant forgets-vote"))?.assert_violated("election-safety");
    Ok(())
}

#[test]
fn every_bound_can_be_any() -> Result<()> {
    let line = "reliable --inputs 1,-,- --require integrity";
    for bound in ["timeouts", "crashes", "restarts", "lies", "losses"] {
        check(&format!("{line} --max-{bound} any"))?.assert_proved();
    }
    check(&format!("{line} --max-flips any"))?.assert_violated("integrity");
    assert!(
        check(&format!("{line} --max-lies many"))
            .is_err_and(|it| it.to_string().contains("or any"))
    );
    Ok(())
}

#[test]
fn a_violation_that_needs_duplicates_does_not_count_on_reliable_links() -> Result<()> {
    let line = "b-multicast --inputs 1,-,- --require no-duplication,validity --max-timeouts 0";
    check(line)?.assert_proved();
    check(&format!("{line} --links lossy"))?.assert_violated("no-duplication");
    Ok(())
}

#[test]
#[ignore = "slow: half a minute"]
fn figure_8_is_found_and_not_called_shortest() -> Result<()> {
    let verdict = check(
        "raft-core --mutant any-term --require log-agreement --set forward=no --inputs 0,1,- \
        --rounds 4 --max-timeouts 3 --max-restarts any",
    )?;
    verdict.assert_violated("log-agreement");
    assert!(verdict.notes.iter().any(|it| matches!(it, Note::Minimal(_))), "{verdict}");
    Ok(())
}

/// Counts its requests on its disk, up to `LAST`. Then it decides 1, whatever was proposed.
#[derive(Clone, Data)]
struct Counter<const LAST: u8>;

impl<const LAST: u8> Protocol for Counter<LAST> {
    type Problem = Consensus;
    type Message = u8;
    type Config = Setup;
    type Timer = ();
    type Stable = Stored<u8>;

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        cx.persist(LAST.min(cx.stable().0 + 1));
        cx.set_timer_between((), 1..=1_000_000, 1);
        cx.output(if cx.stable().0 == LAST { Value(1) } else { value });
    }

    fn on_message(&mut self, _: Process, _: u8, _: &mut Context<'_, Self>) {}
}

fn on_lossy_links(n: u16, f: u16, requirement: &str) -> Question {
    Question::new(n, f).links(Links::Lossy).require(requirement).max_timeouts(Max::Any)
}

#[test]
fn a_request_that_crashes_cut_short_is_made_again_and_again() -> Result<()> {
    let question = on_lossy_links(1, 0, "validity-proposed").max_crashes(Max::Any);
    protocol::<Counter<4>>().check(&question.clone().max_restarts(2))?.assert_proved();
    for restarts in [Max::Count(3), Max::Any] {
        protocol::<Counter<4>>()
            .check(&question.clone().max_restarts(restarts))?
            .assert_violated("validity-proposed");
    }
    Ok(())
}

#[test]
fn a_users_declaration_is_named_in_the_first_line() -> Result<()> {
    let unchanged = Requirement::<Consensus>::new(
        "unchanged",
        "no decision changes",
        RequirementClass::Safety,
        |seen, _| match seen.changed.is_empty() {
            true => Ok(()),
            false => Err(Violation { witnesses: Vec::new(), text: String::new() }),
        },
    );
    for (requirement, is_declared) in [(unchanged.clone(), false), (unchanged.monotone(), true)] {
        let verdict = protocol::<Counter<2>>().require(requirement).check(&on_lossy_links(
            2,
            0,
            "unchanged",
        ))?;
        verdict.assert_proved();
        assert_eq!(
            [is_saturated(&verdict), verdict.to_string().contains("monotone as declared")],
            [is_declared; 2]
        );
    }
    Ok(())
}

#[derive(Clone, Data)]
#[data(except(Bits, Renamed))]
struct Order(Signed<Value>);

impl Bits for Order {
    fn bits(&self, _: Domain) -> u32 {
        0
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

impl Renamed for Order {}

/// p0 decides its input, and sends p1 a signed `SENT`. The others decide what p0 has signed.
#[derive(Clone, Data)]
struct Relay<const SENT: u16>;

impl<const SENT: u16> Protocol for Relay<SENT> {
    type Problem = Consensus;
    type Message = Order;
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    const SIGNED: bool = true;

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        cx.send(Process(1), Order(cx.sign(Value(SENT))));
        cx.output(value);
    }

    fn on_message(&mut self, _: Process, Order(order): Order, cx: &mut Context<'_, Self>) {
        if order.signers() == [Process(0)] && cx.me != Process(0) {
            cx.output(*order.body());
        }
    }

    fn lies<'a>(
        liar: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&Order>,
    ) -> LieSpace<'a, Order> {
        let own = liar.keys.iter().map(|key| Order(key.sign(Value(1))));
        LieSpace::one_of(own.chain(liar.received.iter().cloned()).collect())
    }
}

#[test]
fn a_traitor_passes_on_signatures_and_forges_none() -> Result<()> {
    let question =
        on_lossy_links(3, 1, "agreement").inputs(["0", "-", "-"]).script("traitor p1".parse()?);
    let verdict = protocol::<Relay<0>>().check(&question)?;
    assert!(verdict.outcome == Outcome::Proved && is_saturated(&verdict), "{verdict}");
    let verdict = protocol::<Relay<1>>().check(&question)?;
    verdict.assert_violated("agreement");
    assert!(!verdict.notes.iter().any(|it| matches!(it, Note::Missed(_))), "{verdict}");
    Ok(())
}
