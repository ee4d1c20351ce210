//! The catalogue: one line for each protocol.

use alloc::vec::Vec;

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
use crate::listing::{Catalogued, Formed, Listed};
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

/// Something to do with a synchronous protocol, whichever it is.
pub trait Visitor {
    /// What comes of it.
    type Out;
    /// Does it with `R`.
    fn visit<R: Catalogued>(self) -> Self::Out;
}

/// Something to do with a protocol on a network, whichever it is.
pub trait HostedVisitor {
    /// What comes of it.
    type Out;
    /// Does it with `F`.
    fn visit<F: Formed>(self) -> Self::Out;
}

macro_rules! catalogue {
    (rounds { $($rounds:ty),* $(,)? } hosted { $($hosted:ty),* $(,)? }) => {
        /// Every protocol, in the order of the list.
        pub fn cards() -> Vec<Card> {
            [
                $(Card::in_rounds::<$rounds>(),)*
                $(Card::hosted::<$hosted>(),)*
            ]
            .into()
        }

        /// Does something with the synchronous protocol of that name or alias; `None` if there is
        /// none.
        pub fn visit<V: Visitor>(name: &str, visitor: V) -> Option<V::Out> {
            $(
                if is::<$rounds>(name) {
                    return Some(visitor.visit::<$rounds>());
                }
            )*
            None
        }

        /// Does something with the protocol on a network of that name or alias; `None` if there is
        /// none.
        pub fn visit_hosted<V: HostedVisitor>(name: &str, visitor: V) -> Option<V::Out> {
            $(
                if is::<$hosted>(name) {
                    return Some(visitor.visit::<$hosted>());
                }
            )*
            None
        }
    };
}

fn is<L: Listed>(name: &str) -> bool {
    name == L::NAME || L::ALIASES.contains(&name)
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
        Raft,
        raft::Plain,
        raft::NoPreVote,
        raft::SingleServer,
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
