//! Runs a generated protocol on the model checker and the simulator, through the same entry points
//! as the command-line program.

use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};

use quorate_checker::network::{
    DistributedSearchEndpoint, Fairness, NetworkSearchOptions, NetworkSearchResult, SearchScope,
    search_instance,
};
use quorate_checker::{SearchBudget, SearchProgress};
use quorate_kernel::any::{AnyConfig, AnyData, AnyProtocol};
use quorate_kernel::{Faults, Mutation, Process, Requirement, Timing, Value};
use quorate_simulator::semantics::SystemModel;
use quorate_simulator::{FaultPlanGenerator, ProtocolInstance, ScriptedFaults, Workload};

use crate::generator::{GeneratedProblem, MessagePassingTestCase, Random, RuleInterpreter};
use crate::model::{NetworkCheckParameters, ProcessFaultModel, product};

/// A randomly generated protocol with its requirements and workload, in the form that the model
/// checker and the simulator take.
pub(super) type GeneratedInstance = ProtocolInstance<AnyProtocol, RequestListWorkload>;

/// A workload that holds, for each process, the alternative lists of client requests that it may
/// receive. To the model checker and the simulator, a process's input is the index of one such
/// list.
pub(super) struct RequestListWorkload(Vec<Vec<Vec<Value>>>);

impl RequestListWorkload {
    fn input_options(&self) -> Vec<Vec<Option<Value>>> {
        let input_options = |lists: &Vec<Vec<Value>>| match lists.len() {
            1 if lists[0].is_empty() => vec![None],
            all => (0..all as u16).map(Value).map(Some).collect(),
        };
        self.0.iter().map(input_options).collect()
    }
}

impl Workload<AnyProtocol> for RequestListWorkload {
    fn inputs(&self, seed: u64) -> Vec<Option<Value>> {
        let random = &mut Random::new(seed);
        self.input_options().iter().map(|input_options| random.pick(input_options)).collect()
    }

    fn requests(&self, _: &AnyConfig, inputs: &[Option<Value>]) -> Vec<(u64, Process, AnyData)> {
        let mut all = Vec::new();
        for ((lists, input), p) in self.0.iter().zip(inputs).zip(0..) {
            let list = &lists[input.map_or(0, |index| usize::from(index.0) % lists.len())];
            let timed = list.iter().zip((0..).step_by(4_000));
            all.extend(timed.map(|(value, at)| (at, Process(p), AnyData::new(*value))));
        }
        all
    }
}

/// Builds the protocol instance on which the model checker and the simulator run a generated test
/// case.
pub(super) fn set_up<P: GeneratedProblem>(
    case: &MessagePassingTestCase,
    requirements: &[Requirement<P>],
) -> GeneratedInstance {
    let NetworkCheckParameters {
        group, adversary, links, fifo, partial_synchrony: partial, ..
    } = case.question;
    let timing = if partial { Timing::Partial } else { Timing::Asynchronous };
    let faults = match adversary {
        ProcessFaultModel::None => Faults::None,
        ProcessFaultModel::Crashes { .. } => Faults::Crash,
        ProcessFaultModel::Lies { .. } | ProcessFaultModel::Twins => Faults::Byzantine,
    };
    let model = SystemModel {
        fifo,
        duplicates: !case.question.no_duplicates,
        restarts: adversary.restarts() > 0,
        lossy_disks: matches!(adversary, ProcessFaultModel::Crashes { lossy_disks: true, .. }),
        ..SystemModel::of(group, timing, links, faults)
    };
    let (late_requests, scripted) =
        (!case.question.initial_requests_first, ScriptedFaults::default());
    ProtocolInstance {
        group,
        config: AnyConfig::of::<RuleInterpreter<P>>(case.table.clone()),
        requirements: requirements.iter().cloned().map(Requirement::of).collect(),
        deadline_ticks: None,
        plan_generator: FaultPlanGenerator {
            group,
            model,
            traitors: None,
            late_requests,
            recovery_ticks: 2_000_000,
            scripted,
        },
        workload: RequestListWorkload(case.question.requests.clone()),
        mutation: Mutation::None,
        until: None,
    }
}

/// Returns the options for a single-threaded breadth-first search without reductions.
pub(super) fn unreduced_options(
    setup: &GeneratedInstance,
    question: &NetworkCheckParameters<Value>,
    observes_crashes: bool,
) -> NetworkSearchOptions {
    let model = &setup.plan_generator.model;
    let mut scope = SearchScope::for_model(model, true);
    (scope.timeouts_max, scope.timer_ratio) =
        (question.timeouts_max, question.timer_ratio.filter(|_| question.partial_synchrony));
    scope.fairness = Some(Fairness { strong: false, probabilistic: !question.adversarial_coins });
    match question.adversary {
        ProcessFaultModel::None => {}
        ProcessFaultModel::Crashes { crashes, restarts, .. } => {
            (scope.crashes, scope.restarts) = (crashes, restarts);
        }
        ProcessFaultModel::Lies { lies } => scope.lies = Some(lies.into()),
        ProcessFaultModel::Twins => scope.twin_copies = 2,
    }
    let input_options = setup.workload.input_options();
    let lists = input_options.iter().map(Vec::len).max().unwrap_or(1);
    NetworkSearchOptions {
        faulty: scope.faulty_sets(setup.group, model, observes_crashes),
        scope,
        inputs: product(&input_options),
        values: (0..lists as u16).map(Value).collect(),
        // A search takes milliseconds. Hitting these limits means that it has more states than the
        // reference.
        budget: SearchBudget {
            memory_bytes: 64 << 20,
            deadline: Some(Instant::now() + Duration::from_secs(30)),
            ..SearchBudget::default()
        },
        wide_fingerprints: false,
        threads: 1,
        checkpoint_file: None,
        hosts: None,
    }
}

/// Runs a search on `hosts` simulated hosts, which are threads connected by a channel, and returns
/// the last host's result.
pub(super) fn search(
    setup: &GeneratedInstance,
    options: &NetworkSearchOptions,
    hosts: usize,
) -> NetworkSearchResult {
    let alone = |options: &NetworkSearchOptions| {
        search_instance(&setup.as_dyn(), options, None, &SearchProgress::default())
    };
    if hosts == 1 {
        return alone(options);
    }
    let (sender, network) = channel();
    let host = |from| {
        let sender = sender.clone();
        Arc::new(DistributedSearchEndpoint::new(from, hosts, move |to, bytes| {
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
        let start = |host: &Arc<DistributedSearchEndpoint>| {
            let options = NetworkSearchOptions { hosts: Some(Arc::clone(host)), ..options.clone() };
            scope.spawn(move || alone(&options))
        };
        let running: Vec<_> = hosts.iter().map(start).collect();
        let mut results: Vec<_> = running.into_iter().map(|host| host.join()).collect();
        let _ = sender.send(None);
        results.pop().and_then(Result::ok).expect("no host panics")
    })
}
