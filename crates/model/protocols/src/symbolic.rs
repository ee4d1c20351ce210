//! The protocols of the catalogue of which something can be proved for all n and f.

use alloc::string::String;
use alloc::sync::Arc;

use quorate_kernel::Mutation;
use quorate_threshold::automaton::Automaton;
use quorate_threshold::voting::AnonymousCode;
use quorate_threshold::{Extraction, QuorumSize, SymbolicCode, quorum_automaton};

use crate::commitment::two_phase::TwoPhaseCommit;
use crate::consensus::ben_or::BenOr;
use crate::consensus::ben_or_byzantine::BenOrByzantine;
use crate::consensus::chandra_toueg::ChandraToueg;
use crate::consensus::flood_set::FloodSet;
use crate::consensus::min_flood::MinFlood;
use crate::consensus::paxos::Paxos;
use crate::consensus::phase_king::PhaseKing;
use crate::consensus::phase_king_3f::PhaseKing3f;
use crate::consensus::turpin_coan::TurpinCoan;
use crate::consensus::wait_for_all::WaitForAll;
use crate::log::multi_paxos::MultiPaxos;
use crate::log::raft_core::MinimalRaft;
use crate::log::simplex;
use crate::log::zab::Zab;
use crate::multicast::bracha::BrachaBroadcast;
use crate::multicast::reliable::ReliableMulticast;
use crate::multicast::uniform::UniformReliableMulticast;
use crate::quorum::MAJORITY;
use crate::views::{QUORUM, pbft};

/// Returns the code that reads an automaton off the built-in protocol `name`: off its handlers, or
/// else off the function that gives the size of its quorums.
pub fn symbolic_code(name: &str) -> Option<SymbolicCode> {
    let of_quorums = |usual, mutant| SymbolicCode {
        automaton: Arc::new(move |extraction| quorums(usual, mutant, extraction)),
        thresholds: &[],
    };
    Some(match name {
        "wait-for-all" => SymbolicCode::of::<WaitForAll>(),
        "flood-set" => SymbolicCode::of::<FloodSet>(),
        "min-flood" => SymbolicCode::of::<MinFlood>(),
        "phase-king" => SymbolicCode::of::<PhaseKing>(),
        "phase-king-3f" => SymbolicCode::of::<PhaseKing3f>(),
        "turpin-coan" => SymbolicCode::of::<TurpinCoan>(),
        "ben-or" => SymbolicCode::of::<BenOr>(),
        "ben-or-byzantine" => SymbolicCode::of::<BenOrByzantine>(),
        "reliable" => SymbolicCode::of::<ReliableMulticast>(),
        "uniform" => SymbolicCode::of::<UniformReliableMulticast>(),
        "bracha" => SymbolicCode::of::<BrachaBroadcast>(),
        "two-phase-commit" => SymbolicCode::of::<TwoPhaseCommit>(),
        "pbft" => of_quorums(QUORUM, Some(pbft::MUTANT_QUORUM)),
        "simplex" => of_quorums(QUORUM, Some(simplex::MUTANT_QUORUM)),
        "tendermint" | "hotstuff" => of_quorums(QUORUM, None),
        "chandra-toueg"
        | "multi-paxos"
        | "viewstamped-replication"
        | "zab"
        | "raft"
        | "raft-core"
        | "raft-plain"
        | "raft-no-prevote"
        | "raft-single-server" => of_quorums(MAJORITY, None),
        _ => return None,
    })
}

/// Returns the handlers of the built-in protocol `name`, if they are anonymous.
pub fn anonymous_code(name: &str) -> Option<AnonymousCode> {
    match name {
        "paxos" => Some(AnonymousCode::of::<Paxos>()),
        "chandra-toueg" => Some(AnonymousCode::of::<ChandraToueg>()),
        "multi-paxos" => Some(AnonymousCode::of::<MultiPaxos>()),
        "zab" => Some(AnonymousCode::of::<Zab>()),
        "raft-core" => Some(AnonymousCode::of::<MinimalRaft>()),
        _ => None,
    }
}

fn quorums(
    usual: QuorumSize,
    mutant: Option<(Mutation, QuorumSize)>,
    extraction: &Extraction<'_>,
) -> Result<Automaton, String> {
    let sizes = [(Mutation::None, usual)].into_iter().chain(mutant);
    let mut sizes = sizes.filter(|_| extraction.setup.settings.is_empty());
    let (_, size) = sizes.find(|(mutation, _)| *mutation == extraction.mutation).ok_or(
        "only the size of its quorums can be proved, and this mutant or setting may change it in \
         ways that cannot be read",
    )?;
    quorum_automaton(size, extraction)
}
