//! The entry of the catalogue.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Links, Mutant, Rule, Timing, Value};
use quorate_problems::Call;

use super::{MUTANTS, RULES, Zab};
use crate::listing::{Bound, Claim, Hosted, Listed, Request, Search};
use crate::log::{Config, SAFE, later_writes, safe};
use crate::setup::Setup;

impl Listed for Zab {
    const NAME: &'static str = "zab";
    const ALIASES: &'static [&'static str] = &["zookeeper-atomic-broadcast", "zookeeper"];
    const TITLE: &'static str = "a new leader first takes over the latest history, and brings it \
        to a majority";
    const SOURCE: &'static str = "Junqueira, Reed, Serafini 2011";
    const NOTES: &'static str = "It is the broadcast of ZooKeeper. A process keeps two epochs: the \
        one that it has promised, and the one that its log is of. In Raft the last entry says how \
        late a log is; here it is the number of the epoch whose history was taken over, and so a \
        new leader can commit old entries at once. A run begins with p0 as the leader of epoch 1. \
        --set each=TIMES says how often each process proposes its value.";
    const TIMING: Timing = Timing::Partial;
    const LINKS: Links = Links::Lossy;
    const RESTARTS: bool = true;
    const FAULTS: Faults = Faults::Crash;
    const SEARCH: Search = Search::LEADER;
    const BOUND: Bound = Bound::HALF;
    const ROUNDS: &'static str = "2 delays a command";
    const MESSAGES: &'static str = "2(n-1) a command, n-1 a heartbeat, 4(n-1) a new epoch";
    const SPECIAL: Option<&'static str> = Some("leader");

    fn mutants() -> Vec<Mutant> {
        MUTANTS.to_vec()
    }

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn claims() -> Vec<Claim> {
        let applied = Claim::new("termination", Faults::Crash, Bound::HALF)
            .timed(Timing::Partial)
            .over(Links::Lossy)
            .with_restarts()
            .breaks(&[(2, 1), (4, 2)]);
        safe(SAFE).into_iter().chain([applied]).collect()
    }
}

impl Hosted for Zab {
    fn configure(setup: &Setup<'_>) -> Result<Config, String> {
        Config::new(setup)
    }

    fn requests(
        setup: &Setup<'_>,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<Call>> {
        later_writes(config.times, setup, inputs)
    }

    /// Each attempt to lead is left alone with a chance of more than a half: of sixteen, one was.
    /// Then each heartbeat brings a command of each process.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (16 * (4 + 2 * u64::from(group.n)) + 2 * config.times) * config.beat_ticks
    }

    fn show_request(input: &Call, name: &dyn Fn(Value) -> String) -> String {
        input.show(name)
    }
}
