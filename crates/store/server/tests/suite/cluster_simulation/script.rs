//! Drives the simulation by hand, for tests of one scenario. Times are those of the leases' clocks.

use quorate_etcd_api::{ProposalOutcome, Unavailable};
use quorate_kernel::Process;
use quorate_mvcc::Command;
use quorate_server::KvRequest;
use quorate_server::replication::LogProtocol;
use tokio::sync::oneshot::{self, Receiver};

use super::event_loop::{ClusterSimulation, MS};
use super::sim_member::MemberInput;

type Answer = Result<ProposalOutcome, Unavailable>;

impl<L: LogProtocol> ClusterSimulation<L> {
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
        self.request(at, KvRequest::Propose(command.encode(), to));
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
