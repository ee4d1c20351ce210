//! Tests that the engines stay within the model, and that an endless call is named.

use quorate_catalogue::{CatalogueEntry, ProposalSource, ProposalWorkload};
use quorate_checker::network::SearchScope;
use quorate_fuzzer::{Job, Method};
use quorate_kernel::any::{AnyProtocol, Instrumentation, Modality, Reads, StateProperty, Truth};
use quorate_kernel::{
    ByzantineContext, Context, Data, Domain, Faults, Group, LieSpace, Links, Mutation, Process,
    Protocol, Setup, Timing, Value,
};
use quorate_problems::Consensus;
use quorate_simulator::semantics::{ByzantineStrategy, FaultEvent, SystemModel};
use quorate_simulator::watchdog::{Allowance, GivenUp, Resource, announce, watch};
use quorate_simulator::{FaultPlanGenerator, ProtocolInstance, ScriptedFaults, run_in_parallel};

const GROUP: Group = Group { n: 2, f: 1 };

/// Sends its input to p1, which counts what arrives.
#[derive(Clone, Data)]
struct Token {
    received: u8,
}

/// Never returns if the setup has a setting of this name.
fn may_hang(setup: &Setup, place: &str) {
    while setup.text(place).is_some() {
        std::thread::park();
    }
}

impl Protocol for Token {
    type Problem = Consensus;
    type Message = Value;
    type Config = Setup;
    type Timer = ();
    type Stable = ();

    fn start(cx: &mut Context<'_, Self>) -> Self {
        may_hang(cx.config, "start");
        Self { received: 0 }
    }

    fn on_input(&mut self, input: Value, cx: &mut Context<'_, Self>) {
        may_hang(cx.config, "input");
        cx.send(Process(1), input);
    }

    fn on_message(&mut self, _: Process, _: Value, cx: &mut Context<'_, Self>) {
        may_hang(cx.config, "message");
        self.received = self.received.saturating_add(1);
    }

    fn lies<'a>(
        liar: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&Value>,
    ) -> LieSpace<'a, Value> {
        LieSpace::mixed_radix(vec![1], move |_| {
            may_hang(liar.config, "lies");
            Value(1)
        })
    }
}

fn generator(links: Links, faults: Faults) -> FaultPlanGenerator {
    FaultPlanGenerator {
        group: GROUP,
        model: SystemModel::of(GROUP, Timing::Asynchronous, links, faults),
        traitors: (faults == Faults::Byzantine)
            .then(|| vec![(Process(0), ByzantineStrategy::Equivocate)]),
        late_requests: false,
        recovery_ticks: Setup::RECOVERY_TICKS,
        scripted: ScriptedFaults::default(),
    }
}

/// Returns true if the method finds a run in which the token arrives twice.
fn arrives_twice(plan_generator: FaultPlanGenerator, method: Method, hangs_in: &str) -> bool {
    let setup = Setup {
        settings: vec![(hangs_in.into(), String::new())],
        ..Setup::of(GROUP, Domain::BINARY)
    };
    let entry = CatalogueEntry::of::<Token>(Token::describe(), |setup| Ok(setup.clone()));
    let protocol = (entry.code.configure)(&setup).expect("it takes any setup");
    let own = setup.clone();
    let once =
        StateProperty::new::<Token>("once", Modality::Always, Reads::default(), move |state, _| {
            may_hang(&own, "invariant");
            Truth::of(state.processes().all(|one| one.received < 2), "it came twice")
        });
    let requirements = vec![once.requirement()];
    let config = protocol.config().with(Instrumentation {
        catch: Some(|call, work| {
            announce(call, work);
            Ok(())
        }),
        properties: vec![once],
        ..Instrumentation::default()
    });
    let inputs = ProposalSource::Fixed(vec![Some(Value(1)), None]);
    let workload = ProposalWorkload {
        protocol: protocol.into(),
        setup,
        inputs,
        scripted_requests: Vec::new(),
    };
    let instance = &ProtocolInstance::<AnyProtocol, _> {
        group: GROUP,
        config,
        requirements,
        deadline_ticks: None,
        plan_generator,
        workload: &workload as _,
        mutation: Mutation::None,
        until: None,
    };
    let job = |seed| Job {
        instance,
        runner: instance,
        judged: 1,
        seed,
        work: 5_000,
        handler_cost: 1,
        has_tasks: false,
        keeps_durations: false,
        minimise_work: quorate_fuzzer::MINIMISE_WORK,
        external_work: &|| 0,
        is_stopped: &|| false,
        is_overdue: &|| false,
        precondition: None,
        clients: None,
    };
    (0..20).any(|seed| job(seed * 100).run(method).finding.is_some())
}

#[test]
fn a_message_arrives_twice_only_if_the_model_has_duplicates() {
    for duplicates in [true, false] {
        let mut generator = generator(Links::Lossy, Faults::None);
        generator.model.duplicates = duplicates;
        assert_eq!(SearchScope::for_model(&generator.model, false).duplicates, duplicates);
        for method in
            [Method::RandomRuns, Method::MixedFaults, Method::Scenes, Method::NarrowScenes]
        {
            assert_eq!(arrives_twice(generator.clone(), method, ""), duplicates, "{method:?}");
        }
    }
}

#[test]
fn a_fixed_traitor_stays_beside_a_scripted_restart() {
    let mut generator = generator(Links::Reliable, Faults::Byzantine);
    generator.scripted.fault_events.push((1, FaultEvent::Restart { process: Process(1) }));
    assert_eq!(Some(generator.plan(1, Vec::new()).traitors), generator.traitors);
}

/// The questions run at once, and each hangs on a thread that it has started itself.
#[test]
fn an_endless_call_is_named_to_its_own_question() {
    let cases = [
        ("start", Some("start of p0 does not return")),
        ("input", Some("on_input of p0 does not return when it gets the input 1")),
        ("message", Some("on_message of p1 does not return when it gets 1 from p0")),
        ("lies", Some("lies of p0 does not return for a message to p1")),
        ("invariant", Some("the predicate of once does not return")),
        ("nowhere", None),
    ];
    run_in_parallel(cases, |(place, expected)| {
        let search = |place| {
            arrives_twice(generator(Links::Reliable, Faults::Byzantine), Method::RandomRuns, place)
        };
        let allowance = || Allowance::Spent(Resource::Memory);
        let answer = watch(allowance, move || run_in_parallel(["", place], search));
        let named = answer.err().map(|why| match why {
            GivenUp::Stuck(call, Some(Resource::Memory)) => call.to_string(),
            other => format!("{other:?}"),
        });
        assert_eq!(named.as_deref(), expected);
    });
}
