//! The catalogue: the list of all protocols, and generic dispatch over their types.

use alloc::string::String;
use alloc::vec::Vec;

use quorate_kernel::{CataloguedRoundProtocol, Description, Protocol, ProtocolDescriptor, Setup};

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
use crate::consensus::lattice::LatticeAgreementProcess;
use crate::consensus::min_flood::MinFlood;
use crate::consensus::mmr::MmrConsensus;
use crate::consensus::paxos::Paxos;
use crate::consensus::phase_king::PhaseKing;
use crate::consensus::phase_king_3f::PhaseKing3f;
use crate::consensus::ripple::Ripple;
use crate::consensus::turpin_coan::TurpinCoan;
use crate::consensus::wait_for_all::WaitForAll;
use crate::consensus::wait_for_all_asynchronous::AsynchronousWaitForAll;
use crate::detector::bully::Bully;
use crate::detector::heartbeat::HeartbeatDetector;
use crate::generals::dolev_strong::DolevStrong;
use crate::generals::om::OralMessages;
use crate::generals::omh::HybridOralMessages;
use crate::generals::sm::SignedMessages;
use crate::log::craq::Craq;
use crate::log::kafka::Kafka;
use crate::log::multi_paxos::MultiPaxos;
use crate::log::raft::{self, Raft};
use crate::log::raft_core::MinimalRaft;
use crate::log::simplex::Simplex;
use crate::log::viewstamped::ViewstampedReplica;
use crate::log::zab::Zab;
use crate::multicast::b_multicast::BasicMulticast;
use crate::multicast::bracha::BrachaBroadcast;
use crate::multicast::causal::CausalMulticast;
use crate::multicast::fifo::FifoMulticast;
use crate::multicast::isis::IsisMulticast;
use crate::multicast::reliable::ReliableMulticast;
use crate::multicast::sequencer::SequencerMulticast;
use crate::multicast::uniform::UniformReliableMulticast;
use crate::reductions::consensus_from_order::ConsensusFromTotalOrder;
use crate::reductions::consensus_from_vector::{ConsensusFromVector, ConsensusFromVectorSigned};
use crate::reductions::generals_from_consensus::GeneralsFromConsensus;
use crate::reductions::generals_from_vector::GeneralsFromVector;
use crate::reductions::order_from_consensus::TotalOrderFromConsensus;
use crate::reductions::vector_from_consensus::VectorFromConsensus;
use crate::sketches::correctness_sketch;
use crate::two_armies::two_generals::TwoGenerals;
use crate::two_armies::two_generals_random::RandomCoordinatedAttack;
use crate::vector::interactive_consistency::InteractiveConsistency;
use crate::vector::interactive_consistency_signed::InteractiveConsistencySigned;
use crate::views::fab::FastByzantinePaxos;
use crate::views::hotstuff::HotStuff;
use crate::views::pbft::{ClassicPbftVariant, Pbft};
use crate::views::tendermint::Tendermint;

/// A function that builds the configuration of a message-passing protocol: see
/// [`Protocol::configure`].
pub type ConfigureFn<P> = fn(&Setup) -> Result<<P as Protocol>::Config, String>;

/// A generic function that maps each protocol type of the catalogue to a value.
pub trait ProtocolMapper {
    /// The type of the value to which each protocol of the catalogue is mapped.
    type Out;
    /// Returns the value for the protocol `R`, which runs in synchronous rounds.
    fn in_rounds<R: CataloguedRoundProtocol>() -> Self::Out;
    /// Returns the value for the message-passing protocol `P`, or for a variant of it (the same
    /// code with another configuration).
    fn hosted<P: Protocol>(description: Description, configure: ConfigureFn<P>) -> Self::Out;
}

impl ProtocolMapper for ProtocolDescriptor {
    type Out = Self;

    fn in_rounds<R: CataloguedRoundProtocol>() -> Self {
        let mut descriptor = Self::in_rounds::<R>(R::describe());
        descriptor.idea = correctness_sketch::<R>();
        descriptor
    }

    fn hosted<P: Protocol>(description: Description, _: ConfigureFn<P>) -> Self {
        let mut descriptor = Self::hosted::<P>(description);
        descriptor.idea = correctness_sketch::<P>();
        descriptor
    }
}

/// Returns the metadata (name, system model and claims) of all built-in protocols, in catalogue
/// order.
pub fn descriptors() -> Vec<ProtocolDescriptor> {
    map_protocols::<ProtocolDescriptor>()
}

macro_rules! catalogue {
    (rounds { $($rounds:ty,)* } hosted { $($hosted:ty $([$($form:ty),*])?,)* }) => {
        /// Applies `E` to every protocol, and returns the results in catalogue order.
        pub fn map_protocols<E: ProtocolMapper>() -> Vec<E::Out> {
            [
                $(E::in_rounds::<$rounds>(),)*
                $(
                    E::hosted::<$hosted>(<$hosted>::describe(), <$hosted>::configure),
                    $($(E::hosted::<Raft>(raft::describe::<$form>(), raft::configure::<$form>),)*)?
                )*
            ]
            .into()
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
        OralMessages,
        HybridOralMessages,
        SignedMessages,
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
        AsynchronousWaitForAll,
        BenOr,
        BenOrByzantine,
        ChandraToueg,
        MmrConsensus,
        Paxos,
        Dpaxos,
        Ripple,
        LatticeAgreementProcess,
        Pbft<ClassicPbftVariant>,
        FastByzantinePaxos,
        Tendermint,
        HotStuff,
        MultiPaxos,
        ViewstampedReplica,
        Zab,
        Raft [raft::PlainRaft, raft::RaftWithoutPreVote, raft::SingleServerChangeRaft],
        Simplex,
        Craq,
        Kafka,
        MinimalRaft,
        BasicMulticast,
        ReliableMulticast,
        UniformReliableMulticast,
        FifoMulticast,
        CausalMulticast,
        BrachaBroadcast,
        SequencerMulticast,
        IsisMulticast,
        TotalOrderFromConsensus<Paxos>,
        TotalOrderFromConsensus<ChandraToueg>,
        TotalOrderFromConsensus<BenOr>,
        ConsensusFromTotalOrder<TotalOrderFromConsensus<Paxos>>,
        HeartbeatDetector,
        Bully,
        TwoPhaseCommit,
        ThreePhaseCommit,
        TwoGenerals,
        RandomCoordinatedAttack,
    }
}
