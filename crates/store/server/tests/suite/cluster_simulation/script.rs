//! Drives the simulation by hand, for tests of one scenario. Times are those of the leases' clocks.

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_kernel::{Group, Process};
use quorate_mvcc::{Command, Store};
use quorate_runtime::RuntimeRandomness;
use quorate_server::replication::ElectionTiming;
use quorate_server::{KvRequest, bootstrap_log};
use tokio::sync::oneshot::{self, Receiver};

use super::Simulated;
use super::event_loop::{ClusterSimulation, ELECTION, HEARTBEAT, MS};
use super::membership_changes::INITIAL_MEMBERS;
use super::sim_member::{MemberInput, SimMember};

pub(crate) type Answer = Result<ProposalOutcome, Unavailable>;

impl<L: Simulated> ClusterSimulation<L> {
    /// Returns a group of three without clients and faults, whose machines have not booted.
    pub(crate) fn quiet() -> Self {
        Self::quiet_with(&[])
    }

    pub(crate) fn quiet_with(parameters: &[(String, String)]) -> Self {
        let (group, timing) =
            (Group { n: 3, f: 1 }, ElectionTiming { heartbeat: HEARTBEAT, election: ELECTION });
        let config = L::configure_store("", group, timing, parameters).expect("they fit");
        let members = group.processes().map(|p| SimMember::new(p, 1)).collect();
        Self::idle(1, RuntimeRandomness::seeded(1, 7), group, config, members)
    }

    /// Lets all counters start at `age`, and the clocks too, up to some years.
    pub(crate) fn aged(mut self, age: u64) -> Self {
        let mut store = Store::default();
        store.begin_new_group(age);
        self.now = age.min(1 << 48) - 50 * MS;
        let events = std::mem::take(&mut self.events).into_iter();
        self.events = events.map(|((at, count), event)| ((at + self.now, count), event)).collect();
        self.founded_on(&store, age)
    }

    /// Stops the machines, and gives them new disks with `store` on them.
    pub(crate) fn founded_on(mut self, store: &Store, age: u64) -> Self {
        self.config = L::with_age(self.config, age);
        let founders = if self.dynamic_membership { INITIAL_MEMBERS } else { self.group.n };
        for member in &mut self.members {
            member.end(true);
            (member.age, member.disk) = (age, SimMember::<L>::new(member.me, self.seed).disk);
            if member.me.0 < founders {
                let of = (&self.config, self.group.n);
                bootstrap_log::<L>(member.disk.clone(), member.owner(), of, store, (founders, age))
                    .expect("the disk works");
            }
        }
        self
    }

    /// Boots the machines that are down.
    pub(crate) fn start_all(&mut self) {
        self.machines().for_each(|p| self.restart(p).expect("it has a log"));
    }

    /// Cuts all links between these machines and the others.
    pub(crate) fn cut_off(&mut self, side: &[usize]) {
        for (from, row) in self.link_model.cut.iter_mut().enumerate() {
            *row = (0..row.len()).map(|to| side.contains(&from) != side.contains(&to)).collect();
        }
    }

    pub(crate) fn request(&mut self, at: usize, request: KvRequest) {
        self.post(Process(at as u16), MemberInput::Request(request));
    }

    pub(crate) fn propose(&mut self, at: usize, command: &Command) -> Receiver<Answer> {
        let (to, answer) = oneshot::channel();
        self.request(at, KvRequest::Propose(command.encode(), u64::MAX, to));
        answer
    }

    /// Submits a command, and runs until it is answered.
    pub(crate) fn execute(&mut self, at: usize, command: &Command) -> Answer {
        let mut answer = self.propose(at, command);
        self.run_until("an answer", |_| !answer.is_empty());
        answer.try_recv().expect("it has come")
    }

    /// Returns the time `ms` milliseconds from now, in ticks.
    pub(crate) fn after(&self, ms: u64) -> u64 {
        self.now + ms * MS / Self::CLOCK_RATE
    }

    /// Runs until `condition` holds, for a minute at most.
    pub(crate) fn run_until(&mut self, what: &str, condition: impl Fn(&Self) -> bool) {
        let end = self.after(60_000);
        while !condition(self) {
            assert!(self.now < end, "{what} does not come");
            self.step().expect("safety holds");
        }
    }

    pub(crate) fn run_for(&mut self, ms: u64) {
        let end = self.after(ms);
        self.run_until("the end", |world| world.now >= end);
    }

    /// Runs until the stores of all correct machines are equal.
    pub(crate) fn converge(&mut self) {
        self.run_until("one state at all", |world| {
            let revisions: Vec<_> =
                world.correct().map(|it| it.shared.store().revision()).collect();
            revisions.windows(2).all(|two| two[0] == two[1])
        });
        let first = self.members[0].shared.store();
        let differs = self.correct().find(|it| it.shared.store().save() != first.save());
        assert_eq!(differs.map(|it| it.me), None, "its store differs from that of p0");
    }
}
