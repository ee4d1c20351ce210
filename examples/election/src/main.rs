//! One term of a quorum election, with stable storage, Byzantine voters and state invariants.
//!
//! A process with input 1 is a candidate. Each process votes once, and a quorum of votes elects a
//! leader.

use quorate::prelude::*;

rules! {
    VOTE = "1": "vote for the first candidate that asks, and store that before it is sent";
    LEAD = "2": "lead with the votes of more than (n + f) / 2, or of a majority if nobody lies";
}

mutants! {
    FORGETS = "forgets" breaks VOTE: "does not store its vote", "";
}

#[derive(Clone, Data)]
enum Message {
    RequestVote,
    Vote,
}

#[derive(Clone, Default, Data)]
struct Election {
    voted_for: Option<Process>,
    votes: ProcessSet,
    leads: bool,
}

const LIARS: Parameter = Parameter {
    key: "liars",
    values: &["no", "yes"],
    text: "whether quorums are large enough for f Byzantine voters",
};

impl Protocol for Election {
    type Problem = Unspecified;
    type Message = Message;
    type Config = Setup;
    type Timer = ();
    type Stable = Stored<Option<Process>>;

    fn start(cx: &mut Context<'_, Self>) -> Self {
        Self { voted_for: cx.stable().0, ..Self::default() }
    }

    fn on_input(&mut self, is_candidate: Value, cx: &mut Context<'_, Self>) {
        if is_candidate == Value(1) {
            cx.broadcast(Message::RequestVote);
        }
    }

    fn on_message(&mut self, from: Process, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::RequestVote if self.voted_for.is_none() => {
                cx.cite(VOTE);
                self.voted_for = Some(from);
                if !cx.has_mutation(FORGETS) {
                    cx.persist(self.voted_for);
                }
                cx.send(from, Message::Vote);
            }
            Message::RequestVote => {}
            Message::Vote => {
                self.votes.insert(from);
                let liars = if cx.config.text("liars") == Some("yes") { cx.group.f } else { 0 };
                if 2 * self.votes.len() > usize::from(cx.group.n + liars) {
                    cx.cite(LEAD);
                    self.leads = true;
                }
            }
        }
    }

    fn lies<'a>(
        _: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&Message>,
    ) -> LieSpace<'a, Message> {
        LieSpace::one_of(vec![Message::RequestVote, Message::Vote])
    }

    fn describe() -> Description {
        Description {
            title: "a quorum of votes makes a leader",
            restarts: true,
            parameters: &[LIARS],
            rules: RULES.to_vec(),
            mutants: MUTANTS.to_vec(),
            ..Description::of::<Self>()
        }
    }
}

fn election() -> quorate::Subject<Election, Unspecified> {
    protocol::<Election>()
        .invariant("one-leader", |state| state.processes().filter(|p| p.leads).count() <= 1)
        .invariant("votes-are-stored", |state| {
            let mut votes = state.in_flight().filter(|sent| *sent.message == Message::Vote);
            votes.all(|vote| state.stable(vote.from).is_some_and(|disk| disk.0 == Some(vote.to)))
        })
}

fn main() -> std::process::ExitCode {
    quorate_commands::Program::new().with(election()).with_cluster(quorate_cluster::run).run()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_vote_survives_a_restart() -> quorate::Result<()> {
        let question = Question::new(3, 1).inputs([1, 1, 0]).max_crashes(1).max_restarts(1);
        election().check(&question)?.assert_proved();
        let forgetful = election().check(&question.mutant("forgets"))?;
        assert_eq!(forgetful.violated(), ["one-leader", "votes-are-stored"]);
        Ok(())
    }

    #[test]
    fn a_liar_needs_four_processes_and_larger_quorums() -> quorate::Result<()> {
        let question = |n| Question::new(n, 1).faults(Faults::Byzantine).require("one-leader");
        election().check(&question(3))?.assert_violated("one-leader");
        let careful = question(4).set("liars", "yes").inputs([1, 1, 0, 0]).max_timeouts(0);
        election().check(&careful)?.assert_proved();
        Ok(())
    }
}
