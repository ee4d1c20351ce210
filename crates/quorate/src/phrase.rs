//! Helpers for the phrases of notes and verdicts: counts, lists, assumptions, and the reasons why a
//! protocol cannot be proved for all ballots.
//!
//! A *ballot* is a numbered attempt to decide, such as a term of Raft. A proof *for all ballots*
//! covers any number of them. It needs handlers that only copy and compare ballots. An *obstacle*
//! is a step or a state that breaks one of its conditions.

use std::fmt::Display;

use quorate_checker::network::{Obstacle, Reason};
use quorate_kernel::{Assumption, substitute_names};
use quorate_simulator::semantics::Names;
use quorate_trace::text::{grouped, hanging, wrapped};

/// Returns a number with its noun, which is given in the singular: `1 crash`, `2,000 crashes`.
pub(crate) fn count(number: impl Into<u128>, noun: &str) -> String {
    let number = number.into();
    let noun = match noun {
        _ if number == 1 => noun.to_owned(),
        "crash" => "crashes".to_owned(),
        "entry" => "entries".to_owned(),
        _ => format!("{noun}s"),
    };
    format!("{} {noun}", grouped(number))
}

/// Joins as many `items` as fit into `room` characters, and counts the rest: `a, b and 3 more`.
///
/// The first item is always kept, so the text is longer than `room` if that item is.
pub fn abridged(items: &[impl Display], separator: &str, room: usize) -> String {
    let mut kept = items.len();
    loop {
        let mut text = each(&items[..kept], separator, ToString::to_string);
        if kept < items.len() {
            text += &format!(" and {} more", items.len() - kept);
        }
        if kept <= 1 || text.chars().count() <= room {
            return text;
        }
        kept -= 1;
    }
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
        Assumption::NoDuplicates => "no message is duplicated",
        Assumption::Fifo => "links keep the order",
        Assumption::NoRestarts => "no process restarts",
        Assumption::NoPauses => "no process pauses",
        Assumption::NoRepeatedRequests => "an unfinished request is not made again",
    }
}

/// Says which step keeps a protocol from being proved for all ballots, and what would repair it.
///
/// The text has several lines. It continues a sentence, and lacks its last full stop.
pub(crate) fn describe_obstacle(names: &Names, obstacle: &Obstacle) -> String {
    let Obstacle { reason, process, handler, event, state, code, ballot, entered_by } = obstacle;
    let (fault, repair) = fault_and_repair(*reason);
    let named = |text: &str| substitute_names(text, &|value| names.of(value));
    let mut lines = vec![format!("{} {fault}.", names.process(*process))];

    // These conditions are broken by a state, so there is no step to blame.
    let is_about_state = matches!(
        reason,
        Reason::LacksState | Reason::BeginsWithSeveralBallots | Reason::KeepsManyBallots
    );
    if !is_about_state {
        let with = if event.is_empty() { String::new() } else { format!(" with {event}") };
        lines.push(hanging("  step   ", &named(&format!("{handler}{with}, in ballot {ballot}"))));
    }
    if !state.is_empty() {
        lines.push(hanging("  state  ", &named(state)));
    }
    for (index, line) in code.iter().enumerate() {
        let label = if index == 0 { "code" } else { "" };
        lines.push(format!("  {label:7}{}", named(line)));
    }

    let mut advice = repair.to_owned();
    if let Some(message) = entered_by {
        advice += &format!(
            " A message without a ballot, such as {}, counts for the ballot in which it was sent. \
             If it tells of a decision, let the proposer store that, and then neither open a \
             ballot nor count an answer.",
            named(message)
        );
    }
    lines.push(wrapped(advice.trim_end_matches('.'), ""));
    lines.join("\n")
}

/// Returns what a process does that breaks a condition of the proof for all ballots, and what its
/// author can do about that.
fn fault_and_repair(reason: Reason) -> (&'static str, &'static str) {
    match reason {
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
        Reason::OpensTwoBallots => (
            "opens two ballots in one step",
            "Let it ask for one ballot at a time. The proof knows only the order of ballots, so it \
             cannot follow a handler that measures the distance between two of them.",
        ),
        Reason::UsesNumber => (
            "uses the number of a ballot",
            "The proof covers handlers that only copy and compare ballots. Let this one neither \
             print nor encode a ballot, and get every new one from `ballot_above` or \
             `epoch_above`.",
        ),
        Reason::HidesBallot => (
            "keeps or sends a ballot that the proof cannot renumber",
            "Derive `Data` for the type that holds the ballot, or let its `Renamed` visit it.",
        ),
        Reason::KeepsManyBallots => {
            ("keeps more and more ballots", "Let it forget the tallies of earlier ballots.")
        }
        Reason::BeginsWithSeveralBallots => {
            ("begins with several ballots", "Let it begin with one ballot, or with none.")
        }
        Reason::TossesCommonCoin => (
            "tosses a common coin",
            "A protocol that only counts messages can be proved for all sizes instead.",
        ),
        Reason::LacksState => (
            "has a state in a random run that the proof lacks",
            "This is a bug in Quorate, unless a handler uses the module `engine` or the term of an \
             output. Please report it with the protocol.",
        ),
    }
}
