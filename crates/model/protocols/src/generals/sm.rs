//! The signed messages algorithm SM(m): Byzantine generals with unforgeable signatures.
//!
//! Problem: the Byzantine generals with any f < n traitors, synchronous, signatures.
//! Source: Lamport, Shostak, Pease 1982, section 4.
//!
//! An order is valid in round k only with k distinct signatures, the commander's first. If a loyal
//! lieutenant accepts an order, either it still has time to relay it, or the order has f+1 signers,
//! one of which is loyal and has relayed it. So all loyal lieutenants end with the same set of
//! orders.
//!
//! What differs: the signed data includes the commander as well as the value, so that a signature
//! cannot be replayed in a parallel instance. All chains from one process to another in one round
//! travel in one message, which is counted as one message per chain.

pub mod dolev_strong;

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bits, Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Field, Fields,
    Group, Inbox, LieSpace, Message, MutantState, Outgoing, Process, Reflect, Renamed, Renaming,
    Rounds, Setup, Signed, Value, View, marked_text, mutants, rules,
};
use quorate_problems::Generals;

rules! {
    ORDER = "1": "The commander signs its order, and sends it to every lieutenant.";
    ACCEPT = "2": "If an order arrives in round k with k signatures, the commander's first, then \
        accept it.";
    RELAY = "3": "If an accepted order is new, then sign it, and send it to all who have not \
        signed it.";
    CHOOSE = "4": "If exactly one order is accepted after round f+1, then obey it. Otherwise \
        retreat.";
    OWN_ORDER = "5": "The commander follows its own order.";
}

mutants! {
    ONE_ORDER = "one-order" breaks ACCEPT: "accepts no second order", "";
    EARLY = "one-round-early" breaks CHOOSE: "chooses after round f", "";
    QUIET_ROUND = "quiet-round" breaks CHOOSE: "chooses after the first round, other than round 1, \
        that brought nothing new", "";
    FIRST_ONLY = "relays-the-first" breaks RELAY: "passes an order on only if it is the first that \
        it accepts", "";
    NEVER_RELAYS = "never-relays" breaks RELAY: "passes no order on", "";
}

/// The signed content of a message: an order and the commander that gave it.
#[derive(Clone, Copy, Data)]
#[data(except(Bits, Renamed))]
pub struct CommanderOrder {
    /// The commander, which identifies the instance that the order belongs to.
    pub commander: Process,
    /// The value that the commander gives as its order.
    pub value: Value,
}

impl Renamed for CommanderOrder {
    fn rename(&mut self, by: &Renaming) {
        self.commander.rename(by);
        self.value.rename(by);
    }
}

impl Bits for CommanderOrder {
    fn bits(&self, domain: Domain) -> u32 {
        self.value.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        self.value.flip(bit, domain);
    }
}

/// A message of the signed messages algorithm: a set of orders, each with its chain of signatures.
#[derive(Clone, Default, Data)]
#[data(except(Bits, Renamed, Message))]
pub struct SignatureChains(BTreeSet<Signed<CommanderOrder>>);

impl Renamed for SignatureChains {
    fn rename(&mut self, by: &Renaming) {
        self.0.rename(by);
    }
}

impl Bits for SignatureChains {
    fn bits(&self, domain: Domain) -> u32 {
        self.0.iter().map(|chain| chain.body_bits(domain)).sum()
    }

    /// Simulates a flip of one message bit by dropping the signature chain that contains it, since
    /// a corrupted chain fails verification.
    fn flip(&mut self, bit: u32, domain: Domain) {
        let mut rest = bit;
        let corrupted = self.0.iter().find(|chain| {
            let width = chain.body_bits(domain);
            let hit = rest < width;
            rest = rest.saturating_sub(width);
            hit
        });
        if let Some(chain) = corrupted.cloned() {
            self.0.remove(&chain);
        }
    }
}

impl Message for SignatureChains {
    /// Formats the signature chains for traces: `1:p0.p2` is order 1, signed by p0 and then by p2.
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        let show = |chain: &Signed<CommanderOrder>| {
            let signers: Vec<String> = chain.signers().iter().map(|p| format!("{p}")).collect();
            format!("{}:{}", name(chain.body().value), signers.join("."))
        };
        let chains: Vec<String> = self.0.iter().map(show).collect();
        chains.join(" ")
    }

    fn messages(&self, _: Process) -> u64 {
        self.0.len() as u64
    }
}

/// The immutable configuration of the signed messages algorithm SM(m).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that the commander may give as its order.
    pub domain: Domain,
    /// The process that gives the order.
    pub commander: Process,
}

impl Config {
    /// Returns the chain's order if the chain is valid in `round` at the lieutenant `at`.
    fn valid_order(
        &self,
        chain: &Signed<CommanderOrder>,
        round: u16,
        at: Process,
    ) -> Option<Value> {
        let (order, signers) = (chain.body(), chain.signers());
        let valid = signers.len() == usize::from(round)
            && signers.first() == Some(&self.commander)
            && order.commander == self.commander
            && !signers.contains(&at)
            && chain.distinct()
            && self.domain.contains(order.value);
        valid.then_some(order.value)
    }
}

/// The state of one general in the signed messages algorithm. If `TWO` is true, it keeps at most
/// two orders, which already prove that the commander is a traitor.
#[derive(Clone, PartialEq, Eq, Hash, Reflect)]
pub struct SignedGenerals<const TWO: bool> {
    /// The order that this general gives if it is the commander; `None` at a lieutenant.
    order: Option<Value>,
    /// The validly signed orders that this lieutenant has accepted: the paper's set V.
    accepted: BTreeSet<Value>,
    /// The signature chains accepted in the previous round, which are relayed in this one.
    news: SignatureChains,
    /// Whether a mutant has chosen before the last round, after which it does not choose again.
    has_chosen: MutantState<bool>,
}

/// The signed messages algorithm SM(m) as published, in which a lieutenant keeps every order that
/// it accepts.
pub type SignedMessages = SignedGenerals<false>;

impl<const TWO: bool> Renamed for SignedGenerals<TWO> {
    fn rename(&mut self, by: &Renaming) {
        self.order.rename(by);
        self.accepted.rename(by);
        self.news.rename(by);
    }
}

impl<const TWO: bool> Bits for SignedGenerals<TWO> {
    fn bits(&self, domain: Domain) -> u32 {
        self.order.bits(domain) + self.accepted.bits(domain) + self.news.bits(domain)
    }

    fn flip(&mut self, bit: u32, domain: Domain) {
        let (first, second) = (self.order.bits(domain), self.accepted.bits(domain));
        if bit < first {
            self.order.flip(bit, domain);
        } else if bit < first + second {
            self.accepted.flip(bit - first, domain);
        } else {
            self.news.flip(bit - first - second, domain);
        }
    }
}

impl<const TWO: bool> Fields for SignedGenerals<TWO> {
    fn fields(&self, each: &mut dyn FnMut(&'static str, &dyn Field)) {
        each("order", &self.order);
        each("accepted", &self.accepted);
        each("news", &self.news);
    }
}

impl<const TWO: bool> SignedGenerals<TWO> {
    fn accept(&mut self, round: u16, inbox: &Inbox<'_, SignatureChains>, view: &View<'_, Config>) {
        let before = self.accepted.len();
        self.news = SignatureChains::default();
        for chain in inbox.iter().flat_map(|(_, chains)| &chains.0) {
            let Some(value) = view.config.valid_order(chain, round, view.me) else { continue };
            let limit = match view.has_mutation(ONE_ORDER) {
                true => 1,
                false if TWO => 2,
                false => usize::MAX,
            };
            if self.accepted.len() < limit && self.accepted.insert(value) {
                view.cite(ACCEPT);
                if self.accepted.len() == 1 || !view.has_mutation(FIRST_ONLY) {
                    self.news.0.insert(chain.clone());
                }
            }
        }
        // Nothing is relayed after the last round. Clearing makes equivalent states compare equal.
        if round >= view.last {
            self.news = SignatureChains::default();
        }
        if before < 2 && self.accepted.len() >= 2 {
            view.expose(view.config.commander, || {
                let values: Vec<String> = self.accepted.iter().map(|v| marked_text(v)).collect();
                format!("signed both {}", values.join(" and "))
            });
        }
    }

    /// Countersigns the newly accepted chains, and sends each to the processes that have not signed
    /// it.
    fn relay(&self, view: &View<'_, Config>) -> Outgoing<SignatureChains> {
        let signed: Vec<Signed<CommanderOrder>> =
            self.news.0.iter().map(|chain| view.countersign(chain)).collect();
        let mut list = Vec::new();
        for to in view.group.others(view.me) {
            let unsigned_by_receiver = signed.iter().filter(|chain| !chain.signers().contains(&to));
            let chains: BTreeSet<Signed<CommanderOrder>> = unsigned_by_receiver.cloned().collect();
            if !chains.is_empty() {
                list.push((to, SignatureChains(chains)));
            }
        }
        if list.is_empty() {
            return Outgoing::Nothing;
        }
        view.cite(RELAY);
        Outgoing::To(list)
    }
}

impl<const TWO: bool> Rounds for SignedGenerals<TWO> {
    type Problem = Generals;
    type Config = Config;
    type Message = SignatureChains;

    const SIGNED: bool = true;

    fn rounds(group: Group, _: &Config) -> u16 {
        group.f.saturating_add(1)
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Config>) -> Self {
        let is_commander = view.me == view.config.commander;
        let order = is_commander.then_some(input.unwrap_or(Value::DEFAULT));
        Self {
            order,
            accepted: BTreeSet::new(),
            news: SignatureChains::default(),
            has_chosen: MutantState(false),
        }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<SignatureChains> {
        match self.order {
            Some(value) if round == 1 && view.group.n > 1 => {
                view.cite(ORDER);
                let order = view.sign(CommanderOrder { commander: view.me, value });
                let message = SignatureChains([order].into());
                let others = view.group.others(view.me);
                Outgoing::To(others.map(|to| (to, message.clone())).collect())
            }
            Some(_) => Outgoing::Nothing,
            None if view.has_mutation(NEVER_RELAYS) => Outgoing::Nothing,
            None => self.relay(view),
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, SignatureChains>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        if self.order.is_none() {
            self.accept(round, inbox, view);
        }
        let quiet = view.has_mutation(QUIET_ROUND) && round > 1 && self.news.0.is_empty();
        let early = view.has_mutation(EARLY) && round + 1 == view.last;
        if self.has_chosen.0 || round < view.last && !early && !quiet {
            return None;
        }
        self.has_chosen.0 = round < view.last;
        if self.order.is_some() {
            view.cite(OWN_ORDER);
            return self.order;
        }
        view.cite(CHOOSE);
        let only = self.accepted.first().filter(|_| self.accepted.len() == 1);
        Some(only.copied().unwrap_or(Value::DEFAULT))
    }

    /// All lieutenants are symmetric. Of two chains with the same new order, a lieutenant relays
    /// the one from the lower process id, so a permutation may change which chain is relayed. But
    /// every loyal signer of either chain already has the order, so no set V changes.
    fn are_symmetric(a: Process, b: Process, _: Group, config: &Config) -> bool {
        a == b || a != config.commander && b != config.commander
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, SignatureChains> {
        if to == traitor.config.commander || to == traitor.me {
            return LieSpace::none();
        }
        let constructible_chains = constructible_chains(&traitor, round, to);
        let choices: Vec<Vec<Signed<CommanderOrder>>> = (traitor.config.domain.values())
            .map(|value| {
                constructible_chains.iter().filter(|c| c.body().value == value).cloned().collect()
            })
            .filter(|of_value: &Vec<Signed<CommanderOrder>>| !of_value.is_empty())
            .collect();
        // One chain for each value is enough: a second one for the same value changes nothing.
        let digits = choices.iter().map(|of_value| of_value.len() as u32 + 1).collect();
        LieSpace::mixed_radix(digits, move |lie_index| {
            let chosen = choices.iter().zip(lie_index);
            let chain = |(of_value, digit): (&Vec<Signed<CommanderOrder>>, &u32)| {
                digit.checked_sub(1).and_then(|at| of_value.get(at as usize).cloned())
            };
            SignatureChains(chosen.filter_map(chain).collect())
        })
        .with_silence()
    }

    fn describe() -> Description {
        if TWO { dolev_strong::describe() } else { describe() }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known(&[])?;
        Ok(Config { domain: setup.domain, commander: setup.special })
    }

    fn cost(group: Group, _: &Config, _: &[Option<Value>]) -> Option<Cost> {
        Some(cost(group))
    }
}

/// Returns every signature chain that the colluding traitors can construct and that is valid in
/// `round` at the lieutenant `to`.
fn constructible_chains<const TWO: bool>(
    traitor: &ByzantineView<'_, SignedGenerals<TWO>>,
    round: u16,
    to: Process,
) -> BTreeSet<Signed<CommanderOrder>> {
    let config = traitor.config;
    let mut known: BTreeSet<Signed<CommanderOrder>> = BTreeSet::new();
    for key in traitor.keys.iter().filter(|key| key.owner() == config.commander) {
        let order = |value| key.sign(CommanderOrder { commander: config.commander, value });
        known.extend(config.domain.values().map(order));
    }
    for chain in traitor.received.iter().flat_map(|chains| &chains.0) {
        known.extend((1..=usize::from(round)).filter_map(|length| chain.first(length)));
    }
    // Each iteration adds one signature to every chain that is still too short.
    let mut grown = known.clone();
    for _ in 1..round {
        let mut next = BTreeSet::new();
        for chain in grown.iter().filter(|chain| chain.signers().len() < usize::from(round)) {
            let free = |key: &&quorate_kernel::SigningKey| {
                key.owner() != to && !chain.signers().contains(&key.owner())
            };
            next.extend(traitor.keys.iter().filter(free).map(|key| key.countersign(chain)));
        }
        known.extend(next.iter().cloned());
        grown = next;
    }
    known.retain(|chain| config.valid_order(chain, round, to).is_some());
    known
}

/// Returns the cost of a failure-free run. Every lieutenant receives the order once from the
/// commander and, if f > 0, once from each other lieutenant.
pub(crate) fn cost(group: Group) -> Cost {
    let (rounds, lieutenants) = (u64::from(group.f) + 1, u64::from(group.n).saturating_sub(1));
    let messages = if rounds > 1 { lieutenants * lieutenants } else { lieutenants };
    Cost { rounds, messages }
}

/// Returns the correctness claims (the requirements that hold, and under which faults) shared by
/// SM(m) and Dolev-Strong.
pub(crate) fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::ANY);
    [
        claim("ic1").breaks_early(&[(3, 1), (4, 2)]),
        claim("ic2"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}

pub(crate) fn describe() -> Description {
    Description {
        title: "SM(f), the Byzantine generals with signed messages",
        source: "Lamport, Shostak, Pease 1982, section 4",
        notes: "With signatures, any number of traitors can be tolerated. The familiar bound n > \
            3f applies only to oral messages.\n\n\
            A lieutenant must not stop early because a round brought nothing new. At n = 4, f = 2, \
            a traitor can hold an order back until round 2, and a lieutenant that has stopped \
            misses it.\n\n\
            In round k, a chain needs exactly k signatures. The signed data must name its \
            instance: replaying an order of one instance in another is the classic attack.",
        faults: Faults::Byzantine,
        bound: Bound::ANY,
        rounds: "f+1",
        messages: "(n-1)^2 for f > 0",
        special: Some("commander"),
        one_input: true,
        mutants: MUTANTS.to_vec(),
        rules: RULES.to_vec(),
        claims: claims(),
        fields: &["accepted"],
        ..Description::new("sm")
    }
}
