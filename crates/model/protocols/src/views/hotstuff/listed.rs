//! What the catalogue says of it, and what a traitor may say.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Deceit, Faults, Group, Mutant, Process, Protocol, Rule, Timing, Turncoat, Value, Vocabulary,
};

use super::{Chain, Config, HotStuff, MUTANTS, Message, RULES};
use crate::listing::{Bound, Claim, Cost, Hosted, Listed, Request, Search};
use crate::setup::Setup;

impl HotStuff {
    /// The certified chains that a process in this state can show, the empty one included.
    fn known(&self) -> impl Iterator<Item = Chain> + '_ {
        self.certified.values().cloned().chain([Chain::default()])
    }
}

impl Deceit for HotStuff {
    /// A leader may go on from any certified chain that it knows, and begin a chain with any value;
    /// a report may keep certificates back. Out of turn, any vote that the receiver counts.
    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        let Turncoat { me, state, .. } = liar;
        let domain = liar.config.domain;
        let words: Vec<Message> = match honest {
            Some(Message::Propose(chain)) => {
                let view = chain.last();
                let next = |chain: Chain, value| {
                    let views = chain.views.into_iter().chain([view]).collect();
                    Message::Propose(Chain { views, value })
                };
                let old = state.known().filter(|chain| !chain.views.is_empty());
                let new = domain.values().map(|value| next(Chain::default(), value));
                let old = old.filter(|chain| chain.last() < view);
                old.map(|chain| next(chain.clone(), chain.value)).chain(new).collect()
            }
            Some(Message::NewView(view, _)) => {
                state.known().map(|chain| Message::NewView(*view, chain)).collect()
            }
            Some(message) => [message.clone()].into(),
            None => {
                let votes = state.votes.keys().cloned().map(Message::Vote);
                votes.filter(|word| !state.is_past(me, word)).collect()
            }
        };
        Vocabulary::one_of(words)
    }
}

impl Listed for HotStuff {
    const NAME: &'static str = "hotstuff";
    const ALIASES: &'static [&'static str] = &["chained-hotstuff"];
    const TITLE: &'static str = "a chain of blocks, each with a quorum's votes for the last one";
    const SOURCE: &'static str = "Yin, Malkhi, Reiter, Gueta, Abraham 2019";
    const NOTES: &'static str = "All votes go to the next leader, so that a view costs 2(n-1) \
        messages and not n(n-1). A block is decided three views later. In the paper views without \
        a block are filled with dummy blocks, and \"parent\" means \"of the view before\". \
        Programs leave the dummy blocks out; if they do not compare views then, two chains that \
        take turns are both decided. A decision takes four views in a row whose leaders are \
        correct, so each leader has four; with --set turn=1 they change in every view, and with n \
        = 4 one crash stops everything.";
    const TIMING: Timing = Timing::Partial;
    const FAULTS: Faults = Faults::Byzantine;
    const SEARCH: Search =
        Search { inputs: "0,1", last_lies: true, lies: Some(1), ..Search::ROUND };
    const BOUND: Bound = Bound::THIRD;
    const ROUNDS: &'static str = "7 delays";
    const MESSAGES: &'static str = "(n+7)(n-1)";
    const SPECIAL: Option<&'static str> = Some("leader");

    fn mutants() -> Vec<Mutant> {
        MUTANTS.to_vec()
    }

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn claims() -> Vec<Claim> {
        let mut claims = crate::views::pbft::claims();
        for claim in claims.iter_mut().filter(|claim| claim.requirement == "termination") {
            claim.unless = &[("turn", "")];
        }
        claims
    }
}

impl Hosted for HotStuff {
    fn configure(setup: &Setup<'_>) -> Result<Config, String> {
        setup.only_or(Self::PARAMETERS, &["patience", "turn"])?;
        let patience_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        let turn = setup.number("turn", 4, 1, 1 << 16)? as u32;
        Ok(Config { domain: setup.domain, first: setup.special, turn, patience_ticks })
    }

    fn requests(_: &Setup<'_>, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        Request::at_once(inputs.iter().copied())
    }

    /// The turns of f+1 leaders, the one that was under way, and what it takes to meet in a view.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        let views = u64::from(config.turn).saturating_mul(u64::from(group.f) + 3);
        2 * views.saturating_mul(config.patience_ticks)
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let leads = inputs.get(config.first.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = if n == 1 { 0 } else { 7 };
        leads.then_some(Cost { rounds, messages: (n - 1) * (n + 7) })
    }
}
