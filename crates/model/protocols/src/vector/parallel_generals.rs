//! Runs n instances of a Byzantine generals protocol in parallel, one commanded by each process.
//!
//! This is the reduction of interactive consistency to the generals. The messages of all instances
//! for one receiver share an envelope.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, ByzantineView, Cost, Data, Description, Domain, Group, Inbox, LieSpace, Message,
    Outgoing, Process, Renamed, Renaming, Rounds, Setup, Value, View, mutants, rules,
};
use quorate_problems::{Generals, InteractiveConsistency};

use crate::composition::{SubprotocolView, project_inbox};

rules! {
    COMMAND = "V1": "Be the commander in your own instance of the generals' algorithm, with your \
        value as the order.";
    COLLECT = "V2": "If instance j decides an order, then make it entry j of the vector.";
}

mutants! {
    OWN_INSTANCE = "own-instance" breaks COLLECT: "every entry of the vector is what the own \
        instance decides", "";
}

/// The immutable configuration of n parallel instances of a Byzantine generals protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config<C> {
    /// The configuration of each Byzantine generals instance, indexed by its commander.
    pub instances: Vec<C>,
    /// The values that may be proposed.
    pub domain: Domain,
}

/// The state of one process in all n parallel instances of the generals protocol `G`.
#[derive(Clone, Data)]
pub struct ParallelGenerals<G: Rounds> {
    instances: Vec<G>,
    /// The decision of each Byzantine generals instance, indexed by its commander; `None` until it
    /// decides.
    decided: Vec<Option<Value>>,
}

/// The messages that several parallel Byzantine generals instances send to one receiver in a round,
/// keyed by each instance's commander.
#[derive(Clone, Data)]
#[data(except(Bits, Renamed, Message))]
pub struct InstanceMessageBundle<M>(BTreeMap<Process, M>);

impl<M: Renamed> Renamed for InstanceMessageBundle<M> {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl<M: Bits> Bits for InstanceMessageBundle<M> {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.0.flip(bit, domain);
    }
}

impl<M: Message> Message for InstanceMessageBundle<M> {
    /// Formats the bundled messages for traces: `p0[1] p2[0]` is 1 in the instance that p0
    /// commands, and 0 in that of p2.
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let show =
            |(instance, message): (&Process, &M)| format!("{instance}[{}]", message.label(name));
        let parts: Vec<String> = self.0.iter().map(show).collect();
        parts.join(" ")
    }

    fn messages(&self, to: Process) -> u64 {
        self.0.values().map(|message| message.messages(to)).sum()
    }

    fn items(&self, to: Process) -> u64 {
        self.0.values().map(|message| message.items(to)).sum()
    }

    fn cost_bits(&self, to: Process, domain: Domain) -> u64 {
        self.0.values().map(|message| message.cost_bits(to, domain)).sum()
    }
}

/// Bundles what all parallel Byzantine generals instances send into one message for each recipient.
fn envelopes<M: Message>(
    sent: impl Iterator<Item = (Process, Outgoing<M>)>,
    group: Group,
) -> Outgoing<InstanceMessageBundle<M>> {
    let (mut common, mut own) = (BTreeMap::new(), Vec::new());
    for (instance, outgoing) in sent {
        match outgoing {
            Outgoing::Nothing => {}
            Outgoing::All(message) => {
                common.insert(instance, message);
            }
            Outgoing::To(list) => own.push((instance, list)),
        }
    }
    if own.is_empty() {
        return Outgoing::all_if((!common.is_empty()).then_some(InstanceMessageBundle(common)));
    }
    let mut envelopes = alloc::vec![common; group.size()];
    for (instance, list) in own {
        for (to, message) in list {
            if let Some(envelope) = envelopes.get_mut(to.index()) {
                envelope.insert(instance, message);
            }
        }
    }
    let filled = group.processes().zip(envelopes).filter(|(_, envelope)| !envelope.is_empty());
    Outgoing::To(filled.map(|(to, envelope)| (to, InstanceMessageBundle(envelope))).collect())
}

/// A Byzantine generals protocol of which the catalogue runs one instance for each commander.
pub trait ParallelisableGenerals: Rounds<Problem = Generals> {
    /// Returns the description of the resulting interactive consistency protocol.
    fn describe_vector() -> Description;

    /// Checks that n parallel instances of this Byzantine generals protocol fit in memory.
    ///
    /// # Errors
    /// Returns a message that suggests a smaller size or another protocol.
    fn fits(_: &Setup) -> Result<(), String> {
        Ok(())
    }
}

impl<G: ParallelisableGenerals> Rounds for ParallelGenerals<G> {
    type Problem = InteractiveConsistency;
    type Config = Config<G::Config>;
    type Message = InstanceMessageBundle<G::Message>;

    const SIGNED: bool = G::SIGNED;

    fn rounds(group: Group, config: &Self::Config) -> u16 {
        let rounds = config.instances.iter().map(|instance| G::rounds(group, instance));
        rounds.max().unwrap_or(1)
    }

    fn domain(config: &Self::Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Self::Config>) -> Self {
        let instances = view.group.processes().zip(&view.config.instances);
        let begin = |(commander, config)| {
            let order = Some(input.unwrap_or(Value::DEFAULT)).filter(|_| commander == view.me);
            G::start(order, &view.part(config, RULES.len(), view.last))
        };
        let instances: Vec<G> = instances.map(begin).collect();
        let decided = alloc::vec![None; instances.len()];
        Self { instances, decided }
    }

    fn send(&self, round: u16, view: &View<'_, Self::Config>) -> Outgoing<Self::Message> {
        if round == 1 {
            view.cite(COMMAND);
        }
        let parts = view.group.processes().zip(self.instances.iter().zip(&view.config.instances));
        let sent = parts.map(|(commander, (instance, config))| {
            (commander, instance.send(round, &view.part(config, RULES.len(), view.last)))
        });
        envelopes(sent, view.group)
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Self::Message>,
        view: &View<'_, Self::Config>,
    ) -> Option<Vec<Value>> {
        let configs = view.group.processes().zip(&view.config.instances);
        let parts = self.instances.iter_mut().zip(&mut self.decided);
        for ((commander, config), (instance, decided)) in configs.zip(parts) {
            let part = view.part(config, RULES.len(), view.last);
            let received = project_inbox(inbox, view.group, |envelope| envelope.0.get(&commander));
            let decision = instance.receive(round, &Inbox::new(&received, &[]), &part);
            *decided = decided.or(decision);
        }
        if round < view.last {
            return None;
        }
        view.cite(COLLECT);
        let entry = |entry: &Option<Value>| entry.unwrap_or(Value::DEFAULT);
        if view.has_mutation(OWN_INSTANCE) {
            let own = self.decided.get(view.me.index()).map_or(Value::DEFAULT, entry);
            return Some(self.decided.iter().map(|_| own).collect());
        }
        Some(self.decided.iter().map(entry).collect())
    }

    /// Returns true if `a` and `b` are symmetric in every instance that neither commands. Swapping
    /// them also swaps their own two instances.
    fn are_symmetric(a: Process, b: Process, group: Group, config: &Self::Config) -> bool {
        let mut instances = group.processes().zip(&config.instances);
        instances.all(|(commander, instance)| {
            commander == a || commander == b || G::are_symmetric(a, b, group, instance)
        })
    }

    fn lies<'a>(
        liar: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, Self::Message> {
        let mut digits = Vec::new();
        let mut parts = Vec::new();
        for (commander, config) in liar.group.processes().zip(&liar.config.instances) {
            let seen = liar.received.iter().filter_map(|envelope| envelope.0.get(&commander));
            let seen = seen.cloned().collect();
            let inner_view: SubprotocolView<'a, G> =
                SubprotocolView { config, round, last: liar.last, seen };
            let (width, absent) = inner_view.with_lies(&liar, to, |lies| {
                if lies.size() == Some(0) {
                    return (None, false);
                }
                digits.extend(lies.radices());
                (Some(lies.radices().len()), !lies.includes_silence())
            });
            // Unless some lie is equivalent to silence, an extra digit selects whether a message is
            // sent.
            digits.extend(absent.then_some(2));
            parts.extend(width.map(|width| (commander, inner_view, width, absent)));
        }
        if parts.is_empty() {
            return LieSpace::none();
        }
        LieSpace::mixed_radix(digits, move |lie_index| {
            let (mut rest, mut envelope) = (lie_index, BTreeMap::new());
            for (commander, inner_view, width, absent) in &parts {
                let (own, after) = rest.split_at(*width);
                let present = !absent || after[0] == 1;
                rest = &after[usize::from(*absent)..];
                let lie = inner_view.with_lies(&liar, to, |lies| lies.lie(own));
                envelope.extend(lie.filter(|_| present).map(|lie| (*commander, lie)));
            }
            InstanceMessageBundle(envelope)
        })
        .with_silence()
    }

    fn describe() -> Description {
        G::describe_vector()
    }

    /// Builds the configuration of each Byzantine generals instance, one with each process as
    /// commander.
    fn configure(setup: &Setup) -> Result<Config<G::Config>, String> {
        G::fits(setup)?;
        let commanders = setup.group.processes();
        let configure_for = |special| G::configure(&Setup { special, ..setup.clone() });
        let instances: Result<Vec<G::Config>, String> = commanders.map(configure_for).collect();
        Ok(Config { instances: instances?, domain: setup.domain })
    }

    /// Returns the sum of the instances' messages and the maximum of their rounds.
    fn cost(group: Group, config: &Config<G::Config>, inputs: &[Option<Value>]) -> Option<Cost> {
        let mut all = Cost { rounds: 1, messages: 0 };
        for (at, instance) in config.instances.iter().enumerate() {
            let mut order = alloc::vec![None; group.size()];
            if let (Some(slot), Some(input)) = (order.get_mut(at), inputs.get(at)) {
                *slot = *input;
            }
            let one = G::cost(group, instance, &order)?;
            all.rounds = all.rounds.max(one.rounds);
            all.messages = all.messages.checked_add(one.messages)?;
        }
        Some(all)
    }
}
