//! The types that Malachite asks an application for, each as simple as it can be.

use std::fmt;

use types::{NilOrVal, Round, SignedExtension, Timeout, VoteType};

/// A height, an address, a value or a validator.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Number(pub u64);

/// The validators, each with one vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group(pub Vec<Number>);

/// Stands for the parts of proposals, the durations and the signatures, which the driver never
/// uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unused;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proposal {
    pub round: Round,
    pub value: Number,
    pub valid_round: Round,
    sender: Number,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vote {
    pub kind: VoteType,
    pub round: Round,
    pub value: NilOrVal<Number>,
    sender: Number,
}

impl Group {
    pub fn proposer(&self, round: Round) -> &Number {
        &self.0[round.as_i64() as usize % self.0.len()]
    }
}

impl fmt::Display for Number {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

impl types::Address for Number {}

impl types::Height for Number {
    const ZERO: Self = Self(0);
    const INITIAL: Self = Self(1);
    fn increment_by(&self, n: u64) -> Self {
        Self(self.0 + n)
    }
    fn decrement_by(&self, n: u64) -> Option<Self> {
        self.0.checked_sub(n).map(Self)
    }
    fn as_u64(&self) -> u64 {
        self.0
    }
}

impl types::Value for Number {
    type Id = Self;
    fn id(&self) -> Self {
        *self
    }
}

impl types::Validator<Group> for Number {
    fn address(&self) -> &Self {
        self
    }
    fn public_key(&self) -> &() {
        &()
    }
    fn voting_power(&self) -> u64 {
        1
    }
}

impl types::ValidatorSet<Group> for Group {
    fn count(&self) -> usize {
        self.0.len()
    }
    fn total_voting_power(&self) -> u64 {
        self.0.len() as u64
    }
    fn get_by_address(&self, address: &Number) -> Option<&Number> {
        self.0.get(address.0 as usize)
    }
    fn get_by_index(&self, index: usize) -> Option<&Number> {
        self.0.get(index)
    }
}

impl types::ProposalPart<Group> for Unused {
    fn is_first(&self) -> bool {
        true
    }
    fn is_last(&self) -> bool {
        true
    }
}

impl types::Timeouts<Group> for Unused {
    fn duration_for(&self, _: Timeout) -> std::time::Duration {
        std::time::Duration::ZERO
    }
}

impl types::SigningScheme for Unused {
    type DecodingError = Number;
    type Signature = ();
    type PublicKey = ();
    type PrivateKey = ();
    fn decode_signature(_: &[u8]) -> Result<(), Number> {
        Ok(())
    }
    fn encode_signature(_: &()) -> Vec<u8> {
        Vec::new()
    }
    fn decode_public_key(_: &[u8]) -> Result<(), Number> {
        Ok(())
    }
    fn encode_public_key(_: &()) -> Vec<u8> {
        Vec::new()
    }
}

impl types::Proposal<Group> for Proposal {
    fn height(&self) -> Number {
        crate::HEIGHT
    }
    fn round(&self) -> Round {
        self.round
    }
    fn value(&self) -> &Number {
        &self.value
    }
    fn take_value(self) -> Number {
        self.value
    }
    fn pol_round(&self) -> Round {
        self.valid_round
    }
    fn validator_address(&self) -> &Number {
        &self.sender
    }
}

impl types::Vote<Group> for Vote {
    fn height(&self) -> Number {
        crate::HEIGHT
    }
    fn round(&self) -> Round {
        self.round
    }
    fn value(&self) -> &NilOrVal<Number> {
        &self.value
    }
    fn take_value(self) -> NilOrVal<Number> {
        self.value
    }
    fn vote_type(&self) -> VoteType {
        self.kind
    }
    fn validator_address(&self) -> &Number {
        &self.sender
    }
    fn extension(&self) -> Option<&SignedExtension<Group>> {
        None
    }
    fn take_extension(&mut self) -> Option<SignedExtension<Group>> {
        None
    }
    fn extend(self, _: SignedExtension<Group>) -> Self {
        self
    }
}

impl types::Context for Group {
    type Address = Number;
    type Height = Number;
    type ProposalPart = Unused;
    type Proposal = Proposal;
    type Validator = Number;
    type ValidatorSet = Self;
    type Timeouts = Unused;
    type Value = Number;
    type Vote = Vote;
    type Extension = ();
    type SigningScheme = Unused;
    fn select_proposer<'a>(&self, all: &'a Self, _: Number, round: Round) -> &'a Number {
        all.proposer(round)
    }
    fn new_proposal(
        &self,
        _: Number,
        round: Round,
        value: Number,
        valid_round: Round,
        sender: Number,
    ) -> Proposal {
        Proposal { round, value, valid_round, sender }
    }
    fn new_prevote(
        &self,
        _: Number,
        round: Round,
        value: NilOrVal<Number>,
        sender: Number,
    ) -> Vote {
        Vote { kind: VoteType::Prevote, round, value, sender }
    }
    fn new_precommit(
        &self,
        _: Number,
        round: Round,
        value: NilOrVal<Number>,
        sender: Number,
    ) -> Vote {
        Vote { kind: VoteType::Precommit, round, value, sender }
    }
}
