//! The proof of termination for a rotating leader, on Chandra-Toueg and on planted bugs.

use quorate::Result;
use quorate::kernel::ProcessSet;
use quorate::kernel::engine::epoch_of;
use quorate::prelude::*;
use quorate::verdict::Assumed;

const CORRECT: u64 = 0;
const WAITS_FOR_ALL: u64 = 1;
const NO_TIMER: u64 = 2;
const NO_REFUSAL: u64 = 3;
const PROPOSES_ON_TIMEOUT: u64 = 4;
const LEADS_ONCE: u64 = 5;
const OLD_TIMER_HALTS: u64 = 6;
const ACKS_ONCE: u64 = 7;
const ECHOES: u64 = 8;
const LATE_MESSAGE_CANCELS: u64 = 9;
const NO_RELAY: u64 = 10;
const TELLS_ONE: u64 = 11;
const LEADER_IGNORES_DECISION: u64 = 12;
const ANSWERS_AFTER_DECISION: u64 = 13;
const RETURNS_TO_ROUND_ONE: u64 = 14;
const TOSSES: u64 = 15;
const OWNS_ITS_ROUNDS: u64 = 16;

#[derive(Clone, Data)]
enum Letter {
    Hello(Epoch),
    Propose(Epoch),
    Reply(Epoch, bool),
    Decided,
}

#[derive(Clone, Data)]
enum Alarm {
    Round,
    Old,
}

/// Chandra-Toueg without values, and with the bug that the configuration names.
///
/// It has its rounds only in a proof. Otherwise it decides at once, and opens two epochs so that
/// the proof by turns refuses it. No other engine can then find a bug before this proof meets it.
#[derive(Clone, Default, Data)]
struct Rotor {
    round: Epoch,
    leader: Option<Process>,
    hellos: ProcessSet,
    replies: ProcessSet,
    acks: ProcessSet,
    has_replied: bool,
    is_finished: bool,
    has_decided: bool,
    /// What a bug remembers of earlier rounds.
    is_marked: bool,
}

type Cx<'a> = Context<'a, Rotor>;

fn has(bug: u64, cx: &Cx<'_>) -> bool {
    *cx.config == Some(bug)
}

impl Rotor {
    fn begin_round(&mut self, cx: &mut Cx<'_>) {
        let has_led = self.leader == Some(cx.me);
        let round = if has(RETURNS_TO_ROUND_ONE, cx) {
            cx.epoch_above(Epoch::default())
        } else if has(OWNS_ITS_ROUNDS, cx) {
            epoch_of(cx.ballot_above(self.round.into()))
        } else {
            cx.epoch_above(self.round)
        };
        let leader = cx.leader_of(round, Process(0));
        let is_marked = self.is_marked || has(LEADS_ONCE, cx) && has_led;

        if has(OLD_TIMER_HALTS, cx) && self.leader.is_none() {
            cx.set_timer(Alarm::Old, 100_000);
        }
        if !has(NO_TIMER, cx) {
            cx.set_timer(Alarm::Round, 100_000);
        }
        cx.send(leader, Letter::Hello(round));
        *self = Self { round, leader: Some(leader), is_marked, ..Self::default() };
    }

    fn finish(&mut self, cx: &mut Cx<'_>) {
        self.is_finished = true;
        cx.set_timer(Alarm::Round, 100_000);
    }

    fn reply(&mut self, leader: Process, is_ack: bool, cx: &mut Cx<'_>) {
        if is_ack || !has(NO_REFUSAL, cx) {
            let is_stubborn = has(ACKS_ONCE, cx) && self.is_marked;
            cx.send(leader, Letter::Reply(self.round, is_ack && !is_stubborn));
        }
        self.is_marked |= is_ack && has(ACKS_ONCE, cx);
        self.has_replied = true;
        if leader != cx.me {
            self.finish(cx);
        }
    }

    fn decide(&mut self, is_told: bool, cx: &mut Cx<'_>) {
        let count = if has(TELLS_ONE, cx) { 1 } else { cx.group.size() };
        if !is_told || !has(NO_RELAY, cx) {
            for other in cx.group.others(cx.me).take(count) {
                cx.send(other, Letter::Decided);
            }
        }
        *self = Self { has_decided: true, ..Self::default() };
        cx.output(Value(0));
    }

    fn on_letter_of_round(&mut self, from: Process, letter: &Letter, cx: &mut Cx<'_>) {
        let majority = cx.group.size() / 2 + 1;
        match *letter {
            Letter::Hello(round) if has(ECHOES, cx) => cx.send(from, Letter::Hello(round)),
            Letter::Hello(round) => {
                self.hellos.insert(from);
                let needed = if has(WAITS_FOR_ALL, cx) { cx.group.size() } else { majority };
                let is_lazy = has(PROPOSES_ON_TIMEOUT, cx) || has(LEADS_ONCE, cx) && self.is_marked;
                if self.hellos.len() == needed && !is_lazy {
                    cx.broadcast(Letter::Propose(round));
                }
            }
            Letter::Propose(_) if !self.has_replied => {
                let is_ack = !has(TOSSES, cx) || cx.choose(2) == 0;
                self.reply(from, is_ack, cx);
            }
            Letter::Reply(_, is_ack) => {
                self.replies.insert(from);
                if is_ack {
                    self.acks.insert(from);
                }
            }
            _ => {}
        }

        if self.acks.len() >= majority {
            self.decide(false, cx);
        } else if self.has_replied && self.replies.len() >= majority {
            self.finish(cx);
        }
    }
}

impl Protocol for Rotor {
    type Problem = Consensus;
    type Message = Letter;
    type Config = Option<u64>;
    type Timer = Alarm;
    type Stable = ();

    fn describe() -> Description {
        Description { ballot_settings: &[("rotates", "1")], ..Description::new("rotor") }
    }

    fn configure(setup: &Setup) -> std::result::Result<Self::Config, String> {
        let bug = setup.number("bug", CORRECT, CORRECT, OWNS_ITS_ROUNDS)?;
        Ok((setup.number("rotates", 0, 0, 1)? == 1).then_some(bug))
    }

    fn domain(_: &Self::Config) -> Domain {
        Domain::BINARY
    }

    fn start(_: &mut Cx<'_>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, cx: &mut Cx<'_>) {
        if cx.config.is_none() {
            self.round = cx.epoch_above(self.round);
            self.round = cx.epoch_above(self.round);
            cx.output(Value(0));
        } else if !self.has_decided {
            self.begin_round(cx);
        }
    }

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Cx<'_>) {
        match letter {
            _ if self.has_decided && has(ANSWERS_AFTER_DECISION, cx) => cx.send(from, letter),
            _ if self.has_decided => {}
            Letter::Decided if has(LEADER_IGNORES_DECISION, cx) && self.leader == Some(cx.me) => {}
            Letter::Decided => self.decide(true, cx),
            Letter::Hello(round) | Letter::Propose(round) | Letter::Reply(round, _) => {
                if round < self.round && has(LATE_MESSAGE_CANCELS, cx) {
                    cx.cancel_timer(Alarm::Round);
                } else if round == self.round && !self.is_finished {
                    self.on_letter_of_round(from, &letter, cx);
                }
            }
        }
    }

    fn on_timer(&mut self, alarm: Alarm, cx: &mut Cx<'_>) {
        let Some(leader) = self.leader else { return };
        match alarm {
            // The leader of round 1 is p0, so this does harm only in a later round.
            Alarm::Old if leader != Process(0) => cx.cancel_timer(Alarm::Round),
            Alarm::Old => {}
            Alarm::Round if self.is_finished => self.begin_round(cx),
            Alarm::Round if leader != cx.me => self.reply(leader, false, cx),
            Alarm::Round if has(PROPOSES_ON_TIMEOUT, cx) => {
                cx.broadcast(Letter::Propose(self.round));
            }
            Alarm::Round => {}
        }
    }
}

/// Returns the question for termination, with options that each have a value.
fn question(line: &str) -> Result<Question> {
    let line = format!("{line} --require termination");
    let words = Vec::from_iter(line.split_whitespace());
    let keys = words.chunks(2).map(|pair| (pair[0].trim_start_matches('-').into(), pair[1].into()));
    Ok(Question::default().read(keys)?.rounds(Max::Any))
}

fn check_chandra_toueg(options: &str) -> Result<Verdict> {
    let question = question(&format!("protocol chandra-toueg {options}"))?;
    quorate::check(quorate_built_in::catalogue(), &question)
}

fn check_rotor(bug: u64, options: &str) -> Result<Verdict> {
    protocol::<Rotor>().check(&question(&format!("--inputs 0,0,0 {options}"))?.set("bug", bug))
}

fn has_proof(verdict: &Verdict) -> bool {
    verdict.extent.assumes.contains(&Assumed::StrongDetector)
}

fn in_one_line(verdict: &Verdict) -> String {
    Vec::from_iter(verdict.to_string().split_whitespace()).join(" ")
}

#[test]
fn chandra_toueg_terminates_and_the_verdict_states_the_condition() -> Result<()> {
    let verdict = check_chandra_toueg(quorate_seeds::size("-n 2 -f 0", "-n 3 -f 1"))?;
    verdict.assert_proved();
    assert!(has_proof(&verdict), "{verdict}");
    assert!(in_one_line(&verdict).contains("terminates if in the end some correct process"), "{verdict}");
    assert!(in_one_line(&verdict).contains("waits until its receiver is in its round"));
    assert!(in_one_line(&verdict).contains("only for detector=any"), "{verdict}");
    Ok(())
}

#[test]
fn a_minority_does_not_decide() -> Result<()> {
    check_chandra_toueg("-n 2 -f 1")?.assert_violated("termination");
    Ok(())
}

#[test]
#[ignore = "slow: other searches follow a proof that has failed"]
fn the_liveness_mutants_of_chandra_toueg_are_not_proved() -> Result<()> {
    for mutant in ["waits-for-acks", "keeps-it-to-itself"] {
        let verdict = check_chandra_toueg(&format!("--mutant {mutant} --budget 5"))?;
        assert!(!has_proof(&verdict), "{verdict}");
        assert_ne!(verdict.outcome, Outcome::Proved, "{verdict}");
    }
    Ok(())
}

#[test]
fn the_proof_does_not_depend_on_who_wrote_the_protocol() -> Result<()> {
    let verdict = check_rotor(CORRECT, "-n 3 -f 1")?;
    assert!(has_proof(&verdict), "{verdict}");
    Ok(())
}

#[test]
fn a_protocol_that_needs_every_process_is_proved_only_without_crashes() -> Result<()> {
    assert!(has_proof(&check_rotor(WAITS_FOR_ALL, "-n 3 -f 0")?));
    assert!(!has_proof(&check_rotor(WAITS_FOR_ALL, "-n 3 -f 1")?));
    Ok(())
}

#[test]
fn lossy_links_and_ballots_with_an_owner_get_no_proof() -> Result<()> {
    assert!(!has_proof(&check_rotor(CORRECT, "-n 3 -f 1 --links lossy")?));
    assert!(!has_proof(&check_rotor(OWNS_ITS_ROUNDS, "-n 3 -f 1")?));
    Ok(())
}

fn assert_refused(bug: u64, reason: &str) -> Result<()> {
    let verdict = check_rotor(bug, "-n 3 -f 1")?;
    assert!(!has_proof(&verdict), "bug {bug}: {verdict}");
    assert!(in_one_line(&verdict).contains(reason), "bug {bug}: {verdict}");
    Ok(())
}

#[test]
fn a_round_that_can_block_is_refused() -> Result<()> {
    for bug in
        [WAITS_FOR_ALL, NO_TIMER, NO_REFUSAL, PROPOSES_ON_TIMEOUT, LEADS_ONCE, OLD_TIMER_HALTS]
    {
        assert_refused(bug, "may wait in a round for ever")?;
    }
    Ok(())
}

#[test]
fn rounds_without_progress_are_refused() -> Result<()> {
    assert_refused(ACKS_ONCE, "may lead a round without a decision")?;
    assert_refused(ECHOES, "whose steps may never end")?;
    assert_refused(RETURNS_TO_ROUND_ONE, "does not go from its highest epoch to the next")
}

#[test]
fn a_decision_that_may_not_reach_all_is_refused() -> Result<()> {
    assert_refused(NO_RELAY, "does not just tell all others")?;
    assert_refused(TELLS_ONE, "does not just tell all others")?;
    assert_refused(LEADER_IGNORES_DECISION, "is told of a decision, and does not decide")
}

#[test]
fn steps_that_the_search_would_miss_are_refused() -> Result<()> {
    assert_refused(LATE_MESSAGE_CANCELS, "reacts to a message of an earlier round")?;
    assert_refused(ANSWERS_AFTER_DECISION, "after it has decided")?;
    assert_refused(TOSSES, "makes a random choice")
}
