//! Clients that live by leases: one at each process, which renews its lease, and now and then
//! forgets.

use std::time::Duration;

use quorate_etcd_api::{LeaseTime, Outcome, Unavailable};
use quorate_kernel::Process;
use quorate_mvcc::{Command, Done};
use quorate_server::Ask;
use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::oneshot::{Receiver, channel};

use super::Stormy;
use super::seat::Mail;
use super::world::{Event, MS, World};

/// The time that a lease is granted for, in seconds and in ticks.
const TTL: i64 = 1;
const TICKS: u64 = 1_000 * MS;
/// How often a process looks at the time, and its client at its lease.
const LOOK: u64 = 50 * MS;
/// How long a client waits for an answer.
const PATIENCE: u64 = 400 * MS;

/// The version in which a state is written while the log goes on.
const VERSION: u16 = 3;

/// What a client waits for.
enum Waits {
    Grant(Receiver<Result<Outcome, Unavailable>>),
    Renewal(Receiver<Option<LeaseTime>>),
}

/// A client that lives by a lease.
#[derive(Default)]
pub(crate) struct Tenant {
    /// The number of leases that it has asked for.
    asked: i64,
    /// Its lease, and until when it was told that this lives.
    lease: Option<(i64, u64)>,
    /// What it waits for, and since when.
    waits: Option<(Waits, u64)>,
    /// True if it does not renew its lease any more.
    forgets: bool,
}

impl<L: Stormy> World<L> {
    /// A process looks at the time, and its client at its lease.
    pub(crate) fn tenant(&mut self, p: Process) -> Result<(), String> {
        self.soon(LOOK, Event::Tenant(p));
        // The clocks of no two processes agree.
        let clock = self.now + u64::from(p.0) * 7_000 * MS;
        self.post(p, Mail::Ask(Ask::Tick(Duration::from_micros(clock))));
        self.hear(p)?;
        self.raise_version(p);
        let forgets = self.below(12) == 0;
        let now = self.now;
        let tenant = &mut self.tenants[p.index()];
        tenant.waits.take_if(|(_, since)| *since + PATIENCE < now);
        tenant.forgets |= forgets || self.calm;
        if tenant.forgets && tenant.lease.is_some_and(|(_, until)| until < now) {
            (tenant.lease, tenant.forgets) = (None, false);
        }
        if tenant.waits.is_some() || tenant.forgets || self.calm {
            return Ok(());
        }
        let (waits, ask) = match tenant.lease {
            Some((lease, _)) => {
                let (to, waits) = channel();
                (Waits::Renewal(waits), Ask::Lease(lease, true, to))
            }
            None => {
                tenant.asked += 1;
                let id = (i64::from(p.0) + 1) * 1_000 + tenant.asked;
                let (to, waits) = channel();
                let grant = Command::Grant { id, ttl: TTL };
                (Waits::Grant(waits), Ask::Propose(grant.encode(), to))
            }
        };
        tenant.waits = Some((waits, now));
        self.post(p, Mail::Ask(ask));
        Ok(())
    }

    /// Half of the groups have the version in which a state is written while the log goes on.
    fn raise_version(&mut self, p: Process) {
        let version = self.seats[p.index()].shared.store().version();
        if self.seed.is_multiple_of(2) && version < VERSION {
            let raise = Command::Version(VERSION).encode();
            self.post(p, Mail::Ask(Ask::Propose(raise, channel().0)));
        }
    }

    /// An answer may have come.
    fn hear(&mut self, p: Process) -> Result<(), String> {
        let number = (i64::from(p.0) + 1) * 1_000;
        let tenant = &mut self.tenants[p.index()];
        let Some((mut waits, since)) = tenant.waits.take() else { return Ok(()) };
        match &mut waits {
            Waits::Grant(from) => match from.try_recv() {
                Ok(Ok(Outcome { answer: Ok(Done::Lease(_)), .. })) => {
                    tenant.lease = Some((number + tenant.asked, since + TICKS));
                }
                Ok(Ok(outcome)) => return Err(format!("a new lease is refused: {outcome:?}")),
                Err(TryRecvError::Empty) => tenant.waits = Some((waits, since)),
                // It may be granted all the same: nobody renews it.
                Ok(Err(_)) | Err(TryRecvError::Closed) => {}
            },
            Waits::Renewal(from) => match (from.try_recv(), &mut tenant.lease) {
                (Ok(Some(_)), Some((_, until))) => {
                    *until = since + TICKS;
                    self.tally.renewed += 1;
                }
                (Ok(None), Some((lease, until))) if *until > self.now => {
                    return Err(format!("{p} says that lease {lease} has ended, and it lives"));
                }
                (Ok(_), lease) => *lease = None,
                (Err(TryRecvError::Empty), _) => tenant.waits = Some((waits, since)),
                (Err(TryRecvError::Closed), _) => {}
            },
        }
        Ok(())
    }

    /// Leases have ended for want of time: not before they could.
    pub(crate) fn ended(&mut self) -> Result<(), String> {
        let ended = std::mem::take(&mut self.truth.borrow_mut().ended);
        for lease in ended {
            self.tally.ended += 1;
            let early = self.tenants.iter().filter_map(|tenant| tenant.lease);
            let mut early = early.filter(|(id, until)| *id == lease && *until > self.now);
            if let Some((_, until)) = early.next() {
                let until = until / MS;
                return Err(format!("lease {lease} ends, and was to live until {until} ms"));
            }
        }
        Ok(())
    }

    /// True if no process has a lease any more.
    pub(crate) fn have_all_ended(&self) -> bool {
        let lasting = self.lasting();
        let mut there = self.seats.iter().filter(|seat| lasting.contains(&seat.me));
        there.all(|seat| seat.shared.store().leases().count() == 0)
    }
}
