//! The state of the simulated links: message counters, FIFO order and cuts.

use crate::semantics::SystemModel;
use quorate_kernel::{Process, ProcessSet};

use crate::plan::MessageId;

#[derive(Debug)]
pub(crate) struct Network {
    n: usize,
    sent_counts: Vec<u32>,
    /// The latest delivery time so far on each link; empty unless links are FIFO.
    latest: Vec<u64>,
    /// The FIFO links that have lost a message of a crashed sender.
    truncated_links: Vec<(Process, Process)>,
    /// For each link, the number of active cuts and the start of the latest one. Empty until the
    /// first cut.
    cuts: Vec<(u16, u64)>,
}

impl Network {
    /// Creates the links between `size` nodes.
    pub(crate) fn new(size: usize, model: &SystemModel) -> Self {
        let links = size * size;
        let latest = if model.fifo { vec![0; links] } else { Vec::new() };
        Self {
            n: size,
            sent_counts: vec![0; links],
            latest,
            truncated_links: Vec::new(),
            cuts: Vec::new(),
        }
    }

    #[inline]
    fn link_index(&self, from: Process, to: Process) -> usize {
        from.index() * self.n + to.index()
    }

    /// Allocates the sequence number of the next message on a link.
    #[inline]
    pub(crate) fn next_number(&mut self, from: Process, to: Process) -> u32 {
        let link_index = self.link_index(from, to);
        let next_number = self.sent_counts[link_index];
        self.sent_counts[link_index] = next_number.wrapping_add(1);
        next_number
    }

    /// Returns the delivery time of a message due at `at`, postponed if necessary to keep FIFO
    /// order.
    #[inline]
    pub(crate) fn arrival(&mut self, id: MessageId, at: u64) -> u64 {
        if self.latest.is_empty() {
            return at;
        }
        let link_index = self.link_index(id.from, id.to);
        self.latest[link_index] = self.latest[link_index].max(at);
        self.latest[link_index]
    }

    pub(crate) fn any_cut(&self) -> bool {
        !self.cuts.is_empty()
    }

    /// Notes that a link has lost a message of a crashed sender.
    pub(crate) fn truncate_link(&mut self, from: Process, to: Process) {
        if !self.latest.is_empty() && !self.truncated_links.contains(&(from, to)) {
            self.truncated_links.push((from, to));
        }
    }

    /// Returns true if the message's link is FIFO and has lost an earlier message of a crashed
    /// sender.
    pub(crate) fn is_truncated(&self, id: MessageId) -> bool {
        self.truncated_links.contains(&(id.from, id.to))
    }

    /// Returns true if a link is cut now, or a cut of it began after time `since`.
    pub(crate) fn cut_since(&self, from: Process, to: Process, since: u64) -> bool {
        let (cuts, last) = self.cuts[self.link_index(from, to)];
        cuts > 0 || last > since
    }

    /// True if a link is cut now.
    pub(crate) fn is_cut(&self, from: Process, to: Process) -> bool {
        self.any_cut() && self.cuts[self.link_index(from, to)].0 > 0
    }

    pub(crate) fn cut(&mut self, from: &ProcessSet, to: &ProcessSet, now: u64) {
        if self.cuts.is_empty() {
            self.cuts = vec![(0, 0); self.n * self.n];
        }
        for (from, to) in pairs(from, to, self.n) {
            let link_index = self.link_index(from, to);
            self.cuts[link_index] = (self.cuts[link_index].0 + 1, now);
        }
    }

    pub(crate) fn heal(&mut self, from: &ProcessSet, to: &ProcessSet) {
        if self.cuts.is_empty() {
            return;
        }
        for (from, to) in pairs(from, to, self.n) {
            let link_index = self.link_index(from, to);
            self.cuts[link_index].0 = self.cuts[link_index].0.saturating_sub(1);
        }
    }
}

fn pairs(from: &ProcessSet, to: &ProcessSet, n: usize) -> Vec<(Process, Process)> {
    let known = |who: &Process| who.index() < n;
    let to: Vec<Process> = to.iter().filter(known).collect();
    let from = from.iter().filter(known);
    from.flat_map(|from| to.iter().map(move |to| (from, *to))).filter(|(a, b)| a != b).collect()
}
