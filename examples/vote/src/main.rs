//! Votes: the chair asks everybody, waits as long as answers can take, and tells what came of it.
//!
//! It has what most protocols need: several kinds of messages, a timer, and the bound on delays.
//! `cargo run -- sweep vote` makes many runs that keep the bound.

use std::collections::BTreeMap;
use std::process::ExitCode;

use quorate::prelude::*;

rules! {
    ASK = "1": "the chair asks all for their votes";
    ANSWER = "2": "a process that is asked answers with its vote";
    CLOSE = "3": "when all have answered, or no answer can come any more, the chair tells the \
        result: commit if all voted for it";
    OBEY = "4": "a process that is told the result decides it";
}

mutants! {
    HASTY = "hasty" breaks CLOSE: "the chair waits half as long as answers can take", "";
}

/// A message.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Word {
    Ask,
    Vote(Value),
    Result(Value),
}

inspect!(
    enum Word {
        Ask,
        Vote(value),
        Result(value),
    }
);

impl Message for Word {}

/// The configuration, which is the same for all processes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Config {
    domain: Domain,
    /// The bound on the delay of a message, in ticks. A tick is a microsecond.
    delay_ticks: u64,
}

/// The state of one process.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Votes {
    own: Option<Value>,
    /// The votes that have come to the chair.
    all: BTreeMap<Process, Value>,
    closed: bool,
    decided: bool,
}

inspect!(Votes { own, all, closed, decided });

const CHAIR: Process = Process(0);

impl Votes {
    fn close(&mut self, cx: &mut Context<'_, Self>) {
        if self.closed {
            return;
        }
        cx.cite(CLOSE);
        self.closed = true;
        let ayes = self.all.values().filter(|vote| **vote == AtomicCommitment::COMMIT).count();
        let unanimous = ayes == cx.group.size();
        cx.broadcast(Word::Result(match unanimous {
            true => AtomicCommitment::COMMIT,
            false => AtomicCommitment::ABORT,
        }));
    }
}

impl Protocol for Votes {
    type Problem = AtomicCommitment;
    type Config = Config;
    type Message = Word;
    /// There is one timer, so that it needs no name.
    type Timer = ();
    type Stable = ();

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, vote: Value, cx: &mut Context<'_, Self>) {
        self.own = Some(vote);
        if cx.me == CHAIR {
            cx.cite(ASK);
            cx.broadcast(Word::Ask);
            // There and back, and one tick more: an answer may come at the last moment.
            let both_ways = 2 * cx.config.delay_ticks + 1;
            cx.set_timer((), if cx.is_flawed(HASTY) { both_ways / 2 } else { both_ways });
        }
    }

    fn on_message(&mut self, from: Process, word: Word, cx: &mut Context<'_, Self>) {
        match word {
            Word::Ask => {
                cx.cite(ANSWER);
                cx.send(from, Word::Vote(self.own.unwrap_or(AtomicCommitment::ABORT)));
            }
            Word::Vote(vote) => {
                self.all.insert(from, vote);
                if self.all.len() == cx.group.size() {
                    self.close(cx);
                }
            }
            Word::Result(result) if !self.decided => {
                cx.cite(OBEY);
                self.decided = true;
                cx.output(result);
            }
            Word::Result(_) => {}
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        self.close(cx);
    }
}

impl Deceit for Votes {}

impl Listed for Votes {
    const NAME: &'static str = "vote";
    const TITLE: &'static str = "the chair counts votes, and waits as long as answers can take";
    const NOTES: &'static str = "If the chair crashes, the others wait for ever.";
    /// Every message takes `delay_ticks` at most.
    const TIMING: Timing = Timing::Synchronous;
    const FAULTS: Faults = Faults::Crash;
    const PROMISES: &'static [&'static str] =
        &["uniform-agreement", "irrevocability", "commit-validity", "abort-validity"];

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn mutants() -> Vec<Mutant> {
        MUTANTS.to_vec()
    }
}

impl Hosted for Votes {
    fn configure(setup: &Setup<'_>) -> Result<Config, String> {
        Ok(Config { domain: setup.domain, delay_ticks: setup.delay_ticks })
    }

    fn requests(_: &Setup<'_>, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        Request::at_once(inputs.iter().copied())
    }
}

fn main() -> ExitCode {
    Program::new().protocol::<Votes>().run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_it_promises_holds_in_many_runs() {
        let answer = protocol::<Votes>().ask("sweep --runs 5000");
        assert!(answer.has_no_violation(), "{answer}");
    }

    /// `check` knows no times, and a proof would say more than it has seen.
    #[test]
    fn it_is_sampled_and_never_proved() {
        let answer = quorate::check::<Votes>(3, 1);
        assert!(!answer.is_proved() && answer.has_no_violation(), "{answer}");
    }

    #[test]
    fn a_hasty_chair_aborts_although_all_are_for_it() {
        let answer = protocol::<Votes>().ask("sweep --runs 5000 --inputs 1,1,1 --mutant hasty");
        assert_eq!(answer.violated(), ["abort-validity"], "{answer}");
    }

    #[test]
    fn without_its_chair_nobody_decides() {
        let answer = protocol::<Votes>().ask("sweep --runs 5000 --require termination");
        assert_eq!(answer.violated(), ["termination"], "{answer}");
    }
}
