//! Says why a protocol or a requirement has no proof for all ballots, and what would give one.
//!
//! A *ballot* is a numbered attempt to decide, such as a term of Raft. An *obstacle* is a step or a
//! state that breaks a condition of the proof. Each piece of advice here is followed by a test, and
//! leads to a proof there.

use quorate_checker::network::{
    Obstacle, Reason, RoundFault, RoundFaultKind, Stall, StallKind, TerminationObstacle, Unserved,
};
use quorate_kernel::substitute_names;
use quorate_simulator::semantics::Names;
use quorate_trace::text::{hanging, wrapped};

/// How to write an invariant over outputs so that its form is understood.
pub(crate) const ADVICE_ON_OUTPUTS: &str = "The proof judges each output, and each pair of \
    outputs. State the invariant as a condition on every pair, and let it read nothing else. In \
    Rust, use `invariant_of_output_pairs`";

/// Returns the lines that describe an obstacle, without their last full stop. The first line is a
/// clause, and the caller wraps it together with the beginning of its sentence.
pub(crate) fn describe_obstacle(names: &Names, obstacle: &Obstacle) -> String {
    let Obstacle { reason, process, step, state, ballot, run, variable, code, .. } = obstacle;
    let process = names.process(*process);
    let mut lines = vec![format!("{process} {}.", fault(*reason))];

    let mut add_rows = |label: &str, texts: &[String]| {
        for (index, text) in texts.iter().filter(|text| !text.is_empty()).enumerate() {
            let start = format!("  {:10}", if index == 0 { label } else { "" });
            lines.push(hanging(&start, &substitute_names(text, &|value| names.of(value))));
        }
    };
    add_rows("variable", variable.as_slice());
    add_rows("code", code);
    add_rows("run", run);
    add_rows("state", std::slice::from_ref(state));

    // These conditions are broken by a state, so there is no step to blame.
    let is_about_state = matches!(
        reason,
        Reason::LacksState | Reason::BeginsWithSeveralBallots | Reason::KeepsManyBallots
    );
    if !is_about_state {
        let has_acted = match ballot {
            Some(ballot) => format!(", which has acted in ballot {ballot},"),
            None => String::new(),
        };
        add_rows("then", &[format!("{process}{has_acted} {step}")]);
    }

    lines.push(wrapped(advice(obstacle).trim_end_matches('.'), ""));
    lines.join("\n")
}

/// Returns what a process does that breaks a condition.
fn fault(reason: Reason) -> &'static str {
    match reason {
        Reason::HeedsOldMessage => "changes its state on a message of an earlier ballot",
        Reason::FailsOnOldMessage => "fails on a message of an earlier ballot",
        Reason::SendsOldMessage => "sends a message of an earlier ballot",
        Reason::OpensOldBallot => "may open an earlier ballot",
        Reason::ReadsOldEntry => "reads what it has stored for an earlier ballot",
        Reason::MixesBallots => "mixes what it stores for different ballots",
        Reason::ReadsWholeTable => "may read what it has stored for every ballot at once",
        Reason::SharesVariable => "passes a ballot between two of its parts in a variable",
        Reason::LowersBallot => "may lower a variable above which it opens its ballots",
        Reason::OpensTwoBallots => "opens two ballots in one step",
        Reason::UsesNumber => "uses the number of a ballot",
        Reason::HidesBallot => "keeps or sends a ballot that the proof cannot renumber",
        Reason::KeepsManyBallots => "keeps more and more ballots",
        Reason::BeginsWithSeveralBallots => "begins with several ballots",
        Reason::TossesCommonCoin => "tosses a common coin",
        Reason::LacksState => "has a state in a random run that the proof lacks",
    }
}

/// Returns what the author of a protocol can do about an obstacle.
fn advice(obstacle: &Obstacle) -> String {
    let variable = match &obstacle.variable {
        Some(name) => format!("`{name}`"),
        None => "its state".to_owned(),
    };
    if obstacle.joins_parts {
        return format!(
            "Two parts of the process, such as its proposer and its acceptor, may be in different \
             ballots, but {variable} ties them together. Give each part a variable of its own, or \
             let only one of them use it."
        );
    }

    match obstacle.reason {
        Reason::HeedsOldMessage | Reason::ReadsOldEntry => format!(
            "If a message has an earlier ballot than the latest in which its receiver has acted, \
             ignore it or only reject it, and leave {variable} as it is. If the process can \
             restart, it needs that latest ballot on its disk."
        ),
        Reason::FailsOnOldMessage => "Ignore or only reject such a message, even if no run would \
            deliver it. The proof tries each old message in each later state."
            .into(),
        Reason::SendsOldMessage => {
            "If the process acts in a later ballot, or gets an answer that names one, let it give \
             up its own ballot at once, and send nothing more in that."
                .into()
        }
        Reason::OpensOldBallot => format!(
            "Ask for a ballot above the latest in which the process has acted. Keep that ballot in \
             {variable} or in another variable, and on the disk if the process can restart."
        ),
        Reason::MixesBallots => format!(
            "A step that reads the entry of one ballot must neither touch another ballot's entry, \
             nor store or send a ballot elsewhere, as it does with {variable}. Keep that in the \
             entry, or leave it to another step, such as a timeout."
        ),
        Reason::ReadsWholeTable => format!(
            "Use {variable} only by its name and with a key that is a ballot or a tuple, as in \
             `table[ballot]` and `ballot in table`."
        ),
        Reason::SharesVariable => format!(
            "One part of a process, such as its proposer, may compare a ballot of another part, \
             and open a ballot above it. To keep or send what is in {variable}, let it come in a \
             message, as it does from other processes."
        ),
        Reason::LowersBallot => format!(
            "The proof can forget the ballots of others only in a variable that never falls. Only \
             ever raise {variable}, as with `max`, or keep the highest ballot that the process has \
             seen in a new variable, and open ballots above that."
        ),
        Reason::OpensTwoBallots => {
            "Ask for one ballot at a time. The proof knows only the order of \
            ballots, so it cannot follow a handler that measures the distance between two of them."
                .into()
        }
        Reason::UsesNumber => "The proof covers handlers that only copy and compare ballots. Let \
            this one neither print nor encode a ballot, and get every new one from `ballot_above` \
            or `epoch_above`."
            .into(),
        Reason::HidesBallot => {
            "Derive `Data` for the type that holds the ballot, or let its `Renamed` visit it."
                .into()
        }
        Reason::KeepsManyBallots => format!(
            "Keep only the latest ballot in {variable}, or one for each sender. In Python it may \
             also be a dict or a set with a ballot in each key, if no line counts or iterates over \
             all its entries."
        ),
        Reason::BeginsWithSeveralBallots => "Let it begin with one ballot, or with none.".into(),
        Reason::TossesCommonCoin => {
            "A protocol that only counts messages can be proved for all sizes instead.".into()
        }
        Reason::LacksState => {
            "This is a bug in Quorate, unless a handler uses the module `engine` \
            or the term of an output. Please report it with the protocol."
                .into()
        }
    }
}

/// Returns why the proof cannot decide an invariant of the user, and what to do, as sentences that
/// continue one, and that lack their last full stop.
pub(crate) fn describe_unserved(why: &Unserved) -> String {
    match why {
        Unserved::ComparesBallots => "it compares the outputs of different ballots, and the proof \
            keeps only what an earlier output says without its ballot. Let the invariant compare \
            outputs of one ballot, or ignore their ballots"
            .into(),
        Unserved::ReadsOldBallots => "an output holds an earlier ballot than the latest in which \
            its process has acted. Output only the current ballot, or none"
            .into(),
        Unserved::ReadsHistory => "it reads the messages in flight or the observations, and the \
            proof forgets those of each ballot at its end. State it over the variables of the \
            processes, or over their outputs"
            .into(),
        Unserved::ReadsNumbers => "it prints or encodes a ballot, and the proof knows only the \
            order of ballots. Let it only compare them"
            .into(),
        Unserved::ReadsForgotten(variables) => format!(
            "it reads `{}`, of which the proof has to forget all but the current ballot. State it \
             over a variable that has only the result, such as the chosen value, or over outputs",
            variables.join("` and `")
        ),
        Unserved::MayReadForgotten(variables) => format!(
            "it gets whole processes, so it may read `{}`, of which the proof has to forget all \
             but the current ballot. In Python, list the attributes that it reads in `watch`. In \
             Rust, use `invariant_of_disks` or `invariant_of_output_pairs`",
            variables.join("` and `")
        ),
    }
}

/// Returns why termination has no proof, and what to do. The text continues a sentence, and lacks
/// its last full stop.
pub(crate) fn describe_termination_obstacle(
    names: &Names,
    obstacle: &TerminationObstacle,
) -> String {
    let named = |text: &str| substitute_names(text, &|value| names.of(value));
    let of_step = |reason| format!("a process {}", fault(reason));
    match obstacle {
        TerminationObstacle::Stalls(stall) => describe_stall(names, stall),
        TerminationObstacle::NoInput(up) => format!(
            "only {} may stay up, without any input. Give more processes an input",
            names.list(up.iter().copied())
        ),
        TerminationObstacle::EndlessMessages(texts) => format!(
            "messages may cause each other for ever, as in {}. Let a process wait for a timer \
             before it sends again",
            named(&texts.join(", then "))
        ),
        TerminationObstacle::OpensOnMessage(text) => format!(
            "a process opens a ballot when it gets {}, so two may duel without any timeout. Let it \
             wait for a timer before it tries again",
            named(text)
        ),
        TerminationObstacle::RepeatsBallots(process) => format!(
            "{} may open a ballot that is not above its last one. Keep the last in a variable that \
             never falls, and ask for a ballot above that",
            names.process(*process)
        ),
        TerminationObstacle::KeepsManyBallots => format!(
            "{}. Keep only the latest ballot, and empty a dict by ballot at each new one",
            of_step(Reason::KeepsManyBallots)
        ),
        TerminationObstacle::OpensTwoBallots => of_step(Reason::OpensTwoBallots),
        TerminationObstacle::UsesNumber => of_step(Reason::UsesNumber),
        TerminationObstacle::HidesBallot => of_step(Reason::HidesBallot),
        TerminationObstacle::TossesCommonCoin => of_step(Reason::TossesCommonCoin),
        TerminationObstacle::HidesVariable => "a step changes something that it does not \
            report: the attribute `round` in Python, or a field that a handwritten `Fields` leaves \
            out in Rust. Keep only ballots, and no number of the round"
            .into(),
        TerminationObstacle::HasActions => "it does not cover actions. Use a timer".into(),
        TerminationObstacle::LacksState => format!(
            "{}. This is a bug in Quorate. Please report it with the protocol",
            of_step(Reason::LacksState)
        ),
        TerminationObstacle::NoRotation => "its leaders do not rotate over reliable links".into(),
        TerminationObstacle::InRound(fault) => describe_round_fault(names, fault),
    }
}

fn describe_round_fault(names: &Names, fault: &RoundFault) -> String {
    let deed = match &fault.kind {
        RoundFaultKind::Blocks(up) => &format!(
            "may wait in a round for ever, if the correct processes are {}",
            names.list(up.iter().copied())
        ),
        RoundFaultKind::NeverEnds => "is in a round whose steps may never end",
        RoundFaultKind::LeadsInVain => "may lead a round without a decision, and not be suspected",
        RoundFaultKind::SkipsRound => "does not go from its highest epoch to the next one",
        RoundFaultKind::Chooses => "makes a random choice, or asks who leads another round",
        RoundFaultKind::SendsWithoutRound => "sends a message that lacks its current round",
        RoundFaultKind::HeedsLateMessage => "reacts to a message of an earlier round",
        RoundFaultKind::KeepsDecision => {
            "decides, and does not just tell all others by messages without a round"
        }
        RoundFaultKind::IgnoresDecision => "is told of a decision, and does not decide",
        RoundFaultKind::GoesOn => "sends a message or begins a round after it has decided",
        RoundFaultKind::NamesTimerByRound => "has a timer with a round in its name",
        RoundFaultKind::Panics => "fails in a handler",
    };

    let named = |text: &str| substitute_names(text, &|value| names.of(value));
    let mut rows = vec![hanging("  state     ", &named(&fault.state))];
    rows.extend(fault.message.iter().map(|message| hanging("  message   ", &named(message))));
    format!(
        "{} {deed}.\n{}\nThe proof for rotating leaders does not allow that, although no real run \
         need have it",
        names.process(fault.process),
        rows.join("\n")
    )
}

fn describe_stall(names: &Names, Stall { kind, leader, up, state }: &Stall) -> String {
    let leader = names.process(*leader);
    let (fault, advice) = match kind {
        StallKind::Waits => (
            format!("{leader} may be left without a timer or a message"),
            "Keep a timer running from the input to the decision, also after a restart.",
        ),
        StallKind::Repeats => (
            format!("{leader} may try for ever"),
            "Let each timeout lead to a new ballot, and let the highest ballot decide.",
        ),
    };

    let state = substitute_names(state, &|value| names.of(value));
    let rows =
        [hanging("  up        ", &names.list(up.iter().copied())), hanging("  state     ", &state)];
    let advice = format!(
        "{advice} No real run was found, and there may be none: the proof combines any states of \
         the processes, and any results of their choices"
    );
    format!(
        "{fault}, although the network has settled.\n{}\n{}",
        rows.join("\n"),
        wrapped(&advice, "")
    )
}
