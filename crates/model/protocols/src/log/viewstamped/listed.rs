//! What the catalogue says of it.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Links, Mutant, Rule, Timing, Value};
use quorate_problems::Call;

use super::{MUTANTS, RULES, Viewstamped};
use crate::listing::{Bound, Claim, Hosted, Listed, Request, Search};
use crate::log::{Config, SAFE, later_writes, safe};
use crate::setup::Setup;

impl Listed for Viewstamped {
    const NAME: &'static str = "viewstamped-replication";
    const ALIASES: &'static [&'static str] = &["view-stamped-replication", "viewstamped", "vr"];
    const TITLE: &'static str =
        "the primary of a view orders commands, and a replica that crashed asks the others";
    const SOURCE: &'static str = "Liskov, Cowling 2012; repaired: Michael et al. 2017, \
        Vanlightly 2022";
    const NOTES: &'static str = "It is older than Paxos (Oki, Liskov 1988), and has the same idea: \
        who leads next asks a majority. The next primary is known beforehand, so that nobody \
        stands for election, and the whole log is told and not single slots. Entries are not on \
        disks: a process that crashed comes back with an empty log and needs answers of a \
        majority of the others. If too many crash at once, all stops for ever, but nothing is \
        wrong. The number of the view is stored here; the paper does without, and loses \
        commands. --set each=TIMES says how often each process proposes its value.";
    const TIMING: Timing = Timing::Partial;
    const LINKS: Links = Links::Lossy;
    const RESTARTS: bool = true;
    const FAULTS: Faults = Faults::Crash;
    const SEARCH: Search = Search::LEADER;
    const BOUND: Bound = Bound::HALF;
    const ROUNDS: &'static str = "2 delays a command";
    const MESSAGES: &'static str = "2(n-1) a command, n-1 a heartbeat, n(n-1) and more a new view";
    const SPECIAL: Option<&'static str> = Some("primary");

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
            .breaks(&[(2, 1), (4, 2)]);
        safe(SAFE).into_iter().chain([applied]).collect()
    }
}

impl Hosted for Viewstamped {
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

    /// Of f+2 primaries in a row one is up and has all its time; then each heartbeat brings a
    /// command of each process.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        (4 * (u64::from(group.f) + 5) + 2 * config.times) * 2 * config.beat_ticks
    }

    fn show_request(input: &Call, name: &dyn Fn(Value) -> String) -> String {
        input.show(name)
    }
}
