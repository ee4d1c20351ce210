//! What the catalogue says of it.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Links, Mutant, Rule, Timing, Value};
use quorate_problems::Call;

use super::{Config, Kafka, MUTANTS, RULES};
use crate::listing::{Bound, Claim, Hosted, Listed, Request, Search};
use crate::log::{SAFE, later_writes, safe};
use crate::setup::Setup;

impl Listed for Kafka {
    const NAME: &'static str = "kafka";
    const ALIASES: &'static [&'static str] = &["in-sync-replicas"];
    const TITLE: &'static str = "a controller names the leader among the replicas that are in sync";
    const SOURCE: &'static str = "Kafka, KIP-101 and KIP-279";
    const NOTES: &'static str = "p0 is the controller, and the others are replicas. A command \
        waits for all replicas in sync and not for a majority, so one copy is enough to go on. Who \
        is in sync has to be agreed on, which is another protocol's task. A follower that crashes \
        holds up new commands: Kafka's leader has it taken out of those in sync, which is left out \
        here.";
    const TIMING: Timing = Timing::Partial;
    const LINKS: Links = Links::Lossy;
    const RESTARTS: bool = true;
    const FAULTS: Faults = Faults::Crash;
    const SEARCH: Search = Search { rounds: Some(2), timers: 1, inputs: "-,1,-", ..Search::WHOLE };
    const BOUND: Bound = Bound::ANY;
    const ROUNDS: &'static str = "3 delays a command";
    const MESSAGES: &'static str = "4(n-2) a command";

    fn mutants() -> Vec<Mutant> {
        MUTANTS.to_vec()
    }

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn claims() -> Vec<Claim> {
        let applied = Claim::new("termination", Faults::None, Bound::NO_FAULT)
            .timed(Timing::Partial)
            .over(Links::Lossy);
        // A follower may cut off what it takes for committed, and fetch the same again.
        let safe = safe(SAFE).into_iter().filter(|claim| claim.requirement != "monotone-commit");
        safe.chain([applied]).collect()
    }
}

impl Hosted for Kafka {
    fn configure(setup: &Setup<'_>) -> Result<Config, String> {
        setup.only(Self::PARAMETERS)?;
        if setup.group.n < 2 {
            return Err("p0 is the controller: there must be a replica beside it, so n >= 2".into());
        }
        Ok(Config { domain: setup.domain, beat_ticks: 2 * setup.delay_ticks + 1 })
    }

    fn requests(setup: &Setup<'_>, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Call>> {
        later_writes(1, setup, inputs)
    }

    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (20 + 8 * u64::from(group.n)) * config.beat_ticks
    }

    fn show_request(input: &Call, name: &dyn Fn(Value) -> String) -> String {
        input.show(name)
    }
}
