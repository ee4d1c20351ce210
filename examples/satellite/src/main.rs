//! Four boards of a satellite agree on an order despite bit flips.
//!
//! The same program runs on a computer (`cargo run -p satellite`) and on a Cortex-M4
//! microcontroller; `docs/how-to/bit-flips.md` has the build command. It uses only `no_std` crates:
//! the protocol that `quorate check om` checks, and the codes that `--protect` names.
#![cfg_attr(target_os = "none", no_std, no_main)]

extern crate alloc;

mod board;

use alloc::vec::Vec;

use board::{Damaged, TlaSpecInterpreter};
use quorate_kernel::{Domain, Group, Process, Rounds, Setup, Value};
use quorate_protocols::generals::om::OralMessages;

const GROUP: Group = Group { n: 4, f: 1 };
/// The order of the first board, the commander.
const ORDER: Value = Value(1);

/// Runs one execution in which bits flip in the memory of every board and in one message.
fn agree() -> Result<Vec<Option<Value>>, Damaged> {
    let setup = Setup::of(GROUP, Domain::BINARY);
    let Ok(config) = OralMessages::configure(&setup) else { return Ok(Vec::new()) };
    let board = |me: Process| {
        TlaSpecInterpreter::<OralMessages>::new(me, GROUP, &config, (me.0 == 0).then_some(ORDER))
    };
    let mut boards: Vec<TlaSpecInterpreter<'_, OralMessages>> =
        GROUP.processes().map(board).collect();
    let mut decisions: Vec<Option<Value>> = boards.iter().map(|_| None).collect();
    for round in 1..=OralMessages::rounds(GROUP, &config) {
        for board in &mut boards {
            board.memory[0].0 ^= 1 << round;
        }
        let mut inboxes: Vec<Vec<(Process, Vec<u8>)>> = boards.iter().map(|_| Vec::new()).collect();
        for (from, board) in GROUP.processes().zip(&boards) {
            for (to, frame) in board.send(round)? {
                inboxes[to.index()].push((from, frame));
            }
        }
        if let Some((_, frame)) = inboxes[1].last_mut().filter(|_| round > 1) {
            // The CRC detects this flip, and the votes of the other boards suffice.
            frame[0] ^= 1;
        }
        for ((board, inbox), decision) in boards.iter_mut().zip(&inboxes).zip(&mut decisions) {
            *decision = board.receive(round, inbox)?.or(decision.take());
        }
    }
    Ok(decisions)
}

#[cfg(not(target_os = "none"))]
fn main() {
    println!("{:?}", agree());
}

#[cfg(target_os = "none")]
mod microcontroller {
    use panic_halt as _;

    /// The heap for states and messages.
    #[global_allocator]
    static HEAP: emballoc::Allocator<65_536> = emballoc::Allocator::new();

    #[cortex_m_rt::entry]
    fn main() -> ! {
        // A debugger, or QEMU, prints this.
        cortex_m_semihosting::hprintln!("{:?}", super::agree());
        cortex_m_semihosting::debug::exit(cortex_m_semihosting::debug::EXIT_SUCCESS);
        loop {
            cortex_m::asm::wfi();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ORDER, agree};

    #[test]
    fn every_board_obeys_although_bits_flip() {
        assert_eq!(agree().expect("one flipped bit of a word is corrected"), [Some(ORDER); 4]);
    }
}
