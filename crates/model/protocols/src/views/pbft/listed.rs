//! What the catalogue says of it.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Links, Mutant, Rule, Timing, Value};

use super::{Config, MUTANTS, Pbft, RULES, TwoExchanges};
use crate::listing::{Bound, Claim, Cost, Listed, Request, Search};
use crate::setup::Setup;

/// The number of mutants that need no decision after the first exchange.
pub(crate) const OWN_MUTANTS: usize = 5;

/// What both forms promise.
pub(crate) fn claims() -> Vec<Claim> {
    let safe = |requirement| {
        Claim::new(requirement, Faults::Byzantine, Bound::ANY)
            .timed(Timing::Asynchronous)
            .over(Links::Lossy)
    };
    let decided = Claim::new("termination", Faults::Byzantine, Bound::THIRD)
        .timed(Timing::Partial)
        .breaks(&[(3, 1)]);
    let proposed = Claim::new("validity-proposed", Faults::Crash, Bound::ANY)
        .timed(Timing::Asynchronous)
        .over(Links::Lossy);
    [safe("agreement"), safe("uniform-agreement"), safe("irrevocability"), proposed, decided].into()
}

impl Listed for Pbft<TwoExchanges> {
    const NAME: &'static str = "pbft";
    const ALIASES: &'static [&'static str] = &["practical-byzantine-fault-tolerance"];
    const TITLE: &'static str = "two exchanges in each view, and the next leader must ask: n > 3f";
    const SOURCE: &'static str = "Castro, Liskov 1999";
    const NOTES: &'static str = "A quorum is more than (n+f)/2 processes, which is 2f+1 only if \
        n = 3f+1. The first exchange makes sure that a view has one value, the second that the \
        next leader hears of it. A traitor that leads may have any value decided: what must not be \
        decided has to be recognised by the processes, and is not a matter of agreement. The \
        leader may leave f correct processes out. They learn the decision because whoever decides \
        shows the proof to all; in the paper they wait for a checkpoint.";
    const TIMING: Timing = Timing::Partial;
    const FAULTS: Faults = Faults::Byzantine;
    const SEARCH: Search =
        Search { inputs: "0,1", last_lies: true, lies: Some(1), ..Search::ROUND };
    const BOUND: Bound = Bound::THIRD;
    const ROUNDS: &'static str = "3 delays";
    const MESSAGES: &'static str = "3n(n-1)";
    const SPECIAL: Option<&'static str> = Some("leader");

    fn mutants() -> Vec<Mutant> {
        MUTANTS[..OWN_MUTANTS].to_vec()
    }

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn claims() -> Vec<Claim> {
        claims()
    }
}

/// Hosts a form of the protocol: both are set, asked and counted alike.
macro_rules! hosts_views {
    ($protocol:ty, $delays:literal) => {
        impl $crate::listing::Hosted for $protocol {
            fn configure(setup: &Setup<'_>) -> Result<Config, String> {
                $crate::views::pbft::configure::<Self>(setup)
            }

            fn requests(
                _: &Setup<'_>,
                _: &Config,
                inputs: &[Option<Value>],
            ) -> Vec<Request<Value>> {
                Request::at_once(inputs.iter().copied())
            }

            fn calm_ticks(group: Group, config: &Config) -> u64 {
                $crate::views::pbft::calm_ticks(group, config)
            }

            fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
                let leads = inputs.get(config.first.index()).is_some_and(Option::is_some);
                let n = u64::from(group.n);
                let rounds = $crate::views::delays(group, $delays);
                leads.then_some(Cost { rounds, messages: 3 * n * (n - 1) })
            }
        }
    };
}
pub(crate) use hosts_views;

hosts_views!(Pbft<TwoExchanges>, 3);

/// The configuration of either form. A view takes five delays if its leader is correct.
pub(crate) fn configure<P: Listed>(setup: &Setup<'_>) -> Result<Config, String> {
    setup.only_or(P::PARAMETERS, &["patience"])?;
    let patience_ticks = setup.number("patience", 8 * setup.delay_ticks, 1, 1 << 40)?;
    Ok(Config { domain: setup.domain, first: setup.special, patience_ticks })
}

/// Of f+2 leaders in a row one is correct and has all its time.
pub(crate) fn calm_ticks(group: Group, config: &Config) -> u64 {
    2 * (u64::from(group.f) + 3) * config.patience_ticks
}
