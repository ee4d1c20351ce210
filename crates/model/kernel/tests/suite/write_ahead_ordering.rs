//! Tests of write-ahead ordering: no effect of a step is released before its records are stored.

use quorate_kernel::{
    Annotations, Bits, Context, Data, Domain, Effects, Field, Fields, FirstChoice, Group, Process,
    Protocol, Renamed, Stable, SubProtocol, TimerCommand, Value, engine, rules,
};
use quorate_problems::Consensus;

rules! {
    COUNT = "1": "count every input, and tell all";
}

/// A counter in stable storage.
#[derive(Clone, Default, Data)]
#[data(except(Fields, Renamed))]
struct StoredCount(u16);

impl Fields for StoredCount {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("count", &self.0);
    }
}

impl Renamed for StoredCount {}
impl Renamed for CountRecord {}

impl Bits for CountRecord {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.0.flip(bit, domain);
    }
}

impl Stable for StoredCount {
    type Record = u16;

    fn apply(&mut self, more: &u16) {
        self.0 += more;
    }
}

/// A test protocol that counts its inputs durably and produces every kind of effect.
#[derive(Clone, Default, Data)]
struct DurableCounter;

impl Protocol for DurableCounter {
    type Problem = Consensus;
    type Config = ();
    type Message = u16;
    type Timer = u8;
    type Stable = StoredCount;

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self
    }

    fn on_input(&mut self, input: Value, cx: &mut Context<'_, Self>) {
        cx.cite(COUNT);
        cx.persist(1);
        cx.persist(input.0);
        let count = cx.stable().0;
        cx.broadcast(count);
        cx.set_timer(1, 10);
        cx.cancel_timer(2);
        cx.output(Value(count));
    }

    fn on_message(&mut self, _: Process, _: u16, _: &mut Context<'_, Self>) {}
}

const GROUP: Group = Group { n: 3, f: 1 };

/// Boots `P` and delivers one input, filling `effects`. Returns the stable storage and the cited
/// rules.
fn run_input<P: Protocol<Problem = Consensus, Config = ()>>(
    effects: &mut Effects<P>,
    input: Value,
) -> (P::Stable, u64) {
    let (mut stable, annotations, mut random) =
        (P::Stable::default(), Annotations::new(false), FirstChoice);
    let me = (Process(1), GROUP, &());
    let mut cx = engine::context(me, &mut stable, effects, &mut random, &annotations);
    let mut process = P::start(&mut cx);
    process.on_input(input, &mut cx);
    (stable, annotations.take_cited())
}

#[test]
fn records_are_written_in_order_and_the_rest_is_released_after() {
    let mut effects = Effects::<DurableCounter>::default();
    let (stable, cited) = run_input(&mut effects, Value(4));
    assert_eq!((stable, cited), (StoredCount(5), 1));
    let mut written = Vec::new();
    let mut released = effects
        .store(|records| {
            written.extend_from_slice(records);
            Ok::<(), ()>(())
        })
        .expect("the write succeeds");
    let sends: Vec<_> = released.sends().collect();
    assert_eq!(sends, [(Process(0), 5), (Process(1), 5), (Process(2), 5)]);
    let timers: Vec<_> = released.timers().collect();
    assert_eq!(timers, [TimerCommand::Set(1, 10), TimerCommand::Cancel(2)]);
    assert_eq!(released.outputs().collect::<Vec<_>>(), [Value(5)]);
    drop(released);
    assert_eq!(written, [1, 4]);
}

/// Returns the number of effects still buffered, by storing and draining them.
fn pending_effects(effects: &mut Effects<DurableCounter>) -> usize {
    let mut records_left = 0;
    let mut released = effects
        .store(|records| {
            records_left = records.len();
            Ok::<(), ()>(())
        })
        .expect("the write succeeds");
    let rest = released.sends().count() + released.timers().count() + released.outputs().count();
    drop(released);
    records_left + rest
}

#[test]
fn a_failed_write_releases_nothing_then_or_later() {
    let mut effects = Effects::<DurableCounter>::default();
    run_input(&mut effects, Value(4));
    assert_eq!(effects.store(|_| Err("disk full")).map(|_| ()), Err("disk full"));
    assert_eq!(pending_effects(&mut effects), 0);
}

#[test]
fn a_crash_before_the_write_discards_all_effects() {
    let mut effects = Effects::<DurableCounter>::default();
    run_input(&mut effects, Value(4));
    effects.clear();
    assert_eq!(pending_effects(&mut effects), 0);
}

#[test]
fn untaken_effects_do_not_leak_into_the_next_step() {
    let mut effects = Effects::<DurableCounter>::default();
    run_input(&mut effects, Value(4));
    let released = effects.store(|_| Ok::<(), ()>(())).map(drop);
    assert_eq!(released, Ok(()));
    assert_eq!(pending_effects(&mut effects), 0);
}

#[test]
fn write_is_called_even_without_records() {
    let mut called = false;
    let mut effects = Effects::<DurableCounter>::default();
    let stored = effects.store(|records| {
        called = records.is_empty();
        Ok::<(), ()>(())
    });
    assert!(stored.is_ok());
    drop(stored);
    assert!(called);
}

#[test]
#[should_panic(expected = "a choice needs at least one option")]
fn choosing_among_zero_options_panics() {
    let (mut stable, annotations, mut random) =
        (StoredCount(0), Annotations::new(false), FirstChoice);
    let mut effects = Effects::<DurableCounter>::default();
    let me = (Process(0), GROUP, &());
    engine::context(me, &mut stable, &mut effects, &mut random, &annotations).choose(0);
}

/// The outer protocol's own rule, which precedes those of its sub-protocol.
mod outer {
    quorate_kernel::rules! {
        HAND_OVER = "0": "hand every input to the part";
    }

    pub(super) const FIRST: quorate_kernel::RuleId = HAND_OVER;
}

/// A test protocol that runs [`DurableCounter`] as a sub-protocol.
#[derive(Clone, Data)]
struct EnclosingProtocol {
    counter: DurableCounter,
}

#[derive(Clone, Default, Data)]
struct EnclosingStable {
    count: StoredCount,
}

#[derive(Clone, Data)]
#[data(except(Bits, Renamed))]
struct CountRecord(u16);

impl Stable for EnclosingStable {
    type Record = CountRecord;

    fn apply(&mut self, CountRecord(more): &CountRecord) {
        self.count.apply(more);
    }
}

impl Protocol for EnclosingProtocol {
    type Problem = Consensus;
    type Config = ();
    type Message = (u8, u16);
    type Timer = (u8, u8);
    type Stable = EnclosingStable;

    fn domain((): &()) -> Domain {
        Domain::BINARY
    }

    fn start(cx: &mut Context<'_, Self>) -> Self {
        let mut part = None;
        run_sub_protocol(cx, |cx| part = Some(DurableCounter::start(cx)));
        Self { counter: part.expect("the part has started") }
    }

    fn on_input(&mut self, input: Value, cx: &mut Context<'_, Self>) {
        cx.cite(outer::FIRST);
        for output in run_sub_protocol(cx, |cx| self.counter.on_input(input, cx)) {
            cx.output(Value(output.0 + 100));
        }
    }

    fn on_message(&mut self, _: Process, _: (u8, u16), _: &mut Context<'_, Self>) {}
}

fn run_sub_protocol(
    cx: &mut Context<'_, EnclosingProtocol>,
    handler: impl FnOnce(&mut Context<'_, DurableCounter>),
) -> Vec<Value> {
    let part = SubProtocol::<EnclosingProtocol, DurableCounter> {
        config: &(),
        stable: &|whole| whole.count.clone(),
        record: &CountRecord,
        message: &|message| (9, message),
        timer: &|timer| (9, timer),
    };
    cx.part(&part, outer::RULES.len(), handler)
}

#[test]
fn sub_protocol_effects_and_rules_map_to_the_outer_protocol() {
    let mut effects = Effects::<EnclosingProtocol>::default();
    let (stable, cited) = run_input(&mut effects, Value(4));
    assert_eq!(stable, EnclosingStable { count: StoredCount(5) });
    assert_eq!(RULES.len() + outer::RULES.len(), 2);
    assert_eq!(cited, 0b11, "rule 0 is ours, rule 1 the part's first");
    let mut written = Vec::new();
    let mut released = effects
        .store(|records| {
            written.extend_from_slice(records);
            Ok::<(), ()>(())
        })
        .expect("the write succeeds");
    assert_eq!(released.sends().last(), Some((Process(2), (9, 5))));
    let timers: Vec<_> = released.timers().collect();
    assert_eq!(timers, [TimerCommand::Set((9, 1), 10), TimerCommand::Cancel((9, 2))]);
    assert_eq!(released.outputs().collect::<Vec<_>>(), [Value(105)]);
    drop(released);
    assert_eq!(written, [CountRecord(1), CountRecord(4)]);
}
