//! What the members of a quorum report to a new leader, of which it takes the latest.

use alloc::collections::BTreeMap;

use quorate_kernel::{Bits, Coded, Data, Epoch, Process, Reflect, Value};

use super::context::{VotingContext, VotingHandlers};
use super::dialogue::{self, Followed};
use super::history::History;
use super::machine::{Party, Question};
use super::marked_slot::{Held, Place};
use super::names::Name;
use super::opaque::{Content, Opaque};
use super::symbols::Meaning;
use crate::formula::Threshold;

/// The first report of each process: a [`Value`] or a [`History`], and the epoch in which it was
/// adopted. It is a field of a volatile state, and a handler can only take
/// [the latest](VotingContext::latest_of_quorum).
///
/// A proof follows who has reported, and the latest report so far.
pub type Reports<T> = Opaque<BTreeMap<Process, (Epoch, T)>>;

/// What can be reported. Only this crate can name the trait.
pub trait Report: Data + Ord + Bits + Coded + Reflect {
    /// Returns the rank among the reports of one epoch. In a proof, more reports have equal ranks.
    fn rank(&self) -> u64;
}

impl Report for Value {
    fn rank(&self) -> u64 {
        0
    }
}

impl Report for History {
    fn rank(&self) -> u64 {
        if dialogue::is_in_proof() {
            return (self.in_marked_slot() != Held::Nothing).into();
        }
        self.real.len() as u64
    }
}

impl<T: Report> Content for BTreeMap<Process, (Epoch, T)> {
    const NOUN: &'static str = "a table of reports";
    const KEEPS_PART: bool = true;

    fn meaning(&self) -> Option<Meaning> {
        self.is_empty().then(|| Meaning::Register(dialogue::new_register()))
    }
}

/// The key under which a proof keeps the latest report. Its symbol has the place of the epoch.
const LATEST: Process = Process(0);

/// Returns the later of two reports in a proof.
fn later<T: Report>(known: Option<(Place, T)>, new: (Place, T)) -> (Place, T) {
    let Some(known) = known else { return new };

    // Two epochs in one place may have any order, unless both are c.
    let mut ordering = new.0.cmp(&known.0);
    if ordering.is_eq() && new.0 == Place::At {
        ordering = new.1.rank().cmp(&known.1.rank());
    }
    if ordering.is_gt() || ordering.is_eq() && dialogue::either() { new } else { known }
}

impl<T: Report> Reports<T> {
    /// Adds the report of this process or of the sender, unless it has reported before.
    #[track_caller]
    pub fn add(&mut self, process: Name, epoch: Epoch, report: T) {
        if !dialogue::is_in_proof() {
            self.real.entry(process.real).or_insert((epoch, report));
            return;
        }

        let party = process.counted();
        if self.is_spent() || dialogue::either() {
            return;
        }
        let register = self.register();
        dialogue::ask(Question::Add(register, party));

        let (place, latest) = later(self.latest(), (Place::of(epoch.into()), report));
        *self = Self::of(Meaning::Reports(register, place));
        self.real.insert(LATEST, (Epoch::default(), latest));
    }

    /// Returns the latest report in a proof.
    fn latest(&self) -> Option<(Place, T)> {
        let Meaning::Reports(_, place) = self.symbol?.meaning else { return None };
        Some((place, self.real.get(&LATEST)?.1.clone()))
    }

    /// Returns true if a proof has forgotten the reports, because the latest has been taken.
    fn is_spent(&self) -> bool {
        self.symbol.is_some_and(|symbol| symbol.meaning == Meaning::Unknown)
    }
}

impl<H: VotingHandlers> VotingContext<'_, H> {
    /// Returns the report with the highest epoch, and of those the longest history, once so many
    /// processes have reported. With a log, this process may count with a report that is not in the
    /// table. A proof refuses a step that asks again after a result.
    #[track_caller]
    pub fn latest_of_quorum<T: Report>(
        &self,
        reports: &mut Reports<T>,
        of_this_process: Option<(Epoch, &T)>,
        threshold: &Threshold,
    ) -> Option<T> {
        if !dialogue::is_in_proof() {
            let is_counted =
                of_this_process.is_some() && !reports.real.contains_key(&self.me().real);
            if reports.real.len() + usize::from(is_counted) < threshold.in_group(self.host.group())
            {
                return None;
            }
            let all = reports.real.values().map(|(epoch, report)| (*epoch, report));
            let latest =
                all.chain(of_this_process).max_by_key(|(epoch, report)| (*epoch, report.rank()));
            return latest.map(|(_, report)| report.clone());
        }

        if reports.is_spent() {
            dialogue::refuse_caller("takes the latest of the same reports again");
            return None;
        }

        // This process stays in the register, which may then have more members than a later call
        // counts. So with a log the quorum may be missed in any case. Termination could not bear
        // that.
        let register = reports.register();
        let has_log = !dialogue::follows(Followed::Nothing);
        if of_this_process.is_some() {
            if !has_log {
                dialogue::refuse_caller("counts a report that is not in the table; add it");
            }
            dialogue::ask(Question::Add(register, Party::Itself));
        }
        let answer = dialogue::ask(Question::HasAtLeast(register, threshold.clone()));
        if !dialogue::truth(answer) || has_log && dialogue::either() {
            return None;
        }

        let mut latest = reports.latest();
        if let Some((epoch, report)) = of_this_process {
            latest = Some(later(latest, (Place::of(epoch.into()), report.clone())));
        }
        let (_, report) = latest?;
        *reports = Reports::of(Meaning::Unknown);
        Some(report)
    }
}
