//! Helpers for the phrases of notes and verdicts.

use quorate_checker::network::{Obstacle, Reason};
use quorate_kernel::{Assumption, substitute_names};
use quorate_simulator::semantics::Names;
use quorate_trace::text::plural;

/// Returns a number with its noun, in the singular or the plural.
pub(crate) fn count(count: impl Into<u128>, noun: &str) -> String {
    plural(count.into(), noun).replace("crashs", "crashes").replace("entrys", "entries")
}

/// Joins the texts of some items.
pub(crate) fn each<T>(
    items: impl IntoIterator<Item = T>,
    separator: &str,
    text: impl Fn(T) -> String,
) -> String {
    items.into_iter().map(text).collect::<Vec<_>>().join(separator)
}

/// Says an assumption as a clause that can follow "only if".
pub(crate) fn assumed(assumption: Assumption) -> &'static str {
    match assumption {
        Assumption::ImmediateSelfMessages => "messages to oneself arrive at once",
        Assumption::AllRequests => "every process makes its request",
        Assumption::RandomChoices => "choices are random",
        Assumption::NoDuplicates => "no message is repeated",
        Assumption::Fifo => "links keep the order",
        Assumption::NoRestarts => "no process restarts",
        Assumption::NoPauses => "no process pauses",
        Assumption::NoRepeatedRequests => "an unfinished request is not made again",
    }
}

/// Says which step keeps a protocol from being proved for all ballots, and what would repair it.
pub(crate) fn describe_obstacle(names: &Names, obstacle: &Obstacle) -> String {
    let Obstacle { reason, process, handler, event, state, ballot, entered_by } = obstacle;
    let (fault, repair) = match reason {
        Reason::HeedsOldMessage => (
            "changes its state on a message of an earlier ballot",
            "Let it ignore or only refuse such a message, also after a restart.",
        ),
        Reason::FailsOnOldMessage => (
            "fails on a message of an earlier ballot",
            "Let it ignore or only refuse such a message, even one that no run would deliver.",
        ),
        Reason::SendsOldMessage => (
            "sends a message of an earlier ballot",
            "Let it give up its own ballot when it meets a later one, also after a restart.",
        ),
        Reason::OpensOldBallot => (
            "may open an earlier ballot",
            "Let it ask for a ballot above the latest that it has met, and store that. Or let \
             proposer and acceptor share no variable.",
        ),
        Reason::OpensTwoBallots => ("opens two ballots in one step", "Let it open one at a time."),
        Reason::KeepsManyBallots => {
            ("keeps more and more ballots", "Let it forget the tallies of earlier ballots.")
        }
        Reason::BeginsWithSeveralBallots => {
            ("begins with several ballots", "Let it begin with one ballot, or with none.")
        }
        Reason::TossesCommonCoin => ("tosses a common coin", "Try --all-sizes."),
        Reason::NotOpaque => (
            "has a state in a random run that the proof lacks",
            "Let no handler depend on more than the order of ballots, as on their text or hash.",
        ),
    };
    let who = names.process(*process);
    let step = match reason {
        Reason::NotOpaque | Reason::BeginsWithSeveralBallots | Reason::KeepsManyBallots => {
            format!("{who} {fault}")
        }
        _ if event.is_empty() => {
            format!("after acting in ballot {ballot}, {who} {fault}, in {handler}")
        }
        _ => format!("after acting in ballot {ballot}, {who} {fault}, in {handler} with {event}"),
    };
    let mut text = format!("{step}. Its state is {state}. {}", repair.trim_end_matches('.'));
    if let Some(message) = entered_by {
        text += &format!(
            ". A message without a ballot, such as {message}, counts for the ballot in which it \
             was sent. If it tells of a decision, let the proposer store that, and then neither \
             open a ballot nor count an answer"
        );
    }
    substitute_names(&text, &|value| names.of(value))
}
