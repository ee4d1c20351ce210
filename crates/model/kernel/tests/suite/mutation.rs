//! Tests of mutations: omitted rules and protocol-specific mutants.

use quorate_kernel::engine::{self, HandlerEvent};
use quorate_kernel::{
    Annotations, ByzantineView, Context, Data, Domain, Effects, Field, FirstChoice, Group, Inbox,
    LieSpace, Mutation, Outgoing, Process, Protocol, Renamed, Rounds, Stable, Value, View, mutants,
    rules,
};
use quorate_problems::Consensus;

rules! {
    COUNT = "1": "count what comes, and say how much it is";
    EVEN = "2": "of an even number hand it out";
}

mutants! {
    DOUBLE = "double" breaks COUNT: "counts everything twice", "";
    ODD = "odd" breaks EVEN: "hands out odd numbers", "nowhere";
}

/// The sum of all inputs, kept in stable storage.
#[derive(Clone, Default, Data)]
#[data(except(Fields, Renamed))]
struct StoredSum(u16);

impl quorate_kernel::Fields for StoredSum {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("sum", &self.0);
    }
}

impl Renamed for StoredSum {}

impl Stable for StoredSum {
    type Record = u16;

    fn apply(&mut self, more: &u16) {
        self.0 += more;
    }
}

/// A test protocol that sums its inputs in both volatile and stable state.
#[derive(Clone, Data)]
struct SummingProtocol {
    seen: u16,
}

impl Protocol for SummingProtocol {
    type Problem = Consensus;
    type Config = ();
    type Message = u16;
    type Timer = u8;
    type Stable = StoredSum;

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        cx.cite(EVEN);
        cx.set_timer(1, 1);
        Self { seen: 0 }
    }

    fn on_input(&mut self, input: Value, cx: &mut Context<'_, Self>) {
        cx.cite(COUNT);
        let more = if cx.has_mutation(DOUBLE) { 2 * input.0 } else { input.0 };
        self.seen += more;
        cx.persist(more);
        cx.expose(Process(2), || "it counted".into());
        cx.send(Process(0), self.seen);
        if self.seen.is_multiple_of(2) != cx.has_mutation(ODD) {
            cx.cite(EVEN);
            cx.output(Value(self.seen));
        }
    }

    fn on_message(&mut self, _: Process, _: u16, _: &mut Context<'_, Self>) {}
}

/// The result of a step: state, stable storage, number of records, number of messages plus timer
/// commands, outputs and cited rules.
type StepResult = (Option<SummingProtocol>, StoredSum, usize, usize, Vec<Value>, u64);

fn step(mutation: Mutation, seen: Option<u16>, event: HandlerEvent<SummingProtocol>) -> StepResult {
    let annotations = Annotations::new(true).with_mutation(mutation);
    let (mut stable, mut effects) = (StoredSum(10), Effects::default());
    let mut state = seen.map(|seen| SummingProtocol { seen });
    let who = (Process(1), Group { n: 3, f: 1 }, &());
    let random = &mut FirstChoice;
    engine::step(who, &mut state, event, &mut stable, &mut effects, random, &annotations);
    let mut records = 0;
    let mut out = effects
        .store(|all| {
            records = all.len();
            Ok::<(), ()>(())
        })
        .expect("it is stored");
    let (sends, timers) = (out.sends().count(), out.timers().count());
    let outputs = out.outputs().collect();
    let cited = annotations.take_cited();
    assert_eq!(
        annotations.take_accusations().len(),
        usize::from(cited & 1 == 1),
        "a note for each count"
    );
    (state, stable, records, sends + timers, outputs, cited)
}

#[test]
fn a_step_that_fires_an_omitted_rule_has_no_effect() {
    let input = |value| HandlerEvent::Input(Value(value));
    let whole = |seen, more: u16, outputs, cited| {
        (Some(SummingProtocol { seen }), StoredSum(10 + more), 1, 1, outputs, cited)
    };
    let nothing = (Some(SummingProtocol { seen: 3 }), StoredSum(10), 0, 0, vec![], 0);
    assert_eq!(step(Mutation::None, Some(3), input(1)), whole(4, 1, vec![Value(4)], 3));
    assert_eq!(step(Mutation::OmitRule(0), Some(3), input(1)), nothing);
    // A step that fires the omitted rule is undone entirely; a step that does not is unaffected.
    assert_eq!(step(Mutation::OmitRule(1), Some(3), input(1)), nothing);
    assert_eq!(step(Mutation::OmitRule(1), Some(3), input(2)), whole(5, 2, vec![], 1));
    assert_eq!(step(Mutation::OmitRule(63), Some(3), input(1)), whole(4, 1, vec![Value(4)], 3));
    assert_eq!(step(Mutation::OmitRule(200), Some(3), input(1)), whole(4, 1, vec![Value(4)], 3));
}

#[test]
fn a_boot_that_fires_an_omitted_rule_has_no_effects() {
    let up = Some(SummingProtocol { seen: 0 });
    assert_eq!(
        step(Mutation::None, None, HandlerEvent::Boot),
        (up.clone(), StoredSum(10), 0, 1, vec![], 2)
    );
    assert_eq!(
        step(Mutation::OmitRule(1), None, HandlerEvent::Boot),
        (up, StoredSum(10), 0, 0, vec![], 0)
    );
}

#[test]
fn a_custom_mutation_applies_only_where_it_is_tested() {
    let input = || HandlerEvent::Input(Value(2));
    let (_, sum, _, _, outputs, _) = step(DOUBLE, Some(3), input());
    assert_eq!((sum, outputs), (StoredSum(14), vec![]));
    let (_, sum, _, _, outputs, _) = step(ODD, Some(3), input());
    assert_eq!((sum, outputs), (StoredSum(12), vec![Value(5)]));
    let named = MUTANTS.iter().map(|mutant| (mutant.id, mutant.breaks, mutant.source));
    assert_eq!(named.collect::<Vec<_>>(), [("double", &["1"][..], ""), ("odd", &["2"], "nowhere")]);
    assert_ne!(DOUBLE, Mutation::Custom("double"), "keys are unique per protocol");
}

/// A one-round test protocol that broadcasts its input and decides the minimum.
#[derive(Clone, Data)]
struct MinValueConsensus {
    value: Value,
}

impl Rounds for MinValueConsensus {
    type Problem = Consensus;
    type Config = ();
    type Message = Value;

    fn rounds(_: Group, (): &()) -> u16 {
        1
    }

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(input: Option<Value>, view: &View<'_, ()>) -> Self {
        if input.is_some() {
            view.cite(EVEN);
        }
        Self { value: input.unwrap_or(Value(9)) }
    }

    fn send(&self, _: u16, view: &View<'_, ()>) -> Outgoing<Value> {
        view.cite(EVEN);
        Outgoing::All(self.value)
    }

    fn receive(&mut self, _: u16, inbox: &Inbox<'_, Value>, view: &View<'_, ()>) -> Option<Value> {
        view.cite(COUNT);
        self.value = inbox.iter().map(|(_, value)| *value).min().unwrap_or(self.value);
        Some(self.value)
    }

    fn lies<'a>(_: ByzantineView<'a, Self>, _: u16, _: Process) -> LieSpace<'a, Value> {
        LieSpace::none()
    }
}

#[test]
fn in_rounds_an_omitted_rule_suppresses_the_send_or_receive() {
    let run = |mutation| {
        let (key, group) = (engine::signing_key(Process(0)), Group { n: 2, f: 0 });
        let annotations = Annotations::new(false).with_mutation(mutation);
        let view = engine::view(&key, group, &(), 1, &annotations);
        let mut state: MinValueConsensus = engine::start(Some(Value(1)), &view);
        let began = state.value;
        let sent = engine::send(&state, 1, &view);
        let common = [Some(Value(1)), Some(Value(0))];
        let output = engine::receive(&mut state, 1, &Inbox::new(&common, &[]), &view);
        (began, sent, state.value, output, annotations.take_cited())
    };
    let (one, zero) = (Value(1), Value(0));
    assert_eq!(run(Mutation::None), (one, Outgoing::All(one), zero, Some(zero), 3));
    assert_eq!(run(Mutation::OmitRule(0)), (one, Outgoing::All(one), one, None, 2));
    assert_eq!(run(Mutation::OmitRule(1)), (Value(9), Outgoing::Nothing, zero, Some(zero), 1));
}
