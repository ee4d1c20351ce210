//! A test protocol with signatures: p0 signs a value, sends it to some processes, and outputs a
//! configured value. A process outputs the first value signed by p0 that it receives. Only traitors
//! forward messages.

use quorate_checker::network::{InitialConfig, NetworkQuestion, SearchScope};
use quorate_kernel::{
    ByzantineContext, Context, Data, Domain, Group, LieSpace, Links, Process, ProcessSet, Protocol,
    Signed, Value,
};
use quorate_problems::Consensus;

#[derive(Clone, Data)]
#[data(except(Bits, Renamed))]
pub(crate) struct SignedValue(Signed<Value>);

impl quorate_kernel::Bits for SignedValue {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.body_bits(domain)
    }

    fn flip(&mut self, _: u32, _: Domain) {}
}

impl quorate_kernel::Renamed for SignedValue {}

#[derive(Clone, Data)]
pub(crate) struct SignedValueProtocol {
    done: bool,
}

/// The configuration of the signature test protocol: the recipients of process p0's signed value,
/// and p0's own output.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Config {
    pub(crate) recipients: Vec<Process>,
    /// The value that the signing process, p0, outputs itself.
    pub(crate) own: Value,
}

impl Protocol for SignedValueProtocol {
    type Problem = Consensus;
    type Config = Config;
    type Message = SignedValue;
    type Timer = ();
    type Stable = ();

    const SIGNED: bool = true;

    fn domain(_: &Config) -> Domain {
        Domain::BINARY
    }

    fn start(_: &mut Context<'_, Self>) -> Self {
        Self { done: false }
    }

    fn on_input(&mut self, value: Value, cx: &mut Context<'_, Self>) {
        self.done = true;
        let message = SignedValue(cx.sign(value));
        for to in cx.config.recipients.clone() {
            cx.send(to, message.clone());
        }
        cx.output(cx.config.own);
    }

    fn on_message(&mut self, _: Process, message: SignedValue, cx: &mut Context<'_, Self>) {
        if message.0.signers() == [Process(0)] && !self.done {
            self.done = true;
            cx.output(*message.0.body());
        }
    }

    fn lies<'a>(
        context: ByzantineContext<'a, Self>,
        _: Process,
        _: Option<&SignedValue>,
    ) -> LieSpace<'a, SignedValue> {
        let own = context.keys.iter().flat_map(|key| {
            Self::domain(context.config).values().map(|value| SignedValue(key.sign(value)))
        });
        LieSpace::one_of(own.chain(context.received.iter().cloned()).collect())
    }
}

/// Returns the model-checking problem for the signature test protocol with three processes, of
/// which `traitors` are Byzantine and p0 has input 0.
pub(crate) fn question<'c>(
    config: &'c Config,
    traitors: &[u16],
) -> NetworkQuestion<'c, SignedValueProtocol> {
    let group = Group { n: 3, f: traitors.len() as u16 };
    let mut requests = vec![(0, Vec::new()); group.size()];
    requests[0] = (0, vec![(0, Value(0))]);
    NetworkQuestion {
        group,
        config,
        scope: SearchScope {
            reduce_order: true,
            symmetry: true,
            ..SearchScope::of(Links::Reliable)
        },
        initial_configs: vec![InitialConfig {
            traitors: traitors.iter().map(|p| Process(*p)).collect(),
            crash_stop: ProcessSet::new(),
            origin: None,
            requests,
        }],
        requirements: crate::models::named(&["agreement"]),
        budget: Default::default(),
        wide_fingerprints: false,
    }
}
