//! The least set of operations that no order explains.

use crate::part::{Machine, Part};
use crate::search::{Limits, Outcome, search};

use super::witness::Shows;

/// The limits of the work on one key, and what it has taken.
pub(super) struct Work {
    pub(super) limits: Limits,
    pub(super) configurations: u64,
}

/// The numbers of latest operations that are tried alone.
const RECENT: [usize; 6] = [2, 4, 16, 64, 256, 1024];

/// The largest witness that needs no shorter explanation, and the largest that explains anything.
const FEW: usize = 6;
const MANY: usize = 16;

/// The number of latest operations that are shown if no small set is found.
const LATEST: usize = 8;

/// The largest number of configurations that a try with fewer operations may look at, and all tries
/// together.
const TRY_MAX: u64 = 20_000;
const TRIES_MAX: u64 = 1_000_000;

/// Finds a small set of operations that shows a violation, by their places in the history. `broke`
/// is the operation whose answer no order explains; `pins` are a few operations that show it, if
/// they are known. A few are tried first: those that have a value in common with the one that broke
/// it, and the latest.
pub(super) fn least(
    part: &dyn Part,
    broke: Option<u32>,
    pins: Option<Vec<u32>>,
    work: &mut Work,
) -> (Vec<usize>, Shows) {
    if !work.limits.shrinks {
        return (origins(part, broke.as_slice()), Shows::Latest);
    }
    let all: Vec<u32> = (0..part.count()).collect();
    let end = work.configurations + TRIES_MAX;
    let mut tries = Shrinking { part, work, sure: true, end };
    let shows = |pins: &Vec<u32>| broke.is_none_or(|broke| pins.contains(&broke));
    let pins = pins.filter(shows).filter(|pins| tries.breaks(pins));
    let near = pins.or_else(|| tries.near(broke?, &all));
    let among = near.or_else(|| (all.len() <= RECENT[4]).then(|| all.clone()));
    let found = among.map(|among| tries.all_least(&among));
    if let Some((few, shows)) = &found
        && few.len() <= FEW
    {
        return (origins(part, few), *shows);
    }
    let found = found.map(|(some, shows)| (origins(part, &some), shows));
    let Some(broke) = broke else { return found.unwrap_or((Vec::new(), Shows::Latest)) };
    let since = since(part, broke, &all, tries.work);
    let fewest = [found, since].into_iter().flatten().min_by_key(|(some, _)| some.len());
    fewest.filter(|(some, _)| some.len() <= MANY).unwrap_or_else(|| {
        let before = asked_before(part, broke, &all);
        let latest = &all[before.saturating_sub(LATEST)..before];
        (origins(part, latest), Shows::Latest)
    })
}

fn origins(part: &dyn Part, operations: &[u32]) -> Vec<usize> {
    operations.iter().map(|at| part.origin(*at)).collect()
}

/// The number of operations that were asked for before the answer to one.
fn asked_before(part: &dyn Part, broke: u32, all: &[u32]) -> usize {
    let until = part.span(broke).returned.unwrap_or(u32::MAX);
    all.partition_point(|at| part.span(*at).invoked < until)
}

/// The least set of the latest operations that no order explains, whatever was there before.
fn since(part: &dyn Part, broke: u32, all: &[u32], work: &mut Work) -> Option<(Vec<usize>, Shows)> {
    let before = asked_before(part, broke, all);
    let until = part.span(broke).returned?;
    for recent in RECENT {
        let first = all[before.saturating_sub(recent)];
        let (late, under_way) = part.between(part.span(first).invoked, until)?;
        let end = work.configurations + TRIES_MAX;
        let mut tries = Shrinking { part: &*late, work, sure: true, end };
        let kept: Vec<u32> = (under_way..late.count()).collect();
        if tries.breaks(&kept) {
            let (some, _) = tries.all_least(&kept);
            return Some((origins(&*late, &some), Shows::Since(part.origin(first))));
        }
        if recent >= before {
            break;
        }
    }
    None
}

struct Shrinking<'s> {
    part: &'s dyn Part,
    work: &'s mut Work,
    sure: bool,
    /// The number of configurations at which nothing more is tried.
    end: u64,
}

impl Shrinking<'_> {
    /// The least of some operations that no order explains.
    fn all_least(&mut self, among: &[u32]) -> (Vec<u32>, Shows) {
        self.sure = true;
        let mut least = match among.len() {
            0 | 1 => among.to_vec(),
            // The latest are left out first.
            _ => least_part(&mut |kept| self.breaks(kept), &mut Vec::new(), false, among),
        };
        least.sort_unstable();
        (least, if self.sure { Shows::Least } else { Shows::Enough })
    }

    /// A few operations that are enough, if some are found: the latest before the answer that
    /// nothing explains, and those that have a value in common with it.
    fn near(&mut self, broke: u32, all: &[u32]) -> Option<Vec<u32>> {
        let before = asked_before(self.part, broke, all);
        let related = |at: &&u32| self.part.related(broke, **at);
        for recent in RECENT.into_iter().take_while(|recent| 2 * recent < all.len()) {
            let from = before.saturating_sub(recent);
            let mut some: Vec<u32> = all[from..before].to_vec();
            some.extend(all[..from].iter().rev().filter(related).take(recent));
            some.extend(all[before..].iter().filter(related).take(recent));
            some.sort_unstable();
            if self.breaks(&some) {
                return Some(some);
            }
        }
        None
    }

    /// True if these alone are known not to be explained.
    fn breaks(&mut self, kept: &[u32]) -> bool {
        let mut kept = kept.to_vec();
        kept.sort_unstable();
        let looked = &mut self.work.configurations;
        let left = self.end.saturating_sub(*looked);
        let limits = Limits { configurations: TRY_MAX.min(left), ..self.work.limits };
        let Machine { mut object, spans } = self.part.machine(&kept);
        match search(&mut *object, &spans, limits, looked) {
            Outcome::Not(_) => true,
            Outcome::Linearizable(_) => false,
            Outcome::Stopped(_) => {
                self.sure = false;
                false
            }
        }
    }
}

/// The least part of `among` that breaks together with `fixed`, if all of it does. Fewer operations
/// never explain less, so the least is what QuickXplain finds (Junker, AAAI 2004). With `fresh`,
/// `fixed` alone may break.
pub(crate) fn least_part(
    breaks: &mut dyn FnMut(&[u32]) -> bool,
    fixed: &mut Vec<u32>,
    fresh: bool,
    among: &[u32],
) -> Vec<u32> {
    if fresh && breaks(fixed) {
        return Vec::new();
    }
    if among.len() <= 1 {
        return among.to_vec();
    }
    let (early, late) = among.split_at(among.len() / 2);
    let base = fixed.len();
    fixed.extend(early);
    let of_late = least_part(breaks, fixed, true, late);
    fixed.truncate(base);
    fixed.extend(&of_late);
    let mut found = least_part(breaks, fixed, !of_late.is_empty(), early);
    fixed.truncate(base);
    found.extend(of_late);
    found
}
