//! Generates a random message-passing protocol, and the system model and bounds to check it under.

use std::fmt::{self, Display};

use quorate_kernel::{Group, Links, Value};

use super::random::Random;
use super::rule_generator::RuleGenerator;
use super::rule_table::{RuleAction, RuleTable, RuleTrigger};
use super::test_problems::RecordedTimingDetail;
use crate::model::{NetworkCheckParameters, ProcessFaultModel};

/// A test case: a random message-passing protocol with the system model and bounds to check it
/// under.
#[derive(Clone, Debug)]
pub struct MessagePassingTestCase {
    /// The generated protocol, as a table of guarded commands.
    pub table: RuleTable,
    /// The system model, client requests and bounds under which the generated protocol is checked.
    pub question: NetworkCheckParameters<Value>,
}

impl MessagePassingTestCase {
    /// Generates a random message-passing protocol and system model. If `one_shot` is true, no
    /// process gets more than one request.
    pub(super) fn draw(random: &mut Random, one_shot: bool) -> Self {
        let n = random.pick(&[1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4]);
        let f =
            if n > 2 && random.percent(15) { 2 } else { u16::from(n > 1 && random.percent(90)) };
        let (group, values) = (Group { n, f }, random.pick(&[2, 2, 2, 2, 3]));
        let question = NetworkCheckParameters {
            group,
            requests: requests(random, group, values, one_shot),
            initial_requests_first: random.percent(25),
            adversary: adversary(random, group),
            links: random.pick(&[Links::Strong, Links::Reliable, Links::Reliable, Links::Lossy]),
            no_duplicates: random.percent(50),
            fifo: random.percent(35),
            partial_synchrony: random.percent(35),
            timeouts_max: Some(random.pick(&[0, 1, 1, 2, 3])),
            timer_ratio: random.pick(&[None, Some(1), Some(2)]),
            adversarial_coins: random.percent(25),
        };
        let duplicates = question.links == Links::Lossy && !question.no_duplicates;
        let mut draft = RuleGenerator {
            group,
            anonymous: random.percent(50),
            value_symmetric: random.percent(60),
            durable: question.adversary.restarts() > 0,
            // With twins or duplicating FIFO links, the messages of a non-terminating protocol
            // would pile up without bound.
            may_not_terminate: question.adversary != ProcessFaultModel::Twins
                && !(duplicates && question.fifo),
            rules: Vec::new(),
            random,
        };
        draft.generate();
        let rules = draft.rules;
        let is_handled =
            |kind: &u8| rules.iter().any(|rule| rule.trigger == RuleTrigger::Message(*kind));
        let mut lies: Vec<u8> = (0..4).filter(is_handled).filter(|_| random.percent(70)).collect();
        lies.extend(lies.is_empty().then_some(0));
        let detail = random.pick(&[
            RecordedTimingDetail::Plain,
            RecordedTimingDetail::Plain,
            RecordedTimingDetail::Order,
            RecordedTimingDetail::Times,
        ]);
        let table =
            RuleTable { rules, values, lies, declares_obsolete: random.percent(50), detail };
        Self { table, question }
    }

    /// Returns a test case with fewer states. It fixes one request vector, or else drops a
    /// process's requests, or else a protocol rule; and it lowers the bounds on faults and
    /// timeouts.
    pub fn shrink(&self, random: &mut Random) -> Self {
        let mut case = self.clone();
        let NetworkCheckParameters { requests, adversary, timeouts_max: timers, .. } =
            &mut case.question;
        let busy: Vec<usize> =
            (0..requests.len()).filter(|p| !requests[*p][0].is_empty()).collect();
        if requests.iter().any(|lists| lists.len() > 1) {
            requests.iter_mut().for_each(|lists| *lists = vec![random.pick(lists)]);
        } else if let [_, .., last] = busy[..] {
            requests[last] = vec![Vec::new()];
        } else {
            let rules = &mut case.table.rules;
            let sends = |at: &usize| {
                rules[*at].actions.iter().any(|one| matches!(one, RuleAction::Send(..)))
            };
            let sending: Vec<usize> = (0..rules.len()).filter(sends).collect();
            match sending.len() {
                0 | 1 => (*adversary, _) = (ProcessFaultModel::None, rules.pop()),
                _ => _ = rules.remove(random.pick(&sending)),
            }
        }
        *timers = (*timers).min(Some(1));
        match adversary {
            ProcessFaultModel::Crashes { crashes, restarts, .. } => {
                (*crashes, *restarts) = ((*crashes).min(1), (*restarts).min(1));
            }
            ProcessFaultModel::Lies { lies } => *lies = (*lies).min(1),
            ProcessFaultModel::None | ProcessFaultModel::Twins => {}
        }
        case
    }
}

/// Generates, for each process, the request lists that it may receive.
fn requests(
    random: &mut Random,
    group: Group,
    values: u16,
    one_shot: bool,
) -> Vec<Vec<Vec<Value>>> {
    let all = random.percent(if group.n > 2 { 15 } else { 40 });
    let requesters =
        if random.percent(if group.n > 2 { 30 } else { 75 }) { group.n } else { group.n / 2 + 1 };
    let requesters = if random.percent(15) { 1 } else { requesters };
    let lists = |p: u16| match p < requesters {
        false => vec![Vec::new()],
        true if all => (0..values).map(|value| vec![Value(value)]).collect(),
        true => {
            let length = if !one_shot && random.percent(15) { 2 } else { 1 };
            vec![(0..length).map(|_| Value(random.below(values.into()) as u16)).collect()]
        }
    };
    (0..group.n).map(lists).collect()
}

fn adversary(random: &mut Random, group: Group) -> ProcessFaultModel {
    let f = group.f as u8;
    match random.below(20) {
        0..5 => ProcessFaultModel::None,
        5..10 => ProcessFaultModel::Crashes { crashes: f, restarts: 0, lossy_disks: false },
        10..15 => {
            let (crashes, restarts) = random.pick(&[(1, 1), (1, 1), (1, 1), (2, 1), (2, 2)]);
            ProcessFaultModel::Crashes { crashes, restarts, lossy_disks: random.percent(25) }
        }
        15..18 => ProcessFaultModel::Lies { lies: random.pick(&[0, 1, 1, 2, 2, 3]) },
        _ => ProcessFaultModel::Twins,
    }
}

impl Display for MessagePassingTestCase {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:?}\n{}", self.question, self.table)
    }
}
