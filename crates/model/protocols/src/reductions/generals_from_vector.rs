//! Generals from interactive consistency: agree on everything, and use the commander's entry.
//!
//! Problem: the Byzantine generals, wherever interactive consistency is solvable.
//! Source: Coulouris et al. 2012, 15.5.2, the relation between the problems.
//!
//! The entry of a loyal commander is its value in every vector, and all vectors are equal.
//!
//! What differs: the vector comes from interactive-consistency over om, in which the lieutenants
//! propose the default. This costs n times the messages of om, and only serves to show that one
//! problem solves the other.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Group, Inbox, LieSpace,
    Outgoing, Process, Rounds, Setup, Value, View, mutants, rules,
};
use quorate_problems::{Generals, InteractiveConsistency as Problem};

use crate::composition::{SubprotocolView, lift_lies};
use crate::tally::most_frequent;
use crate::vector::interactive_consistency::InteractiveConsistency;

rules! {
    PROPOSE = "R1": "The commander proposes its order as its entry of the vector. The others \
        propose the default.";
    PICK = "R2": "If the vector is decided, then decide the commander's entry.";
}

mutants! {
    MOST_FREQUENT = "most-frequent" breaks PICK: "decides the most frequent entry of the vector, \
        and not the commander's", "";
}

/// The immutable configuration of the reduction of the generals to interactive consistency.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config<C> {
    /// The configuration of the inner interactive consistency protocol.
    pub vector: C,
    /// The process that gives the order.
    pub commander: Process,
}

/// The state of one general, built on the interactive consistency protocol `V`.
#[derive(Clone, Data)]
pub struct GeneralsViaInteractiveConsistency<V: Rounds> {
    inner: V,
}

impl<V: Rounds<Problem = Problem>> Rounds for GeneralsViaInteractiveConsistency<V> {
    type Problem = Generals;
    type Config = Config<V::Config>;
    type Message = V::Message;

    const SIGNED: bool = V::SIGNED;

    fn rounds(group: Group, config: &Self::Config) -> u16 {
        V::rounds(group, &config.vector)
    }

    fn domain(config: &Self::Config) -> Domain {
        V::domain(&config.vector)
    }

    fn start(input: Option<Value>, view: &View<'_, Self::Config>) -> Self {
        let is_commander = view.me == view.config.commander;
        let order = input.filter(|_| is_commander).unwrap_or(Value::DEFAULT);
        let inner = view.part(&view.config.vector, RULES.len(), view.last);
        Self { inner: V::start(Some(order), &inner) }
    }

    fn send(&self, round: u16, view: &View<'_, Self::Config>) -> Outgoing<V::Message> {
        if round == 1 {
            view.cite(PROPOSE);
        }
        self.inner.send(round, &view.part(&view.config.vector, RULES.len(), view.last))
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, V::Message>,
        view: &View<'_, Self::Config>,
    ) -> Option<Value> {
        let inner = view.part(&view.config.vector, RULES.len(), view.last);
        let vector = self.inner.receive(round, inbox, &inner)?;
        view.cite(PICK);
        let most = || most_frequent(vector.iter().copied(), Self::domain(view.config));
        let entry = match view.has_mutation(MOST_FREQUENT) {
            true => most().map(|(value, _)| value),
            false => vector.get(view.config.commander.index()).copied(),
        };
        Some(entry.unwrap_or(Value::DEFAULT))
    }

    fn deadline(group: Group, config: &Self::Config, failures: u16) -> u16 {
        V::deadline(group, &config.vector, failures)
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &Self::Config) -> bool {
        let lieutenants = a != config.commander && b != config.commander;
        a == b || lieutenants && V::are_symmetric(a, b, group, &config.vector)
    }

    fn lies<'a>(
        traitor: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, V::Message> {
        let (config, seen) = (&traitor.config.vector, traitor.received.to_vec());
        lift_lies::<Self, V, _>(
            traitor,
            SubprotocolView { config, round, last: traitor.last, seen },
            to,
            |lie| lie,
        )
    }

    fn describe() -> Description {
        Description {
            title: "agree on everybody's value, and use the commander's",
            source: "Coulouris et al. 2012, 15.5.2",
            notes: "Runs over interactive-consistency with oral messages. It shows that one \
                problem solves the other, and nothing more: om alone does it with a share of 1/n \
                of the messages.",
            faults: Faults::Byzantine,
            bound: Bound::THIRD,
            rounds: "f+1",
            messages: "n times those of om",
            special: Some("commander"),
            one_input: true,
            parameters: V::describe().parameters,
            mutants: MUTANTS.to_vec(),
            rules: [RULES.to_vec(), V::describe().rules].concat(),
            claims: claims(),
            ..Description::new("generals-from-vector")
        }
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        let vector = V::configure(setup)?;
        Ok(Config { vector, commander: setup.special })
    }

    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        V::cost(group, &config.vector, inputs)
    }
}

/// A protocol for the Byzantine generals, built on interactive consistency by the oral messages
/// algorithm.
pub type GeneralsFromVector = GeneralsViaInteractiveConsistency<InteractiveConsistency>;

fn claims() -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, Bound::THIRD);
    [
        claim("ic1").breaks(&[(4, 2)]).breaks_early(&[(4, 1)]),
        claim("ic2").breaks(&[(3, 1)]),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}
