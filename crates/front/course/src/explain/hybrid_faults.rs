//! Solvability of agreement under hybrid fault models, in synchronous rounds without signatures.
//!
//! Sources: Thambidurai and Park, "Interactive consistency with multiple failure modes", SRDS 1988;
//! Lincoln and Rushby, "A formally verified algorithm for interactive consistency under a hybrid
//! fault model", FTCS 1993, which repairs the algorithm; Garay and Perry, "A continuum of failure
//! models for distributed computing", WDAG 1992.

use std::fmt::Write;

use quorate::{Error, Result};
use quorate_trace::text::hint;
use serde_json::{Value as Json, json};

use quorate_trace::text::wrapped;

/// The number of faulty processes of each kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HybridFaultCounts {
    /// The number of processes that may send arbitrary messages, different ones to different
    /// receivers.
    pub byzantine: u16,
    /// The number of processes that may send the same wrong message to all.
    pub symmetric: u16,
    /// The number of processes whose fault every receiver notices, as silence or a failed check.
    pub manifest: u16,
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
enum Solvability {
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
    ///
    /// # Errors
    /// If a kind or a count is invalid.
    pub fn read(text: &str) -> Result<Option<Self>> {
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
                    return Err(Error::question(format!(
                        "{kind:?} cannot be mixed with other faults; choose from {known}{near}"
                    )));
                }
            };
            *counter = count.parse().map_err(|_| {
                Error::question(format!("{part:?} is not a number of faults: write byzantine=1"))
            })?;
        }
        Ok(Some(faults))
    }

    /// Returns the total number of faulty processes, of all kinds.
    pub fn total(self) -> u32 {
        self.counts().into_iter().map(u32::from).sum()
    }

    /// Returns the number of faulty processes of each kind, in the order of [`KINDS`]: Byzantine,
    /// symmetric, manifest, crash, omission.
    fn counts(self) -> [u16; 5] {
        [self.byzantine, self.symmetric, self.manifest, self.crash, self.omission]
    }

    /// Returns the number of processes left when all non-Byzantine faulty processes are removed. A
    /// task that is impossible for that smaller group is impossible for the whole one.
    pub fn remaining(self, n: u16) -> u16 {
        n.saturating_sub((self.total() - u32::from(self.byzantine)).try_into().unwrap_or(n))
    }

    /// Returns true if agreement is solvable for all `n` processes exactly if it is for the group
    /// that [remains](Self::remaining) without the non-Byzantine faulty ones.
    pub fn reduces(self, n: u16) -> bool {
        self.total() == u32::from(self.byzantine) + u32::from(self.manifest)
            || self.answer(n) == Solvability::Impossible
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

    fn answer(self, n: u16) -> Solvability {
        let byzantine = u32::from(self.byzantine);
        match u32::from(n) {
            _ if self.asymmetric() == 0 => Solvability::Possible(1),
            _ if byzantine == 0 && self.symmetric == 0 => Solvability::Flooding(self.total() + 1),
            n if n > self.needed() => Solvability::Possible(self.asymmetric() + 1),
            n if n > self.needed_with_crashes() => Solvability::WithCrashes,
            _ if self.remaining(n) > 2 && u32::from(self.remaining(n)) <= 3 * byzantine => {
                Solvability::Impossible
            }
            _ => Solvability::Open,
        }
    }

    /// Returns the `quorate` command that demonstrates whether agreement is solvable for `n`
    /// processes with these faults, if there is one.
    fn demo_command(self, n: u16) -> Option<String> {
        let Self { byzantine, symmetric, manifest, .. } = self;
        match self.answer(n) {
            Solvability::Possible(2) if symmetric == 0 && manifest == 0 => {
                Some(format!("quorate check omh -n {n} -f 1"))
            }
            Solvability::Possible(2) if symmetric == 0 => {
                Some(format!("quorate check omh -n {n} -f 1 --set silent={manifest} --require ic1"))
            }
            Solvability::Impossible => {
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
            Solvability::Possible(1) => (
                "possible in 1 round: no process equivocates, so all processes receive the same \
                 messages"
                    .into(),
                "Thambidurai, Park 1988",
            ),
            Solvability::Possible(rounds) => (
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
            Solvability::Flooding(rounds) => (
                format!("possible in {rounds} rounds, by flooding: nobody lies"),
                "Hadzilacos 1984",
            ),
            Solvability::WithCrashes => (
                format!(
                    "possible: n = {n} is more than 3a + c = {}, for c crashes and manifest \
                     faults, and a others",
                    self.needed_with_crashes()
                ),
                "Garay, Perry 1992",
            ),
            Solvability::Impossible => (
                format!(
                    "impossible: if the other faulty processes are silent, n = {} and f = {} are \
                     left, and without signatures agreement needs n > 3f",
                    self.remaining(n),
                    self.byzantine,
                ),
                "Pease, Shostak, Lamport 1980",
            ),
            Solvability::Open => (
                format!(
                    "not known here: the hybrid oral messages algorithm needs more than {needed} \
                     processes, and no theorem here rules out n = {n}"
                ),
                "Thambidurai, Park 1988; Lincoln, Rushby 1993",
            ),
        }
    }

    /// Renders as text whether agreement is solvable for `n` processes with these faults, and why.
    pub fn text(self, n: u16) -> String {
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
    pub fn json(self, n: u16) -> Json {
        let (reason, source) = self.reason(n);
        let (answer, rounds) = match self.answer(n) {
            Solvability::Possible(rounds) | Solvability::Flooding(rounds) => {
                ("possible", Some(rounds))
            }
            Solvability::WithCrashes => ("possible", None),
            Solvability::Impossible => ("impossible", None),
            Solvability::Open => ("open", None),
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
    use super::{HybridFaultCounts, Solvability};

    fn answer(n: u16, byzantine: u16, symmetric: u16, manifest: u16) -> Solvability {
        HybridFaultCounts { byzantine, symmetric, manifest, ..HybridFaultCounts::default() }
            .answer(n)
    }

    #[test]
    fn manifest_fault_needs_one_extra_process_and_byzantine_three() {
        assert_eq!(answer(4, 1, 0, 0), Solvability::Possible(2));
        assert_eq!(answer(4, 1, 0, 1), Solvability::Impossible);
        assert_eq!(answer(5, 1, 0, 1), Solvability::Possible(2));
        assert_eq!(answer(6, 1, 1, 1), Solvability::Open);
        assert_eq!(answer(7, 1, 1, 1), Solvability::Possible(2));
        assert_eq!(answer(3, 0, 1, 1), Solvability::Possible(1));
    }

    #[test]
    fn crash_needs_one_extra_process() {
        let answer =
            |n, text| HybridFaultCounts::read(text).ok().flatten().map(|counts| counts.answer(n));
        assert_eq!(answer(4, "byzantine=1,crash=1"), Some(Solvability::Impossible));
        assert_eq!(answer(5, "byzantine=1,crash=1"), Some(Solvability::WithCrashes));
        assert_eq!(answer(7, "byzantine=1,crash=1"), Some(Solvability::Possible(3)));
        assert_eq!(answer(5, "byzantine=1,omission=1"), Some(Solvability::Open));
        assert_eq!(answer(3, "crash=1,omission=1"), Some(Solvability::Flooding(3)));
    }

    #[test]
    fn parses_fault_counts_by_kind() {
        let read = HybridFaultCounts::read("byzantine=1,manifest=2").expect("it is well written");
        assert_eq!(
            read,
            Some(HybridFaultCounts { byzantine: 1, manifest: 2, ..HybridFaultCounts::default() })
        );
        assert!(matches!(HybridFaultCounts::read("crash"), Ok(None)));
        assert!(HybridFaultCounts::read("byzantine=1,late=2").is_err());
        assert!(HybridFaultCounts::read("byzantine=many").is_err());
    }
}
