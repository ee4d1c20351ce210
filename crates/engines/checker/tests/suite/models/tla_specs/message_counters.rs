//! TLA+ specifications in which messages are modelled by counters.
//!
//! - `nbacg_guer01` (Guerraoui 2001, proposition 3.1): non-blocking atomic commitment with counted
//!   votes, and a failure detector whose output is fixed from the start.
//! - `cf1s_folklore` (Dobre, Suri 2006, algorithm 2): one-step consensus, with a fallback value. A
//!   faulty process's unsent message can still be received. As published, a process that proposes 1
//!   cannot become faulty before it has sent it.
//! - `aba_asyn_byz` (Bracha, Toueg 1985, figure 3): a faulty process may have sent any message.

use super::{EnabledActions, action_id};

/// The number of processes in `nbacg_guer01`, a TLA+ specification of non-blocking atomic
/// commitment.
const NBAC_N: usize = 3;

// State vector offsets: the counts of no and yes votes that were sent, and of those whose voters
// crashed first; then each process's received counts, suspicion and program counter.
const SENT: usize = 0;
const UNSENT_BY_CRASHED: usize = 2;
const RECEIVED: usize = 4;
const SUSPECTS: usize = RECEIVED + 2 * NBAC_N;
const NBAC_PC: usize = SUSPECTS + NBAC_N;

// Program counter values: about to vote no or yes, voted, decided, or crashed.
const NO: u8 = 0;
const YES: u8 = 1;
const VOTED: u8 = 2;
const ABORTS: u8 = 3;
const COMMITS: u8 = 4;
const CRASHED: u8 = 5;

/// Returns the initial states of the `nbacg_guer01` atomic commitment specification: every
/// combination of suspicions and votes.
pub(super) fn nbac_initial_states() -> Vec<Vec<u8>> {
    super::all_vectors(2 * NBAC_N, 2).map(|choice| [vec![0; SUSPECTS], choice].concat()).collect()
}

pub(super) fn nbac_actions(cells: &[u8]) -> EnabledActions {
    let mut moves = EnabledActions::new(cells);
    for at in 0..NBAC_N {
        let (pc, suspects) = (cells[NBAC_PC + at], cells[SUSPECTS + at] == 1);
        let got = |vote: usize| cells[RECEIVED + 2 * at + vote];
        let mut may = |kind: u16, may: bool, changes: &[(usize, u8)]| {
            moves.add(action_id(at, kind), u32::from(may), changes);
        };
        let (votes, vote) = (matches!(pc, NO | YES), usize::from(pc));
        let one_more = |of: usize| (of + vote, cells.get(of + vote).map_or(0, |count| count + 1));
        let crash = (NBAC_PC + at, CRASHED);
        may(0, votes, &[crash, one_more(UNSENT_BY_CRASHED)]);
        may(1, !votes && pc != CRASHED, &[crash]);
        for vote in [0, 1] {
            let in_flight = got(vote) < cells[SENT + vote] + cells[UNSENT_BY_CRASHED + vote];
            let more = (RECEIVED + 2 * at + vote, got(vote) + 1);
            may(2 + vote as u16, pc == VOTED && in_flight, &[more]);
        }
        may(4, votes && !suspects, &[(NBAC_PC + at, VOTED), one_more(SENT)]);
        may(5, votes && suspects, &[(NBAC_PC + at, ABORTS)]);
        may(6, pc == VOTED && got(0) > 0, &[(NBAC_PC + at, ABORTS)]);
        let all_yes = got(0) == 0 && usize::from(got(1)) >= NBAC_N;
        may(7, pc == VOTED && all_yes, &[(NBAC_PC + at, COMMITS)]);
        let all = (0..2).all(|vote| got(vote) == cells[SENT + vote]);
        may(8, pc == VOTED && all, &[]);
        may(9, true, &[]);
    }
    moves
}

/// The number of processes in the TLA+ specifications `cf1s_folklore` and `aba_asyn_byz`. The next
/// constant is the number that may be faulty.
const N: usize = 4;
const FAULTY: u8 = 1;

/// The quorum size among four processes; no two values can both reach it.
const QUORUM: u8 = 3;

// State vector offsets: the counts of messages from correct and from faulty processes; then each
// process's two received counts and its program counter.
const SENT_BY_CORRECT: usize = 0;
const FORGED: usize = 2;
const RECEIVED_COUNTS: usize = 4;
const PC: usize = RECEIVED_COUNTS + 2 * N;

// Program counter values after the initial 0 or 1: proposed, decided, fell back (each plus the
// value), or faulty.
const PROPOSED: u8 = 2;
const DECIDES: u8 = 4;
const FALLS_BACK: u8 = 6;
const IS_FAULTY: u8 = 8;

/// Returns the initial states: every combination of binary proposals.
pub(super) fn proposals() -> Vec<Vec<u8>> {
    super::all_vectors(N, 2).map(|choice| [vec![0; PC], choice].concat()).collect()
}

pub(super) fn one_step_actions(cells: &[u8]) -> EnabledActions {
    let mut moves = EnabledActions::new(cells);
    for at in 0..N {
        let pc = cells[PC + at];
        let got = |value: usize| cells[RECEIVED_COUNTS + 2 * at + value];
        let mut may = |kind: u16, may: bool, changes: &[(usize, u8)]| {
            moves.add(action_id(at, kind), u32::from(may), changes);
        };
        for value in [0, 1] {
            let more = (RECEIVED_COUNTS + 2 * at + value, got(value) + 1);
            let kind = value as u16;
            may(kind, got(value) < cells[SENT_BY_CORRECT + value] + cells[FORGED + value], &[more]);
            let proposed = [
                (PC + at, PROPOSED + value as u8),
                (SENT_BY_CORRECT + value, cells[SENT_BY_CORRECT + value] + 1),
            ];
            may(2 + kind, usize::from(pc) == value, &proposed);
            let decided = (PC + at, DECIDES + value as u8);
            may(4 + kind, matches!(pc, 2 | 3) && got(value) >= QUORUM, &[decided]);
        }
        may(6, (0..2).all(|value| got(value) == cells[SENT_BY_CORRECT + value]), &[]);
        let neither = got(0) < QUORUM && got(1) < QUORUM && got(0) + got(1) >= QUORUM;
        may(7, matches!(pc, 2 | 3) && neither, &[(PC + at, FALLS_BACK + pc % 2)]);
        let nobody_yet = !cells[PC..].contains(&IS_FAULTY);
        let lies = (PC + at, IS_FAULTY);
        may(8, nobody_yet && pc == 0, &[lies, (FORGED, cells[FORGED] + 1)]);
        may(9, nobody_yet && pc > 1, &[lies]);
        may(10, true, &[]);
    }
    moves
}

// Program counter values of `aba_asyn_byz` after the initial 0 or 1: sent echo, sent ready, or
// accepted.
const ECHOED: u8 = 2;
const READY: u8 = 3;
const ACCEPTED: u8 = 4;

pub(super) fn aba_actions(cells: &[u8], may_fail: bool) -> EnabledActions {
    let mut moves = EnabledActions::new(cells);
    let faulty = cells[PC..].iter().filter(|pc| **pc == IS_FAULTY).count() as u8;
    for at in 0..N {
        let pc = cells[PC + at];
        let got = |kind: usize| cells[RECEIVED_COUNTS + 2 * at + kind];
        let heard = u32::from(got(0) >= QUORUM) + u32::from(got(1) > FAULTY);
        let mut may = |kind: u16, witnesses: u32, changes: &[(usize, u8)]| {
            moves.add(action_id(at, kind), witnesses, changes);
        };
        for kind in [0, 1] {
            let more = (RECEIVED_COUNTS + 2 * at + kind, got(kind) + 1);
            may(
                kind as u16,
                u32::from(got(kind) < cells[SENT_BY_CORRECT + kind] + faulty),
                &[more],
            );
        }
        may(2, u32::from(may_fail && faulty < FAULTY && pc < ECHOED), &[(PC + at, IS_FAULTY)]);
        let sends = |pc: u8, kind: usize| {
            [(PC + at, pc), (SENT_BY_CORRECT + kind, cells[SENT_BY_CORRECT + kind] + 1)]
        };
        let echo_witnesses = match pc {
            0 => heard,
            1 => 1,
            _ => 0,
        };
        may(3, echo_witnesses, &sends(ECHOED, 0));
        may(4, if pc == ECHOED { heard } else { 0 }, &sends(READY, 1));
        may(5, u32::from(pc == READY && got(1) > 2 * FAULTY), &[(PC + at, ACCEPTED)]);
        // The two stuttering disjuncts: receive nothing, or do nothing.
        may(6, 2, &[]);
    }
    moves
}
