//! What the catalogue says of it.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Faults, Group, Links, Mutant, Process, Rule, Timing, Value};
use quorate_problems::Call;

use super::{Config, MUTANTS, RULES, RaftCore};
use crate::listing::{Bound, Claim, Hosted, Listed, Request, Search};
use crate::log::raft::{Step, changes};
use crate::log::{SAFE, safe};
use crate::setup::{Parameter, Setup};

const READS: Parameter = Parameter {
    key: "reads",
    words: &["no", "yes"],
    text: "yes: every process that proposes is asked for a read too, and answers it if it leads",
};

const FORWARD: Parameter = Parameter {
    key: "forward",
    words: &["yes", "no"],
    text: "no: a command waits until its own process leads, which leaves fewer states to search",
};

const QUORUMS: Parameter = Parameter {
    key: "quorums",
    words: &["last", "each"],
    text: "last: the last configuration in the log counts, and one member at a time comes or goes; \
        each: every configuration from the last committed one on needs a majority, and any number \
        may come and go",
};

impl Listed for RaftCore {
    const NAME: &'static str = "raft-core";
    const FORM_OF: Option<&'static str> = Some("raft");
    const ALIASES: &'static [&'static str] = &["raft-figure-2"];
    const TITLE: &'static str =
        "the rules of Raft that its safety rests on, small enough to search every run";
    const SOURCE: &'static str =
        "Ongaro, Ousterhout 2014, figure 2; Ongaro 2014 (thesis), 4 and 6.4";
    const NOTES: &'static str = "A run begins with p0 as the leader of term 1. With --set \
        members=N the first N processes are the members; change= says which changes are asked for, \
        as in raft, and each=TIMES how often each process proposes its value. A process that does \
        not lead ignores reads and changes. The mutants are errors that were published: `quorate \
        errata` tells their stories.";
    const TIMING: Timing = Timing::Partial;
    const LINKS: Links = Links::Lossy;
    const RESTARTS: bool = true;
    const FAULTS: Faults = Faults::Crash;
    const SEARCH: Search = Search::LEADER;
    const BOUND: Bound = Bound::HALF;
    const ROUNDS: &'static str = "2 delays a command";
    const MESSAGES: &'static str = "2(n-1) a command; 2(n-1) a heartbeat and an election";
    const SPECIAL: Option<&'static str> = Some("leader");
    const PARAMETERS: &'static [Parameter] = &[READS, FORWARD, QUORUMS];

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
            .unless(&[("change", ""), ("forward", "no")])
            .breaks(&[(2, 1), (4, 2)]);
        safe(SAFE).into_iter().chain([applied]).collect()
    }
}

impl Hosted for RaftCore {
    fn configure(setup: &Setup<'_>) -> Result<Config, String> {
        setup.only_or(Self::PARAMETERS, &["members", "change", "changes", "each"])?;
        let n = u64::from(setup.group.n);
        let members = setup.number("members", n, 1, n)? as u16;
        Ok(Config {
            domain: setup.domain,
            leader: setup.special,
            members: (0..members).map(Process).chain([setup.special]).collect(),
            each: setup.word(&QUORUMS)? == "each",
            forward: setup.word(&FORWARD)? == "yes",
            times: setup.number("each", 1, 0, 1 << 10)?,
            reads: setup.word(&READS)? == "yes",
            changes: changes(setup, members, setup.delay_ticks)?,
            beat_ticks: 2 * setup.delay_ticks + 1,
        })
    }

    /// The first comes a delay after the start: a search may then put it anywhere.
    fn requests(
        setup: &Setup<'_>,
        config: &Config,
        inputs: &[Option<Value>],
    ) -> Vec<Request<Call>> {
        let asked = |call: &dyn Fn(Value) -> Call, delays: u64| {
            let all = Request::at_once(inputs.iter().map(|input| input.map(call)));
            let later = move |request| Request { at_ticks: delays * setup.delay_ticks, ..request };
            all.into_iter().map(later).collect::<Vec<_>>()
        };
        let mut all: Vec<_> =
            (1..=config.times).flat_map(|time| asked(&Call::Write, time)).collect();
        if config.reads {
            all.extend(asked(&|_| Call::Read, config.times + 1));
        }
        all.extend(config.changes.iter().map(Step::request));
        all
    }

    /// Each election is left alone with a chance of more than a half: of sixteen, one was.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        16 * (4 + 2 * u64::from(group.n)) * config.beat_ticks
    }

    fn show_request(input: &Call, name: &dyn Fn(Value) -> String) -> String {
        input.show(name)
    }
}
