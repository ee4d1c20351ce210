//! The first line of a verdict. It is short, and the lines that follow say the rest.

use quorate_trace::Outcome;

use crate::note::except_for;
use crate::phrase::{assumed, count, each};
use crate::verdict::{AllSizes, Note, Report, Statistics};

/// The most characters of the first line.
const WIDTH: usize = 100;

/// Returns a text with at most `room` characters. Dots stand for what is left out of its middle.
fn shortened(text: &str, room: usize) -> String {
    let all = Vec::from_iter(text.chars());
    if all.len() <= room {
        return text.into();
    }
    let (start, end) = (&all[..(room - 3) / 2], &all[all.len() - (room - 2) / 2..]);
    format!("{}...{}", String::from_iter(start), String::from_iter(end))
}

impl Report {
    /// Returns the outcome whose word begins the first line. A proof within bounds is said first,
    /// even if other requirements are only sampled.
    pub fn leading_outcome(&self) -> Outcome {
        let is_partly_proved = self.proof.is_some() && self.outcome == Outcome::NoViolation;
        if is_partly_proved { Outcome::Proved } else { self.outcome }
    }

    /// Returns the first line after the word of the outcome: how far that word goes, the
    /// requirements, and in parentheses the protocol and the group. With that word it has at most
    /// 100 characters.
    pub fn headline(&self) -> String {
        self.fitted().0
    }

    /// Returns the most detailed headline that fits, and whether it has the whole claim.
    pub(super) fn fitted(&self) -> (String, bool) {
        let room = WIDTH - self.leading_outcome().word().len();
        let (claims, conditions, subjects) = (self.claims(), self.conditions(), self.subjects());
        let fits = |text: &String| text.chars().count() <= room;
        // The reader needs the first condition of a proof more than the names of its requirements.
        // Without any claim, the next line names the requirements.
        let claims = Vec::from_iter(
            claims.into_iter().chain((!self.extent.only_if.is_empty()).then(String::new)),
        );
        for subject in &subjects {
            for conditions in conditions.chunks(2) {
                for (at, claim) in claims.iter().enumerate() {
                    let mut all =
                        conditions.iter().map(|first| format!("{first}{claim} {subject}"));
                    if let Some(text) = all.find(fits) {
                        return (text, at == 0);
                    }
                }
            }
        }
        let [condition, claim, subject] =
            [conditions, claims, subjects].map(|mut all| all.pop().unwrap_or_default());
        let subject = shortened(
            &subject,
            (room / 2).max(room.saturating_sub(condition.len() + claim.len() + 1)),
        );
        (
            format!(
                "{} {subject}",
                shortened(&(condition + &claim), room - subject.chars().count() - 1)
            ),
            false,
        )
    }

    /// Returns the words that limit a proof, from the most detailed to the shortest.
    fn conditions(&self) -> Vec<String> {
        let (extent, is_proved) = (&self.extent, self.leading_outcome() == Outcome::Proved);
        let ballots = self.asked.descriptor.ballots;
        let for_all = format!(" for all {ballots}");
        let rules =
            Vec::from_iter(extent.only_if.iter().map(|condition| assumed(condition.assumption)));

        // A known counterexample matters more than a bound, so the bound then follows the rule.
        let is_bounded = extent.is_within_bounds && is_proved;
        let end = if is_bounded { ", within bounds" } else { "" };
        let limits = [
            (extent.covers_all_ballots(), for_all.as_str()),
            (is_bounded && rules.is_empty(), " within bounds"),
            (extent.is_probabilistic, " with probability 1"),
        ];
        let start =
            each(limits.iter().filter(|(is_so, _)| *is_so && is_proved), ",", |(_, text)| {
                (*text).to_owned()
            });

        let (named, abridged, counted) = match rules[..] {
            [] => return vec![start],
            [rule] => (rule.to_owned(), rule.to_owned(), "a rule holds".to_owned()),
            [first, ..] => (
                rules.join(" and "),
                format!("{first}, and more"),
                format!("{} rules hold", rules.len()),
            ),
        };
        // The line `only up to` has the bounds too, so they give way to the name of the rule.
        let only_if = format!("{start}{} only if", if start.is_empty() { "" } else { "," });
        vec![
            format!("{only_if} {named}{end}"),
            format!("{only_if} {abridged}{end}"),
            format!("{only_if} {named}"),
            format!("{only_if} {abridged}"),
            format!("{only_if} {counted}{end}"),
        ]
    }

    /// Returns the protocol and the group in parentheses, in a long and a short form.
    fn subjects(&self) -> Vec<String> {
        let subject = self.subject();
        let has_size = self.statistics.all_sizes.is_none() || self.shown.is_some();
        let size = if has_size {
            format!(", n = {}, f = {}", subject.group.n, subject.group.f)
        } else {
            String::new()
        };
        let is_short = self.cut_short.is_some() && self.is_clean();
        // The line has no room for the folders of a Python file.
        let name = subject.descriptor.name;
        let name = name.rsplit('/').next().filter(|file| file.contains(".py")).unwrap_or(name);
        let forms = [(" with the error ", ", but the plan was cut short"), (" ", ", cut short")];
        let text = |(before, short): (&str, &str)| {
            let mutant = each(&subject.mutant, "", |mutant| format!("{before}{}", mutant.id));
            format!("({name}{mutant}{size}){}", if is_short { short } else { "" })
        };
        forms.map(text).into()
    }

    /// Returns what the outcome is said of, in full and then in shorter forms.
    pub(super) fn claims(&self) -> Vec<String> {
        let Statistics { search, all_sizes, runs, long_runs, .. } = &self.statistics;
        let claim = match (self.violation(), all_sizes, self.leading_outcome()) {
            (Some(broken), ..)
                if self.is_promised(&broken.required) || broken.required.asks_if_reachable =>
            {
                format!(": {}", broken.required.name)
            }
            (Some(broken), ..) => {
                let name = broken.required.name;
                return vec![
                    format!(" (not promised here): {name}"),
                    format!(" (unpromised): {name}"),
                ];
            }
            (_, Some(all_sizes), _) => self.claim_of_sizes(all_sizes),
            (.., outcome @ (Outcome::Proved | Outcome::NotTested)) => {
                let (names, all) = (self.names(outcome), self.requirements.len());
                let whole = format!(": {}", names.join(", "));
                if names.len() < all {
                    return vec![
                        whole,
                        format!(": {} of {}", names.len(), count(all as u64, "requirement")),
                    ];
                }
                // If the names do not fit, the next line has all of them.
                return vec![whole, format!(": {}", count(all as u64, "requirement"))];
            }
            (.., Outcome::Holds) => format!(
                ": this run{}",
                each(&self.notes, "", |note| match note {
                    Note::Followed { events, skipped } if !skipped.is_empty() =>
                        format!(", without {} of the trace's {events} events", skipped.len()),
                    _ => String::new(),
                })
            ),
            (.., Outcome::NoViolation)
                if self.asked.capabilities.has_opaque_states() && *long_runs > 0 =>
            {
                " in a guided search (not a proof)".into()
            }
            (.., Outcome::NoViolation) => {
                match search.as_ref().map(|search| (search.runs, count(search.states, "state"))) {
                    Some((None, states)) if *runs > 0 => {
                        format!(" in {states} and {}", count(*runs, "run"))
                    }
                    Some((None, states)) => format!(" in {states}"),
                    search => format!(
                        " in {} (not a proof)",
                        count(search.and_then(|counts| counts.0).unwrap_or((*runs).into()), "run")
                    ),
                }
            }
            _ => String::new(),
        };
        vec![claim]
    }

    fn claim_of_sizes(&self, all: &AllSizes) -> String {
        let (sizes, except, is_proved) =
            (all.sizes, except_for(&all.uncovered), self.outcome == Outcome::Proved);
        let start = if is_proved { "" } else { ": proved" };
        match (&all.threshold, all.proved) {
            (Some((key, _)), None) => format!(": no formula for {key} is proved for {sizes}"),
            (Some((key, formulas)), _) => {
                format!("{start} for {sizes}{except} with {key} = {}", formulas.join(" or "))
            }
            (_, None) if self.cut_short.is_some() => ": the budget is spent".into(),
            (_, None)
                if self
                    .requirements
                    .iter()
                    .all(|judgment| all.uncovered.contains(&judgment.required.name)) =>
            {
                format!(": no proof for all sizes can cover {}", all.uncovered.join(", "))
            }
            (_, None) => format!(": no proof for {sizes}"),
            (_, Some(proved)) if proved != sizes => format!(": proved only for {proved}"),
            _ if !all.is_of_quorums => format!("{start} for {sizes}{except}"),
            _ if is_proved => format!(
                " for {sizes}, of the quorums alone: {}",
                self.names(Outcome::Proved).join(", ")
            ),
            _ => format!(": the quorums are proved for {sizes}, and that is all"),
        }
    }
}
