//! A Paxos in Rust as people write it, with rejections, a learner and invariants of its own.

use std::collections::BTreeMap;

use quorate::prelude::*;
use quorate::{Result, Subject};

type Vote = (Ballot, Value);

#[derive(Clone, Data)]
enum Letter {
    Prepare(Ballot),
    Promise(Ballot, Option<Vote>),
    Accept(Vote),
    Accepted(Vote),
    /// A ballot, and the larger one that its acceptor has promised.
    Reject(Ballot, Ballot),
}

/// The bug that a question has planted, by its number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Bug {
    None,
    IgnoresVotes,
    DecidesOnOneVote,
}

#[derive(Clone, Default, Data)]
struct Proposer {
    input: Option<Value>,
    /// The highest ballot that a rejection has named.
    seen: Ballot,
    /// The promises for the stored ballot, or `None` if the proposer waits for none.
    promises: Option<BTreeMap<Process, Option<Vote>>>,
}

#[derive(Clone, Data)]
struct Acceptor;

#[derive(Clone, Default, Data)]
struct AcceptorDisk {
    promised: Ballot,
    vote: Option<Vote>,
}

#[derive(Clone, Default, Data)]
struct Learner {
    /// The vote of each acceptor that has arrived last.
    heard: BTreeMap<Process, Vote>,
}

type Paxos = Composition<Composition<Proposer, Acceptor>, Learner>;

fn is_majority(count: usize, group: Group) -> bool {
    2 * count > usize::from(group.n)
}

impl Protocol for Proposer {
    type Problem = Consensus;
    type Message = Letter;
    type Config = Bug;
    type Timer = ();
    type Stable = Stored<Ballot>;

    fn describe() -> Description {
        Description { links: Links::Lossy, promises: &["agreement"], ..Description::new("natural") }
    }

    fn configure(setup: &Setup) -> std::result::Result<Bug, String> {
        let bugs = [Bug::None, Bug::IgnoresVotes, Bug::DecidesOnOneVote];
        Ok(bugs[setup.number("bug", 0, 0, 2)? as usize])
    }

    fn domain(_: &Bug) -> Domain {
        Domain::BINARY
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, input: Value, cx: &mut Context<'_, Self>) {
        self.input = Some(input);
        self.on_timer((), cx);
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        let ballot = cx.ballot_above(cx.stable().0.max(self.seen));
        cx.persist(ballot);
        self.promises = Some(BTreeMap::new());
        cx.broadcast(Letter::Prepare(ballot));
        cx.set_timer((), 100_000);
    }

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Context<'_, Self>) {
        match letter {
            Letter::Reject(ballot, promised) => {
                self.seen = self.seen.max(promised);
                if ballot == cx.stable().0 {
                    self.promises = None;
                }
            }
            Letter::Promise(ballot, vote) if ballot == cx.stable().0 => {
                let (Some(promises), Some(input)) = (&mut self.promises, self.input) else {
                    return;
                };
                promises.insert(from, vote.filter(|_| *cx.config != Bug::IgnoresVotes));
                if is_majority(promises.len(), cx.group) {
                    let value = promises.values().flatten().max().map_or(input, |vote| vote.1);
                    cx.broadcast(Letter::Accept((ballot, value)));
                    self.promises = None;
                }
            }
            _ => {}
        }
    }
}

impl Protocol for Acceptor {
    type Problem = Consensus;
    type Message = Letter;
    type Config = Bug;
    type Timer = ();
    type Stable = Stored<AcceptorDisk>;

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Context<'_, Self>) {
        let AcceptorDisk { promised, vote } = cx.stable().0;
        match letter {
            Letter::Prepare(ballot) | Letter::Accept((ballot, _)) if ballot < promised => {
                cx.send(from, Letter::Reject(ballot, promised));
            }
            Letter::Prepare(ballot) => {
                cx.persist(AcceptorDisk { promised: ballot, vote });
                cx.send(from, Letter::Promise(ballot, vote));
            }
            Letter::Accept(vote) => {
                cx.persist(AcceptorDisk { promised: vote.0, vote: Some(vote) });
                cx.broadcast(Letter::Accepted(vote));
            }
            _ => {}
        }
    }
}

impl Protocol for Learner {
    type Problem = Consensus;
    type Message = Letter;
    type Config = Bug;
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, _: Value, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Context<'_, Self>) {
        let Letter::Accepted(vote) = letter else { return };
        self.heard.insert(from, vote);

        let votes = self.heard.values().filter(|heard| **heard == vote).count();
        if is_majority(votes, cx.group) || *cx.config == Bug::DecidesOnOneVote {
            cx.output(vote.1);
        }
    }
}

impl Part<Proposer> for Acceptor {
    fn receives(letter: &Letter) -> bool {
        matches!(letter, Letter::Prepare(_) | Letter::Accept(_))
    }
}

impl Part<Composition<Proposer, Acceptor>> for Learner {
    fn receives(letter: &Letter) -> bool {
        matches!(letter, Letter::Accepted(_))
    }
}

/// Returns a question whose bounds only shorten the search after a refusal.
fn for_all_ballots(n: u16) -> Question {
    let inputs = if n == 2 { "0,1" } else { "0,1,-" };
    let question = Question::new(n, 1).rounds(Max::Any).max_timeouts(1).max_crashes(0);
    question.read([("inputs".into(), inputs.into())]).expect("the inputs are valid")
}

fn assert_proved_for_all_ballots(verdict: &Verdict) {
    verdict.assert_proved();
    assert!(verdict.headline().starts_with(" for all ballots"), "{verdict}");
}

#[test]
fn a_paxos_with_rejections_and_a_learner_is_proved() -> Result<()> {
    let verdict = protocol::<Paxos>().check(&for_all_ballots(quorate_seeds::size(2, 3)))?;
    assert_proved_for_all_ballots(&verdict);
    Ok(())
}

#[test]
fn its_planted_bugs_are_found() -> Result<()> {
    for (bug, n) in [(1, 2), (2, 3)].into_iter().take(quorate_seeds::size(1, 2)) {
        let verdict = protocol::<Paxos>().check(&for_all_ballots(n).set("bug", bug))?;
        verdict.assert_violated("agreement");
    }
    Ok(())
}

#[test]
fn an_invariant_over_pairs_of_outputs_is_proved_or_violated() -> Result<()> {
    for (bug, outcome) in [(0, Outcome::Proved), (1, Outcome::Violated)] {
        let subject = protocol::<Paxos>()
            .invariant_of_output_pairs("one-value", |(_, first), (_, second)| first == second);
        let mut question = for_all_ballots(2).set("bug", bug);
        question.subject.require = vec!["one-value".into()];

        let verdict = subject.check(&question)?;
        assert_eq!(verdict.outcome, outcome, "{verdict}");
    }
    Ok(())
}

#[test]
#[ignore = "slow: guided searches of handlers that are not optimised"]
fn an_invariant_over_all_outputs_gets_the_reason() -> Result<()> {
    let subject =
        protocol::<Paxos>().invariant_with_outputs("few", |_, outputs| outputs.len() < 50);
    let mut question = for_all_ballots(2).max_timeouts(0);
    question.subject.require = vec!["few".into()];

    let verdict = subject.check(&question)?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("invariant_of_output_pairs"), "{verdict}");
    Ok(())
}

/// Checks one invariant of a subject.
fn check_invariant(subject: &Subject<Paxos, Consensus>, name: &str) -> Result<Verdict> {
    let mut question = for_all_ballots(2);
    question.subject.require = vec![name.into()];
    subject.check(&question)
}

fn has_one_value_in_a_ballot(votes: &[Vote]) -> bool {
    votes.iter().all(|first| votes.iter().all(|second| first.0 != second.0 || first.1 == second.1))
}

#[test]
fn an_invariant_over_disks_is_proved_or_violated() -> Result<()> {
    let votes = |disks: &[(Process, &<Paxos as Protocol>::Stable)]| {
        Vec::from_iter(disks.iter().filter_map(|(_, disk)| disk.0.1.0.vote))
    };
    let subject = protocol::<Paxos>()
        .invariant_of_disks("one-value", move |disks| has_one_value_in_a_ballot(&votes(disks)))
        .invariant_of_disks("one-ballot", move |disks| {
            votes(disks).windows(2).all(|two| two[0] == two[1])
        });

    assert_proved_for_all_ballots(&check_invariant(&subject, "one-value")?);
    check_invariant(&subject, "one-ballot")?.assert_violated("one-ballot");
    Ok(())
}

/// Such an invariant once made the hint `seen` count as a variable like any other, and the refusal
/// then blamed the protocol. The test above follows the advice.
#[test]
fn an_invariant_over_whole_states_gets_the_reason() -> Result<()> {
    let subject = protocol::<Paxos>().invariant("one-value", |state| {
        let disks = state.group().processes().filter_map(|who| state.stable(who));
        has_one_value_in_a_ballot(&Vec::from_iter(disks.filter_map(|disk| disk.0.1.0.vote)))
    });

    let verdict = check_invariant(&subject, "one-value")?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("`invariant_of_disks`"), "{verdict}");
    Ok(())
}

#[test]
#[ignore = "slow: guided searches of handlers that are not optimised"]
fn an_invariant_over_messages_gets_the_reason() -> Result<()> {
    let subject = protocol::<Paxos>().invariant("few", |state| state.in_flight().count() < 50);
    let verdict = check_invariant(&subject, "few")?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("the messages in flight"), "{verdict}");
    Ok(())
}

/// The proof numbers ballots by their order, so this was never false in any of its states.
#[test]
fn an_invariant_that_prints_a_ballot_gets_the_reason() -> Result<()> {
    let subject = protocol::<Paxos>().invariant_of_disks("not-700", |disks| {
        disks.iter().all(|(_, disk)| disk.0.1.0.promised.to_string() != "700.0")
    });
    let verdict = check_invariant(&subject, "not-700")?;
    assert_eq!(verdict.outcome, Outcome::Inconclusive, "{verdict}");
    assert!(verdict.to_string().contains("prints or encodes a ballot"), "{verdict}");
    Ok(())
}
