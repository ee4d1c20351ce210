//! One process: its disk, and what runs on it, if it is up.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use quorate_kernel::{Oracle, Process};
use quorate_runtime::{Damage, Fate, Logs, Node, Owner, ProcessSetup, Storage, Unopened};
use quorate_server::{Ask, Founders, Kv, Shared};
use quorate_wal::memory::{Fault, Memory};
use quorate_wal::{Disk, Error, SECTOR_BYTES, Settings};

use super::Stormy;
use super::watched::{Truth, Watched};

/// Segments so small that they are often full.
const SETTINGS: Settings = Settings { segment_bytes: 8 * SECTOR_BYTES as u64 };
/// The number of operations that there are at most until two batches after a write are on the disk.
const LATER: u64 = 40;

/// What comes to a process.
pub(crate) enum Mail {
    Heard(Process, Bytes),
    Ask(Ask),
    Stop,
}

/// What a disk that may be lost for good does once.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flaw {
    /// A bit flips while the process is down.
    Flips,
    /// A write is lost, misdirected or made light of, and nobody is told.
    Silent(Fault),
    /// Somebody puts an older copy in its place, or an empty one, while the process is down.
    Replaced,
}

/// How it went to open a log.
pub(crate) enum Opening {
    Up,
    /// The machine stopped, or the disk failed, before it was open.
    Again,
    /// There is no room to begin a log.
    Full,
    /// The log is damaged, or has forgotten something.
    Refused(String),
}

/// The logs of the group, as each process knows them that is up.
pub(crate) type Others = Vec<(Process, Arc<Logs>)>;

/// One process.
pub(crate) struct Seat<L: Stormy> {
    pub(crate) me: Process,
    pub(crate) disk: Memory,
    pub(crate) node: Option<Node<L, Watched<L>, Memory>>,
    pub(crate) shared: Arc<Shared>,
    pub(crate) mail: VecDeque<Mail>,
    /// The number of lives that have ended.
    pub(crate) life: u64,
    /// True if a commit is under way.
    pub(crate) commits: bool,
    pub(crate) stops: bool,
    pub(crate) paused_until: u64,
    /// When it looks at its mail and timers next.
    pub(crate) turn_at: u64,
    /// What is about to go wrong with the disk.
    pub(crate) armed: Option<Fault>,
    pub(crate) flaw: Option<Flaw>,
    /// The operation that nobody was told was not made.
    silent_at: Option<u64>,
    /// True if something has damaged the disk.
    pub(crate) may_be_damaged: bool,
    /// True if less is on the disk than there was.
    pub(crate) forgot: bool,
    /// A copy of the disk at some time, if somebody has made one.
    copy: Option<Memory>,
    /// The number of the log that is begun where there is none.
    number: u64,
    /// True if it is gone for good, since its log is damaged.
    pub(crate) refused: bool,
    /// The last place at which its state was compared.
    pub(crate) compared: u64,
    /// The first members, if members come and go.
    pub(crate) founders: Option<Founders>,
}

impl<L: Stormy> Seat<L> {
    pub(crate) fn new(me: Process, seed: u64) -> Self {
        Self {
            me,
            disk: Memory::new(seed.wrapping_mul(31) + u64::from(me.0)).noting(),
            node: None,
            shared: Arc::default(),
            mail: VecDeque::new(),
            life: 0,
            commits: false,
            stops: false,
            paused_until: 0,
            turn_at: u64::MAX,
            armed: None,
            flaw: None,
            silent_at: None,
            may_be_damaged: false,
            forgot: false,
            copy: None,
            number: 1,
            refused: false,
            compared: 0,
            founders: None,
        }
    }

    /// True if this may end it: not while what its disk did in silence is in the last batch, since
    /// nobody could tell.
    pub(crate) fn may_end(&self) -> bool {
        self.silent_at.is_none_or(|at| self.disk.operations() >= at + LATER)
    }

    /// Lets something go wrong with the disk, in so many operations.
    pub(crate) fn arm(&mut self, operation: u64, fault: Fault) {
        self.disk.let_fail(operation, fault);
        if matches!(fault, Fault::Stops | Fault::Fails) {
            self.armed = Some(fault);
        } else {
            self.silent_at = Some(self.disk.operations() + operation);
            self.may_be_damaged = true;
        }
    }

    /// True if nothing is wrong with the disk, nor about to be.
    pub(crate) fn is_sound(&self) -> bool {
        self.armed.is_none() && self.may_end()
    }

    /// The process ends; whatever it was about to say is not said. The machine goes on, or stops.
    pub(crate) fn end(&mut self, machine: bool) {
        self.node = None;
        self.mail.clear();
        self.life += 1;
        (self.commits, self.stops, self.turn_at) = (false, false, u64::MAX);
        self.armed = None;
        if machine {
            self.disk.crash();
        } else {
            self.disk.restart();
        }
    }

    /// Flips a bit somewhere.
    pub(crate) fn flip(&mut self, chance: &mut Fate) -> bool {
        let names = self.disk.names().unwrap_or_default();
        let logs: Vec<&String> = names
            .iter()
            .filter(|name| !matches!(name.as_str(), "new.log" | "checkpoint.log"))
            .collect();
        let Some(name) = logs.get(chance.choose(logs.len().max(1) as u32) as usize) else {
            return false;
        };
        let bytes = self.disk.size(name).unwrap_or(0);
        self.disk.flip(name, chance.choose(bytes as u32) as usize, chance.choose(8) as u8);
        true
    }

    fn read(&self, of: (&L::Config, u16)) -> Result<Unopened<L, Memory>, Damage> {
        let owner = Owner { cluster: 7, process: self.me, log: self.number };
        Storage::read::<L>(self.disk.clone(), owner, of)
    }

    /// Makes a copy of the disk, or puts the one that was made, or an empty one, in its place;
    /// whether less is there than was.
    pub(crate) fn replace(&mut self, of: (&L::Config, u16), empty: bool) -> bool {
        let batches = |seat: &Self| seat.read(of).map_or(0, |read| read.logs().own().batches);
        let Some(copy) = self.copy.take() else {
            self.copy = Some(self.disk.copied());
            return false;
        };
        let before = batches(self);
        let new = if empty { Memory::new(self.life) } else { copy };
        let disk = std::mem::replace(&mut self.disk, new);
        self.number += 1;
        self.forgot = batches(self) < before;
        if !self.forgot {
            // A copy that has everything is the same disk.
            (self.disk, self.number) = (disk, self.number - 1);
        }
        self.forgot
    }

    /// Opens the log if nobody knows better, and boots.
    pub(crate) fn open(
        &mut self,
        place: ProcessSetup<L>,
        (fate, others): (Fate, &Others),
        truth: &Rc<RefCell<Truth>>,
        now: u64,
    ) -> Result<Opening, String> {
        let (me, n) = (place.me, place.group.n);
        let read = self.read((&place.config, n));
        if let Ok(read) = &read {
            for (other, logs) in others {
                if let Err(why) = logs.meets(me, read.logs().own()) {
                    truth.borrow_mut().tally.remembered += 1;
                    return Ok(Opening::Refused(format!("{other} knows better: {why:?}")));
                }
                let met = read.logs().meets(*other, logs.own());
                met.map_err(|why| format!("{me} refuses {other}, which forgot nothing: {why:?}"))?;
            }
        }
        let found = match read.and_then(|read| read.open(SETTINGS)) {
            Ok(found) => found,
            Err(Damage::Log(Error::Disk { .. })) if self.armed.is_some() => {
                return Ok(Opening::Again);
            }
            Err(Damage::Log(Error::Full { .. })) => return Ok(Opening::Full),
            Err(Damage::Log(error @ (Error::Damaged { .. } | Error::Older { .. }))) => {
                return Ok(Opening::Refused(error.to_string()));
            }
            Err(other) => return Err(format!("{me} cannot open its log: {other}")),
        };
        truth.borrow_mut().tally.torn += u64::from(found.torn);
        self.shared = Arc::default();
        let store = Kv::<L>::new(me, n, self.shared.clone(), self.life << 32);
        let mut store = store.founded_by(self.founders.clone());
        // In these lives it applies one command between two commits, so that the others wait.
        if (self.life + u64::from(me.0)) % 3 == 1 {
            store = store.with_turns_of(1);
        }
        let watched = Watched::new(me, store, truth.clone());
        let node = Node::new(place, found, fate, watched);
        let mut node = node.map_err(|damage| format!("{me}: {damage}"))?;
        node.boot(now);
        node.application().booted = true;
        self.node = Some(node);
        self.compared = 0;
        Ok(Opening::Up)
    }

    /// Takes some of what has come, and lets the timers go off that are due.
    pub(crate) fn turn(&mut self, most: usize, now: u64) -> Result<(), String> {
        let Some(node) = &mut self.node else { return Ok(()) };
        for _ in 0..most {
            let Some(mail) = self.mail.pop_front() else { break };
            match mail {
                Mail::Heard(from, bytes) => {
                    node.application().installs = false;
                    let heard = node.hear(from, &bytes, now);
                    heard.map_err(|_| format!("{} cannot read what {from} sent", self.me))?;
                }
                Mail::Ask(ask) => node.ask(ask, now),
                Mail::Stop => self.stops = true,
            }
        }
        node.application().installs = false;
        node.wake(now);
        Ok(())
    }
}
