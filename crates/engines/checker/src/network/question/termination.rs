//! The options and the results of the proof of termination for any number of ballots.
//!
//! In the *turn* of a process, the network has settled, and only that process's timers fire.

use quorate_kernel::Process;

/// The options of a proof of termination.
#[derive(Clone, Copy, Debug)]
pub struct TerminationOptions {
    /// The index of the requirement that every correct process decides.
    pub requirement: usize,
    /// Whether the model has a time from which the network is timely. A counterexample names it.
    pub has_gst: bool,
    /// The seed of the random runs.
    pub seed: u64,
    /// The process that leads round 1, if leaders rotate.
    pub first_leader: Process,
}

/// How a proof of termination has ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Termination {
    /// Each correct process decides in its turn, in every run in which no handler panics.
    Proved {
        /// The most ballots that it opens in that turn, if a bound has been proved.
        ballots_max: Option<u8>,
    },
    /// Each correct process decides, if messages wait for their round, and some correct leader is
    /// in the end not suspected.
    ProvedByRotation,
    /// There is no proof, for this reason.
    Refused(TerminationObstacle),
}

/// Why there is no proof of termination. The texts have [marked](quorate_kernel::marked_text)
/// values.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TerminationObstacle {
    /// A process may not decide in its turn.
    Stalls(Stall),
    /// These processes may be the only ones that stay up, and none of them has an input.
    NoInput(Vec<Process>),
    /// A message with the first of these texts causes one with the second, and that may lead back.
    EndlessMessages(Vec<String>),
    /// A process opens a ballot when it gets a message with this text.
    OpensOnMessage(String),
    /// This process may open a ballot that is not above its last one.
    RepeatsBallots(Process),
    /// A state or a message holds too many ballots.
    KeepsManyBallots,
    /// A step asks for two ballots.
    OpensTwoBallots,
    /// A step prints or encodes a ballot, or makes one up.
    UsesNumber,
    /// A state or a message has a ballot that no renumbering changes.
    HidesBallot,
    /// A step changes a variable that it does not report.
    HidesVariable,
    /// A step tosses a common coin.
    TossesCommonCoin,
    /// A process has actions.
    HasActions,
    /// A random run has a state that the proof lacks.
    LacksState,
    /// No handler asks for the leader of a round, or the model has losses or restarts.
    NoRotation,
    /// A process breaks a condition of the proof for rotating leaders.
    InRound(RoundFault),
}

/// A state that keeps the proof for rotating leaders from going on. No real run need have it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RoundFault {
    /// What the process does.
    pub kind: RoundFaultKind,
    /// The process.
    pub process: Process,
    /// Its variables.
    pub state: String,
    /// The message that it gets, if that is its step.
    pub message: Option<String>,
}

/// What a process does that the proof for rotating leaders does not allow.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RoundFaultKind {
    /// It stays in its round for ever, if just these processes are correct.
    Blocks(Vec<Process>),
    /// Its round can have steps without end.
    NeverEnds,
    /// It leads a round without a decision, although it is correct and not suspected.
    LeadsInVain,
    /// Its highest ballot changes, and not to the next epoch.
    SkipsRound,
    /// Its step has several results.
    Chooses,
    /// It sends a message that is not of its round, and does not decide.
    SendsWithoutRound,
    /// A message of an earlier round has an effect on it.
    HeedsLateMessage,
    /// It decides, and does not send just messages without a ballot, to all others.
    KeepsDecision,
    /// It gets such a message, and does not decide.
    IgnoresDecision,
    /// It sends a message or opens a round after it has decided.
    GoesOn,
    /// The name of one of its timers has a ballot.
    NamesTimerByRound,
    /// Its handler fails.
    Panics,
}

/// A turn in which a process may not decide. No real run need have it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stall {
    /// What happens in place of the decision.
    pub kind: StallKind,
    /// The process whose turn it is.
    pub leader: Process,
    /// The processes that are up.
    pub up: Vec<Process>,
    /// The variables of the leader at the beginning of the turn.
    pub state: String,
}

/// What happens in a turn without a decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StallKind {
    /// No message is in flight, and the process has no timer.
    Waits,
    /// The process goes on for ever.
    Repeats,
}
