//! Draws a protocol on a network, and a question about it.

use std::fmt::{self, Display};

use quorate_kernel::{Group, Links, Value};

use super::problem::Detail;
use super::random::Random;
use super::rules::Draft;
use super::table::{Action, Table, Trigger};
use crate::model::{Adversary, NetworkQuestion};

/// A protocol on a network, with a question.
#[derive(Clone, Debug)]
pub struct NetworkCase {
    /// The protocol.
    pub table: Table,
    /// The question.
    pub question: NetworkQuestion<Value>,
}

impl NetworkCase {
    /// Draws a case. If `one_shot`, no process gets more than one request.
    pub(super) fn draw(random: &mut Random, one_shot: bool) -> Self {
        let n = random.pick(&[1, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4]);
        let f =
            if n > 2 && random.percent(15) { 2 } else { u16::from(n > 1 && random.percent(90)) };
        let (group, values) = (Group { n, f }, random.pick(&[2, 2, 2, 2, 3]));
        let question = NetworkQuestion {
            group,
            requests: requests(random, group, values, one_shot),
            begins_together: random.percent(25),
            adversary: adversary(random, group),
            links: random.pick(&[Links::Strong, Links::Reliable, Links::Reliable, Links::Lossy]),
            once: random.percent(50),
            fifo: random.percent(35),
            partial: random.percent(35),
            timers: Some(random.pick(&[0, 1, 1, 2, 3])),
            pace: random.pick(&[None, Some(1), Some(2)]),
            any_lots: random.percent(25),
        };
        let repeats = question.links == Links::Lossy && !question.once;
        let mut draft = Draft {
            group,
            anonymous: random.percent(50),
            neutral: random.percent(60),
            durable: question.adversary.restarts() > 0,
            // Twins, and queues that repeat messages, let the messages of a loop pile up.
            endless: question.adversary != Adversary::Twins && !(repeats && question.fifo),
            rules: Vec::new(),
            random,
        };
        draft.fill();
        let rules = draft.rules;
        let is_handled =
            |kind: &u8| rules.iter().any(|rule| rule.trigger == Trigger::Message(*kind));
        let mut lies: Vec<u8> = (0..4).filter(is_handled).filter(|_| random.percent(70)).collect();
        lies.extend(lies.is_empty().then_some(0));
        let detail = random.pick(&[Detail::Plain, Detail::Plain, Detail::Order, Detail::Times]);
        let table = Table { rules, values, lies, declares_past: random.percent(50), detail };
        Self { table, question }
    }

    /// A case with fewer states: with one vector of requests, or else with fewer requests, faults
    /// and timeouts, or else without one of its rules.
    pub fn smaller(&self, random: &mut Random) -> Self {
        let mut case = self.clone();
        let NetworkQuestion { requests, adversary, timers, .. } = &mut case.question;
        let busy: Vec<usize> =
            (0..requests.len()).filter(|p| !requests[*p][0].is_empty()).collect();
        if requests.iter().any(|lists| lists.len() > 1) {
            requests.iter_mut().for_each(|lists| *lists = vec![random.pick(lists)]);
        } else if let [_, .., last] = busy[..] {
            requests[last] = vec![Vec::new()];
        } else {
            let rules = &mut case.table.rules;
            let sends =
                |at: &usize| rules[*at].actions.iter().any(|one| matches!(one, Action::Send(..)));
            let sending: Vec<usize> = (0..rules.len()).filter(sends).collect();
            match sending.len() {
                0 | 1 => (*adversary, _) = (Adversary::None, rules.pop()),
                _ => _ = rules.remove(random.pick(&sending)),
            }
        }
        *timers = (*timers).min(Some(1));
        match adversary {
            Adversary::Crashes { crashes, restarts, .. } => {
                (*crashes, *restarts) = ((*crashes).min(1), (*restarts).min(1));
            }
            Adversary::Lies { lies } => *lies = (*lies).min(1),
            Adversary::None | Adversary::Twins => {}
        }
        case
    }
}

/// For each process, the lists of requests that it may get.
fn requests(
    random: &mut Random,
    group: Group,
    values: u16,
    one_shot: bool,
) -> Vec<Vec<Vec<Value>>> {
    let all = random.percent(if group.n > 2 { 15 } else { 40 });
    let asked =
        if random.percent(if group.n > 2 { 30 } else { 75 }) { group.n } else { group.n / 2 + 1 };
    let asked = if random.percent(15) { 1 } else { asked };
    let lists = |p: u16| match p < asked {
        false => vec![Vec::new()],
        true if all => (0..values).map(|value| vec![Value(value)]).collect(),
        true => {
            let length = if !one_shot && random.percent(15) { 2 } else { 1 };
            vec![(0..length).map(|_| Value(random.below(values.into()) as u16)).collect()]
        }
    };
    (0..group.n).map(lists).collect()
}

fn adversary(random: &mut Random, group: Group) -> Adversary {
    let f = group.f as u8;
    match random.below(20) {
        0..5 => Adversary::None,
        5..10 => Adversary::Crashes { crashes: f, restarts: 0, forgetful: false },
        10..15 => {
            let (crashes, restarts) = random.pick(&[(1, 1), (1, 1), (1, 1), (2, 1), (2, 2)]);
            Adversary::Crashes { crashes, restarts, forgetful: random.percent(25) }
        }
        15..18 => Adversary::Lies { lies: random.pick(&[0, 1, 1, 2, 2, 3]) },
        _ => Adversary::Twins,
    }
}

impl Display for NetworkCase {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:?}\n{}", self.question, self.table)
    }
}
