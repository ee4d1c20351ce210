//! Checks a library in the same process, as a test in its own crate does.

use std::collections::BTreeSet;

use quorate::node::{Node, Out, say};
use quorate::verdict::Note;
use quorate::{Adapter, Error, Method, Outcome, Question, Verdict};

const RIGHT: u8 = 0;
const FORGETS_VOTE: u8 = 1;
const STATE_OMITS_VOTE: u8 = 2;
const LABEL_OMITS_TERM: u8 = 3;
const HAS_NO_STATE: u8 = 4;
const PANICS_AT_OLD_TERM: u8 = 5;

#[derive(Clone, Debug)]
enum Message {
    Ask { term: u32 },
    Grant { term: u32 },
}

/// The election of Raft, with a flaw in the library or in its adapter.
struct Member<const FLAW: u8> {
    me: u64,
    n: u64,
    term: u32,
    vote: Option<u64>,
    votes: BTreeSet<u64>,
}

impl<const FLAW: u8> Node for Member<FLAW> {
    type Message = Message;
    type Disk = (u32, Option<u64>);

    const NAME: &str = "election 1.0";
    const LINKS: &str = "tcp";
    const RESTARTS: bool = FLAW <= FORGETS_VOTE;
    const CALLS: &[&str] = &[];

    fn boot(me: u64, n: u64, disk: Option<Self::Disk>) -> Self {
        let (term, vote) = disk.unwrap_or_default();
        Self { me, n, term, vote, votes: BTreeSet::new() }
    }

    fn timer(&mut self, _: &str, out: &mut Out<Self>) {
        (self.term, self.vote, self.votes) = (self.term + 1, Some(self.me), [self.me].into());
        let others = (0..self.n).filter(|other| *other != self.me);
        others.for_each(|other| out.send(other, Message::Ask { term: self.term }));
    }

    fn receive(&mut self, from: u64, message: Message, out: &mut Out<Self>) {
        let (Message::Ask { term } | Message::Grant { term }) = message;
        if term > self.term {
            (self.term, self.vote, self.votes) = (term, None, BTreeSet::new());
        }
        match message {
            _ if term < self.term => assert!(FLAW != PANICS_AT_OLD_TERM, "an old term"),
            Message::Ask { .. } if *self.vote.get_or_insert(from) == from => {
                out.send(from, Message::Grant { term })
            }
            Message::Grant { .. } if self.vote == Some(self.me) => _ = self.votes.insert(from),
            _ => {}
        }
    }

    fn describe(&self, out: &mut Out<Self>) -> Self::Disk {
        let Self { me, n, term, vote, votes } = self;
        if 2 * votes.len() as u64 > *n {
            say!(out, "agree leader/{term} p{me}");
        }
        say!(out, "timer election 100\nround {term}");
        match FLAW {
            HAS_NO_STATE => {}
            STATE_OMITS_VOTE => say!(out, "state {votes:?}"),
            _ => say!(out, "state {vote:?} {votes:?}"),
        }
        (*term, vote.filter(|_| FLAW == RIGHT))
    }

    fn label(message: &Message) -> String {
        format!("{message:?}").replace(|it: char| FLAW == LABEL_OMITS_TERM && it.is_numeric(), "")
    }
}

fn ask<const FLAW: u8>(keys: &str) -> quorate::Result<Verdict> {
    Adapter::of::<Member<FLAW>>().ask(&keys.parse::<Question>()?.method(Method::Check))
}

/// A guided search, and one of every run.
const SEARCHES: [&str; 2] = ["guided = 2", "max-timeouts = 2\nmax-crashes = 1"];

#[test]
fn a_forgotten_vote_is_found_and_its_run_holds_after_the_repair() -> quorate::Result<()> {
    for keys in ["", SEARCHES[1]] {
        let verdict = ask::<FORGETS_VOTE>(keys)?;
        verdict.assert_violated("agreement");
        let trace = verdict.trace().expect("a violation has its run");
        Adapter::of::<Member<FORGETS_VOTE>>().replay(trace)?.assert_violated("agreement");
        let repaired = Adapter::of::<Member<RIGHT>>().replay(trace)?;
        repaired.assert_no_violation();
        let lacks_vote =
            |it: &Note| matches!(it, Note::Followed { skipped, .. } if skipped.len() == 1);
        assert!(repaired.notes.iter().any(lacks_vote), "{repaired}");
    }
    Ok(())
}

#[test]
fn a_proof_needs_bounds_and_states_and_says_what_it_assumes() -> quorate::Result<()> {
    let proved = ask::<RIGHT>(SEARCHES[1])?;
    assert_eq!(proved.names(Outcome::Proved), ["agreement", "no-panic"]);
    assert_eq!(proved.names(Outcome::NotTested), ["fresh-reads"]);
    assert!(proved.notes.iter().any(|it| matches!(it, Note::Audited { steps: 2_000.., .. })));
    assert_eq!(ask::<RIGHT>(SEARCHES[0])?.outcome, Outcome::NoViolation);
    assert_eq!(ask::<HAS_NO_STATE>(SEARCHES[1])?.outcome, Outcome::NoViolation);
    Ok(())
}

#[test]
fn a_wrong_adapter_gets_no_verdict() {
    for keys in SEARCHES {
        for (answer, expected) in [
            (ask::<STATE_OMITS_VOTE>(keys), "omits something from its `state`"),
            (ask::<LABEL_OMITS_TERM>(keys), "`label` must tell these apart"),
        ] {
            let is_told = |why: &str| why.contains(expected) && why.contains("    boot ");
            assert!(matches!(&answer, Err(Error::Adapter(why)) if is_told(why)), "{answer:?}");
        }
    }
}

/// A panic once only stopped its node, and the verdict was clean.
#[test]
fn a_panic_is_a_violation_whatever_is_required() -> quorate::Result<()> {
    for keys in SEARCHES {
        for require in ["", "require = ['agreement']", "require = ['no-panic']"] {
            ask::<PANICS_AT_OLD_TERM>(&format!("{keys}\n{require}"))?.assert_violated("no-panic");
        }
    }
    Ok(())
}
