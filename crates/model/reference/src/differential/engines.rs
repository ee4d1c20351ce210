//! Puts a generated question to the engines, through the same entries as the program.

use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use quorate_checker::network::{Fairness, Hosts, Orders, Scope, Told, ask};
use quorate_checker::{Budget, Progress};
use quorate_kernel::any::{AnyConfig, AnyDatum, AnyProtocol};
use quorate_kernel::{Faults, Flaw, Process, Requirement, Timing, Value};
use quorate_semantics::Conditions;
use quorate_simulator::{Instance, Said, Swarm, Workload};

use crate::generator::{Machine, NetworkCase, Observed, Random};
use crate::model::{Adversary, NetworkQuestion, product};

/// A generated protocol, set up for the engines.
pub(super) type Setup = Instance<AnyProtocol, Requests>;

/// For each process, the lists of requests that it may get. An engine's "input" of a process is
/// the place of one list among them.
pub(super) struct Requests(Vec<Vec<Vec<Value>>>);

impl Requests {
    fn places(&self) -> Vec<Vec<Option<Value>>> {
        let places = |lists: &Vec<Vec<Value>>| match lists.len() {
            1 if lists[0].is_empty() => vec![None],
            all => (0..all as u16).map(Value).map(Some).collect(),
        };
        self.0.iter().map(places).collect()
    }
}

impl Workload<AnyProtocol> for Requests {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        let random = &mut Random::new(seed);
        self.places().iter().map(|places| random.pick(places)).collect()
    }

    fn requests(&self, _: &AnyConfig, inputs: &[Option<Value>]) -> Vec<(u64, Process, AnyDatum)> {
        let mut all = Vec::new();
        for ((lists, input), p) in self.0.iter().zip(inputs).zip(0..) {
            let list = &lists[input.map_or(0, |place| usize::from(place.0) % lists.len())];
            let timed = list.iter().zip((0..).step_by(4_000));
            all.extend(timed.map(|(value, at)| (at, Process(p), AnyDatum::new(*value))));
        }
        all
    }
}

/// Sets a case up for the engines.
pub(super) fn set_up<P: Observed>(case: &NetworkCase, requirements: &[Requirement<P>]) -> Setup {
    let NetworkQuestion { group, adversary, links, fifo, partial, .. } = case.question;
    let timing = if partial { Timing::Partial } else { Timing::Asynchronous };
    let faults = match adversary {
        Adversary::None => Faults::None,
        Adversary::Crashes { .. } => Faults::Crash,
        Adversary::Lies { .. } | Adversary::Twins => Faults::Byzantine,
    };
    let conditions = Conditions {
        fifo,
        restarts: adversary.restarts() > 0,
        forgetful: matches!(adversary, Adversary::Crashes { forgetful: true, .. }),
        ..Conditions::of(group, timing, links, faults)
    };
    let (late_requests, said) = (!case.question.begins_together, Said::default());
    Instance {
        group,
        config: AnyConfig::of::<Machine<P>>(case.table.clone()),
        requirements: requirements.iter().cloned().map(Requirement::of).collect(),
        deadline_ticks: None,
        swarm: Swarm {
            group,
            conditions,
            traitors: None,
            late_requests,
            calm_ticks: 2_000_000,
            said,
        },
        workload: Requests(case.question.requests.clone()),
        flaw: Flaw::None,
    }
}

/// The orders for a search without any reduction, breadth first on one thread.
pub(super) fn plain_orders(
    setup: &Setup,
    question: &NetworkQuestion<Value>,
    watching: bool,
) -> Orders {
    let conditions = &setup.swarm.conditions;
    let mut scope = Scope::under(conditions, true);
    (scope.timers, scope.pace) = (question.timers, question.pace.filter(|_| question.partial));
    scope.any_number &= !question.once;
    scope.fairness = Some(Fairness { strong: false, chance: !question.any_lots });
    match question.adversary {
        Adversary::None => {}
        Adversary::Crashes { crashes, restarts, .. } => {
            (scope.crashes, scope.restarts) = (crashes, restarts);
        }
        Adversary::Lies { lies } => scope.lies = Some(lies.into()),
        Adversary::Twins => scope.copies = 2,
    }
    let places = setup.workload.places();
    let lists = places.iter().map(Vec::len).max().unwrap_or(1);
    Orders {
        faulty: scope.failing(setup.group, conditions, watching),
        scope,
        inputs: product(&places),
        values: (0..lists as u16).map(Value).collect(),
        // A search takes milliseconds. One that meets these limits has more states than the model.
        budget: Budget {
            memory_bytes: 64 << 20,
            deadline: Some(Instant::now() + Duration::from_secs(30)),
            ..Budget::default()
        },
        wide: false,
        threads: 1,
        keep: None,
        hosts: None,
    }
}

/// Searches on so many hosts, which are threads with a channel between them. Returns what the last
/// one found.
pub(super) fn search(setup: &Setup, orders: &Orders, hosts: usize) -> Told {
    let alone = |orders: &Orders| ask(&setup.cast(), orders, None, &Progress::default());
    if hosts == 1 {
        return alone(orders);
    }
    let (sender, network) = channel();
    let host = |from| {
        let sender = sender.clone();
        Arc::new(Hosts::new(from, hosts, move |to, bytes| {
            drop(sender.send(Some((from, to, bytes))))
        }))
    };
    let hosts = &(0..hosts).map(host).collect::<Vec<_>>();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            for (from, to, bytes) in network.into_iter().map_while(|message| message) {
                hosts[to].receive(from, bytes);
            }
        });
        let start = |host: &Arc<Hosts>| {
            let orders = Orders { hosts: Some(Arc::clone(host)), ..orders.clone() };
            scope.spawn(move || alone(&orders))
        };
        let running: Vec<_> = hosts.iter().map(start).collect();
        let mut told: Vec<_> = running.into_iter().map(|host| host.join()).collect();
        let _ = sender.send(None);
        told.pop().and_then(Result::ok).expect("no host panics")
    })
}
