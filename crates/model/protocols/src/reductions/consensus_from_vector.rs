//! Consensus from interactive consistency: all processes apply the same function to the same
//! vector.
//!
//! Problem: consensus, wherever interactive consistency is solvable and a majority is correct.
//! Source: Coulouris et al. 2012, 15.5.2; Pease, Shostak, Lamport 1980.
//!
//! Any function of the vector gives agreement. If all correct processes propose v, the most
//! frequent entry is v as long as the correct outnumber the faulty, so n > 2f for integrity.
//!
//! What differs: Coulouris et al. take the majority and ⊥ if there is none, which was proposed by
//! nobody; here it is the most frequent entry, the smallest if several are.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Bound, ByzantineView, Claim, Cost, Data, Description, Domain, Faults, Figure, Group, Inbox,
    LieSpace, Outgoing, Process, Rounds, Setup, Value, View, marked_text, mutants, rules,
};
use quorate_problems::{Consensus, InteractiveConsistency as Problem};

use crate::composition::{SubprotocolView, lift_lies};
use crate::tally::most_frequent;
use crate::vector::interactive_consistency::InteractiveConsistency;
use crate::vector::interactive_consistency_signed::InteractiveConsistencySigned;

rules! {
    PROPOSE = "R1": "Propose your value as your entry of the vector.";
    COUNT = "R2": "If the vector is decided, then decide its most frequent entry, or the smallest \
        of them at a tie.";
}

mutants! {
    OWN_ENTRY = "own-entry" breaks COUNT: "decides its own entry of the vector", "";
}

/// The state of one process of consensus built on the interactive consistency protocol `V`.
#[derive(Clone, Data)]
pub struct ConsensusViaInteractiveConsistency<V: Rounds> {
    inner: V,
}

impl<V: Rounds<Problem = Problem>> Rounds for ConsensusViaInteractiveConsistency<V> {
    type Problem = Consensus;
    type Config = V::Config;
    type Message = V::Message;

    const SIGNED: bool = V::SIGNED;

    fn rounds(group: Group, config: &V::Config) -> u16 {
        V::rounds(group, config)
    }

    fn domain(config: &V::Config) -> Domain {
        V::domain(config)
    }

    fn start(input: Option<Value>, view: &View<'_, V::Config>) -> Self {
        Self { inner: V::start(input, &view.part(view.config, RULES.len(), view.last)) }
    }

    fn send(&self, round: u16, view: &View<'_, V::Config>) -> Outgoing<V::Message> {
        if round == 1 {
            view.cite(PROPOSE);
        }
        self.inner.send(round, &view.part(view.config, RULES.len(), view.last))
    }

    fn receive(
        &mut self,
        round: u16,
        inbox: &Inbox<'_, V::Message>,
        view: &View<'_, V::Config>,
    ) -> Option<Value> {
        let inner = view.part(view.config, RULES.len(), view.last);
        let vector = self.inner.receive(round, inbox, &inner)?;
        view.cite(COUNT);
        view.draw("vector", || Figure::Text(format!("vector {}", marked_text(&vector))));
        if view.has_mutation(OWN_ENTRY) {
            return vector.get(view.me.index()).copied();
        }
        let entry = most_frequent(vector.into_iter(), V::domain(view.config));
        Some(entry.map_or(Value::DEFAULT, |(value, _)| value))
    }

    fn deadline(group: Group, config: &V::Config, failures: u16) -> u16 {
        V::deadline(group, config, failures)
    }

    fn are_symmetric(a: Process, b: Process, group: Group, config: &V::Config) -> bool {
        V::are_symmetric(a, b, group, config)
    }

    fn lies<'a>(
        liar: ByzantineView<'a, Self>,
        round: u16,
        to: Process,
    ) -> LieSpace<'a, V::Message> {
        let (config, seen) = (liar.config, liar.received.to_vec());
        lift_lies::<Self, V, _>(
            liar,
            SubprotocolView { config, round, last: liar.last, seen },
            to,
            |lie| lie,
        )
    }

    fn describe() -> Description {
        if V::SIGNED { describe_signed() } else { describe_oral() }
    }

    fn configure(setup: &Setup) -> Result<Self::Config, String> {
        V::configure(setup)
    }

    fn cost(group: Group, config: &Self::Config, inputs: &[Option<Value>]) -> Option<Cost> {
        V::cost(group, config, inputs)
    }
}

/// Returns the protocol's correctness claims under the resilience bound `within`. The other
/// arguments list the sizes (n, f) at which agreement fails (`disagree`), integrity fails
/// (`outvoted`), and one round fewer breaks agreement (`early`).
fn claims(
    within: Bound,
    disagree: &'static [(u16, u16)],
    outvoted: &'static [(u16, u16)],
    early: &'static [(u16, u16)],
) -> Vec<Claim> {
    let claim = |requirement| Claim::new(requirement, Faults::Byzantine, within);
    [
        claim("agreement").breaks(disagree).breaks_early(early),
        claim("irrevocability"),
        claim("integrity").breaks(outvoted),
        claim("validity-all"),
        claim("termination"),
        claim("deadline"),
    ]
    .into()
}

/// Consensus built on interactive consistency by the oral messages algorithm.
pub type ConsensusFromVector = ConsensusViaInteractiveConsistency<InteractiveConsistency>;
/// Consensus built on interactive consistency by the signed messages algorithm.
pub type ConsensusFromVectorSigned =
    ConsensusViaInteractiveConsistency<InteractiveConsistencySigned>;

fn describe_oral() -> Description {
    Description {
        aliases: &["consensus-from-generals"],
        title: "agree on the vector of proposals, and take the most frequent",
        source: "Coulouris et al. 2012, 15.5.2; Pease, Shostak, Lamport 1980",
        notes: "The vector comes from n parallel instances of om, so this is also known as \
            consensus from the Byzantine generals. The bound n > 3f is that of om; the reduction \
            itself needs only n > 2f.\n\n\
            Deciding ⊥ when there is no majority, instead of the most frequent entry, also solves \
            consensus, but with a decision that no process proposed.",
        faults: Faults::Byzantine,
        bound: Bound::THIRD,
        rounds: "f+1",
        messages: "n times those of om",
        parameters: InteractiveConsistency::describe().parameters,
        mutants: MUTANTS.to_vec(),
        rules: [RULES.to_vec(), InteractiveConsistency::describe().rules].concat(),
        claims: claims(Bound::THIRD, &[(3, 1)], &[(3, 1)], &[(4, 1)]),
        ..Description::new("consensus-from-vector")
    }
}

fn describe_signed() -> Description {
    Description {
        aliases: &["consensus-from-generals-signed"],
        title: "agree on the signed vector, and take the most frequent entry",
        source: "Pease, Shostak, Lamport 1980; Coulouris et al. 2012, 15.5.2",
        notes: "Here the three problems are not equivalent. With signatures, the generals and \
            interactive consistency are solvable with any number of traitors, but consensus with \
            integrity only if they are a minority. At n = 2, f = 1 with proposals 0 and 1, each \
            process must decide its own value, since the other may be the traitor. Agreement alone \
            has no such bound.",
        faults: Faults::Byzantine,
        bound: Bound::HALF,
        rounds: "f+1",
        messages: "n(n-1)^2 for f > 0",
        mutants: MUTANTS.to_vec(),
        rules: [RULES.to_vec(), InteractiveConsistencySigned::describe().rules].concat(),
        claims: claims(Bound::HALF, &[], &[(2, 1), (4, 2)], &[(3, 1)]),
        ..Description::new("consensus-from-vector-signed")
    }
}
