//! Ways in which a Rust handler could learn more of a ballot than its order. The proof for all
//! ballots once noticed them only if one of its random runs happened to.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::Path;

use quorate::Result;
use quorate::kernel::engine::{ballot_key, epoch_of};
use quorate::kernel::{Notation, Renamed};
use quorate::prelude::*;

use crate::certificates::read_certificate;

const HASH: u64 = 0;
const TEXT: u64 = 1;
const IDLE_DRAW: u64 = 2;
const HIDDEN: u64 = 3;
const CONSTANT: u64 = 4;
const TWO_FIRST_LEADERS: u64 = 5;
const DECIDES_BY_KEY: u64 = 6;
const MARKS_BY_KEY: u64 = 7;
const FAILED_ASSERTION: u64 = 8;

/// A ballot that a renumbering does not reach.
#[derive(Clone, Default, Data)]
#[data(except(Renamed))]
struct Hidden {
    ballot: Ballot,
}

impl Renamed for Hidden {}

/// Each process opens ballots, and p0 decides 0. A process decides 1 if the trick of the
/// configuration succeeds.
#[derive(Clone, Default, Data)]
struct Trickster {
    latest: Ballot,
    first: Ballot,
    hidden: Hidden,
    is_marked: bool,
}

#[derive(Clone, Data)]
enum Alarm {
    Open,
    Try,
}

impl Trickster {
    /// Changes the state on a condition. Returns false, so that no search finds a violation.
    fn mark_if(&mut self, condition: bool) -> bool {
        self.is_marked |= condition;
        false
    }

    fn succeeds(&mut self, cx: &mut Context<'_, Self>) -> bool {
        let hash = |ballot| BuildHasherDefault::<DefaultHasher>::default().hash_one(ballot);
        let (trick, constant) = *cx.config;
        // This is the key of the ballot 2.1, which is the fourth of two processes.
        let is_fourth_ballot = ballot_key(self.latest) == 2 << 16 | 2;
        match trick {
            DECIDES_BY_KEY => is_fourth_ballot,
            MARKS_BY_KEY => self.mark_if(is_fourth_ballot),
            HASH => hash(self.latest) != hash(self.first),
            TEXT => self.mark_if(self.latest.to_string().starts_with("40.")),
            IDLE_DRAW => self.mark_if(cx.ballot_above(self.first) < self.latest),
            HIDDEN => {
                self.hidden.ballot = self.latest;
                false
            }
            CONSTANT => {
                self.first = constant;
                false
            }
            TWO_FIRST_LEADERS => {
                let epoch = epoch_of(self.latest);
                cx.leader_of(epoch, Process(0)) != cx.leader_of(epoch, Process(1))
            }
            _ => {
                assert_eq!(self.first, self.latest);
                false
            }
        }
    }
}

impl Protocol for Trickster {
    type Problem = Consensus;
    type Message = ();
    type Config = (u64, Ballot);
    type Timer = Alarm;
    type Stable = ();

    fn describe() -> Description {
        Description { promises: &["uniform-agreement"], ..Description::new("trickster") }
    }

    fn configure(setup: &Setup) -> std::result::Result<Self::Config, String> {
        let constant = Ballot::read("40.0").expect("it is the text of a ballot");
        Ok((setup.number("trick", 0, 0, FAILED_ASSERTION)?, constant))
    }

    fn domain(_: &Self::Config) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        cx.set_timer(Alarm::Open, 100_000);
        cx.set_timer(Alarm::Try, 100_000);
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: Process, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, alarm: Alarm, cx: &mut Context<'_, Self>) {
        cx.set_timer(alarm.clone(), 100_000);
        match alarm {
            Alarm::Open => {
                self.latest = match cx.config.0 {
                    TWO_FIRST_LEADERS => cx.epoch_above(epoch_of(self.latest)).into(),
                    _ => cx.ballot_above(self.latest),
                };
                if self.first == Ballot::default() {
                    self.first = self.latest;
                }
                if cx.me == Process(0) {
                    cx.output(Value(0));
                }
            }
            Alarm::Try if self.latest != Ballot::default() && self.succeeds(cx) => {
                cx.output(Value(1));
            }
            Alarm::Try => {}
        }
    }
}

fn question(trick: u64, timeouts: u8) -> Question {
    let mut question = Question::new(2, 1).inputs([0, 1]).set("trick", trick).rounds(Max::Any);
    question.search.untimed = true;
    question.max_timeouts(timeouts).max_crashes(0)
}

fn check(trick: u64, timeouts: u8) -> Result<Verdict> {
    protocol::<Trickster>().check(&question(trick, timeouts))
}

#[test]
fn all_ballots_have_one_hash_in_a_handler() -> Result<()> {
    let verdict = check(HASH, 4)?;
    verdict.assert_proved();
    assert!(verdict.extent.covers_all_ballots(), "{verdict}");
    Ok(())
}

#[test]
fn a_handler_that_learns_more_than_the_order_of_ballots_is_refused() -> Result<()> {
    for (trick, reason) in [
        (TEXT, "uses the number of a ballot"),
        (IDLE_DRAW, "may open an earlier ballot"),
        (HIDDEN, "a ballot that the proof cannot renumber"),
        (CONSTANT, "uses the number of a ballot"),
    ] {
        let verdict = check(trick, 0)?;
        assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
        assert!(verdict.to_string().contains(reason), "{verdict}");
    }
    Ok(())
}

/// The proof chose one leader for the current epoch, whichever process a call named as the first.
#[test]
fn two_rotations_of_leaders_may_differ_in_one_epoch() -> Result<()> {
    check(TWO_FIRST_LEADERS, 4)?.assert_violated("uniform-agreement");
    Ok(())
}

#[test]
fn an_assertion_that_prints_ballots_gets_its_counterexample() -> Result<()> {
    let verdict = check(FAILED_ASSERTION, 4)?;
    assert_eq!(verdict.outcome, Outcome::Violated, "{verdict}");
    assert!(!verdict.to_string().contains("uses the number"), "{verdict}");
    Ok(())
}

/// The module `engine` tells a handler the number of a ballot, and no layer can notice that. Here
/// it stands in for any mistake that the search and the verifier's own layers share.
#[test]
fn the_search_with_real_ballots_refuses_what_the_layers_accept() -> Result<()> {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("trickster.json");
    let mut question = question(HASH, 4);
    question.files.certificate = Some(path.clone());
    protocol::<Trickster>().check(&question)?.assert_proved();
    let bytes = std::fs::read(&path).expect("it is written");
    let certificate: serde_json::Value = serde_json::from_slice(&bytes).expect("it is JSON");

    let mut catalogue = quorate_built_in::catalogue().clone();
    catalogue.add(protocol::<Trickster>().into());
    let verify = |trick: u64| {
        let mut edited = certificate.clone();
        edited["question"]["set"] = serde_json::json!([format!("trick={trick}")]);
        std::fs::write(&path, edited.to_string()).expect("the folder is writable");
        read_certificate(&path)?.verify(&catalogue)
    };

    let real = verify(HASH)?.real;
    assert!(real.is_complete && real.ballots == 4, "{real:?}");
    for (trick, reason) in [
        (DECIDES_BY_KEY, "a run with real ballots violates uniform-agreement"),
        (MARKS_BY_KEY, "a run with real ballots reaches a state that the certificate lacks"),
    ] {
        let refusal = verify(trick).expect_err("it is refused").to_string();
        assert!(refusal.contains(reason), "{refusal}");
    }
    Ok(())
}
