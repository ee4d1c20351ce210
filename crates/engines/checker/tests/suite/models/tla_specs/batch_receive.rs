//! TLA+ specifications in which a process receives any subset of the sent messages and acts on it
//! in one step.
//!
//! - `bcastFolklore` (Chandra, Toueg 1996, figure 4): a process that has the message accepts and
//!   relays it.
//! - `bcastByz` (Srikanth, Toueg 1987, figure 7, one round): a process echoes after two echoes and
//!   accepts after three. A faulty process may have sent an echo to anyone.
//! - `nbacc_ray97` (Raynal 1997): each process votes, and commits when all have voted yes and none
//!   is suspected. A crashed process still receives.

use super::{EnabledActions, action_id};

/// The number of processes in the TLA+ broadcast specifications.
const BCAST_N: usize = 4;
const RECEIVED: usize = BCAST_N;
const SENT: usize = 2 * BCAST_N;

// Program counter values after 0 (no message): has the message, accepted, crashed or faulty,
// echoed.
const HAS_MESSAGE: u8 = 1;
const ACCEPTED: u8 = 2;
const FAULTY: u8 = 3;
const ECHOED: u8 = 4;

/// Returns the initial states: every set of processes that start with the message, with one faulty
/// process if `faulty` is true. The published state includes the faulty process's initial value, so
/// both variants are kept distinct.
pub(super) fn broadcast_initial_states(faulty: bool) -> Vec<Vec<u8>> {
    let states =
        super::all_vectors(BCAST_N, 2).map(|choice| [choice, vec![0; BCAST_N + 1]].concat());
    if !faulty {
        return states.collect();
    }
    let with = |cells: Vec<u8>| {
        (0..BCAST_N).map(move |at| {
            let mut cells = cells.clone();
            cells[at] = if cells[at] == HAS_MESSAGE { FAULTY + 8 } else { FAULTY };
            cells
        })
    };
    states.flat_map(with).collect()
}

/// Returns the bit sets that contain `least` and are contained in `most`.
fn sets_between(least: u8, most: u8) -> impl Iterator<Item = u8> {
    (0..16).filter(move |set| set & least == least && set & !most == 0)
}

pub(super) fn folklore_actions(cells: &[u8]) -> EnabledActions {
    let mut moves = EnabledActions::new(cells);
    let crashed = cells[..BCAST_N].contains(&FAULTY);
    for at in (0..BCAST_N).filter(|at| cells[*at] != FAULTY) {
        let (pc, sent) = (cells[at], cells[SENT]);
        for got in sets_between(cells[RECEIVED + at], sent) {
            let mut may = |kind: u16, witnesses: u32, changes: &[(usize, u8)]| {
                let action = action_id(at, kind * 16 + u16::from(got));
                moves.add(action, witnesses, changes.iter().chain(&[(RECEIVED + at, got)]));
            };
            let heard = u32::from(pc < ACCEPTED && got != 0);
            let accepts = u32::from(pc == HAS_MESSAGE) + heard;
            may(0, accepts, &[(at, ACCEPTED), (SENT, sent | 1 << at)]);
            may(1, u32::from(!crashed), &[(at, FAULTY)]);
            may(2, 1, &[]);
        }
    }
    moves
}

pub(super) fn byzantine_actions(cells: &[u8]) -> EnabledActions {
    let mut moves = EnabledActions::new(cells);
    let faulty = |at: &usize| cells[*at] & 7 == FAULTY;
    let possible_senders = (0..BCAST_N).filter(faulty).fold(cells[SENT], |all, at| all | 1 << at);
    for at in (0..BCAST_N).filter(|at| !faulty(at)) {
        let (pc, sent) = (cells[at], cells[SENT] | 1 << at);
        for got in sets_between(cells[RECEIVED + at], possible_senders) {
            // TLC enumerates every set of new messages with the same union, so each subset of the
            // old ones is a witness.
            let witnesses = 1 << cells[RECEIVED + at].count_ones();
            let mut may = |kind: u16, may: bool, changes: &[(usize, u8)]| {
                let all = [changes, &[(RECEIVED + at, got)]].concat();
                moves.add(
                    action_id(at, kind * 16 + u16::from(got)),
                    if may { witnesses } else { 0 },
                    &all,
                );
            };
            let (open, many) = (pc <= HAS_MESSAGE, got.count_ones());
            may(0, pc == HAS_MESSAGE, &[(at, ECHOED), (SENT, sent)]);
            may(1, open && many == 2, &[(at, ECHOED), (SENT, sent)]);
            may(2, open && many > 2, &[(at, ACCEPTED), (SENT, sent)]);
            may(3, pc == ECHOED && many > 2, &[(at, ACCEPTED)]);
        }
    }
    moves.add(action_id(BCAST_N, 0), 1, &[]);
    moves
}

/// The number of voting processes in the `nbacc_ray97` specification. The next constants are state
/// vector offsets: each voter has a program counter, received votes and a suspicion flag. A vote
/// set has a yes bit and a no bit per voter.
const VOTERS: usize = 2;
const VOTES: usize = VOTERS;
const SUSPECTS: usize = 2 * VOTERS;
const CAST: usize = 3 * VOTERS;
const ALL_YES: u8 = 0b0101;
const ANY_NO: u8 = 0b1010;

// Program counter values: about to vote yes or no, voted, decided, or crashed.
const YES: u8 = 0;
const NO: u8 = 1;
const VOTED: u8 = 2;
const ABORTS: u8 = 3;
const COMMITS: u8 = 4;
const CRASHED: u8 = 5;

/// Returns the initial states of the `nbacc_ray97` atomic commitment specification: every
/// combination of votes and suspicions.
pub(super) fn nbac_initial_states() -> Vec<Vec<u8>> {
    let cells =
        |choice: Vec<u8>| [&choice[..VOTERS], &[0; VOTERS], &choice[VOTERS..], &[0]].concat();
    super::all_vectors(2 * VOTERS, 2).map(cells).collect()
}

pub(super) fn nbac_actions(cells: &[u8]) -> EnabledActions {
    let mut moves = EnabledActions::new(cells);
    for at in 0..VOTERS {
        let (pc, cast) = (cells[at], cells[CAST]);
        let refusals = (cells[VOTES + at] & ANY_NO).count_ones();
        for (got, suspects) in
            sets_between(cells[VOTES + at], cast).flat_map(|got| [(got, 0), (got, 1)])
        {
            let mut may = |kind: u16, witnesses: u32, changes: &[(usize, u8)]| {
                let all = [changes, &[(VOTES + at, got), (SUSPECTS + at, suspects)]].concat();
                let number = kind * 32 + u16::from(got) * 2 + u16::from(suspects);
                moves.add(action_id(at, number), witnesses, &all);
            };
            let voted = |may: u32| if pc == VOTED { may } else { 0 };
            let (mine, mine_no) = (1 << (2 * at), 2 << (2 * at));
            may(0, u32::from(pc == YES), &[(at, VOTED), (CAST, cast | mine)]);
            may(1, u32::from(pc == NO), &[(at, VOTED), (CAST, cast | mine_no)]);
            may(2, u32::from(pc != CRASHED), &[(at, CRASHED)]);
            may(3, voted(u32::from(suspects) + refusals), &[(at, ABORTS)]);
            let commits = suspects == 0 && got & ALL_YES == ALL_YES;
            may(4, voted(u32::from(commits)), &[(at, COMMITS)]);
            may(5, 1, &[]);
        }
    }
    moves
}
