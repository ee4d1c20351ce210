//! One board: a process of a protocol in rounds, whose state and messages are protected.

use alloc::vec::Vec;
use core::marker::PhantomData;

use quorate_ecc::{crc32, secded};
use quorate_kernel::{
    Coded, Group, Inbox, Margin, Message, Pen, Process, RoundInput, RoundOutput, Rounds, View,
    engine,
};

/// A word of memory with its check bits.
pub type Word = (u64, u8);

/// One board.
pub struct Board<'c, R: Rounds> {
    pen: Pen,
    group: Group,
    config: &'c R::Config,
    /// The encoded state; corrected whenever it is read.
    pub memory: Vec<Word>,
    length: usize,
    margin: Margin,
    protocol: PhantomData<R>,
}

/// An error in memory that cannot be corrected: the board has to start anew.
#[derive(Debug)]
pub struct Damaged;

impl<'c, R: Rounds> Board<'c, R>
where
    R: Coded,
{
    /// A board at the beginning of an execution.
    pub fn new(
        me: Process,
        group: Group,
        config: &'c R::Config,
        input: Option<RoundInput<R>>,
    ) -> Self {
        let (pen, margin) = (engine::pen(me), Margin::new(false));
        let (memory, length, protocol) = (Vec::new(), 0, PhantomData);
        let mut board = Self { pen, group, config, memory, length, margin, protocol };
        board.write(&engine::start::<R>(input, &board.view()));
        board
    }

    fn view(&self) -> View<'_, R::Config> {
        let last = R::rounds(self.group, self.config);
        engine::view(&self.pen, self.group, self.config, last, &self.margin)
    }

    fn write(&mut self, state: &R) {
        let mut bytes = Vec::new();
        engine::encode(state, &mut bytes, None);
        self.length = bytes.len();
        let word = |part: &[u8]| {
            let mut word = [0; 8];
            word[..part.len()].copy_from_slice(part);
            let data = u64::from_le_bytes(word);
            (data, secded::check(data))
        };
        self.memory = bytes.chunks(8).map(word).collect();
    }

    fn read(&self) -> Result<R, Damaged> {
        let mut bytes = Vec::new();
        for (data, check) in &self.memory {
            let data = secded::decode(*data, *check, 64).data().ok_or(Damaged)?;
            bytes.extend(data.to_le_bytes());
        }
        bytes.truncate(self.length);
        engine::decode(&bytes, self.group.n, None).map_err(|_| Damaged)
    }

    /// The messages of a round, with the CRC of each at its end.
    pub fn send(&self, round: u16) -> Result<Vec<(Process, Vec<u8>)>, Damaged> {
        let outgoing = engine::send(&self.read()?, round, &self.view());
        let frame = |to| {
            let mut bytes = Vec::new();
            engine::encode(outgoing.to(to)?, &mut bytes, None);
            bytes.extend(crc32(&bytes).to_le_bytes());
            Some((to, bytes))
        };
        Ok(self.group.processes().filter_map(frame).collect())
    }

    /// Takes what came in a round; a frame with an error counts as lost.
    pub fn receive(
        &mut self,
        round: u16,
        frames: &[(Process, Vec<u8>)],
    ) -> Result<Option<RoundOutput<R>>, Damaged> {
        let mut came: Vec<Option<R::Message>> = self.group.processes().map(|_| None).collect();
        for (from, frame) in frames {
            came[from.index()] = open(frame, self.group.n);
        }
        let mut state = self.read()?;
        let output = engine::receive(&mut state, round, &Inbox::new(&came, &[]), &self.view());
        self.write(&state);
        Ok(output)
    }
}

fn open<M: Message>(frame: &[u8], n: u16) -> Option<M> {
    let (bytes, check) = frame.split_last_chunk::<4>()?;
    let whole = crc32(bytes) == u32::from_le_bytes(*check);
    engine::decode(bytes, n, None).ok().filter(|_| whole)
}
