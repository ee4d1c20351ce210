//! What the catalogue says of it, and what a traitor may say.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{
    Deceit, Faults, Group, Mutant, Process, Protocol, Rule, Timing, Turncoat, Value, Vocabulary,
};

use super::{Config, MUTANTS, Message, RULES, Tendermint};
use crate::listing::{Bound, Claim, Cost, Hosted, Listed, Request, Search};
use crate::setup::Setup;
use crate::views::{count, delays, leader, quorum};

impl Tendermint {
    /// The values that a traitor can show a quorum of prevotes for in this round: all traitors sign
    /// for it.
    fn shows(&self, me: Process, traitors: usize, group: Group, value: Value) -> bool {
        let known = self.prevoted.get(&self.round) == Some(&value);
        let votes = self.votes.get(&self.round).map(|votes| &votes.prevotes);
        let own = votes.is_some_and(|votes| votes.get(&me) == Some(&Some(value)));
        let others = votes.map_or(0, |votes| count(votes, Some(value))) - usize::from(own);
        known || others + traitors >= quorum(group)
    }
}

impl Deceit for Tendermint {
    /// In place of a message, one of the same kind; out of turn, any vote that the receiver counts,
    /// and any proposal in a round of one's own.
    fn lies<'a>(
        liar: Turncoat<'a, Self>,
        _: Process,
        honest: Option<&Message>,
    ) -> Vocabulary<'a, Message> {
        let Turncoat { me, group, state, .. } = liar;
        let values = || liar.config.domain.values();
        let votes = || [None].into_iter().chain(values().map(Some));
        let words: Vec<Message> = match honest {
            Some(Message::Proposal(round, ..)) => {
                let new = values().map(|value| Message::Proposal(*round, value, None));
                let old = state.prevoted.range(..round);
                new.chain(old.map(|(at, value)| Message::Proposal(*round, *value, Some(*at))))
                    .collect()
            }
            Some(Message::Prevote(round, _)) => {
                votes().map(|value| Message::Prevote(*round, value)).collect()
            }
            Some(Message::Precommit(round, _)) => {
                let shown = |value: &Option<Value>| {
                    value.is_none_or(|value| state.shows(me, liar.pens.len(), group, value))
                };
                votes().filter(shown).map(|value| Message::Precommit(*round, value)).collect()
            }
            Some(Message::Next(_) | Message::Decided(_) | Message::Garbled) => {
                honest.into_iter().cloned().collect()
            }
            None => {
                let round = state.round;
                let leads = leader(round, liar.config.first, group) == me;
                let proposals = values().filter(|_| leads);
                let proposals = proposals.map(|value| Message::Proposal(round, value, None));
                let prevotes = votes().map(|value| Message::Prevote(round, value));
                let words = proposals.chain(prevotes).chain([Message::Precommit(round, None)]);
                words.filter(|word| !state.is_past(me, word)).collect()
            }
        };
        Vocabulary::one_of(words)
    }
}

impl Listed for Tendermint {
    const NAME: &'static str = "tendermint";
    const TITLE: &'static str = "locks that give way to a value which a later quorum prevoted";
    const SOURCE: &'static str = "Buchman, Kwon, Milosevic 2018";
    const NOTES: &'static str = "A lock keeps what may have been decided, and it can keep a value \
        that was not. So locks must come together in the end: a proposer proposes the last value \
        that it knows a quorum to have prevoted, locked or not. As first written up in 2016 it \
        proposed anything new, and a single traitor could have one process locked in each round, \
        always another one, for ever.";
    const TIMING: Timing = Timing::Partial;
    const FAULTS: Faults = Faults::Byzantine;
    const SEARCH: Search =
        Search { inputs: "0,1", last_lies: true, lies: Some(1), ..Search::ROUND };
    const BOUND: Bound = Bound::THIRD;
    const ROUNDS: &'static str = "3 delays";
    const MESSAGES: &'static str = "(n-1)(3n+1)";
    const SPECIAL: Option<&'static str> = Some("leader");

    fn mutants() -> Vec<Mutant> {
        MUTANTS.to_vec()
    }

    fn rules() -> Vec<Rule> {
        RULES.to_vec()
    }

    fn claims() -> Vec<Claim> {
        crate::views::pbft::claims()
    }
}

impl Hosted for Tendermint {
    fn configure(setup: &Setup<'_>) -> Result<Config, String> {
        setup.only_or(Self::PARAMETERS, &["patience"])?;
        let patience_ticks = setup.number("patience", 6 * setup.delay_ticks, 1, 1 << 40)?;
        Ok(Config { domain: setup.domain, first: setup.special, patience_ticks })
    }

    fn requests(_: &Setup<'_>, _: &Config, inputs: &[Option<Value>]) -> Vec<Request<Value>> {
        Request::at_once(inputs.iter().copied())
    }

    /// Of f+1 proposers in a row one is correct, and another turn may go by until all locks know of
    /// each other.
    fn calm_ticks(group: Group, config: &Config) -> u64 {
        4 * (2 * u64::from(group.n) + 2) * config.patience_ticks
    }

    fn cost(group: Group, config: &Config, inputs: &[Option<Value>]) -> Option<Cost> {
        let leads = inputs.get(config.first.index()).is_some_and(Option::is_some);
        let n = u64::from(group.n);
        let rounds = delays(group, 3);
        leads.then_some(Cost { rounds, messages: (n - 1) * (3 * n + 1) })
    }
}
