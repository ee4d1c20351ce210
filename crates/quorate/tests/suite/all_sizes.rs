//! Tests of `check --all-sizes` and `--weakest-bound`: the three answers, and the refusals.

use quorate::prelude::*;
use quorate::protocols::multicast::{MulticastHandlers, PerMulticast};

use crate::program::{assert_rejected, quorate, run_printed, temp_folder};

fn headline(options: &str) -> String {
    let result = quorate(&format!("check {options} -q"));
    result.out.lines().next().unwrap_or(&result.err).into()
}

fn assert_headline(options: &str, start: &str) {
    let headline = headline(options);
    assert!(headline.starts_with(start), "{options}: {headline}");
}

#[test]
fn the_textbook_bounds_are_proved() {
    for (options, sizes) in [
        ("phase-king", "n > 4f"),
        ("phase-king --values 4", "n > 4f"),
        ("phase-king-3f", "n > 3f"),
        ("turpin-coan --values 3", "n > 3f"),
        ("flood-set", "n > f"),
        ("flood-set --set send=all", "n > f"),
        ("min-flood --values 3", "n > f"),
        ("wait-for-all", "n with f = 0"),
        ("ben-or", "n > 2f, except for termination"),
        ("ben-or-byzantine", "n > 5f, except for termination"),
        ("bracha", "n > 3f"),
        ("reliable", "n > f"),
        ("uniform", "n > 2f"),
        ("two-phase-commit", "n > f"),
    ] {
        assert_headline(&format!("{options} --all-sizes"), &format!("proved for all {sizes} ("));
    }
}

#[test]
fn a_mutant_breaks_at_its_smallest_size() {
    for (protocol, mutant, n, f) in [
        ("phase-king", "at-least", 6, 1),
        ("phase-king", "one-king", 5, 1),
        ("phase-king-3f", "propose-at-one-less", 1, 0),
        ("phase-king-3f", "keep-at-one-less", 4, 1),
        ("min-flood", "quiet-round", 3, 1),
        ("turpin-coan", "unasked", 4, 1),
        ("ben-or", "tosses-anyway", 3, 1),
        ("ben-or-byzantine", "majority-of-received", 7, 1),
        ("ben-or-byzantine", "at-least-half", 7, 1),
        ("bracha", "deliver-at-2f", 4, 1),
        ("uniform", "f-acks", 3, 1),
        ("two-phase-commit", "yes-not-stored", 2, 0),
    ] {
        let headline = headline(&format!("{protocol} --mutant {mutant} --all-sizes"));
        let size = format!("({protocol}, n = {n}, f = {f},");
        assert!(
            headline.starts_with("violated") && headline.contains(&size),
            "{mutant}: {headline}"
        );
    }
}

/// Each of these thresholds is right in every group that can be searched.
#[test]
fn errors_that_only_large_groups_show_are_found_and_replay() {
    let path = temp_folder("all-sizes-large").join("run.json");
    for (protocol, setting, n, f) in [
        ("phase-king", "keep=7n/10+1", 14, 3),
        ("phase-king", "keep=2n/3+1", 10, 2),
        ("phase-king", "keep=5n/7+1", 18, 4),
        ("phase-king-3f", "keep=3n/5+1", 13, 4),
        ("phase-king-3f", "propose=5n/8+1", 11, 3),
        ("phase-king-3f", "adopt=3n/10+1", 13, 4),
        ("bracha", "ready=7n/10+1", 10, 3),
    ] {
        let options = format!("{protocol} --set {setting} --all-sizes --trace {}", path.display());
        let size = format!("({protocol}, n = {n}, f = {f},");
        for result in
            [quorate(&format!("check {options}")), quorate(&format!("replay {}", path.display()))]
        {
            assert!(
                result.out.starts_with("violated") && result.out.contains(&size),
                "{result:#?}"
            );
        }
    }
}

#[test]
fn the_printed_run_of_a_large_group_violates_agreement() {
    let result = quorate("check phase-king --set keep=7n/10+1 --all-sizes");
    assert!(result.out.contains("it is proved for n = 1 to 13"), "{result:#?}");
    let run = run_printed(result.line("this run:").expect("the command is short enough").trim());
    assert_eq!((result.code, run.code), (10, 10), "{run:#?}");
}

#[test]
fn a_given_size_claims_nothing_about_smaller_ones() {
    let result =
        quorate("check phase-king --mutant at-least --all-sizes -n 42 -f 10 --format json");
    assert_eq!((result.code, &result.json()["n"]), (10, &42.into()), "{result:#?}");
    assert!(result.json()["all_sizes"]["proved_for"].is_null(), "{result:#?}");
    assert_headline(
        "phase-king --mutant at-least --all-sizes -n 41 -f 10",
        "proved for n = 41, f = 10",
    );
}

#[test]
fn the_proof_shows_where_the_bound_is_used() {
    let out = quorate("check phase-king --all-sizes").out;
    for line in ["2 p[0] <= n + 2f", "n <= 4f, against n > 4f", "one of the f + 1 phases"] {
        assert!(out.contains(line), "{line}: {out}");
    }
}

#[test]
fn of_paxos_only_the_quorums_are_proved() {
    let result = quorate("check paxos --all-sizes");
    assert_eq!(result.code, 20);
    assert!(
        result.out.contains("quorums are proved for all n > 2f, and that is all"),
        "{result:#?}"
    );
    assert_headline(
        "pbft --all-sizes --require quorum-intersection",
        "proved for all n > 3f, of the quorums",
    );
    assert_headline("paxos --all-sizes --mutant half-quorum", "violated");
}

#[test]
fn the_weakest_bounds_are_those_of_the_papers() {
    let plot = temp_folder("all-sizes-plot").join("plot.svg");
    let result = quorate(&format!("check phase-king --weakest-bound --plot {}", plot.display()));
    assert!(result.out.starts_with("proved for all n > 4f ("), "{result:#?}");
    assert!(result.out.contains("n = 4 and f = 1, agreement is violated"), "{result:#?}");
    let plot = std::fs::read_to_string(plot).expect("the plot was written");
    assert!(plot.contains("class=\"proved\"") && plot.contains("class=\"violated\""));
    for (options, sizes) in [
        ("flood-set", "n > f"),
        ("phase-king --mutant at-least", "odd n > 4f"),
        ("phase-king-3f --mutant keep-at-one-less", "n >= 3f + 2"),
        ("phase-king-3f --mutant propose-at-one-less", "n >= 3f + 3"),
    ] {
        assert_headline(
            &format!("{options} --weakest-bound"),
            &format!("proved for all {sizes} ("),
        );
    }
}

#[test]
fn an_open_threshold_gets_the_formulas_that_work() {
    let json = quorate("check phase-king --all-sizes --set 'keep=?' --format json").json();
    assert_eq!(json["all_sizes"]["thresholds"], serde_json::json!(["n/2+f+1", "n-f"]));
}

#[test]
fn a_plain_check_says_what_is_known_of_all_sizes() {
    assert!(quorate("check min-flood").out.contains("It is also proved for all n > f"));
    let small = quorate("check phase-king -n 5 -f 1 --set keep=7n/10+1");
    assert!(small.code == 0 && small.out.contains("Another size may break"), "{small:#?}");
}

#[test]
fn what_the_proof_cannot_honour_is_refused() {
    for (options, reason) in [
        ("om --all-sizes", "do not only count messages"),
        ("paxos --all-sizes --mutant ignores-report", "only the size of its quorums"),
        ("flood-set --all-sizes --rounds 2", "leave out --rounds"),
        ("flood-set --all-sizes --max-flips 1", "leave out --max-flips"),
        ("flood-set --all-sizes --faults omission", "no omissions"),
        ("flood-set --all-sizes --values 9", "take fewer values"),
        ("phase-king --all-sizes --set 'keep=n*f'", "a formula in n and f"),
        ("phase-king --all-sizes --set 'other=?'", "has keep"),
        ("phase-king --weakest-bound -n 5", "leave out -n and -f"),
        ("phase-king --certificate proof.json", "add --all-sizes"),
    ] {
        let result = quorate(&format!("check {options}"));
        assert_rejected(&result, 2, options);
        assert!(result.err.contains(reason), "{result:#?}");
    }
}

/// The one-third rule (Charron-Bost, Schiper 2009). It is safe however many crash. Beyond n > 3f
/// its invariant says how many processes hold a value, and a node says only which are held.
#[derive(Clone, Data)]
struct OneThird(Value);

impl ThresholdRounds for OneThird {
    type Message = Value;
    const SCHEDULE: Schedule = Schedule::phases_of(1);

    fn messages(_: u16, domain: Domain) -> LieSpace<'static, Value> {
        LieSpace::one_of(domain.values().collect())
    }

    fn start(input: Option<Value>) -> Self {
        Self(input.unwrap_or(Value::DEFAULT))
    }

    fn send(&self, _: u16, _: &Scope<'_>) -> Option<Value> {
        Some(self.0)
    }

    fn receive(&mut self, _: u16, view: &RoundView<'_, Value>) -> Option<Value> {
        let votes = view.tally(|vote| Some(*vote));
        let (value, most) = votes.most_frequent().filter(|_| 3 * votes.total() > 2 * view.n)?;
        self.0 = value;
        (3 * most > 2 * view.n).then_some(value)
    }

    fn describe() -> Description {
        Description {
            bound: Bound::THIRD,
            promises: &["agreement"],
            ..Description::new("one-third")
        }
    }
}

#[test]
fn the_one_third_rule_is_never_called_violated() -> quorate::Result<()> {
    let rule = rounds::<Synchronous<OneThird>>().with_automaton();
    rule.check(&Question::default().all_sizes())?.assert_proved();
    for (n, f) in [(6, 3), (7, 6), (10, 5)] {
        let verdict = rule.check(&Question::new(n, f).all_sizes().require("agreement"))?;
        assert_ne!(verdict.outcome(), Outcome::Violated, "{verdict}");
    }
    Ok(())
}

/// Authenticated echo broadcast (Cachin, Guerraoui, Rodrigues 2011, algorithm 3.16). It is
/// consistent, but a traitor can make some deliver and others not.
#[derive(Clone, Default, Data)]
struct EchoBroadcast {
    has_echoed: bool,
    has_delivered: bool,
}

#[derive(Clone, Data)]
enum EchoMessage {
    Send(Value),
    Echo(Value),
}

impl ThresholdHandlers for EchoBroadcast {
    type Message = EchoMessage;
    type Stable = ();

    fn messages(domain: Domain) -> Vec<EchoMessage> {
        domain.values().flat_map(|it| [EchoMessage::Send(it), EchoMessage::Echo(it)]).collect()
    }

    fn is_leader_only(message: &EchoMessage) -> bool {
        matches!(message, EchoMessage::Send(_))
    }

    fn counts(&self, message: &EchoMessage) -> bool {
        !self.has_delivered && !Self::is_leader_only(message)
    }

    fn on_input(&mut self, value: Value, cx: &mut EventContext<'_, Self>) {
        cx.send(Recipients::All, EchoMessage::Send(value));
    }

    fn on_message(&mut self, message: EchoMessage, cx: &mut EventContext<'_, Self>) {
        match message {
            EchoMessage::Send(value) if !std::mem::replace(&mut self.has_echoed, true) => {
                cx.send(Recipients::All, EchoMessage::Echo(value));
            }
            EchoMessage::Echo(value) if 2 * cx.count(&message) > cx.n + cx.f => {
                self.has_delivered = true;
                cx.output(value);
            }
            _ => {}
        }
    }

    fn describe() -> Description {
        Description { faults: Faults::Byzantine, bound: Bound::THIRD, ..Description::new("echo") }
    }
}

impl MulticastHandlers for EchoBroadcast {}

#[test]
fn echo_broadcast_is_consistent_but_not_total() -> quorate::Result<()> {
    let echo = protocol::<PerMulticast<EchoBroadcast>>().with_automaton();
    let all = || Question::default().all_sizes();
    echo.check(&all().require("consistency").require("validity"))?.assert_proved();
    echo.check(&all().require("totality"))?.assert_violated("totality");
    Ok(())
}
