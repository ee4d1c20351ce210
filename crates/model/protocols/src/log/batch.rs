//! Batching and deduplication of client commands, and a leader's queue of proposals.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::{Drain, Vec};

use quorate_kernel::{Data, Notation, Process, Term, Value};
use quorate_problems::{LogOutput, Payload};

/// The limit on the total weight (a measure of size) of the commands in one message. A small
/// command has weight 1.
pub(crate) const MAX_BATCH_WEIGHT: usize = 1_024;
/// The total weight (a measure of size) of applied log entries with large commands at which a
/// snapshot is taken, however few the entries are.
pub(crate) const LOG_WEIGHT_MAX: usize = 128 * MAX_BATCH_WEIGHT;

/// Consecutive commands of one client, which occupy one log entry.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct CommandBatch<C: Payload = Value> {
    /// The process that submitted the commands of this batch.
    pub client: Process,
    /// The client's sequence number of the batch's first command, counted from 1.
    pub first: u64,
    /// The client commands in this batch, in sequence order.
    pub payloads: Arc<[C]>,
}

/// Prints only the batch's commands.
impl<C: Payload> Notation for CommandBatch<C> {
    fn notation(&self) -> Term {
        match &self.payloads[..] {
            [payload] => Term::shown(payload),
            _ => Term::shown(&self.payloads),
        }
    }
}

impl<C: Payload> CommandBatch<C> {
    /// Returns the total weight (a measure of size) of the batch's commands, which is at least 1.
    pub(crate) fn weight(&self) -> usize {
        self.payloads.iter().map(C::weight).sum::<usize>().max(1)
    }

    /// Returns the sequence number of the batch's last command.
    pub(crate) fn last(&self) -> u64 {
        self.first.saturating_sub(1).saturating_add(self.payloads.len() as u64)
    }

    /// Returns true if the batch contains a large command, one with a weight above 1.
    pub(crate) fn is_heavy(&self) -> bool {
        self.payloads.iter().any(|payload| payload.weight() > 1)
    }
}

/// Returns the longest prefix of `payloads` that fits in one message. Its last command may take the
/// total weight above the limit.
pub(crate) fn prefix_within_limit<C: Payload>(payloads: &[C]) -> &[C] {
    let mut budget = MAX_BATCH_WEIGHT;
    let fits = |payload: &&C| {
        let fits = budget > 0;
        budget = budget.saturating_sub(payload.weight());
        fits
    };
    &payloads[..payloads.iter().take_while(fits).count()]
}

/// Formats commands as a comma-separated list.
pub(crate) fn show<C: Payload>(payloads: &[C], name: &dyn Fn(Value) -> String) -> String {
    let names: Vec<String> = payloads.iter().map(|payload| payload.show(name)).collect();
    names.join(", ")
}

/// The deduplication table: for each client, the sequence number up to which its commands are
/// applied.
#[derive(Clone, Default, Data)]
#[data(notation)]
pub struct AppliedCommands {
    pub(super) through: Vec<u64>,
}

impl Notation for AppliedCommands {
    fn notation(&self) -> Term {
        Term::shown(&self.through)
    }
}

impl AppliedCommands {
    /// Returns the table in which each of `n` clients has `count` commands applied.
    pub fn uniform(n: u16, count: u64) -> Self {
        Self { through: alloc::vec![count; n.into()] }
    }

    /// Returns the sequence number of the client's last applied command, or 0 if there is none.
    pub fn last_applied(&self, client: Process) -> u64 {
        self.through.get(client.index()).copied().unwrap_or(0)
    }

    /// Returns every client with an applied command, and the sequence number of its last one.
    pub fn iter(&self) -> impl Iterator<Item = (Process, u64)> + '_ {
        let all = self.through.iter().enumerate();
        all.map(|(at, number)| (Process(at as u16), *number)).filter(|(_, number)| *number > 0)
    }

    /// Records and returns the commands of `batch` that directly follow the client's last applied
    /// one. Duplicates are skipped, and a batch after a gap yields nothing.
    pub(crate) fn record_new<'a, C: Payload>(&mut self, batch: &'a CommandBatch<C>) -> &'a [C] {
        let done = self.last_applied(batch.client);
        let duplicates = done.checked_add(1).and_then(|next| next.checked_sub(batch.first));
        let next = duplicates
            .and_then(|duplicates| batch.payloads.get(usize::try_from(duplicates).ok()?..))
            .unwrap_or_default();
        let next = &next[..(next.len() as u64).min(u64::MAX - done) as usize];
        self.advance(batch.client, done + next.len() as u64);
        next
    }

    /// Counts the client's commands up to `number` as done, so that none of them is applied later.
    pub(crate) fn advance(&mut self, client: Process, number: u64) {
        if number > self.last_applied(client) {
            self.through.resize(self.through.len().max(client.index() + 1), 0);
            self.through[client.index()] = number;
        }
    }
}

/// Applies a log entry and returns the outputs, advancing `length` (the number of applied commands
/// and no-ops) and the deduplication table `done`.
///
/// Only the client's next commands take effect, unless `reapply` is set, which applies duplicates
/// too. An entry without effect counts as one no-op.
pub(crate) fn apply_batch<'a, C: Payload>(
    batch: Option<&'a CommandBatch<C>>,
    length: &mut u64,
    done: &mut AppliedCommands,
    reapply: bool,
) -> impl Iterator<Item = LogOutput<C>> + use<'a, C> {
    let client = batch.map_or(Process(0), |batch| batch.client);
    let mut first = done.last_applied(client).saturating_add(1);
    let mut next = batch.map_or(&[][..], |batch| done.record_new(batch));
    if let Some(batch) = batch.filter(|_| reapply) {
        (first, next) = (batch.first, &batch.payloads[..]);
    }
    let slot = *length + 1;
    *length += (next.len() as u64).max(1);
    let noop = next.is_empty().then_some(LogOutput::Noop { slot });
    let commands = next.iter().enumerate().map(move |(at, payload)| LogOutput::Command {
        slot: slot + at as u64,
        client,
        number: first + at as u64,
        payload: payload.clone(),
    });
    commands.chain(noop)
}

/// Returns this process's own commands (`own`) from sequence number `number` on, with the number of
/// the first one returned. `last` is the number of the last command in `own`.
pub(crate) fn own_commands_from<C>(own: &[C], last: u64, number: u64) -> (u64, &[C]) {
    let count = last.saturating_add(1).saturating_sub(number).min(own.len() as u64);
    let own = &own[own.len() - count as usize..];
    (last.saturating_sub(own.len() as u64).saturating_add(1), own)
}

/// The forwarded commands that wait at a leader to be proposed. The leader's own commands are read
/// from its stable storage instead.
#[derive(Clone, Data)]
pub(crate) struct ProposalQueue<C: Payload = Value> {
    batches: Vec<CommandBatch<C>>,
    /// For each client, the sequence number of its last command in the log or in this proposal
    /// queue, used to drop duplicates.
    pub(crate) last_queued: AppliedCommands,
}

impl<C: Payload> ProposalQueue<C> {
    /// Creates a leader's empty proposal queue, given the applied commands and the log entries that
    /// are not yet applied.
    pub(crate) fn after<'a>(
        done: &AppliedCommands,
        log: impl Iterator<Item = &'a CommandBatch<C>>,
    ) -> Self {
        let mut last_queued = done.clone();
        log.for_each(|batch| _ = last_queued.record_new(batch));
        Self { batches: Vec::new(), last_queued }
    }

    /// Queues the commands of `batch` that are next in their client's sequence, and drops the rest.
    pub(crate) fn enqueue(&mut self, mut batch: CommandBatch<C>) {
        let next = self.last_queued.record_new(&batch);
        match next.len() {
            0 => return,
            new if new == batch.payloads.len() => {}
            _ => {
                let payloads = Arc::from(next);
                batch.first = self.last_queued.last_applied(batch.client) - next.len() as u64 + 1;
                batch.payloads = payloads;
            }
        }
        self.batches.push(batch);
    }

    /// Queues a batch like [`Self::enqueue`] if the client's command `after` is queued or in the
    /// log. The client has given up the commands between that one and the batch.
    pub(crate) fn enqueue_after(&mut self, after: u64, batch: CommandBatch<C>) {
        if self.last_queued.last_applied(batch.client) >= after {
            self.last_queued.advance(batch.client, batch.first.saturating_sub(1));
            self.enqueue(batch);
        }
    }

    /// Adds a batch of commands to the leader's proposal queue without checking for duplicates.
    pub(crate) fn push(&mut self, batch: CommandBatch<C>) {
        self.batches.push(batch);
    }

    /// Returns the number of commands that wait to be proposed, including the leader's own up to
    /// sequence number `last`. Forwarded commands count by weight.
    pub(crate) fn waiting(&self, me: Process, last: u64) -> usize {
        let others: usize = self.batches.iter().map(CommandBatch::weight).sum();
        let own = last.saturating_sub(self.last_queued.last_applied(me));
        others.saturating_add(usize::try_from(own).unwrap_or(usize::MAX))
    }

    /// Removes and returns as many queued batches as fit in one message. Before that, one batch of
    /// the leader's own commands is added to the queue.
    pub(crate) fn take(&mut self, me: Process, own: &[C], last: u64) -> Drain<'_, CommandBatch<C>> {
        let (first, own) =
            own_commands_from(own, last, self.last_queued.last_applied(me).saturating_add(1));
        if !own.is_empty() {
            let payloads = prefix_within_limit(own).into();
            self.enqueue(CommandBatch { client: me, first, payloads });
        }
        let mut budget = MAX_BATCH_WEIGHT;
        let fits = |batch: &&CommandBatch<C>| {
            let fits = budget > 0;
            budget = budget.saturating_sub(batch.weight());
            fits
        };
        let count = self.batches.iter().take_while(fits).count();
        self.batches.drain(..count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    fn batch(client: u16, first: u64, count: u16) -> CommandBatch {
        let payloads = (0..count).map(Value).collect();
        CommandBatch { client: Process(client), first, payloads }
    }

    /// Whether a batch overlaps applied commands, follows them or leaves a gap, each command is
    /// recorded once and after its predecessor.
    #[test]
    fn only_a_clients_next_commands_are_recorded() {
        let mut done = AppliedCommands::default();
        for (first, count, entered) in
            [(2, 3, 0), (1, 2, 2), (1, 2, 0), (4, 1, 0), (1, 4, 2), (5, 0, 0), (4, 2, 1), (0, 7, 1)]
        {
            let before = done.last_applied(Process(1));
            let batch = batch(1, first, count);
            let next = done.record_new(&batch);
            assert_eq!(next.len(), entered, "{count} from {first} after {before}");
            assert_eq!(next, &batch.payloads[usize::from(count) - entered..]);
            assert_eq!(done.last_applied(Process(1)), before + entered as u64);
        }
        done.record_new(&batch(4, 1, 1));
        assert_eq!(done.iter().collect::<Vec<_>>(), vec![(Process(1), 6), (Process(4), 1)]);
    }

    #[test]
    fn sequence_numbers_do_not_overflow() {
        let mut done = AppliedCommands { through: vec![u64::MAX - 1] };
        for (first, entered) in [(0, 0), (1, 0), (u64::MAX, 1), (u64::MAX, 0), (u64::MAX - 1, 0)] {
            assert_eq!(done.record_new(&batch(0, first, 3)).len(), entered, "from {first}");
        }
        assert_eq!(done, AppliedCommands { through: vec![u64::MAX] });
    }
}
