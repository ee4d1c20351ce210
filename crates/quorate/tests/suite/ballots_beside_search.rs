//! Compares the proof for all ballots with the bounded search and with the verifier, on variations
//! of Paxos. Some of them are right and some wrong, and some of each kind are not closed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use quorate::Result;
use quorate::prelude::*;
use quorate::verdict::Note;
use quorate::verdict::Unbounded;
use serde_json::{Value as Json, json};

use crate::certificates::read_certificate;

/// A way in which a variation differs from plain Paxos.
#[derive(Clone, Copy, Debug)]
enum Change {
    // These keep Paxos right and closed, each by itself.
    SmallFirstQuorum,
    SmallSecondQuorum,
    PromisesOnce,
    Refuses,
    RetriesWhenRefused,
    Announces,
    // These keep it right, and break one condition.
    KeepsItsBallot,
    OutbidsOnlyItself,
    RepeatsOldVote,
    RemembersAllBallots,
    SkipsABallot,
    CountsOldMessages,
    CountsSomeOldMessages,
    // These may make it wrong.
    SharesBallots,
    HeedsSmaller,
    AcceptRaisesNothing,
    ForgetsPromise,
    ForgetsVote,
    TakesLowest,
    IgnoresReports,
    CountsOldPromises,
    CountsOldVotes,
    KeepsVotes,
    DecidesAtBoot,
}

const HARMLESS: u32 = Change::KeepsItsBallot as u32;
const CHANGES: u32 = Change::DecidesAtBoot as u32 + 1;

fn set_of(changes: &[Change]) -> u64 {
    changes.iter().map(|change| 1 << *change as u32).sum()
}

type Vote = Option<(Ballot, Value)>;

#[derive(Clone, Default, Data)]
struct Disk {
    tried: Ballot,
    promised: Ballot,
    vote: Vote,
}

#[derive(Clone, Data)]
enum Letter {
    Prepare(Ballot),
    Promise(Ballot, Vote),
    Accept(Ballot, Value),
    Accepted(Ballot),
    Refuse(Ballot, Ballot),
    Decided(Value),
    Hello,
}

#[derive(Clone, Default, Data)]
struct Synod {
    input: Option<Value>,
    ballot: Ballot,
    promises: BTreeMap<Process, Vote>,
    proposal: Option<Value>,
    votes: BTreeSet<Process>,
    seen: BTreeSet<Ballot>,
    has_had_old_message: bool,
}

type Cx<'a> = Context<'a, Synod>;

fn has(cx: &Cx<'_>, change: Change) -> bool {
    cx.config >> change as u32 & 1 == 1
}

fn quorum(cx: &Cx<'_>, small: Change) -> usize {
    cx.group.size() / 2 + usize::from(!has(cx, small))
}

fn store(cx: &mut Cx<'_>, change: impl FnOnce(&mut Disk)) {
    let mut disk = cx.stable().0.clone();
    change(&mut disk);
    cx.persist(disk);
}

impl Synod {
    fn give_up(&mut self, cx: &Cx<'_>) {
        (self.ballot, self.promises, self.proposal) = Default::default();
        self.votes.retain(|_| has(cx, Change::KeepsVotes));
    }

    fn open(&mut self, cx: &mut Cx<'_>) {
        self.give_up(cx);
        let Disk { tried, promised, .. } = cx.stable().0;
        self.ballot = if has(cx, Change::OutbidsOnlyItself) { tried } else { tried.max(promised) };
        for _ in 0..=has(cx, Change::SkipsABallot).into() {
            self.ballot = match has(cx, Change::SharesBallots) {
                true => cx.epoch_above(quorate::kernel::engine::epoch_of(self.ballot)).into(),
                false => cx.ballot_above(self.ballot),
            };
        }
        store(cx, |disk| disk.tried = self.ballot);
        cx.broadcast(Letter::Prepare(self.ballot));
        if has(cx, Change::Announces) {
            cx.broadcast(Letter::Hello);
        }
    }

    /// Returns true if an acceptor heeds a ballot, and otherwise refuses it.
    fn heeds(
        &mut self,
        (from, ballot): (Process, Ballot),
        is_strict: bool,
        cx: &mut Cx<'_>,
    ) -> bool {
        let Disk { tried, promised, vote } = cx.stable().0;
        let least = tried.max(promised);
        if ballot < least || is_strict && ballot == promised {
            self.has_had_old_message |= ballot < least && has(cx, Change::CountsOldMessages);
            // Only a search that keeps the order of two old ballots can see this.
            let is_between = vote.is_some_and(|(voted, _)| voted < ballot && ballot < tried);
            self.has_had_old_message |=
                is_between && tried < promised && has(cx, Change::CountsSomeOldMessages);
            if ballot < least && has(cx, Change::Refuses) {
                cx.send(from, Letter::Refuse(ballot, least));
            }
            return false;
        }
        self.seen.extend(has(cx, Change::RemembersAllBallots).then_some(ballot));
        if ballot > self.ballot && !has(cx, Change::KeepsItsBallot) {
            self.give_up(cx);
        }
        true
    }

    fn on_promise(&mut self, from: Process, vote: Vote, cx: &mut Cx<'_>) {
        self.promises.insert(from, vote);
        if self.promises.len() < quorum(cx, Change::SmallFirstQuorum) {
            return;
        }
        let votes = std::mem::take(&mut self.promises).into_values().flatten();
        let best = if has(cx, Change::TakesLowest) { votes.min() } else { votes.max() };
        let reported = best.filter(|_| !has(cx, Change::IgnoresReports)).map(|(_, value)| value);
        self.proposal = reported.or(self.input);
        self.proposal
            .into_iter()
            .for_each(|value| cx.broadcast(Letter::Accept(self.ballot, value)));
    }

    fn on_accepted(&mut self, from: Process, cx: &mut Cx<'_>) {
        let Some(value) = self.proposal else { return };
        self.votes.insert(from);
        if self.votes.len() >= quorum(cx, Change::SmallSecondQuorum) {
            cx.output(value);
            if has(cx, Change::Announces) {
                cx.broadcast(Letter::Decided(value));
            }
        }
    }
}

impl Protocol for Synod {
    type Problem = Consensus;
    type Message = Letter;
    type Config = u64;
    type Timer = ();
    type Stable = Stored<Disk>;

    fn describe() -> Description {
        Description {
            links: Links::Lossy,
            restarts: true,
            promises: &["uniform-agreement", "validity-proposed"],
            assumes: &quorate::kernel::Assumption::ALL,
            ..Description::new("variation")
        }
    }

    fn configure(setup: &Setup) -> std::result::Result<u64, String> {
        setup.number("changes", 0, 0, (1 << CHANGES) - 1)
    }

    fn domain(_: &u64) -> Domain {
        Domain::BINARY
    }

    fn ballot(&self) -> Ballot {
        self.ballot
    }

    fn start(cx: &mut Cx<'_>) -> Self {
        if has(cx, Change::DecidesAtBoot) {
            cx.output(Value(1));
        }
        if has(cx, Change::ForgetsVote) {
            store(cx, |disk| disk.vote = None);
        }
        if has(cx, Change::ForgetsPromise) {
            store(cx, |disk| {
                disk.promised = disk.vote.map(|(ballot, _)| ballot).unwrap_or_default()
            });
        }
        cx.set_timer((), 100_000);
        Self::default()
    }

    fn on_input(&mut self, value: Value, _: &mut Cx<'_>) {
        self.input = Some(value);
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        cx.set_timer((), 100_000);
        if let (Some((ballot, _)), true) = (cx.stable().vote, has(cx, Change::RepeatsOldVote)) {
            cx.broadcast(Letter::Accepted(ballot));
        }
        self.open(cx);
    }

    fn on_message(&mut self, from: Process, letter: Letter, cx: &mut Cx<'_>) {
        let own = self.ballot;
        let counts = |ballot, lax| ballot == own || ballot < own && has(cx, lax);
        match letter {
            Letter::Promise(ballot, vote) if counts(ballot, Change::CountsOldPromises) => {
                if self.proposal.is_none() {
                    self.on_promise(from, vote, cx);
                }
            }
            Letter::Accepted(ballot) if counts(ballot, Change::CountsOldVotes) => {
                self.on_accepted(from, cx)
            }
            Letter::Prepare(ballot) => {
                if self.heeds((from, ballot), has(cx, Change::PromisesOnce), cx) {
                    store(cx, |disk| disk.promised = ballot);
                    cx.send(from, Letter::Promise(ballot, cx.stable().vote));
                }
            }
            Letter::Accept(ballot, value) => {
                if has(cx, Change::HeedsSmaller) || self.heeds((from, ballot), false, cx) {
                    let raises = !has(cx, Change::AcceptRaisesNothing);
                    let promised = if raises { ballot } else { cx.stable().promised };
                    store(cx, |disk| {
                        (disk.promised, disk.vote) = (promised, Some((ballot, value)))
                    });
                    cx.send(from, Letter::Accepted(ballot));
                }
            }
            Letter::Refuse(ballot, promised) if ballot == own => {
                self.give_up(cx);
                store(cx, |disk| disk.tried = disk.tried.max(promised));
                if has(cx, Change::RetriesWhenRefused) {
                    self.open(cx);
                }
            }
            Letter::Decided(value) => cx.output(value),
            Letter::Promise(..) | Letter::Accepted(_) | Letter::Refuse(..) | Letter::Hello => {}
        }
    }
}

/// The answer for all ballots to one variation, with its certificate.
struct Attempt {
    verdict: Verdict,
    path: PathBuf,
}

fn question(changes: u64) -> Question {
    let mut question = Question::new(2, 1).inputs([0, 1]).set("changes", changes);
    question.search.untimed = true;
    question
}

fn attempt(changes: u64, test: &str) -> Result<Attempt> {
    attempt_with_timeouts(changes, test, 4)
}

fn attempt_with_timeouts(changes: u64, test: &str, timeouts: u8) -> Result<Attempt> {
    let path =
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{test}-{}.json", std::process::id()));
    // The small bounds make the search after a failed proof short. A proof covers more.
    let mut question = question(changes).rounds(Max::Any).max_timeouts(timeouts).max_restarts(1);
    question.files.certificate = Some(path.clone());
    Ok(Attempt { verdict: protocol::<Synod>().check(&question)?, path })
}

impl Attempt {
    fn is_proved(&self) -> bool {
        self.verdict.outcome == Outcome::Proved && self.verdict.extent.covers_all_ballots()
    }

    fn obstacle(&self) -> Option<&str> {
        self.verdict.notes.iter().find_map(|note| match note {
            Note::NoBallotProof(_, why) => Some(why.as_str()),
            _ => None,
        })
    }

    fn certificate(&self) -> Json {
        serde_json::from_slice(&std::fs::read(&self.path).expect("it is written"))
            .expect("it is JSON")
    }

    /// Verifies a certificate, and returns why it is refused.
    fn refusal(&self, certificate: &Json) -> Option<String> {
        std::fs::write(&self.path, certificate.to_string()).expect("the folder is writable");
        let mut catalogue = quorate_built_in::catalogue().clone();
        catalogue.add(protocol::<Synod>().into());
        let file = read_certificate(&self.path);
        file.and_then(|file| file.verify(&catalogue)).err().map(|why| why.to_string())
    }
}

impl Drop for Attempt {
    fn drop(&mut self) {
        drop(std::fs::remove_file(&self.path));
    }
}

/// Returns the first of some cases, or all of them at full size.
fn some<T>(cases: impl IntoIterator<Item = T>) -> impl Iterator<Item = T> {
    cases.into_iter().take(quorate_seeds::size(1, usize::MAX))
}

/// Returns any harmless changes, and at most two others.
fn changes_of(seed: u64) -> u64 {
    let random = (seed + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 16;
    let other = |bits: u64| 1 << (u64::from(HARMLESS) + bits % u64::from(2 * (CHANGES - HARMLESS)));
    ((random % (1 << HARMLESS)) | other(random >> 8) | other(random >> 24)) % (1 << CHANGES)
}

/// Checks that each proof has a valid certificate, and no violation within four ballots. The seeds
/// are divided into three parts, since a soak unit has no time for all.
#[expect(clippy::print_stdout, reason = "the log of a failure must name the variation")]
fn compare_generated(part: usize) -> Result<()> {
    for changes in quorate_seeds::seeds(1, 42).skip(part).step_by(3).map(changes_of) {
        println!("changes {changes:b}");
        // Only the proofs are compared, and those cover any number of timeouts.
        let attempt = attempt_with_timeouts(changes, &format!("generated-{part}"), 0)?;
        let context = format!("changes {changes:b}: {}", attempt.verdict);
        assert!(attempt.obstacle().is_none_or(|why| !why.contains("random run")), "{context}");
        if attempt.is_proved() {
            assert!(attempt.verdict.extent.unbounded.contains(&Unbounded::Timeouts), "{context}");
            let bounded = question(changes).rounds(2).max_timeouts(Max::Any).max_restarts(Max::Any);
            let bounded = protocol::<Synod>().check(&bounded)?;
            assert!(bounded.outcome == Outcome::Proved, "{context}\n{bounded}");
            assert_eq!(attempt.refusal(&attempt.certificate()), None, "{context}");
        }
    }
    Ok(())
}

#[test]
fn generated_variations_0() -> Result<()> {
    compare_generated(0)
}

#[test]
#[ignore = "slow: the fast tier has only the first seed"]
fn generated_variations_1() -> Result<()> {
    compare_generated(1)
}

#[test]
#[ignore = "slow: the fast tier has only the first seed"]
fn generated_variations_2() -> Result<()> {
    compare_generated(2)
}

#[test]
fn closed_variations_are_proved_or_get_a_run_from_the_proof() -> Result<()> {
    use Change::*;
    let right: [&[Change]; 3] = [
        &[SmallFirstQuorum, Announces],
        &[SmallSecondQuorum, Refuses, RetriesWhenRefused],
        &[SharesBallots, PromisesOnce],
    ];
    for changes in some(right) {
        let attempt = attempt(set_of(changes), "right")?;
        assert!(attempt.is_proved(), "{changes:?}: {}", attempt.verdict);
        assert_eq!(attempt.refusal(&attempt.certificate()), None, "{changes:?}");
    }
    let wrong: [&[Change]; 4] = [
        &[SmallFirstQuorum, SmallSecondQuorum],
        &[IgnoresReports],
        &[SmallFirstQuorum, IgnoresReports],
        &[SharesBallots, SmallFirstQuorum],
    ];
    for changes in some(wrong) {
        let Attempt { verdict, .. } = &attempt(set_of(changes), "wrong")?;
        verdict.assert_violated("uniform-agreement");
        let last = verdict.jobs.last().expect("a job has found the run");
        assert_eq!(last.engine, "search by ballots", "{changes:?}");
    }
    Ok(())
}

#[test]
fn a_run_that_needs_more_restarts_than_are_given_is_not_the_answer() -> Result<()> {
    let attempt = attempt(set_of(&[Change::ForgetsVote]), "beyond")?;
    assert_eq!(attempt.verdict.outcome, Outcome::Inconclusive, "{}", attempt.verdict);
    assert!(attempt.obstacle().is_some_and(|why| why.contains("beyond the given bounds")));
    Ok(())
}

/// A proposer that retries on every refusal needs no timeout for a new ballot, so the search within
/// the bounds on timeouts and restarts once went on until the memory was full.
#[test]
#[ignore = "slow: the searches spend all their work"]
fn the_searches_after_a_refused_proof_end_although_the_ballots_do_not() -> Result<()> {
    use Change::*;
    let changes = [SmallSecondQuorum, PromisesOnce, Refuses, RetriesWhenRefused, SkipsABallot];
    let attempt = attempt(set_of(&changes), "endless")?;
    assert_eq!(attempt.verdict.outcome, Outcome::Inconclusive, "{}", attempt.verdict);
    assert!(attempt.obstacle().is_some(), "{}", attempt.verdict);
    Ok(())
}

#[test]
fn each_broken_condition_is_named_by_the_search_and_by_the_verifier() -> Result<()> {
    let plain = attempt(0, "plain")?;
    let mut certificate = plain.certificate();
    for (change, by_search, by_verifier) in some([
        (
            Change::CountsOldMessages,
            "changes its state on a message of an earlier",
            "is changed by a message",
        ),
        (Change::CountsSomeOldMessages, "changes its state on a message of an earlier", ""),
        (Change::KeepsItsBallot, "on a message of an earlier ballot", ""),
        (Change::OutbidsOnlyItself, "may open an earlier ballot", "may open an earlier ballot"),
        (Change::RepeatsOldVote, "sends a message of an earlier ballot", ""),
        (Change::SkipsABallot, "opens two ballots in one step", ""),
        (Change::RemembersAllBallots, "keeps more and more ballots", ""),
    ]) {
        let attempt = attempt(set_of(&[change]), "open")?;
        assert!(!attempt.is_proved(), "{change:?}: {}", attempt.verdict);
        assert!(
            attempt.obstacle().is_some_and(|why| why.contains(by_search)),
            "{}",
            attempt.verdict
        );
        certificate["question"]["set"] = json!([format!("changes={}", set_of(&[change]))]);
        let refusal = plain.refusal(&certificate);
        assert!(
            refusal.as_ref().is_some_and(|why| why.contains(by_verifier)),
            "{change:?}: {refusal:?}"
        );
    }
    Ok(())
}

#[test]
fn a_certificate_that_lacks_a_part_is_refused() -> Result<()> {
    let changes = [Change::Refuses, Change::RetriesWhenRefused, Change::Announces];
    let attempt = attempt(set_of(&changes), "damaged")?;
    let whole = attempt.certificate();
    for (list, reason) in [
        ("cuts", "lacks a state in which a ballot can end"),
        ("representatives", "lacks a state in which a ballot can end"),
        ("patterns", "pattern"),
        ("spontaneous", "the list \"spontaneous\" lacks"),
        ("late", "the list \"late\" lacks"),
        ("entering", "the list \"entering\" lacks"),
        ("sets", "does not have"),
        ("data", "does not have"),
    ] {
        let mut damaged = whole.clone();
        let all = damaged["certificate"][list].as_array_mut().expect("it is a list");
        all.truncate(if list == "cuts" { all.len() / 2 } else { 0 });
        let refusal = attempt.refusal(&damaged);
        assert!(refusal.as_ref().is_some_and(|why| why.contains(reason)), "{list}: {refusal:?}");
    }
    Ok(())
}

#[test]
fn a_certificate_of_a_wrong_protocol_is_refused_for_its_violation() -> Result<()> {
    let plain = attempt(0, "violating")?;
    let mut certificate = plain.certificate();
    for list in ["cuts", "representatives", "patterns", "late", "sets", "data"] {
        certificate["certificate"][list] = json!([]);
    }
    certificate["question"]["set"] =
        json!([format!("changes={}", set_of(&[Change::DecidesAtBoot]))]);
    let refusal = plain.refusal(&certificate);
    assert!(refusal.as_ref().is_some_and(|why| why.contains("violates validity")), "{refusal:?}");
    Ok(())
}

#[test]
fn a_representative_that_has_forgotten_a_vote_is_refused() -> Result<()> {
    let plain = attempt(0, "forgetful")?;
    let mut file = plain.certificate();
    let data = file["certificate"]["data"].clone();
    let has_vote = |id: &Json| {
        let text = data[id.as_u64().expect("it is an index") as usize][1].to_string();
        text.contains("p0 ").then(|| !text.contains("vote: None"))
    };
    let pairs = file["certificate"]["representatives"].as_array().expect("it is a list").clone();
    let with = |vote| pairs.iter().filter(move |pair| has_vote(&pair[0]) == Some(vote));
    let own = &with(true).next().expect("p0 votes")[0];
    let mut refusals = with(false).map(|pair| {
        file["certificate"]["representatives"] = json!([[own, pair[1]]]);
        plain.refusal(&file).expect("it is refused")
    });
    assert!(refusals.any(|why| why.contains("does not do all that")));
    Ok(())
}

/// The end of a ballot is not looked up while a process has yet to boot. A forger could use that to
/// end the verification after one ballot.
#[test]
fn a_certificate_in_which_a_process_never_boots_is_refused() -> Result<()> {
    let plain = attempt(0, "unbooted")?;
    let mut file = plain.certificate();
    let data = file["certificate"]["data"].as_array().expect("it is a list");
    let start = data.iter().position(|datum| datum[0] == json!({ "start": 0 }));
    let set = file["certificate"]["cuts"][0][0][0].as_u64().expect("it is an index");
    file["certificate"]["sets"][set as usize] = json!([start.expect("all data come from it")]);
    let refusal = plain.refusal(&file);
    let reason = "cannot occur between two ballots";
    assert!(refusal.as_ref().is_some_and(|why| why.contains(reason)), "{refusal:?}");
    Ok(())
}
