//! The problems that anonymous handlers can solve.

use quorate_kernel::{Ballot, Problem, Value};
use quorate_problems::{
    Consensus, ConsensusByVotes, ConsensusProblem, LogOutput, LogPosition, LogRequest,
    ReplicatedLog,
};

use super::dialogue::{self, Followed};
use super::log::Log;
use super::replica::{Replica, WithLog};

/// A problem of [`VotingHandlers`](super::VotingHandlers) whose stable storage is `S`: a form of
/// consensus, or a replicated log.
pub trait VotingProblem<S>: Problem {
    /// What a proof follows of the log, and how many requirements on its reports it covers.
    #[doc(hidden)]
    const LOG: (Followed, usize) = (Followed::Nothing, 0);

    /// Returns the value that an input proposes, or else the input itself.
    #[doc(hidden)]
    fn proposal(input: Self::Input) -> Result<Value, Self::Input>;

    /// Returns the value that an output decides.
    #[doc(hidden)]
    fn decision(_: &Self::Output) -> Option<Value> {
        None
    }

    /// Returns the ballot and the value of an output that reports a vote.
    #[doc(hidden)]
    fn vote(_: &Self::Output) -> Option<(Ballot, Value)> {
        None
    }

    /// Returns the log, if a proof follows it as a chain.
    #[doc(hidden)]
    fn log(_: &S) -> Option<&Log> {
        None
    }

    /// Returns the output that shows the monitors what a process has recovered from its disk.
    #[doc(hidden)]
    fn recovery(_: &S) -> Option<Self::Output> {
        None
    }
}

macro_rules! forms_of_consensus {
    ($($problem:ty)*) => {$(
        impl<S> VotingProblem<S> for $problem {
            fn proposal(input: Value) -> Result<Value, Value> {
                Ok(input)
            }

            fn decision(output: &Self::Output) -> Option<Value> {
                <Self as ConsensusProblem>::decision(output)
            }

            fn vote(output: &Self::Output) -> Option<(Ballot, Value)> {
                <Self as ConsensusProblem>::vote(output)
            }
        }
    )*};
}

forms_of_consensus!(Consensus ConsensusByVotes);

impl<S: WithLog> VotingProblem<S> for ReplicatedLog {
    const LOG: (Followed, usize) = (S::Log::FOLLOWED, S::Log::REQUIREMENT_COUNT);

    fn proposal(input: LogRequest) -> Result<Value, LogRequest> {
        match input {
            LogRequest::Write(value) => Ok(value),
            other => Err(other),
        }
    }

    fn log(stable: &S) -> Option<&Log> {
        stable.log().chain()
    }

    fn recovery(stable: &S) -> Option<LogOutput> {
        dialogue::refuse_caller("looks into a log");
        let entries = stable.log().summaries();
        let after = LogPosition::default();
        (!entries.is_empty())
            .then(|| LogOutput::Stored { after, entries: entries.into_iter().collect() })
    }
}
