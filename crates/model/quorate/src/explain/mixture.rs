//! Faults of several kinds at once, in synchronous rounds without signatures.
//!
//! Sources: Thambidurai and Park, "Interactive consistency with multiple failure modes", SRDS 1988;
//! Lincoln and Rushby, "A formally verified algorithm for interactive consistency under a hybrid
//! fault model", FTCS 1993, which repairs the algorithm; Garay and Perry, "A continuum of failure
//! models for distributed computing", WDAG 1992.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use quorate_cli::failure::{Failure, hint};
use quorate_cli::text::wrapped;

/// The number of faulty processes of each kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Mixture {
    /// Processes that send anything to anybody.
    pub(crate) byzantine: u16,
    /// Processes that send the same wrong message to all.
    pub(crate) symmetric: u16,
    /// Processes whose fault every receiver notices, as silence or a failed check.
    pub(crate) manifest: u16,
    /// Processes that stop; their last round may reach only some.
    crash: u16,
    /// Processes that leave out some of their messages, or send them with an error that is
    /// detected.
    omission: u16,
}

/// The words of the kinds.
const KINDS: [&str; 5] = ["byzantine", "symmetric", "manifest", "crash", "omission"];

/// The answer for a mixture.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Answer {
    /// An algorithm is known, which takes so many rounds.
    Possible(u32),
    /// Flooding does it: nobody lies.
    Flooding(u32),
    /// The algorithm for crashes and lies does it.
    WithCrashes,
    /// No algorithm exists.
    Impossible,
    /// Neither is known here.
    Open,
}

impl Mixture {
    /// Reads `byzantine=1,manifest=2`; nothing if the text is the word of a single kind.
    pub(crate) fn read(text: &str) -> Result<Option<Self>, Failure> {
        if !text.contains('=') {
            return Ok(None);
        }
        let mut mixture = Self::default();
        for part in text.split(',') {
            let (kind, count) = part.split_once('=').unwrap_or((part, ""));
            let (kind, count) = (kind.trim(), count.trim());
            let place = match kind {
                "byzantine" => &mut mixture.byzantine,
                "symmetric" => &mut mixture.symmetric,
                "manifest" => &mut mixture.manifest,
                "crash" => &mut mixture.crash,
                "omission" => &mut mixture.omission,
                _ => {
                    let (known, near) = (KINDS.join(", "), hint(kind, KINDS));
                    return Err(Failure::usage(format!(
                        "{kind:?} cannot be mixed with other faults; there is {known}{near}"
                    )));
                }
            };
            *place = count.parse().map_err(|_| {
                Failure::usage(format!("{part:?} is no number of faults: write byzantine=1"))
            })?;
        }
        Ok(Some(mixture))
    }

    /// The number of faulty processes.
    pub(crate) fn total(self) -> u32 {
        self.counts().into_iter().map(u32::from).sum()
    }

    /// The numbers in the order of [`KINDS`].
    fn counts(self) -> [u16; 5] {
        [self.byzantine, self.symmetric, self.manifest, self.crash, self.omission]
    }

    /// The group that is left if all faulty processes but the byzantine ones say nothing of use.
    /// A task that is impossible for that group is impossible for the whole one.
    pub(crate) fn left(self, n: u16) -> u16 {
        n.saturating_sub((self.total() - u32::from(self.byzantine)).try_into().unwrap_or(n))
    }

    /// True if the group that is [left](Self::left) has the same answer.
    pub(crate) fn reduces(self, n: u16) -> bool {
        self.total() == u32::from(self.byzantine) + u32::from(self.manifest)
            || self.answer(n) == Answer::Impossible
    }

    /// The number that n must exceed for the algorithm for crashes and lies. Whatever is worse than
    /// a crash counts as a lie.
    fn needed_with_crashes(self) -> u32 {
        let [a, s, b, c, o] = self.counts().map(u32::from);
        3 * (a + s + o) + b + c
    }

    /// The number that n must exceed for the hybrid oral messages algorithm.
    fn needed(self) -> u32 {
        3 * self.asymmetric() + 2 * u32::from(self.symmetric) + u32::from(self.manifest)
    }

    /// The number of processes that may be heard differently by different ones.
    fn asymmetric(self) -> u32 {
        u32::from(self.byzantine) + u32::from(self.crash) + u32::from(self.omission)
    }

    fn answer(self, n: u16) -> Answer {
        let byzantine = u32::from(self.byzantine);
        match u32::from(n) {
            _ if self.asymmetric() == 0 => Answer::Possible(1),
            _ if byzantine == 0 && self.symmetric == 0 => Answer::Flooding(self.total() + 1),
            n if n > self.needed() => Answer::Possible(self.asymmetric() + 1),
            n if n > self.needed_with_crashes() => Answer::WithCrashes,
            _ if self.left(n) > 2 && u32::from(self.left(n)) <= 3 * byzantine => Answer::Impossible,
            _ => Answer::Open,
        }
    }

    /// The command that shows the answer, if one does.
    fn shown(self, n: u16) -> Option<String> {
        let Self { byzantine, symmetric, manifest, .. } = self;
        match self.answer(n) {
            Answer::Possible(2) if symmetric == 0 && manifest == 0 => {
                Some(format!("quorate check omh -n {n} -f 1"))
            }
            Answer::Possible(2) if symmetric == 0 => {
                Some(format!("quorate check omh -n {n} -f 1 --set silent={manifest} --require ic1"))
            }
            Answer::Impossible => {
                let others = n - self.left(n);
                Some(format!(
                    "quorate prove traitors -n {n} --faults \
                     byzantine={byzantine},manifest={others} --rounds 2"
                ))
            }
            _ => None,
        }
    }

    fn reason(self, n: u16) -> (String, &'static str) {
        let needed = self.needed();
        match self.answer(n) {
            Answer::Possible(1) => (
                "possible in 1 round: nobody tells different processes different things, so all \
                 receive the same"
                    .into(),
                "Thambidurai, Park 1988",
            ),
            Answer::Possible(rounds) => (
                format!(
                    "possible in {rounds} rounds, by the hybrid oral messages algorithm: n = {n} \
                     is more than 3a + 2s + b = {needed}, for a byzantine, s symmetric and b \
                     manifest faults{}",
                    if rounds > u32::from(self.byzantine) + 1 {
                        "; crashes and omissions count as byzantine"
                    } else {
                        ""
                    }
                ),
                "Thambidurai, Park 1988; Lincoln, Rushby 1993",
            ),
            Answer::Flooding(rounds) => (
                format!("possible in {rounds} rounds, by flooding: nobody lies"),
                "Hadzilacos 1984",
            ),
            Answer::WithCrashes => (
                format!(
                    "possible: n = {n} is more than 3a + c = {}, for c crashes and manifest \
                     faults, and a others",
                    self.needed_with_crashes()
                ),
                "Garay, Perry 1992",
            ),
            Answer::Impossible => (
                format!(
                    "impossible: if the other faulty processes are silent, n = {} and f = {} are \
                     left, and traitors leave no agreement unless n > 3f",
                    self.left(n),
                    self.byzantine,
                ),
                "Pease, Shostak, Lamport 1980",
            ),
            Answer::Open => (
                format!(
                    "not known here: the hybrid oral messages algorithm needs more than {needed} \
                     processes, and no theorem here rules out n = {n}"
                ),
                "Thambidurai, Park 1988; Lincoln, Rushby 1993",
            ),
        }
    }

    /// The answer for people.
    pub(crate) fn text(self, n: u16) -> String {
        let kinds = KINDS.into_iter().zip(self.counts()).filter(|(_, count)| *count > 0);
        let kinds: Vec<String> = kinds.map(|(kind, count)| format!("{count} {kind}")).collect();
        let (reason, source) = self.reason(n);
        let mut out = format!(
            "n = {n}, synchronous; faults: {}\n\nthe Byzantine generals, interactive consistency\n",
            if kinds.is_empty() { "none".into() } else { kinds.join(", ") }
        );
        let _ = writeln!(out, "{}", wrapped(&format!("{reason} ({source})"), "  "));
        if let Some(command) = self.shown(n) {
            let _ = writeln!(out, "  see: {command}");
        }
        out
    }

    /// The answer for programs.
    pub(crate) fn json(self, n: u16) -> Json {
        let (reason, source) = self.reason(n);
        let (answer, rounds) = match self.answer(n) {
            Answer::Possible(rounds) | Answer::Flooding(rounds) => ("possible", Some(rounds)),
            Answer::WithCrashes => ("possible", None),
            Answer::Impossible => ("impossible", None),
            Answer::Open => ("open", None),
        };
        json!({
            "schema": "quorate/advice",
            "version": 1,
            "n": n,
            "f": self.total(),
            "faults": {
                "byzantine": self.byzantine,
                "symmetric": self.symmetric,
                "manifest": self.manifest,
                "crash": self.crash,
                "omission": self.omission,
            },
            "answer": answer,
            "rounds_needed": rounds,
            "text": reason,
            "source": source,
            "proof": self.shown(n),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Answer, Mixture};

    fn answer(n: u16, byzantine: u16, symmetric: u16, manifest: u16) -> Answer {
        Mixture { byzantine, symmetric, manifest, ..Mixture::default() }.answer(n)
    }

    #[test]
    fn a_manifest_fault_costs_one_process_and_a_lie_three() {
        assert_eq!(answer(4, 1, 0, 0), Answer::Possible(2));
        assert_eq!(answer(4, 1, 0, 1), Answer::Impossible);
        assert_eq!(answer(5, 1, 0, 1), Answer::Possible(2));
        assert_eq!(answer(6, 1, 1, 1), Answer::Open);
        assert_eq!(answer(7, 1, 1, 1), Answer::Possible(2));
        assert_eq!(answer(3, 0, 1, 1), Answer::Possible(1));
    }

    #[test]
    fn a_crash_costs_one_process_too() {
        let answer = |n, text| Mixture::read(text).ok().flatten().map(|it| it.answer(n));
        assert_eq!(answer(4, "byzantine=1,crash=1"), Some(Answer::Impossible));
        assert_eq!(answer(5, "byzantine=1,crash=1"), Some(Answer::WithCrashes));
        assert_eq!(answer(7, "byzantine=1,crash=1"), Some(Answer::Possible(3)));
        assert_eq!(answer(5, "byzantine=1,omission=1"), Some(Answer::Open));
        assert_eq!(answer(3, "crash=1,omission=1"), Some(Answer::Flooding(3)));
    }

    #[test]
    fn mixtures_are_read_as_numbers_by_kind() {
        let read = Mixture::read("byzantine=1,manifest=2").expect("it is well written");
        assert_eq!(read, Some(Mixture { byzantine: 1, manifest: 2, ..Mixture::default() }));
        assert_eq!(Mixture::read("crash"), Ok(None));
        assert!(Mixture::read("byzantine=1,late=2").is_err());
        assert!(Mixture::read("byzantine=many").is_err());
    }
}
