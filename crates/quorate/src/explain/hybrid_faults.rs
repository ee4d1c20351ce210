//! Solvability of agreement under hybrid fault models, in synchronous rounds without signatures.
//!
//! Sources: Thambidurai and Park, "Interactive consistency with multiple failure modes", SRDS 1988;
//! Lincoln and Rushby, "A formally verified algorithm for interactive consistency under a hybrid
//! fault model", FTCS 1993, which repairs the algorithm; Garay and Perry, "A continuum of failure
//! models for distributed computing", WDAG 1992.

use std::fmt::Write;

use serde_json::{Value as Json, json};

use quorate_cli::command_error::{CommandError, hint};
use quorate_cli::text::wrapped;

/// The number of faulty processes of each kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct HybridFaultCounts {
    /// The number of processes that may send arbitrary messages, different ones to different
    /// receivers.
    pub(crate) byzantine: u16,
    /// The number of processes that may send the same wrong message to all.
    pub(crate) symmetric: u16,
    /// The number of processes whose fault every receiver notices, as silence or a failed check.
    pub(crate) manifest: u16,
    /// The number of processes that may crash; the messages of their last round may reach only
    /// some.
    crash: u16,
    /// The number of processes that may omit some of their messages, or send them with a detectable
    /// error.
    omission: u16,
}

/// The names of the fault kinds that a hybrid fault model can combine.
const KINDS: [&str; 5] = ["byzantine", "symmetric", "manifest", "crash", "omission"];

/// Whether agreement is solvable under a hybrid fault model, and by which algorithm.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum HybridFaultSolvability {
    /// Agreement is solvable by the hybrid oral messages algorithm in this many rounds.
    Possible(u32),
    /// Agreement is solvable by flooding in this many rounds, since no process lies.
    Flooding(u32),
    /// Agreement is solvable by the Garay-Perry algorithm for crash and Byzantine faults.
    WithCrashes,
    /// No algorithm solves agreement for this number of processes and mixture of faults.
    Impossible,
    /// Neither an algorithm nor an impossibility result is known to this program.
    Open,
}

impl HybridFaultCounts {
    /// Parses fault counts such as `byzantine=1,manifest=2`. Returns `None` if the text names a
    /// single kind without a count.
    pub(crate) fn read(text: &str) -> Result<Option<Self>, CommandError> {
        if !text.contains('=') {
            return Ok(None);
        }
        let mut faults = Self::default();
        for part in text.split(',') {
            let (kind, count) = part.split_once('=').unwrap_or((part, ""));
            let (kind, count) = (kind.trim(), count.trim());
            let counter = match kind {
                "byzantine" => &mut faults.byzantine,
                "symmetric" => &mut faults.symmetric,
                "manifest" => &mut faults.manifest,
                "crash" => &mut faults.crash,
                "omission" => &mut faults.omission,
                _ => {
                    let (known, near) = (KINDS.join(", "), hint(kind, KINDS));
                    return Err(CommandError::usage(format!(
                        "{kind:?} cannot be mixed with other faults; choose from {known}{near}"
                    )));
                }
            };
            *counter = count.parse().map_err(|_| {
                CommandError::usage(format!(
                    "{part:?} is not a number of faults: write byzantine=1"
                ))
            })?;
        }
        Ok(Some(faults))
    }

    /// Returns the total number of faulty processes, of all kinds.
    pub(crate) fn total(self) -> u32 {
        self.counts().into_iter().map(u32::from).sum()
    }

    /// Returns the number of faulty processes of each kind, in the order of [`KINDS`]: Byzantine,
    /// symmetric, manifest, crash, omission.
    fn counts(self) -> [u16; 5] {
        [self.byzantine, self.symmetric, self.manifest, self.crash, self.omission]
    }

    /// Returns the number of processes left when all non-Byzantine faulty processes are removed. A
    /// task that is impossible for that smaller group is impossible for the whole one.
    pub(crate) fn remaining(self, n: u16) -> u16 {
        n.saturating_sub((self.total() - u32::from(self.byzantine)).try_into().unwrap_or(n))
    }

    /// Returns true if agreement is solvable for all `n` processes exactly if it is for the group
    /// that [remains](Self::remaining) without the non-Byzantine faulty ones.
    pub(crate) fn reduces(self, n: u16) -> bool {
        self.total() == u32::from(self.byzantine) + u32::from(self.manifest)
            || self.answer(n) == HybridFaultSolvability::Impossible
    }

    /// Returns the number that n must exceed for the Garay-Perry algorithm. Symmetric and omission
    /// faults count as Byzantine.
    fn needed_with_crashes(self) -> u32 {
        let [a, s, b, c, o] = self.counts().map(u32::from);
        3 * (a + s + o) + b + c
    }

    /// The number that n must exceed for the hybrid oral messages algorithm.
    fn needed(self) -> u32 {
        3 * self.asymmetric() + 2 * u32::from(self.symmetric) + u32::from(self.manifest)
    }

    /// Returns the number of faulty processes whose messages may differ between receivers.
    fn asymmetric(self) -> u32 {
        u32::from(self.byzantine) + u32::from(self.crash) + u32::from(self.omission)
    }

    fn answer(self, n: u16) -> HybridFaultSolvability {
        let byzantine = u32::from(self.byzantine);
        match u32::from(n) {
            _ if self.asymmetric() == 0 => HybridFaultSolvability::Possible(1),
            _ if byzantine == 0 && self.symmetric == 0 => {
                HybridFaultSolvability::Flooding(self.total() + 1)
            }
            n if n > self.needed() => HybridFaultSolvability::Possible(self.asymmetric() + 1),
            n if n > self.needed_with_crashes() => HybridFaultSolvability::WithCrashes,
            _ if self.remaining(n) > 2 && u32::from(self.remaining(n)) <= 3 * byzantine => {
                HybridFaultSolvability::Impossible
            }
            _ => HybridFaultSolvability::Open,
        }
    }

    /// Returns the `quorate` command that demonstrates whether agreement is solvable for `n`
    /// processes with these faults, if there is one.
    fn demo_command(self, n: u16) -> Option<String> {
        let Self { byzantine, symmetric, manifest, .. } = self;
        match self.answer(n) {
            HybridFaultSolvability::Possible(2) if symmetric == 0 && manifest == 0 => {
                Some(format!("quorate check omh -n {n} -f 1"))
            }
            HybridFaultSolvability::Possible(2) if symmetric == 0 => {
                Some(format!("quorate check omh -n {n} -f 1 --set silent={manifest} --require ic1"))
            }
            HybridFaultSolvability::Impossible => {
                let others = n - self.remaining(n);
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
            HybridFaultSolvability::Possible(1) => (
                "possible in 1 round: no process equivocates, so all processes receive the same \
                 messages"
                    .into(),
                "Thambidurai, Park 1988",
            ),
            HybridFaultSolvability::Possible(rounds) => (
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
            HybridFaultSolvability::Flooding(rounds) => (
                format!("possible in {rounds} rounds, by flooding: nobody lies"),
                "Hadzilacos 1984",
            ),
            HybridFaultSolvability::WithCrashes => (
                format!(
                    "possible: n = {n} is more than 3a + c = {}, for c crashes and manifest \
                     faults, and a others",
                    self.needed_with_crashes()
                ),
                "Garay, Perry 1992",
            ),
            HybridFaultSolvability::Impossible => (
                format!(
                    "impossible: if the other faulty processes are silent, n = {} and f = {} are \
                     left, and without signatures agreement needs n > 3f",
                    self.remaining(n),
                    self.byzantine,
                ),
                "Pease, Shostak, Lamport 1980",
            ),
            HybridFaultSolvability::Open => (
                format!(
                    "not known here: the hybrid oral messages algorithm needs more than {needed} \
                     processes, and no theorem here rules out n = {n}"
                ),
                "Thambidurai, Park 1988; Lincoln, Rushby 1993",
            ),
        }
    }

    /// Renders as text whether agreement is solvable for `n` processes with these faults, and why.
    pub(crate) fn text(self, n: u16) -> String {
        let kinds = KINDS.into_iter().zip(self.counts()).filter(|(_, count)| *count > 0);
        let kinds: Vec<String> = kinds.map(|(kind, count)| format!("{count} {kind}")).collect();
        let (reason, source) = self.reason(n);
        let mut out = format!(
            "n = {n}, synchronous; faults: {}\n\nthe Byzantine generals, interactive consistency\n",
            if kinds.is_empty() { "none".into() } else { kinds.join(", ") }
        );
        let _ = writeln!(out, "{}", wrapped(&format!("{reason} ({source})"), "  "));
        if let Some(command) = self.demo_command(n) {
            let _ = writeln!(out, "  see: {command}");
        }
        out
    }

    /// Renders as JSON whether agreement is solvable for `n` processes with these faults, and why.
    pub(crate) fn json(self, n: u16) -> Json {
        let (reason, source) = self.reason(n);
        let (answer, rounds) = match self.answer(n) {
            HybridFaultSolvability::Possible(rounds) | HybridFaultSolvability::Flooding(rounds) => {
                ("possible", Some(rounds))
            }
            HybridFaultSolvability::WithCrashes => ("possible", None),
            HybridFaultSolvability::Impossible => ("impossible", None),
            HybridFaultSolvability::Open => ("open", None),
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
            "proof": self.demo_command(n),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{HybridFaultCounts, HybridFaultSolvability};

    fn answer(n: u16, byzantine: u16, symmetric: u16, manifest: u16) -> HybridFaultSolvability {
        HybridFaultCounts { byzantine, symmetric, manifest, ..HybridFaultCounts::default() }
            .answer(n)
    }

    #[test]
    fn manifest_fault_needs_one_extra_process_and_byzantine_three() {
        assert_eq!(answer(4, 1, 0, 0), HybridFaultSolvability::Possible(2));
        assert_eq!(answer(4, 1, 0, 1), HybridFaultSolvability::Impossible);
        assert_eq!(answer(5, 1, 0, 1), HybridFaultSolvability::Possible(2));
        assert_eq!(answer(6, 1, 1, 1), HybridFaultSolvability::Open);
        assert_eq!(answer(7, 1, 1, 1), HybridFaultSolvability::Possible(2));
        assert_eq!(answer(3, 0, 1, 1), HybridFaultSolvability::Possible(1));
    }

    #[test]
    fn crash_needs_one_extra_process() {
        let answer = |n, text| HybridFaultCounts::read(text).ok().flatten().map(|it| it.answer(n));
        assert_eq!(answer(4, "byzantine=1,crash=1"), Some(HybridFaultSolvability::Impossible));
        assert_eq!(answer(5, "byzantine=1,crash=1"), Some(HybridFaultSolvability::WithCrashes));
        assert_eq!(answer(7, "byzantine=1,crash=1"), Some(HybridFaultSolvability::Possible(3)));
        assert_eq!(answer(5, "byzantine=1,omission=1"), Some(HybridFaultSolvability::Open));
        assert_eq!(answer(3, "crash=1,omission=1"), Some(HybridFaultSolvability::Flooding(3)));
    }

    #[test]
    fn parses_fault_counts_by_kind() {
        let read = HybridFaultCounts::read("byzantine=1,manifest=2").expect("it is well written");
        assert_eq!(
            read,
            Some(HybridFaultCounts { byzantine: 1, manifest: 2, ..HybridFaultCounts::default() })
        );
        assert_eq!(HybridFaultCounts::read("crash"), Ok(None));
        assert!(HybridFaultCounts::read("byzantine=1,late=2").is_err());
        assert!(HybridFaultCounts::read("byzantine=many").is_err());
    }
}
