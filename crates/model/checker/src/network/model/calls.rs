//! Questions to a source whose answers give out numbers.

use super::transition::Case;

/// A question whose answer may give out numbers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Call {
    /// Asks for the names that may be exchanged, as far as is known, and for the beginnings of
    /// runs.
    Begin,
    Land(u32, u32),
    Cut(u32, bool),
    Garbled(u32),
    Enter(u32, u16, u32),
    Judge(u32, Case),
    Past(u32, u32),
    /// One of the seats, in order, from which the next [`Call::Words`] is asked.
    From(u32),
    Words,
}

/// A question, and what stands for its answer.
pub(crate) type Asked = (Call, u64);

impl Call {
    /// Its form in files and messages.
    pub(crate) fn words(self) -> [u64; 4] {
        let pair = |a: u32, b: u32| u64::from(a) | u64::from(b) << 32;
        match self {
            Call::Begin => [0, 0, 0, 0],
            Call::Land(seat, event) => [1, pair(seat, event), 0, 0],
            Call::Cut(event, for_good) => [2, pair(event, for_good.into()), 0, 0],
            Call::Garbled(event) => [3, event.into(), 0, 0],
            Call::Enter(ledger, process, entry) => [4, pair(ledger, entry), process.into(), 0],
            Call::Past(seat, event) => [6, pair(seat, event), 0, 0],
            Call::From(seat) => [7, seat.into(), 0, 0],
            Call::Words => [8, 0, 0, 0],
            Call::Judge(ledger, case) => {
                let rest = pair(ledger, case.lost << 1 | u32::from(case.settled));
                [5, rest, case.down, case.traitors]
            }
        }
    }

    /// The inverse of [`Call::words`].
    pub(crate) fn of([kind, pair, more, last]: [u64; 4]) -> Option<Self> {
        let (low, high) = (pair as u32, (pair >> 32) as u32);
        let call = match kind {
            0 => Call::Begin,
            1 => Call::Land(low, high),
            2 => Call::Cut(low, high != 0),
            3 => Call::Garbled(low),
            4 => Call::Enter(low, more.try_into().ok()?, high),
            5 => Call::Judge(low, case(high.into(), more, last)),
            6 => Call::Past(low, high),
            7 => Call::From(low),
            8 => Call::Words,
            _ => return None,
        };
        Some(call)
    }
}

/// A case from its form in files and messages.
pub(crate) fn case(rest: u64, down: u64, traitors: u64) -> Case {
    Case { down, traitors, settled: rest & 1 == 1, lost: (rest >> 1) as u32 }
}
