//! Oral messages where some faults are plain to see: OMH(1).
//!
//! Problem: the Byzantine generals with one liar, and others that fail in a way that everybody
//! notices; synchronous, no signatures.
//! Source: Thambidurai, Park 1988, algorithm Z; repaired: Lincoln, Rushby 1993.
//! Resilience: n > 3 + b with one liar and b processes that say nothing.
//!
//! A value that is missing shows that its sender has failed, and is left out of the majority. So a
//! silent process costs one vote, and a liar two. But a lieutenant that got no order says so
//! honestly, and that is a vote like any other: it is counted.
//!
//! What differs: two rounds only, for one liar. With more, an error that is reported as reported is
//! again a value of its own. The processes that say nothing are set, and not drawn: see
//! `--set silent`. They receive and obey as all others do.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox, Liar, Message, Outgoing,
    Process, Rounds, Setup, Value, View, Vocabulary, mutants, rules,
};
use quorate_problems::Generals;

rules! {
    ORDER = "1": "the commander sends its value to every lieutenant";
    RELAY = "2": "each lieutenant tells the others what it received, or that it received nothing";
    MAJORITY = "3": "use the majority of what came, where \"received nothing\" is a value, and a \
        lieutenant that said nothing is left out; RETREAT without a majority";
    OWN = "4": "the commander keeps to its own order";
}

mutants! {
    LEFT_OUT = "errors-left-out" breaks MAJORITY: "leaves a lieutenant that received nothing out \
        of the majority, as if it had failed itself", "Thambidurai, Park 1988; found by Lincoln, \
        Rushby 1993";
    EARLY = "one-round-early" breaks RELAY: "obeys what the commander said", "";
}

/// The configuration; it never changes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The values that may be ordered.
    pub domain: Domain,
    /// The process that gives the order.
    pub commander: Process,
    /// The number of processes that say nothing: the commander, and those that follow it.
    pub silent: u16,
}

impl Config {
    fn is_silent(&self, p: Process, group: Group) -> bool {
        let n = u32::from(group.n.max(1));
        (u32::from(p.0) + n - u32::from(self.commander.0) % n) % n < u32::from(self.silent)
    }
}

/// What a process has been told: a value, or that nothing came.
#[derive(Clone, Copy, Data)]
#[data(except(Message))]
pub struct Word {
    received: Option<Value>,
}

impl Message for Word {
    fn label(&self, name: &dyn Fn(Value) -> String) -> String {
        self.received.map_or_else(|| "nothing came".into(), name)
    }
}

/// The state of one general.
#[derive(Clone, Data)]
pub struct Omh {
    /// The commander's order; nothing at a lieutenant.
    order: Option<Value>,
    /// What a lieutenant received from the commander.
    received: Option<Value>,
}

/// The value that more than half of these name, if there is one.
fn majority(words: &[Option<Value>]) -> Option<Value> {
    let count = |word: &Option<Value>| words.iter().filter(|other| *other == word).count();
    words.iter().find(|word| 2 * count(word) > words.len()).copied().flatten()
}

impl Rounds for Omh {
    type Problem = Generals;
    type Config = Config;
    type Message = Word;

    fn rounds(_: Group, _: &Config) -> u16 {
        2
    }

    fn domain(config: &Config) -> Domain {
        config.domain
    }

    fn start(input: Option<Value>, view: &View<'_, Config>) -> Self {
        let commands = view.me == view.config.commander;
        Self { order: commands.then_some(input.unwrap_or(Value::DEFAULT)), received: None }
    }

    fn send(&self, round: u16, view: &View<'_, Config>) -> Outgoing<Word> {
        if view.config.is_silent(view.me, view.group) {
            return Outgoing::Nothing;
        }
        match (round, self.order) {
            (1, Some(order)) => {
                view.cite(ORDER);
                Outgoing::All(Word { received: Some(order) })
            }
            (2, None) => {
                view.cite(RELAY);
                let others = view.group.others(view.me).filter(|p| *p != view.config.commander);
                Outgoing::To(others.map(|p| (p, Word { received: self.received })).collect())
            }
            _ => Outgoing::Nothing,
        }
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, Word>,
        view: &View<'_, Config>,
    ) -> Option<Value> {
        let config = view.config;
        let readable =
            |word: &Word| word.received.is_none_or(|value| config.domain.contains(value));
        if let Some(order) = self.order {
            let last = round == view.last;
            if last {
                view.cite(OWN);
            }
            return Some(order).filter(|_| last);
        }
        if round == 1 {
            let word = inbox.from(config.commander).filter(|word| readable(word));
            self.received = word.and_then(|word| word.received);
            let early = view.is_flawed(EARLY) || view.last == 1;
            return early.then_some(self.received.unwrap_or(Value::DEFAULT));
        }
        if round > 2 {
            return None;
        }
        view.cite(MAJORITY);
        let others = inbox
            .iter()
            .filter(|(from, word)| *from != view.me && *from != config.commander && readable(word));
        let mut words: Vec<Option<Value>> = others.map(|(_, word)| word.received).collect();
        words.push(self.received);
        if view.is_flawed(LEFT_OUT) {
            words.retain(Option::is_some);
        }
        Some(majority(&words).unwrap_or(Value::DEFAULT))
    }

    fn alike(a: Process, b: Process, group: Group, config: &Config) -> bool {
        let subject = |p| p != config.commander && !config.is_silent(p, group);
        a == b || subject(a) && subject(b)
    }

    fn vocabulary<'a>(liar: Liar<'a, Self>, round: u16, to: Process) -> Vocabulary<'a, Word> {
        let values = liar.config.domain.values().map(|value| Word { received: Some(value) });
        let commander = liar.config.commander;
        match (round, liar.me == commander, to == commander) {
            (1, true, false) => Vocabulary::one_of(values.collect()),
            (2, false, false) => {
                Vocabulary::one_of(values.chain([Word { received: None }]).collect())
            }
            _ => Vocabulary::none(),
        }
    }

    fn describe() -> Description {
        Description {
            aliases: &["hybrid-oral-messages"],
            title: "oral messages where a missing value costs less than a lie",
            source: "Thambidurai, Park 1988; Lincoln, Rushby 1993",
            notes: "om takes a silent process for a liar and needs n > 3f for both kinds. Here n = \
                5 is enough for one liar and one process that says nothing: --set silent=1 \
                silences the commander, silent=2 also the next process. The published algorithm \
                was proved by hand. An attempt to prove it by machine found the case that breaks \
                it, five years later.",
            faults: Faults::Byzantine,
            bound: ONE_LIAR,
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
        setup.only_or(&[], &["silent"])?;
        let silent = setup.number("silent", 0, 0, setup.group.n.into())? as u16;
        Ok(Config { domain: setup.domain, commander: setup.special, silent })
    }

    fn cost(group: Group, config: &Config, _: &[Option<Value>]) -> Option<Cost> {
        let lieutenants = u64::from(group.n).saturating_sub(1);
        let speak = config.silent == 0;
        speak.then_some(Cost { rounds: 2, messages: lieutenants * lieutenants })
    }
}

/// One liar at most.
const ONE_LIAR: Bound = Bound { text: "n > 3f, f < 2", admits: &|g| g.f < 2 && g.n > 3 * g.f };
/// The same with one silent process besides.
const ONE_MORE: Bound = Bound { text: "n > 4f, f < 2", admits: &|g| g.f < 2 && g.n > 4 * g.f };

fn claims() -> Vec<Claim> {
    const SILENT: &[(&str, &str)] = &[("silent", "")];
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, ONE_LIAR);
    [
        claim("ic1").unless(SILENT).breaks_early(&[(4, 1)]),
        Claim::new("ic1", Faults::Byzantine, ONE_MORE).only("silent", "1"),
        claim("ic2").unless(SILENT).breaks(&[(3, 1)]),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
