//! Draws the options for a protocol on a network.

use std::time::Duration;

use quorate::prelude::*;
use quorate::question::{Adversary, Bounds, Fairness, Values};
use quorate::{CatalogueEntry, Method};
use quorate_reference::generator::{
    GeneratedProblem, MessagePassingTestCase, Random, RuleInterpreter, RuleTable,
};
use quorate_reference::model::{
    LivenessVerdict, NetworkCheckParameters, ProcessFaultModel, network_runs,
};

use crate::case::{
    Case, Expected, NAME, draw_flip, draw_requirements, draw_sweep, draw_traitor, only_with,
};

type Parameters = NetworkCheckParameters<Value>;

/// The most states of the reference.
const STATES_MAX: usize = 120;
/// The budget of a question without bounds. It sets the work of the portfolio.
const BUDGET: Duration = Duration::from_millis(60);
/// The budget where the checker may have far more states than the reference: with options that the
/// reference lacks, and for infinite runs, in which equal messages can pile up.
const WIDER_BUDGET: Duration = Duration::from_secs(1);

/// The runs that contain all those of a question.
enum Superset {
    /// The reference has the same runs.
    Same,
    /// These have all of its prefixes.
    Prefixes(Parameters),
    Unknown,
}

pub(crate) fn draw<P: GeneratedProblem>(
    case: MessagePassingTestCase,
    random: &mut Random,
) -> Option<Case> {
    let is_large = case.question.group.n > 2 || random.percent(30);
    let MessagePassingTestCase { table, question: mut model } =
        if is_large { case.shrink(random) } else { case };
    let (mut question, has_liveness) = (question_of(&mut model, random), random.percent(85));
    question.subject.values = Some(Values::Count(table.values().into()));
    question.subject.require = draw_requirements::<P>(random, has_liveness);
    // For safety alone, GST may come after the run.
    model.partial_synchrony &= has_liveness;
    let traitor = model
        .adversary
        .is_byzantine()
        .then(|| draw_traitor(&mut question, model.group, random))
        .flatten();
    let search =
        |model: &Parameters| network_runs::<RuleInterpreter<P>>(&table, model, STATES_MAX).ok();
    let bounded = search(&model)?;
    // Under asynchrony, infinite runs have any number of timeouts.
    let endless = match bounded.hits_timeout_bound && !model.partial_synchrony {
        true => Some(search(&Parameters { timeouts_max: None, ..model.clone() })?),
        false => None,
    };
    let superset = vary(&mut question, &model, (bounded.states, has_liveness), random);
    if has_liveness || !matches!(superset, Superset::Same) {
        question.budget.budget.get_or_insert(WIDER_BUDGET);
    }
    let wider = if let Superset::Prefixes(model) = &superset { Some(search(model)?) } else { None };
    let (is_decisive, is_weak) =
        (question.bounds != Bounds::default(), question.search.fairness != Some(Fairness::Strong));
    let expect = |requirement: &Requirement<P>| {
        let requirement = &only_with(traitor, requirement);
        let (within, is_safety) = (bounded.verdict(requirement), !requirement.class.is_liveness());
        let all = endless
            .as_ref()
            .filter(|_| !is_safety || !is_decisive)
            .map_or(within, |it| it.verdict(requirement));
        let holds = match &wider {
            Some(wider) => is_safety && !wider.verdict(requirement).is_violated(),
            None => {
                matches!(superset, Superset::Same)
                    && all.shortest().is_none()
                    && all.infinite == LivenessVerdict::Holds
            }
        };
        match within.shortest() {
            Some(_) => Expected::Violated,
            None if is_weak && (within.is_violated() || !is_decisive && all.is_violated()) => {
                Expected::ViolatedForEver
            }
            None => {
                if holds {
                    Expected::Holds
                } else {
                    Expected::Unknown
                }
            }
        }
    };
    let required =
        P::requirements().iter().filter(|it| question.subject.require.contains(&it.name.into()));
    let expected = required.map(|it| (it.name, expect(it))).collect();
    let description = describe(&mut question, &model, random);
    let mut case =
        Case { entry: entry_of::<P>(description, &table), question, expected, is_decisive };
    respect_durations(&mut case, &table, model.partial_synchrony, random);
    Some(case)
}

/// Lets most questions keep the default of a user's protocol, with which durations count. The
/// reference knows none, so it says less about those where they make a difference.
fn respect_durations(case: &mut Case, table: &RuleTable, has_gst: bool, random: &mut Random) {
    // After GST, the real durations give other runs than the reference has, and not only fewer.
    if case.question.method != Method::Check || random.percent(if has_gst { 70 } else { 10 }) {
        return;
    }
    // Exact durations fix the relative speed of timers, so another ratio would be refused.
    let has_other_ratio = case.question.bounds.timer_ratio.is_some_and(|ratio| ratio != 2);
    if has_other_ratio && case.question.model.timing != Some(Timing::Asynchronous) {
        return;
    }

    case.question.search.untimed = false;
    for expected in case.expected.values_mut() {
        if has_gst || table.has_unequal_timers() && *expected != Expected::Holds {
            *expected = Expected::Unknown;
        }
    }
}

fn entry_of<P: GeneratedProblem>(description: Description, table: &RuleTable) -> CatalogueEntry {
    let table = table.clone();
    CatalogueEntry::of::<RuleInterpreter<P>>(description, move |_| Ok(table.clone()))
}

/// Writes a model of the reference as a question, after changing what no option can say.
fn question_of(model: &mut Parameters, random: &mut Random) -> Question {
    let timing = if model.partial_synchrony { Timing::Partial } else { Timing::Asynchronous };
    let mut question = Question::default().group(model.group).timing(timing).links(model.links);
    // The reference knows no durations. `respect_durations` switches them on again.
    question.search.untimed = true;
    if model.requests.iter().any(|lists| lists.len() == 1) {
        let inputs =
            Vec::from_iter(model.requests.iter().map(|it| random.pick(it).first().copied()));
        model.requests = inputs.iter().map(|input| vec![Vec::from_iter(*input)]).collect();
        question =
            question.inputs(inputs.iter().map(|it| it.map_or("-".into(), |it| it.to_string())));
    }
    if model.links == Links::Lossy && model.fifo && model.no_duplicates {
        question = question.read([("links".into(), "tcp".into())]).expect("it is a kind of links");
    } else {
        (question.model.fifo, question.model.no_duplicates) = (model.fifo, model.no_duplicates);
    }
    question.model.requests_first = model.initial_requests_first;
    question.search.adversarial_coins = model.adversarial_coins;
    question.bounds.max_timeouts = model.timeouts_max.map(Max::Count);
    question.bounds.timer_ratio = model.timer_ratio;
    model.timer_ratio.get_or_insert(2);
    match model.adversary {
        ProcessFaultModel::None if random.percent(20) => {
            question.faults(Faults::Crash).max_crashes(0)
        }
        ProcessFaultModel::None => question.faults(Faults::None),
        ProcessFaultModel::Crashes { crashes, restarts, lossy_disks } => {
            question.model.lossy_disks = lossy_disks;
            // A larger bound has the same runs, and is refused.
            let crashes = crashes.min(model.group.f as u8 + restarts);
            question.faults(Faults::Crash).max_crashes(crashes).max_restarts(restarts)
        }
        ProcessFaultModel::Lies { lies } => {
            question.faults(Faults::Byzantine).max_lies(u16::from(lies))
        }
        ProcessFaultModel::Twins => {
            question.search.adversary = Some(Adversary::Twins);
            question.faults(Faults::Byzantine)
        }
    }
}

/// Sometimes adds an option that the reference lacks. The finite runs of `model` stay.
fn vary(
    question: &mut Question,
    model: &Parameters,
    (states, has_liveness): (usize, bool),
    random: &mut Random,
) -> Superset {
    let (has_restarts, has_traitors) =
        (model.adversary.restarts() > 0, model.adversary.is_byzantine());
    let any_time = Parameters { timeouts_max: None, partial_synchrony: false, ..model.clone() };
    let unbounded = |question: &Question| {
        let crashes =
            if question.model.faults == Some(Faults::Crash) { model.group.f as u8 } else { 0 };
        let adversary = ProcessFaultModel::Crashes { crashes, restarts: 0, lossy_disks: false };
        if has_restarts || has_traitors {
            Superset::Unknown
        } else {
            Superset::Prefixes(Parameters { adversary, ..any_time.clone() })
        }
    };
    match random.below(100) {
        0..6 => {
            *question = draw_sweep(question.clone(), random);
            unbounded(question)
        }
        // A twin gets any input, and in the reference only that of its process.
        _ if model.adversary == ProcessFaultModel::Twins && !question.subject.inputs.is_empty() => {
            Superset::Unknown
        }
        6..8 => {
            (question.bounds, question.search.adversary) = (Bounds::default(), None);
            question.budget.budget = Some(BUDGET);
            unbounded(question)
        }
        8..20 if model.links == Links::Reliable => {
            question.model.links = random.pick(&[None, Some(Links::Lossy)]);
            question.bounds.max_losses = Some(Max::Count(random.below(3) as u8));
            Superset::Prefixes(Parameters { links: Links::Lossy, no_duplicates: true, ..any_time })
        }
        20..24 => {
            question.search.fairness = Some(Fairness::Strong);
            Superset::Same
        }
        24..30 if has_restarts => {
            draw_flip(question, &["secded", "tmr"], random);
            Superset::Same
        }
        30..32 if states < 8 && !has_traitors => {
            draw_flip(question, if has_restarts { &["none", "parity"] } else { &["none"] }, random);
            Superset::Unknown
        }
        32..60 if !has_liveness => {
            question.bounds.max_timeouts = Some(Max::Any);
            if !has_restarts {
                return Superset::Prefixes(any_time);
            }
            (question.bounds.max_crashes, question.bounds.max_restarts) = (None, Some(Max::Any));
            Superset::Unknown
        }
        _ => Superset::Same,
    }
}

/// Returns a description whose model is another than the question's, or replaces parts of it.
fn describe(question: &mut Question, model: &Parameters, random: &mut Random) -> Description {
    let has_restarts = model.adversary.restarts() > 0;
    question.model.crash_stop = !has_restarts && random.percent(25);
    let is_implied = question.bounds.max_restarts.is_some() && random.percent(50);
    let mut description = Description {
        timing: random.pick(&[Timing::Partial, Timing::Asynchronous]),
        links: random.pick(&[Links::Strong, Links::Reliable, Links::Lossy]),
        faults: random.pick(&[Faults::Crash, Faults::Byzantine]),
        restarts: has_restarts && !is_implied || question.model.crash_stop,
        ..Description::new(NAME)
    };
    if random.percent(25) {
        question.model.timing.take_if(|it| *it == description.timing);
        question.model.links.take_if(|it| *it == description.links);
        question.model.faults.take_if(|it| {
            *it == description.faults && model.group.f > 0 && question.model.max_flips.is_none()
        });
        // A protocol that assumes the order of links must not get it if the question takes it away.
        question.model.reorder = !model.fifo && model.group.n.is_multiple_of(2);
        description.fifo = std::mem::take(&mut question.model.fifo) || question.model.reorder;
    }
    description
}
