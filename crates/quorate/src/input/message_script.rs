//! Parses the options that script individual messages of a timed run. `p0>p1#2` is the third
//! message from p0 to p1.

use std::collections::BTreeMap;

use quorate_kernel::{Group, Process, Setup};
use quorate_simulator::{MessageId, MessageOutcome, NEVER};

use super::option_parsers::{read_process, read_ticks, read_time_or_never, ticks_text};
use super::question::Question;
use quorate_cli::command_error::CommandError;

/// The user's scripted delays, losses and Byzantine replacements of individual messages, and the
/// processes that they make faulty.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScriptedMessageFaults {
    pub(crate) outcomes: BTreeMap<MessageId, MessageOutcome>,
    /// The scripted Byzantine messages, in the order given: the id of each honest message and the
    /// text that replaces it.
    pub(crate) lies: Vec<(MessageId, String)>,
    pub(crate) faulty: Vec<Process>,
}

/// Returns true if an option value identifies a message, as in `p0>p1#2`.
pub(crate) fn names_a_message(text: &str) -> bool {
    text.split('=').next().is_some_and(|id_text| id_text.contains('>'))
}

/// Parses `--message`, `--omit`, `--omit-receive` and `--lie` for a timed run.
pub(crate) fn parse_message_script(
    question: &Question,
    group: Group,
) -> Result<ScriptedMessageFaults, CommandError> {
    let mut all = ScriptedMessageFaults::default();
    let in_rounds = question.lie.iter().chain(&question.omit).chain(&question.omit_receive);
    if let Some(text) = in_rounds.clone().find(|text| !names_a_message(text)) {
        return Err(CommandError::usage(format!(
            "{text:?} names no message of a timed run: write 'p0>p1#2' for the third from p0 to \
             p1, as for --message"
        )));
    }
    for text in &question.message {
        let (id, outcome) = parse_outcome(text, group)?;
        all.outcomes.insert(id, outcome);
    }
    for text in &question.omit {
        let id = parse_message_id(text, text, group)?;
        all.faulty.push(id.from);
        all.outcomes.insert(id, MessageOutcome::Omitted);
    }
    for text in &question.omit_receive {
        let id = parse_message_id(text, text, group)?;
        all.faulty.push(id.to);
        all.outcomes.insert(id, MessageOutcome::Missed(Setup::DELAY_TICKS / 2));
    }
    for text in &question.lie {
        let (id_text, lie) = text.split_once('=').ok_or_else(|| {
            CommandError::usage(format!(
                "{text:?} does not give the message to send: write it as 'p0>p1#2=VALUE'"
            ))
        })?;
        let id = parse_message_id(id_text, text, group)?;
        all.faulty.push(id.from);
        all.lies.push((id, lie.trim().into()));
    }
    Ok(all)
}

fn parse_outcome(text: &str, group: Group) -> Result<(MessageId, MessageOutcome), CommandError> {
    let (id_text, outcome) = text.split_once('=').ok_or_else(|| syntax_error(text))?;
    let id = parse_message_id(id_text, text, group)?;
    let outcome = match outcome.trim() {
        "lost" => MessageOutcome::Lost,
        "twice" => MessageOutcome::Duplicated(Setup::DELAY_TICKS / 2, Setup::DELAY_TICKS),
        time => match time.split_once(',') {
            Some((first, again)) => {
                MessageOutcome::Duplicated(read_ticks(first)?, read_ticks(again)?)
            }
            None => MessageOutcome::Arrives(read_time_or_never(time)?),
        },
    };
    Ok((id, outcome))
}

fn syntax_error(text: &str) -> CommandError {
    CommandError::usage(format!(
        "{text:?} is not a message outcome: write 'p0>p1#2=25ms', =lost, =twice or =never"
    ))
}

fn parse_message_id(id_text: &str, whole: &str, group: Group) -> Result<MessageId, CommandError> {
    let (link, number) = id_text.split_once('#').ok_or_else(|| syntax_error(whole))?;
    let (from, to) = link.split_once('>').ok_or_else(|| syntax_error(whole))?;
    let (from, to) = (read_process(from, group)?, read_process(to, group)?);
    if from == to {
        return Err(CommandError::usage(format!(
            "a message from {from} to itself cannot fail: name another receiver in {whole:?}"
        )));
    }
    let number = number.trim().parse().map_err(|_| syntax_error(whole))?;
    Ok(MessageId { from, to, number })
}

/// Formats a message outcome in the syntax of `--message`. Returns `None` for send and receive
/// omissions.
pub(crate) fn outcome_text(outcome: MessageOutcome) -> Option<String> {
    match outcome {
        MessageOutcome::Arrives(ticks) if ticks >= NEVER => Some("never".into()),
        MessageOutcome::Arrives(ticks) => Some(ticks_text(ticks)),
        MessageOutcome::Duplicated(first, again) => {
            Some(format!("{},{}", ticks_text(first), ticks_text(again)))
        }
        MessageOutcome::Lost => Some("lost".into()),
        MessageOutcome::Omitted | MessageOutcome::Missed(_) => None,
    }
}

/// Formats a message id as `p0>p1#2`.
pub(crate) fn message_id_text(id: MessageId) -> String {
    format!("{}>{}#{}", id.from, id.to, id.number)
}
