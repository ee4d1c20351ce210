//! Refuses the questions that make no sense, whichever engine would get them. An option is never
//! ignored, because its user would take the verdict to cover what the option asks for.
//!
//! Terms:
//! - A *key* is the name of an option. The *method* is `run`, `sweep` or `check`.
//! - A *sweep* is a batch of random runs. A *guided* search steers random runs by coverage, and
//!   proves nothing. A *shard* is one of several equal parts of either.
//! - A search is *shared* if it is saved in a checkpoint or spread over several hosts.
//! - A *ballot* is a numbered attempt to decide, such as a term of Raft. A proof *for all ballots*
//!   covers any number of them. It is asked for with `rounds = any`.
//! - The *group* is the n processes of which f may fail. A *role* is a further kind of process,
//!   such as a client, with a count and an f of its own.
//! - A *traitor* is a Byzantine process. *Twins* are two correct copies of a process that together
//!   play one traitor.
//! - A *library* is third-party code behind an adapter. Its states are *opaque*: the engines know
//!   them only by name.
//! - A *property* is a requirement that is a predicate on the states of all processes.

use std::collections::BTreeSet;

use quorate_checker::network::TIMER_RATIO_MAX;
use quorate_kernel::{Group, Links};

use crate::error::{Result, refuse};
use crate::experiment::{Experiment, REPEAT_REQUESTS};
use crate::question::{Keyword as _, Max, Method, Question};
use crate::script::{Event, Moment, Script};
use crate::task::Task;

/// Refuses keys that the method does not use, that are out of range, or that contradict each other.
pub(super) fn check_keys(question: &Question) -> Result<()> {
    check_method(question)?;
    check_ranges(question)?;
    check_sampling(question)?;
    check_model(question)?;
    check_state_graph_tasks(question)?;
    check_unbounded_proofs(question)
}

fn check_method(question: &Question) -> Result<()> {
    for (key, _) in question.entries() {
        if !key.applies_to(question.method) {
            let user = if key.applies_to(Method::Check) { Method::Check } else { Method::Sweep };
            refuse!(key.name => "{} does not use `{}`: leave it out, or take `method = {}`",
                question.method.word(), key.name, user.word());
        }
    }
    Ok(())
}

fn check_ranges(question: &Question) -> Result<()> {
    let Question { subject, bounds, search, budget, .. } = question;
    let ranges = [
        ("rounds", subject.last_round(), u16::MAX),
        ("max-entries", bounds.max_entries, 64),
        ("timer-ratio", bounds.timer_ratio.map(u16::from), TIMER_RATIO_MAX.into()),
        ("undecided", search.undecided, 2_000),
        ("probabilities", search.probabilities, 64),
        ("guided", search.guided, u16::MAX),
        ("threads", budget.threads, 1_024),
    ];
    for (key, given, most) in ranges {
        if let Some(given) = given
            && !(1..=most).contains(&given)
        {
            refuse!(key => "{key} must be between 1 and {most}, not {given}");
        }
    }
    Ok(())
}

/// Checks the options of sweeps and guided searches.
fn check_sampling(question: &Question) -> Result<()> {
    let Question { method, search, sweep, files, .. } = question;
    if sweep.runs == Some(0) {
        refuse!("a sweep needs at least one run");
    }
    if *method == Method::Check && sweep.shard.is_some() && search.guided.is_none() {
        refuse!(
            "only a guided search or a sweep has shards: add `guided = 100`, or leave out `shard`"
        );
    }
    if !files.merge.is_empty() && (sweep.shard.is_some() || files.results.is_some()) {
        refuse!("`merge` makes no runs: leave out `shard` and `results`");
    }
    Ok(())
}

/// Refuses two options of which one rules out the runs that the other asks for.
fn check_model(question: &Question) -> Result<()> {
    let Question { subject, model, bounds, .. } = question;
    if bounds.max_losses.is_some() && model.links.is_some_and(|links| links != Links::Lossy) {
        refuse!("only lossy links lose messages: leave out `links` or `max-losses`");
    }
    if model.fifo && model.reorder {
        refuse!(
            "links cannot both keep the order of messages and reorder them: leave out `fifo` or \
            `reorder`"
        );
    }
    if model.optional_requests && !subject.inputs.is_empty() {
        refuse!(
            "`inputs` already says which processes make a request, so the search cannot choose \
            them: leave out `inputs` or `optional-requests`"
        );
    }
    if model.crash_stop && bounds.max_restarts > Some(Max::Count(0)) {
        refuse!("with `crash-stop` no process restarts: leave out `crash-stop` or `max-restarts`");
    }
    Ok(())
}

fn is_shared(question: &Question) -> bool {
    let files = &question.files;
    files.checkpoint.is_some() || files.hosts.is_some()
}

/// Checks the options beside `undecided` and `probabilities`. Both tasks hold the whole graph of
/// states in memory, and have fewer features than the usual search.
fn check_state_graph_tasks(question: &Question) -> Result<()> {
    let Question { bounds, search, .. } = question;
    if search.undecided.is_none() && search.probabilities.is_none() {
        return Ok(());
    }

    if is_shared(question) || bounds.max_losses.is_some() {
        refuse!(
            "`undecided` and `probabilities` do not count losses, and cannot be saved or shared: \
             leave out `max-losses`, `checkpoint` and `hosts`"
        );
    }
    if search.undecided.is_some() && bounds.max_timeouts.is_some() {
        refuse!("an undecided run is fair, so all of its timers fire: leave out `max-timeouts`");
    }
    if bounds.max_restarts == Some(Max::Any) && bounds.max_crashes.and_then(Max::count).is_none() {
        refuse!(
            "`undecided` and `probabilities` count restarts: give a number with `max-restarts`"
        );
    }
    if search.undecided.is_some() && search.probabilities.is_some() {
        refuse!("`undecided` and `probabilities` are separate checks: leave out one");
    }
    Ok(())
}

/// Checks the options of the proofs for all ballots and for all sizes.
fn check_unbounded_proofs(question: &Question) -> Result<()> {
    let Question { method, bounds, search, files, .. } = question;
    let is_of_all_ballots = question.has_any_rounds();
    let is_of_all_sizes = question.is_about_all_sizes();

    if is_of_all_ballots {
        if *method != Method::Check {
            refuse!("only a check covers any number of rounds: give a number with `rounds`");
        }
        if is_of_all_sizes {
            refuse!("a proof for all sizes covers all rounds: leave out `rounds`");
        }
        let names_other_task = search.guided.or(search.undecided).or(search.probabilities);
        if names_other_task.is_some() || files.hosts.is_some() {
            refuse!(
                "`rounds = any` asks for a proof on one host: leave out `guided`, `undecided`, \
                 `probabilities` and `hosts`"
            );
        }
    } else if bounds.max_entries.is_some() {
        refuse!(
            "only a proof for any number of rounds bounds the entries of a log: add `rounds = any`"
        );
    }

    if files.certificate.is_some() && !is_of_all_sizes && !is_of_all_ballots {
        refuse!("`certificate` is about a proof without bounds: add `all-sizes` or `rounds = any`");
    }
    let plots_a_check = files.plot.is_some() && *method == Method::Check;
    if (files.smtlib.is_some() || plots_a_check) && !is_of_all_sizes {
        refuse!("`smtlib` and `plot` are about a proof for all sizes: add `all-sizes`");
    }
    Ok(())
}

/// Refuses events that can happen in no run of this group. The `nonmembers` are the processes in
/// roles, whose numbers follow those of the group.
pub(super) fn check_script(script: &Script, group: Group, nonmembers: u16) -> Result<()> {
    let twins = script.iter().filter(|event| matches!(event, Event::Twin { .. })).count();
    let mut traitors = BTreeSet::new();
    let mut crashed = BTreeSet::new();

    for event in script.iter() {
        let key = event.kind();
        if let Some(flaw) = event.flaw() {
            refuse!(key => "\"{event}\" {flaw}");
        }

        // The second copies of twins are numbered after all other processes. Only the events that a
        // correct process has too can name one.
        let may_name_twin = matches!(
            event,
            Event::Deliver { .. }
                | Event::Input { .. }
                | Event::Choices { .. }
                | Event::Timeout { .. }
        );
        let size = group.size() + usize::from(nonmembers) + if may_name_twin { twins } else { 0 };
        if let Some(id) = event.processes().into_iter().find(|id| usize::from(*id) >= size) {
            refuse!(key => "there is no p{id}: the processes are p0 to p{}", size - 1);
        }

        if let Some(id) = lying_or_omitting_process(event)
            && id >= group.n
        {
            let last = group.n - 1;
            refuse!(key => "p{id} has a separate role, whose processes cannot lie or omit \
                messages: take p0 to p{last}");
        }

        if let Event::Traitor { process, .. } = event {
            if !traitors.insert(process) {
                refuse!(key => "p{process} is named as a traitor twice: give one strategy");
            }
            if traitors.len() > group.f.into() {
                refuse!(key => "{} named as faulty, and at most {} may be (raise `f`)",
                    traitors.len(), group.f);
            }
        }
        if let Event::Crash { process, at: Moment::Round(_), .. } = event
            && !crashed.insert(process)
        {
            refuse!(key => "p{process} crashes twice: give one round");
        }
    }
    Ok(())
}

fn lying_or_omitting_process(event: &Event) -> Option<u16> {
    match event {
        Event::Traitor { process, .. } | Event::Twin { process, .. } => Some(*process),
        Event::Lie { message, .. } | Event::Omit { message } => Some(message.from),
        Event::OmitReceive { message, .. } => Some(message.to),
        _ => None,
    }
}

impl Experiment {
    /// Refuses the options that this kind of protocol cannot have.
    pub(super) fn check_fits_protocol(&self) -> Result<()> {
        let model = &self.question.model;
        if self.descriptor.in_rounds && (model.optional_requests || model.queue_self_messages) {
            refuse!(
                "in rounds every process has its input, and gets its own message with the others: \
                 leave out `optional-requests` and `queue-self-messages`"
            );
        }

        if self.task == Task::AllBallots && self.descriptor.in_rounds {
            refuse!("rounds" =>
                "{} runs for a number of rounds that is fixed beforehand, so that cannot be any: \
                give a number, as in `rounds = 3`, or leave out `rounds`", self.descriptor.name);
        }
        if self.task == Task::AllBallots && self.capabilities.has_opaque_states() {
            refuse!("rounds" =>
                "a library counts its terms in plain numbers, and a proof for all terms needs \
                the type Ballot: give a number with `rounds`");
        }
        Ok(())
    }

    pub(super) fn check_repeated_requests(&self) -> Result<()> {
        if self.repeats_requests() == Some(true) && self.has_requests() {
            refuse!("request" => "only the protocol's default requests can be made again after a \
                restart: leave out `request`, or take `set = {REPEAT_REQUESTS}=0`");
        }
        Ok(())
    }

    /// Refuses properties of global states in the models whose engines never see such a state.
    pub(super) fn check_properties(&self) -> Result<()> {
        let properties = self.instrumentation().properties;
        let Some(property) = properties.first() else { return Ok(()) };

        // Synchronous rounds have a global state after each round.
        let place = if self.network.is_none() {
            return Ok(());
        } else if self.descriptor.in_rounds {
            "between synchronous rounds, which a sweep or a run in time does not have: ask \
             `check` or `run`, without options about time"
        } else if self.flips > 0 {
            "on a network only without flipped bits: leave those out"
        } else {
            return Ok(());
        };
        refuse!("{} is judged {place}, or name other requirements with `require`", property.name)
    }
}
