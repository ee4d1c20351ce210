//! The catalogue: one line for each protocol.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{Description, Problem, Protocol, Rounds, Setup, Value};

use crate::card::Card;
use crate::commitment::three_phase::ThreePhaseCommit;
use crate::commitment::two_phase::TwoPhaseCommit;
use crate::consensus::ben_or::BenOr;
use crate::consensus::ben_or_byzantine::BenOrByzantine;
use crate::consensus::chandra_toueg::ChandraToueg;
use crate::consensus::dpaxos::Dpaxos;
use crate::consensus::early_deciding::EarlyDeciding;
use crate::consensus::early_stopping::EarlyStopping;
use crate::consensus::eig::Eig;
use crate::consensus::flood_set::FloodSet;
use crate::consensus::lattice::Lattice;
use crate::consensus::min_flood::MinFlood;
use crate::consensus::mmr::Mmr;
use crate::consensus::paxos::Paxos;
use crate::consensus::phase_king::PhaseKing;
use crate::consensus::phase_king_3f::PhaseKing3f;
use crate::consensus::ripple::Ripple;
use crate::consensus::turpin_coan::TurpinCoan;
use crate::consensus::wait_for_all::WaitForAll;
use crate::detector::bully::Bully;
use crate::detector::heartbeat::Heartbeat;
use crate::generals::dolev_strong::DolevStrong;
use crate::generals::om::Om;
use crate::generals::omh::Omh;
use crate::generals::sm::Sm;
use crate::log::craq::Craq;
use crate::log::kafka::Kafka;
use crate::log::multi_paxos::MultiPaxos;
use crate::log::paxos_core::PaxosCore;
use crate::log::raft::{self, Raft};
use crate::log::raft_core::RaftCore;
use crate::log::viewstamped::Viewstamped;
use crate::log::zab::Zab;
use crate::multicast::b_multicast::BMulticast;
use crate::multicast::bracha::Bracha;
use crate::multicast::causal::Causal;
use crate::multicast::fifo::Fifo;
use crate::multicast::isis::Isis;
use crate::multicast::reliable::Reliable;
use crate::multicast::sequencer::Sequencer;
use crate::multicast::uniform::Uniform;
use crate::reductions::consensus_from_order::FromOrder;
use crate::reductions::consensus_from_vector::{ConsensusFromVector, ConsensusFromVectorSigned};
use crate::reductions::generals_from_consensus::GeneralsFromConsensus;
use crate::reductions::generals_from_vector::GeneralsFromVector;
use crate::reductions::order_from_consensus::ConsensusOrder;
use crate::reductions::vector_from_consensus::VectorFromConsensus;
use crate::two_armies::two_generals::TwoGenerals;
use crate::two_armies::two_generals_random::TwoGeneralsRandom;
use crate::vector::interactive_consistency::InteractiveConsistency;
use crate::vector::interactive_consistency_signed::InteractiveConsistencySigned;
use crate::views::fab::Fab;
use crate::views::hotstuff::HotStuff;
use crate::views::pbft::{Pbft, TwoExchanges};
use crate::views::tendermint::Tendermint;

/// A synchronous protocol whose inputs are values: any such one can be in a catalogue.
pub trait Catalogued: Rounds<Problem: Problem<Input = Value>> {}

impl<R: Rounds<Problem: Problem<Input = Value>>> Catalogued for R {}

/// Makes the configuration of a protocol on a network: see [`Protocol::configure`].
pub type Configure<P> = fn(&Setup) -> Result<<P as Protocol>::Config, String>;

/// Something to do with a synchronous protocol, whichever it is.
pub trait Visitor {
    /// What comes of it.
    type Out;
    /// Does it with `R`.
    fn visit<R: Catalogued>(self) -> Self::Out;
}

/// Something to make of each protocol.
pub trait Each {
    /// What is made.
    type Out;
    /// Makes it of a synchronous protocol.
    fn in_rounds<R: Catalogued>() -> Self::Out;
    /// Makes it of a protocol on a network, or of a form of one: the same code, configured anew.
    fn hosted<P: Protocol>(description: Description, configure: Configure<P>) -> Self::Out;
}

impl Each for Card {
    type Out = Self;

    fn in_rounds<R: Catalogued>() -> Self {
        Self::in_rounds::<R>(R::describe())
    }

    fn hosted<P: Protocol>(description: Description, _: Configure<P>) -> Self {
        Self::hosted::<P>(description)
    }
}

/// Every protocol, in the order of the list.
pub fn cards() -> Vec<Card> {
    each::<Card>()
}

macro_rules! catalogue {
    (rounds { $($rounds:ty,)* } hosted { $($hosted:ty $([$($form:ty),*])?,)* }) => {
        /// Makes something of every protocol, in the order of the list.
        pub fn each<E: Each>() -> Vec<E::Out> {
            [
                $(E::in_rounds::<$rounds>(),)*
                $(
                    E::hosted::<$hosted>(<$hosted>::describe(), <$hosted>::configure),
                    $($(E::hosted::<Raft>(raft::describe::<$form>(), raft::configure::<$form>),)*)?
                )*
            ]
            .into()
        }

        /// Does something with the synchronous protocol of that name or alias; `None` if there is
        /// none.
        pub fn visit<V: Visitor>(name: &str, visitor: V) -> Option<V::Out> {
            let is_it = |one: Description| one.name == name || one.aliases.contains(&name);
            $(
                if is_it(<$rounds>::describe()) {
                    return Some(visitor.visit::<$rounds>());
                }
            )*
            None
        }
    };
}

catalogue! {
    rounds {
        WaitForAll,
        FloodSet,
        MinFlood,
        EarlyDeciding,
        EarlyStopping,
        Eig,
        PhaseKing,
        PhaseKing3f,
        TurpinCoan,
        Om,
        Omh,
        Sm,
        DolevStrong,
        InteractiveConsistency,
        InteractiveConsistencySigned,
        ConsensusFromVector,
        ConsensusFromVectorSigned,
        GeneralsFromConsensus,
        GeneralsFromVector,
        VectorFromConsensus,
    }
    hosted {
        BenOr,
        BenOrByzantine,
        ChandraToueg,
        Mmr,
        Paxos,
        Dpaxos,
        Ripple,
        Lattice,
        Pbft<TwoExchanges>,
        Fab,
        Tendermint,
        HotStuff,
        MultiPaxos,
        Viewstamped,
        Zab,
        Raft [raft::Plain, raft::NoPreVote, raft::SingleServer],
        Craq,
        Kafka,
        RaftCore,
        PaxosCore,
        BMulticast,
        Reliable,
        Uniform,
        Fifo,
        Causal,
        Bracha,
        Sequencer,
        Isis,
        ConsensusOrder<Paxos>,
        ConsensusOrder<ChandraToueg>,
        ConsensusOrder<BenOr>,
        FromOrder<ConsensusOrder<Paxos>>,
        Heartbeat,
        Bully,
        TwoPhaseCommit,
        ThreePhaseCommit,
        TwoGenerals,
        TwoGeneralsRandom,
    }
}
