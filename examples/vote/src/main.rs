//! A vote: the chair asks every process, waits for one round trip, and announces the result.
//!
//! It has what most protocols need: several kinds of message, a timer, and the bound on delays.
//! `cargo run -- check vote` tries every timing that respects the bound.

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
#[derive(Clone, Data)]
enum Message {
    Ask,
    Vote(Value),
    Result(Value),
}

/// The state of one process.
#[derive(Clone, Default, Data)]
struct Votes {
    own: Option<Value>,
    /// The votes that the chair has received.
    all: BTreeMap<Process, Value>,
    closed: bool,
    decided: bool,
}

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
        cx.broadcast(Message::Result(match unanimous {
            true => AtomicCommitment::COMMIT,
            false => AtomicCommitment::ABORT,
        }));
    }
}

impl Protocol for Votes {
    type Problem = AtomicCommitment;
    type Config = Setup;
    type Message = Message;
    /// There is only one timer, so it needs no name.
    type Timer = ();
    type Stable = ();

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self::default()
    }

    fn on_input(&mut self, vote: Value, cx: &mut Context<'_, Self>) {
        self.own = Some(vote);
        if cx.me == CHAIR {
            cx.cite(ASK);
            cx.broadcast(Message::Ask);
            // A round trip plus one tick, because an answer may arrive at the last moment.
            let both_ways = 2 * cx.config.delay_ticks + 1;
            cx.set_timer((), if cx.has_mutation(HASTY) { both_ways / 2 } else { both_ways });
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Ask => {
                cx.cite(ANSWER);
                cx.send(from, Message::Vote(self.own.unwrap_or(AtomicCommitment::ABORT)));
            }
            Message::Vote(vote) => {
                self.all.insert(from, vote);
                if self.all.len() == cx.group.size() {
                    self.close(cx);
                }
            }
            Message::Result(result) if !self.decided => {
                cx.cite(OBEY);
                self.decided = true;
                cx.output(result);
            }
            Message::Result(_) => {}
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        self.close(cx);
    }

    fn describe() -> Description {
        Description {
            title: "the chair counts votes, and waits as long as answers can take",
            notes: "If the chair crashes, the others wait for ever.",
            // Every message takes `delay_ticks` at most.
            timing: Timing::Synchronous,
            assumes: &[Assumption::NoPauses],
            faults: Faults::Crash,
            promises: &["uniform-agreement", "irrevocability", "commit-validity", "abort-validity"],
            rules: RULES.to_vec(),
            mutants: MUTANTS.to_vec(),
            ..Description::new("vote")
        }
    }
}

fn main() -> ExitCode {
    quorate_commands::Program::new().protocol::<Votes>().with_cluster(quorate_cluster::run).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_it_promises_holds_in_many_runs() -> quorate::Result<()> {
        protocol::<Votes>().sweep(&Question::default(), 5000)?.assert_no_violation();
        Ok(())
    }

    #[test]
    fn it_is_proved_for_every_timing_unless_the_chair_is_hasty() -> quorate::Result<()> {
        let question = Question::new(3, 1);
        protocol::<Votes>().check(&question)?.assert_proved();
        protocol::<Votes>().check(&question.mutant("hasty"))?.assert_violated("abort-validity");
        Ok(())
    }

    #[test]
    fn a_hasty_chair_aborts_although_all_are_for_it() -> quorate::Result<()> {
        let question = Question::default().inputs([1, 1, 1]).mutant("hasty");
        assert_eq!(protocol::<Votes>().sweep(&question, 5000)?.violated(), ["abort-validity"]);
        Ok(())
    }

    #[test]
    fn without_its_chair_nobody_decides() -> quorate::Result<()> {
        let question = Question::default().require("termination");
        protocol::<Votes>().sweep(&question, 5000)?.assert_violated("termination");
        Ok(())
    }
}
