//! OMH(1): the oral messages algorithm for a hybrid fault model.
//!
//! Problem: the Byzantine generals with one arbitrary fault and further manifest faults, which
//! every receiver detects; synchronous, no signatures. Source: Thambidurai, Park 1988, algorithm Z;
//! repaired: Lincoln, Rushby 1993. Resilience: n > 3 + b with one traitor and b silent processes.
//!
//! A missing value shows that its sender is faulty, so it is left out of the majority. A silent
//! process thus costs one vote, and a traitor two. But a lieutenant that received no order reports
//! that honestly, and this report is counted like any other vote.
//!
//! What differs: there are only two rounds, for one traitor. With more rounds, each nested report
//! of an error would be a distinct value. The silent processes are configured with `--set silent`,
//! not chosen by the adversary. They receive and decide like all others.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox, LieSpace,
    Message, Outgoing, Process, Rounds, Setup, Value, View, mutants, rules,
};
use quorate_problems::Generals;

rules! {
    ORDER = "1": "The commander sends its order to every lieutenant.";
    RELAY = "2": "Each lieutenant tells the others what it received, or that it received nothing.";
    MAJORITY = "3": "Use the majority of the reports, where \"received nothing\" counts as a \
        value, and a silent lieutenant is left out. If there is no majority, then retreat.";
    OWN_ORDER = "4": "The commander follows its own order.";
}

mutants! {
    LEFT_OUT = "errors-left-out" breaks MAJORITY: "leaves a lieutenant that received nothing out \
        of the majority, as if it had failed itself", "Thambidurai, Park 1988; found by Lincoln, \
        Rushby 1993";
    EARLY = "one-round-early" breaks RELAY: "obeys what the commander said", "";
}

/// The immutable configuration of OMH(1), the oral messages algorithm for hybrid faults.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that the commander may give as its order.
    pub domain: Domain,
    /// The process that gives the order.
    pub commander: Process,
    /// The number of faulty processes that send nothing. They are counted off in cyclic process
    /// order, starting with the commander.
    pub silent: u16,
}

impl Config {
    fn is_silent(&self, p: Process, group: Group) -> bool {
        let n = u32::from(group.n.max(1));
        (u32::from(p.0) + n - u32::from(self.commander.0) % n) % n < u32::from(self.silent)
    }
}

/// An OMH message: an order, or a lieutenant's report that it received none.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub struct OrderReport {
    received: Option<Value>,
}

impl Message for OrderReport {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        self.received.map_or_else(|| "no order".into(), name)
    }
}

/// The state of one general in OMH(1), the oral messages algorithm for hybrid faults.
#[derive(Clone, Data)]
pub struct HybridOralMessages {
    /// The order that this general gives if it is the commander; `None` at a lieutenant.
    order: Option<Value>,
    /// The order that this lieutenant received from the commander, if any.
    received: Option<Value>,
}

/// Returns the value that more than half of the votes name. Returns `None` if there is no majority,
/// or if the majority reports that it received no order.
fn majority(votes: &[Option<Value>]) -> Option<Value> {
    let count = |report: &Option<Value>| votes.iter().filter(|other| *other == report).count();
    votes.iter().find(|report| 2 * count(report) > votes.len()).copied().flatten()
}

impl Rounds for HybridOralMessages {
    type Problem = Generals;
    type Config = Config;
    type Message = OrderReport;

    fn rounds(_: Group, _: &Config) -> u16 {
        2
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Config>) -> Self {
        let is_commander = view.me == view.config.commander;
        Self { order: is_commander.then_some(input.unwrap_or(Value::DEFAULT)), received: None }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<OrderReport> {
        if view.config.is_silent(view.me, view.group) {
            return Outgoing::Nothing;
        }
        match (round, self.order) {
            (1, Some(order)) => {
                view.cite(ORDER);
                Outgoing::All(OrderReport { received: Some(order) })
            }
            (2, None) => {
                view.cite(RELAY);
                let others = view.group.others(view.me).filter(|p| *p != view.config.commander);
                Outgoing::To(others.map(|p| (p, OrderReport { received: self.received })).collect())
            }
            _ => Outgoing::Nothing,
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, OrderReport>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        let config = view.config;
        let is_valid = |report: &OrderReport| {
            report.received.is_none_or(|value| config.domain.contains(value))
        };
        if let Some(order) = self.order {
            let last = round == view.last;
            if last {
                view.cite(OWN_ORDER);
            }
            return Some(order).filter(|_| last);
        }
        if round == 1 {
            let report = inbox.from(config.commander).filter(|report| is_valid(report));
            self.received = report.and_then(|report| report.received);
            let early = view.has_mutation(EARLY) || view.last == 1;
            return early.then_some(self.received.unwrap_or(Value::DEFAULT));
        }
        if round > 2 || view.has_mutation(EARLY) {
            return None;
        }
        view.cite(MAJORITY);
        let others = inbox.iter().filter(|(from, report)| {
            *from != view.me && *from != config.commander && is_valid(report)
        });
        let mut votes: Vec<Option<Value>> = others.map(|(_, report)| report.received).collect();
        votes.push(self.received);
        if view.has_mutation(LEFT_OUT) {
            votes.retain(Option::is_some);
        }
        Some(majority(&votes).unwrap_or(Value::DEFAULT))
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &Config) -> bool {
        let is_ordinary = |p| p != config.commander && !config.is_silent(p, group);
        a == b || is_ordinary(a) && is_ordinary(b)
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, OrderReport> {
        let values =
            traitor.config.domain.values().map(|value| OrderReport { received: Some(value) });
        let commander = traitor.config.commander;
        match (round, traitor.me == commander, to == commander) {
            (1, true, false) => LieSpace::one_of(values.collect()),
            (2, false, false) => {
                LieSpace::one_of(values.chain([OrderReport { received: None }]).collect())
            }
            _ => LieSpace::none(),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["hybrid-oral-messages"],
            title: "oral messages where a missing value costs less than a lie",
            source: "Thambidurai, Park 1988; Lincoln, Rushby 1993",
            notes: "om treats a silent process as a traitor, and needs n > 3f for both kinds of \
                fault. Here n = 5 is enough for one traitor and one silent process: --set silent=1 \
                silences the commander, and silent=2 also the next process.\n\n\
                The published algorithm was proved by hand. Five years later, an attempt at a \
                machine-checked proof found the case that breaks it.",
            faults: Faults::Byzantine,
            bound: ONE_TRAITOR,
            rounds: "2",
            messages: "(n-1)^2",
            special: Some("commander"),
            one_input: true,
            mutants: MUTANTS.to_vec(),
            rules: RULES.to_vec(),
            claims: claims(),
            ..Description::new("omh")
        }
    }

    fn configure(setup: &Setup) -> Result<Config, String> {
        setup.check_known_with(&[], &["silent"])?;
        let silent = setup.number("silent", 0, 0, setup.group.n.into())? as u16;
        Ok(Config { domain: setup.domain, commander: setup.special, silent })
    }

    fn cost(group: Group, config: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let lieutenants = u64::from(group.n).saturating_sub(1);
        let none_silent = config.silent == 0;
        none_silent.then_some(Cost { rounds: 2, messages: lieutenants * lieutenants })
    }
}

/// The resilience bound for at most one traitor.
const ONE_TRAITOR: Bound = Bound { text: "n > 3f, f < 2", admits: &|g| g.f < 2 && g.n > 3 * g.f };
/// The resilience bound for at most one traitor and one silent process.
const ONE_TRAITOR_ONE_SILENT: Bound =
    Bound { text: "n > 4f, f < 2", admits: &|g| g.f < 2 && g.n > 4 * g.f };

fn claims() -> Vec<Claim> {
    const SILENT: &[(&str, &str)] = &[("silent", "")];
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, ONE_TRAITOR);
    [
        claim("ic1").unless(SILENT).breaks_early(&[(4, 1)]),
        Claim::new("ic1", Faults::Byzantine, ONE_TRAITOR_ONE_SILENT).only("silent", "1"),
        claim("ic2").unless(SILENT).breaks(&[(3, 1)]),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
