//! What the catalogue says of it.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Links, Mutant, Rule, Timing, Value};
use quorate_problems::Call;

use super::{Config, MUTANTS, PaxosCore, RULES};
use crate::listing::{Bound, Claim, Hosted, Listed, Request, Search};
use crate::log::later_writes;
use crate::setup::{Parameter, Setup};

const DISKS: Parameter = Parameter {
    key: "disks",
    words: &["kept", "damaged"],
    text: "damaged: whoever restarts has lost what it promised and accepted, and knows it",
};

impl Listed for PaxosCore {
    const NAME: &'static str = "multi-paxos-core";
    const FORM_OF: Option<&'static str> = Some("multi-paxos");
    const ALIASES: &'static [&'static str] = &["paxos-made-live"];
    const TITLE: &'static str =
        "the rules of Multi-Paxos that its safety rests on, with disks that may be damaged";
    const SOURCE: &'static str = "Lamport 2001, 3; Chandra, Griesemer, Redstone 2007, 5.1";
    const NOTES: &'static str = "A run begins with p0 as the leader of the first ballot. With \
        --set disks=damaged a restart loses all promises and votes, and the process only learns \
        from then on. --set each=TIMES says how often each process proposes its value.";
    const TIMING: Timing = Timing::Partial;
    const LINKS: Links = Links::Lossy;
    const RESTARTS: bool = true;
    const FAULTS: Faults = Faults::Crash;
    const SEARCH: Search = Search::LEADER;
    const BOUND: Bound = Bound::HALF;
    const ROUNDS: &'static str = "2 delays a command";
    const MESSAGES: &'static str = "3(n-1) a command";
    const SPECIAL: Option<&'static str> = Some("leader");
    const PARAMETERS: &'static [Parameter] = &[DISKS];

    fn mutants() -> Vec<Mutant> {
        MUTANTS.to_vec()
    }

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn claims() -> Vec<Claim> {
        let safe = |requirement: &&'static str| {
            Claim::new(requirement, Faults::Crash, Bound::ANY)
                .timed(Timing::Asynchronous)
                .over(Links::Lossy)
                .with_restarts()
        };
        let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
            .timed(Timing::Partial)
            .over(Links::Lossy)
            .with_restarts()
            .unless(&[("disks", "damaged")])
            .breaks(&[(2, 1), (4, 2)]);
        SAFE.iter().map(safe).chain([applied]).collect()
    }
}

/// What it keeps in any case.
const SAFE: &[&str] =
    &["log-agreement", "exactly-once", "in-order", "durability", "linearizability", "integrity"];

impl Hosted for PaxosCore {
    fn configure(setup: &Setup<'_>) -> Result<Config, String> {
        setup.only_or(Self::PARAMETERS, &["each"])?;
        Ok(Config {
            domain: setup.domain,
            leader: setup.special,
            damaged: setup.word(&DISKS)? == "damaged",
            times: setup.number("each", 1, 0, 1 << 10)?,
            beat_ticks: 2 * setup.delay_ticks + 1,
        })
    }

    fn requests(
        setup: &Setup<'_>,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<Call>> {
        later_writes(config.times, setup, inputs)
    }

    /// Each election is left alone with a chance of more than a half: of sixteen, one was.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        16 * (4 + 2 * u64::from(group.n)) * config.beat_ticks
    }

    fn show_request(input: &Call, name: &dyn Fn(Value) -> String) -> String {
        input.show(name)
    }
}
