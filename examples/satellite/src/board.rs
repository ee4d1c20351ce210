//! A board that runs one process of a synchronous protocol, with SECDED-protected state and
//! CRC-protected messages.

use alloc::vec::Vec;
use core::marker::PhantomData;

use quorate_kernel::ecc::{crc32, secded};
use quorate_kernel::{
    Annotations, Coded, Group, Inbox, Message, Process, RoundInput, RoundOutput, Rounds,
    SigningKey, View, engine,
};

/// A word of memory with its check bits.
pub type Word = (u64, u8);

/// A computer board that runs one process of the protocol `R`.
pub struct TlaSpecInterpreter<'c, R: Rounds> {
    pen: SigningKey,
    group: Group,
    config: &'c R::Config,
    /// The encoded state. Single-bit errors are corrected on every read.
    pub memory: Vec<Word>,
    length: usize,
    margin: Annotations,
    protocol: PhantomData<R>,
}

/// An uncorrectable memory error, after which the board must restart.
#[derive(Debug)]
pub struct Damaged;

impl<'c, R: Rounds> TlaSpecInterpreter<'c, R>
where
    R: Coded,
{
    /// Returns a board in its initial state.
    pub fn new(
        me: Process,
        group: Group,
        config: &'c R::Config,
        input: Option<RoundInput<R>>,
    ) -> Self {
        let (pen, margin) = (engine::signing_key(me), Annotations::new(false));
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

    /// Returns the messages of a round as frames that end with their CRC.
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

    /// Processes the frames received in a round. A corrupted frame counts as lost.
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
