//! Prints generated protocols, each with a question and its verdict, as one JSON object per line.
//!
//! The tests of the Python package interpret the same rule tables in Python, and must get the same
//! verdicts. Usage: `generated_verdicts FIRST_SEED COUNT`.
#![expect(clippy::print_stdout, reason = "this is a program")]

use quorate::kernel::{Description, Faults, Group, Links, Timing, Value};
use quorate::problems::Consensus;
use quorate::question::Values;
use quorate::{CatalogueEntry, Question};
use quorate_reference::generator::{
    GeneratedCase, MessagePassingTestCase, ProblemKind, RoundRuleInterpreter, RuleInterpreter,
    SynchronousTestCase,
};
use quorate_reference::model::ProcessFaultModel;
use serde_json::json;

const PROMISES: &[&str] = &["agreement", "irrevocability", "integrity", "termination"];

fn question(group: Group, faults: Faults) -> Question {
    Question::new(group.n, group.f).faults(faults)
}

fn in_rounds(case: SynchronousTestCase, description: Description) -> (CatalogueEntry, Question) {
    let SynchronousTestCase { table, question: parameters } = case;
    let configure = move |_: &_| Ok(table.clone());
    let entry =
        CatalogueEntry::of_rounds::<RoundRuleInterpreter<Consensus>>(description, configure);
    (entry, question(parameters.group, parameters.faults))
}

fn on_a_network(
    case: MessagePassingTestCase,
    description: Description,
) -> (CatalogueEntry, Question) {
    let MessagePassingTestCase { table, question: parameters } = case;
    let asked = |faults| question(parameters.group, faults).max_timeouts(1);
    let mut question = match parameters.adversary {
        ProcessFaultModel::None => asked(Faults::None),
        ProcessFaultModel::Crashes { crashes, restarts, .. } => {
            // A larger bound has the same runs, and is refused.
            let crashes = crashes.min(parameters.group.f as u8 + restarts);
            asked(Faults::Crash).max_crashes(crashes).max_restarts(restarts)
        }
        ProcessFaultModel::Lies { .. } | ProcessFaultModel::Twins => {
            asked(Faults::Byzantine).max_lies(1)
        }
    };
    let input = |lists: &Vec<Vec<Value>>| lists[0].first().map_or("-".into(), Value::to_string);
    question.subject.inputs = parameters.requests.iter().map(input).collect();
    question.model.timing = parameters.partial_synchrony.then_some(Timing::Partial);
    question.model.no_duplicates = parameters.links == Links::Lossy;
    (question.model.fifo, question.model.links) = (parameters.fifo, Some(parameters.links));
    let configure = move |_: &_| Ok(table.clone());
    (CatalogueEntry::of::<RuleInterpreter<Consensus>>(description, configure), question)
}

fn main() {
    let number = |at| std::env::args().nth(at).and_then(|arg| arg.parse::<u64>().ok());
    let cases = (number(1).unwrap_or(0)..).filter_map(|seed| {
        let description = Description { promises: PROMISES, ..Description::new("generated") };
        match GeneratedCase::of(seed) {
            GeneratedCase::Rounds(ProblemKind::Consensus, case) => {
                Some((seed, format!("{:?}", case.table), in_rounds(case, description)))
            }
            GeneratedCase::Network(ProblemKind::Consensus, case) => {
                Some((seed, format!("{:?}", case.table), on_a_network(case, description)))
            }
            _ => None,
        }
    });
    for (seed, table, (entry, mut question)) in cases.take(number(2).unwrap_or(10) as usize) {
        let values = if table.contains("values: 3") { 3 } else { 2 };
        question.subject.values = Some(Values::Count(values));
        question.budget.budget = Some(std::time::Duration::from_secs(2));
        let (keys, mut catalogue) = (json!(question), quorate_built_in::catalogue().clone());
        catalogue.add(entry);
        // Without symmetry the verdict does not rest on what the table declares.
        (question.search.no_symmetry, question.budget.threads) = (true, Some(1));
        let verdict =
            quorate::ask(&catalogue, &question.protocol("generated")).map(|it| it.json()).ok();
        println!("{}", json!({"seed": seed, "table": table, "question": keys, "verdict": verdict}));
    }
}
