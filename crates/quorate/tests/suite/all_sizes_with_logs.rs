//! The prover and the verifier each judge a small Raft, whose `Machine` is written by hand.

use quorate_all_sizes::marked::{self, Prover};
use quorate_all_sizes::{FaultKind, Resilience, Sizes, Theorem};
use quorate_threshold::Threshold;
use quorate_threshold::voting::machine::{
    Answer, Audience, Commit, Datum, Effects, Event, Few, Handle, LogQuestion, Machine, Party,
    Pattern, Question, Reply, Variable, VariableKind,
};

/// The variables.
const TERM: usize = 0;
const VOTE: usize = 1;
const LOG: usize = 2;
const ROLE: usize = 3;
const COMMIT: usize = 4;
const TIMER: usize = 5;

/// A datum is a word with some terms. The empty word is the first content of each variable.
struct Raft {
    bug: &'static str,
    /// Each pattern, with the ranks of its terms.
    patterns: Vec<(&'static str, Vec<usize>)>,
}

struct Step<'a> {
    raft: &'a mut Raft,
    answers: std::slice::Iter<'a, Answer>,
    contents: [Option<Datum>; 6],
    effects: Effects,
}

/// The result of a part of a step, unless the step ends there.
type Asked<T> = Result<T, Box<Reply>>;

impl Raft {
    fn datum(&mut self, word: &'static str, terms: &[u64], logs: &[Handle]) -> Datum {
        let mut ballots = Few::from_iter(terms.iter().copied().filter(|term| *term != 0));
        ballots.sort_unstable();
        ballots.dedup();

        let rank = |term: &u64| ballots.partition_point(|ballot| ballot <= term);
        let shape = (word, terms.iter().map(rank).collect());
        let pattern = self.patterns.iter().position(|known| *known == shape).unwrap_or_else(|| {
            self.patterns.push(shape);
            self.patterns.len() - 1
        });
        Datum { pattern: pattern as Pattern, ballots, logs: logs.into(), ..Datum::default() }
    }

    fn parts(&self, datum: &Datum) -> (&'static str, Vec<u64>) {
        let (word, ranks) = &self.patterns[datum.pattern as usize];
        let term = |rank: &usize| rank.checked_sub(1).map_or(0, |index| datum.ballots[index]);
        (word, ranks.iter().map(term).collect())
    }
}

impl Step<'_> {
    fn has(&self, bug: &str) -> bool {
        self.raft.bug == bug
    }

    fn ask(&mut self, question: Question) -> Asked<Answer> {
        self.answers.next().cloned().ok_or(Box::new(Reply::Asks(question)))
    }

    fn number(&mut self, question: Question) -> Asked<u64> {
        match self.ask(question)? {
            Answer::Number(number) => Ok(number),
            _ => Err(Box::new(Reply::Fails("a term falls".into()))),
        }
    }

    fn truth(&mut self, question: Question) -> Asked<bool> {
        Ok(self.ask(question)? == Answer::Truth(true))
    }

    fn content(&mut self, question: Question) -> Asked<Datum> {
        let Answer::Content(datum) = self.ask(question)? else { panic!("it asks for a content") };
        Ok(datum)
    }

    fn handle(&mut self, question: LogQuestion) -> Asked<Handle> {
        Ok(self.number(Question::Log(question))? as Handle)
    }

    fn is_below(&mut self, low: Handle, high: Handle) -> Asked<bool> {
        self.truth(Question::Log(LogQuestion::IsBelow(low, high)))
    }

    fn read(&mut self, variable: usize) -> Asked<Datum> {
        if self.contents[variable].is_none() {
            self.contents[variable] = Some(self.content(Question::Variable(variable))?);
        }
        Ok(self.contents[variable].clone().expect("it was read"))
    }

    fn write(&mut self, variable: usize, datum: Datum) {
        self.contents[variable] = Some(datum.clone());
        self.effects.writes.retain(|(written, _)| *written != variable);
        self.effects.writes.push((variable, datum));
    }

    fn set(&mut self, variable: usize, word: &'static str, terms: &[u64], logs: &[Handle]) {
        let datum = self.raft.datum(word, terms, logs);
        self.write(variable, datum);
    }

    fn send(&mut self, to: Audience, word: &'static str, terms: &[u64], logs: &[Handle]) {
        self.effects.sends.push((to, self.raft.datum(word, terms, logs)));
    }

    fn term(&mut self) -> Asked<u64> {
        Ok(self.read(TERM)?.ballots.first().copied().unwrap_or(0))
    }

    fn log(&mut self) -> Asked<Handle> {
        let stored = self.read(LOG)?.logs.first().copied();
        stored.map_or_else(|| self.handle(LogQuestion::Empty), Ok)
    }

    fn last_term(&mut self, chain: Handle) -> Asked<u64> {
        let term = self.content(Question::Log(LogQuestion::LastTerm(chain)))?;
        Ok(term.ballots.first().copied().unwrap_or(0))
    }

    fn last(&mut self) -> Asked<(u64, Handle)> {
        let log = self.log()?;
        Ok((self.last_term(log)?, self.handle(LogQuestion::Length(log))?))
    }

    /// Returns the register of the votes or the copies, if the process has this role.
    fn as_role(&mut self, role: &str) -> Asked<Option<u8>> {
        let datum = self.read(ROLE)?;
        Ok(datum.voters.first().copied().filter(|_| self.raft.parts(&datum).0 == role))
    }

    fn take_role(&mut self, role: &'static str) -> Asked<()> {
        let voters = Few::from_slice(&[self.number(Question::NewVoters)? as u8]);
        let datum = Datum { voters, ..self.raft.datum(role, &[], &[]) };
        self.write(ROLE, datum);
        Ok(())
    }

    fn quorum(&self, bug: &str) -> Threshold {
        if self.has(bug) { "n/2".parse().expect("it is a formula") } else { Threshold::majority() }
    }

    fn on_timer(&mut self) -> Asked<()> {
        self.set(TIMER, "runs", &[], &[]);
        let term = self.term()?;
        let Some(copies) = self.as_role("leader")? else {
            let (term, (last_term, length)) =
                (self.number(Question::EpochAbove(term))?, self.last()?);
            self.set(TERM, "term", &[term], &[]);
            self.set(VOTE, "", &[], &[]);
            self.send(Audience::All, "request", &[term, last_term], &[length]);
            return self.take_role("candidate");
        };

        let mut before = self.log()?;
        if self.has("overwrites") {
            let end = self.handle(LogQuestion::AnyIndex)?;
            before = self.handle(LogQuestion::Prefix(before, end))?;
        }
        let mut log = self.handle(LogQuestion::Append(before, term))?;
        if self.has("appends twice in a step") {
            // It keeps the longer log, so no later step appends at this index.
            let other = self.handle(LogQuestion::Append(before, term))?;
            let length = self.handle(LogQuestion::Length(log))?;
            let other_length = self.handle(LogQuestion::Length(other))?;
            log = if self.is_below(length, other_length)? { other } else { log };
        }
        self.set(LOG, "log", &[], &[log]);

        let length = self.handle(LogQuestion::Length(log))?;
        self.ask(Question::Log(LogQuestion::SetIndex(copies, Party::Itself, length)))?;
        let commit = self.read(COMMIT)?.logs[0];
        self.send(Audience::Others, "append", &[term], &[log, commit]);
        Ok(())
    }

    fn on_message(&mut self, message: &Datum) -> Asked<()> {
        let ((word, terms), own_term) = (self.raft.parts(message), self.term()?);
        if terms[0] < own_term {
            return Ok(());
        }
        if terms[0] > own_term {
            self.set(TERM, "term", &terms[..1], &[]);
            self.set(VOTE, "", &[], &[]);
            self.set(ROLE, "", &[], &[]);
        }

        match word {
            "request" => self.on_request(&terms, message.logs[0]),
            "vote" => self.on_vote(terms[1], message.logs[0]),
            "append" => self.on_append(terms[0], message.logs[0], message.logs[1]),
            _ => self.on_stored(terms[0], message.logs[0]),
        }
    }

    fn on_request(&mut self, terms: &[u64], length: Handle) -> Asked<()> {
        let (own_term, own_length) = self.last()?;
        let is_behind =
            terms[1] < own_term || terms[1] == own_term && self.is_below(length, own_length)?;
        let has_voted = self.read(VOTE)?.pattern != 0;
        if is_behind && !self.has("votes for any log") || has_voted && !self.has("votes twice") {
            return Ok(());
        }
        self.set(VOTE, "voted", &[], &[]);
        self.send(Audience::Sender, "vote", terms, &[length]);
        Ok(())
    }

    fn on_vote(&mut self, last_term: u64, length: Handle) -> Asked<()> {
        let Some(votes) = self.as_role("candidate")? else { return Ok(()) };
        let (own_term, own_length) = self.last()?;
        if last_term != own_term || self.is_below(own_length, length)? {
            return Ok(());
        }

        self.ask(Question::Add(votes, Party::Sender))?;
        if self.truth(Question::HasAtLeast(votes, self.quorum("is elected by half")))? {
            self.take_role("leader")?;
        }
        Ok(())
    }

    fn on_append(&mut self, term: u64, entries: Handle, commit: Handle) -> Asked<()> {
        self.set(ROLE, "", &[], &[]);
        let log = self.log()?;
        if !self.truth(Question::Log(LogQuestion::IsPrefix(entries, log)))? || self.has("cuts") {
            self.set(LOG, "log", &[], &[entries]);
        }
        if self.has("lets a term fall") {
            let lower = self.last_term(log)?;
            self.handle(LogQuestion::Append(entries, lower))?;
        }

        let length = self.handle(LogQuestion::Length(entries))?;
        self.send(Audience::Sender, "stored", &[term], &[length]);
        let commit = if self.has("commits all") { length } else { commit };
        let committed = self.handle(LogQuestion::Prefix(entries, commit))?;
        self.effects.commits.push(Commit { chain: committed, is_decisive: false, term: None });
        Ok(())
    }

    fn on_stored(&mut self, term: u64, index: Handle) -> Asked<()> {
        let Some(copies) = self.as_role("leader")? else { return Ok(()) };
        self.ask(Question::Log(LogQuestion::SetIndex(copies, Party::Sender, index)))?;

        let index = self.number(Question::Replicated(copies, self.quorum("commits with half")))?;
        let log = self.log()?;
        let mut committed = self.handle(LogQuestion::Prefix(log, index as Handle))?;
        if self.has("commits its whole log") {
            committed = log;
        }
        if self.last_term(committed)? == term || self.has("commits an earlier term") {
            self.effects.commits.push(Commit { chain: committed, is_decisive: true, term: None });
            let commit = self.handle(LogQuestion::Length(committed))?;
            self.set(COMMIT, "index", &[], &[commit]);
        }
        Ok(())
    }

    fn on_boot(&mut self) -> Asked<()> {
        let empty = self.handle(LogQuestion::Empty)?;
        let zero = self.handle(LogQuestion::Length(empty))?;
        self.set(COMMIT, "index", &[], &[zero]);
        self.set(TIMER, "runs", &[], &[]);
        Ok(())
    }
}

impl Machine for Raft {
    fn variables(&mut self) -> Vec<Variable> {
        use VariableKind::{Durable, Timer, Volatile};
        let log = if self.bug == "forgets its log" { Volatile } else { Durable };
        let names = ["term", "vote", "log", "role", "commit", "timer"].into_iter();
        let all = names.zip([Durable, Durable, log, Volatile, Volatile, Timer]);
        all.map(|(name, kind)| Variable { name: name.into(), kind, initial: 0 }).collect()
    }

    fn value_count(&self) -> u8 {
        0
    }

    fn has_log(&self) -> bool {
        true
    }

    fn run(&mut self, event: &Event, answers: &[Answer]) -> Reply {
        let (contents, effects) = Default::default();
        let mut step = Step { raft: self, answers: answers.iter(), contents, effects };
        let result = match event {
            Event::Boot => step.on_boot(),
            Event::Timer(_) => step.on_timer(),
            Event::Message(message) => step.on_message(message),
            Event::Input(_) => unreachable!("there is no value"),
        };
        result.map_or_else(|reply| *reply, |()| Reply::Done(step.effects))
    }

    fn describe(
        &mut self,
        pattern: Pattern,
        terms: &[&str],
        _: &[bool],
        logs: &[String],
    ) -> String {
        format!("{:?} {terms:?} {logs:?}", self.patterns[pattern as usize])
    }
}

/// Returns the prover's alarm for a requirement, and the verifier's objection.
fn objections(bug: &'static str, requirement: &str) -> (Option<String>, Option<String>) {
    let machine = || Raft { bug, patterns: vec![("", Vec::new())] };
    let theorem = Theorem {
        requirements: vec![requirement.into()],
        sizes: Sizes::within(Resilience { per_n: 1, per_f: 2, constant: 1 }),
        faults: FaultKind::Crash,
        has_restarts: true,
        has_losses: true,
    };
    let proof = Prover::new(&mut machine(), 1, theorem.clone(), &|_| false).prove(&[]);
    let mut proof = proof.expect("the lists are finite");

    proof.certificate.theorem = theorem;
    let verified = marked::verify(&proof.certificate, &mut machine());
    (proof.unproved.pop().map(|(_, why)| why), verified.err())
}

/// Each bug, with a part of the prover's alarm and of the verifier's objection.
const WRONG: [(&str, &str, &str); 12] = [
    ("commits an earlier term", "of an earlier term", "two different entries"),
    ("votes twice", "two processes may append", "the same term and index"),
    ("is elected by half", "need not share one", "the same term and index"),
    ("overwrites", "append twice", "the same term and index"),
    ("appends twice in a step", "append twice", "the same term and index"),
    ("lets a term fall", "a term falls", "can fail"),
    ("commits all", "no quorum is known", "without a decisive step"),
    ("commits its whole log", "no quorum is known", "that no quorum has"),
    ("commits with half", "need not share one", "two different entries"),
    ("votes for any log", "may lack a committed entry", "two different entries"),
    ("forgets its log", "may lack a committed entry", "two different entries"),
    ("cuts", "may lack a committed entry", "two different entries"),
];

#[test]
fn the_prover_and_the_verifier_accept_raft() {
    assert_eq!(objections("", "log-agreement"), (None, None));
}

#[test]
fn the_prover_and_the_verifier_each_reject_every_wrong_raft() {
    for (bug, alarm, objection) in &WRONG[..quorate_seeds::size(1, WRONG.len())] {
        let (of_prover, of_verifier) = objections(bug, "log-agreement");
        assert!(of_prover.as_ref().is_some_and(|why| why.contains(alarm)), "{bug}: {of_prover:?}");
        assert!(
            of_verifier.as_ref().is_some_and(|why| why.contains(objection)),
            "{bug}: {of_verifier:?}"
        );
    }
}
