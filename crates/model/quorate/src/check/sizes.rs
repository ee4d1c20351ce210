//! The groups that `check` looks at where no size is said: the smallest that the protocol is built
//! for, and its neighbours. Most errors show in a small group, but not always in the smallest.

use quorate_kernel::Group;
use quorate_protocols::Card;

use crate::input::question::Question;
use crate::report::{Judgment, Report, Verdict};
use quorate_cli::failure::Failure;

/// The neighbours of a group within the protocol's bound: without a fault, with one process more,
/// with one fault more, and with both.
pub(crate) fn neighbours(card: &Card, group: Group) -> Vec<Group> {
    let Group { n, f } = group;
    let all = [(n, 0), (n + 1, f), (n, f + 1), (n + 1, f + 1)];
    let groups = all.into_iter().map(|(n, f)| Group { n, f });
    let is_heavy = |one: &Group| card.heavy.iter().any(|(n, f)| one.n >= *n && one.f >= *f);
    let fits = |one: &Group| *one != group && (card.bound.admits)(*one) && !is_heavy(one);
    groups.filter(fits).collect()
}

/// The same words for another group.
pub(crate) fn of_size(words: &Question, group: Group) -> Question {
    let (n, f) = (Some(group.n.into()), Some(group.f.into()));
    Question { n, f, ..words.clone() }
}

/// The promises that need a parameter set: the same words with it, for the largest of these
/// groups that the promise is for. Nothing else is asked there.
fn with_parameters(words: &Question, card: &Card, groups: &[Group]) -> Vec<Question> {
    let asked = |requirement: &str| {
        words.require.is_none() || words.required().iter().any(|one| one == requirement)
    };
    let claims = card.claims.iter().filter(|claim| asked(claim.requirement));
    let special = claims.filter_map(|claim| {
        let (key, word) = claim.only?;
        let group = groups.iter().rev().find(|group| (claim.within.admits)(**group))?;
        Some(of_size(words, *group).set(key, word).require(claim.requirement))
    });
    special.collect()
}

/// True if a protocol is named, and nothing is said of who the processes are, how many, and what
/// happens to them.
pub(crate) fn are_open(words: &Question, card: &Card) -> bool {
    let name = words.subject();
    let is_named = name == card.name || card.aliases.contains(&name);
    is_named
        && words.says_only(&["set", "mutant", "require", "max-flips", "search"])
        && words.search.max_losses.is_none()
}

/// Some groups in words.
pub(crate) fn text(groups: &[Group]) -> String {
    let texts = groups.iter().map(|group| format!("n = {}, f = {}", group.n, group.f));
    texts.collect::<Vec<String>>().join("; ")
}

/// Answers for one experiment.
type Ask<'a> = &'a dyn Fn(&Question) -> Result<Report, Failure>;

/// Asks the same of neighbouring groups, where no size is said: one report on all of them.
///
/// The first violation is the one that is shown. A requirement counts as broken if any group breaks
/// it.
pub(crate) fn ask_neighbours(
    words: &Question,
    report: Report,
    ask: Ask<'_>,
) -> Result<Report, Failure> {
    let groups = match are_open(words, &report.card) {
        true => neighbours(&report.card, report.group),
        false => Vec::new(),
    };
    let special = with_parameters(words, &report.card, &groups);
    let mut all = vec![report];
    for words in groups.iter().map(|group| of_size(words, *group)).chain(special) {
        all.push(ask(&words)?);
    }
    let shown = all.iter().position(|one| one.verdict == Verdict::Violated).unwrap_or(0);
    let mut report = all.swap_remove(shown);
    for line in &mut report.requirements {
        let broken = all.iter().find_map(|other| {
            let of = |known: &&Judgment| known.name == line.name;
            let found = other.requirements.iter().find(of)?;
            (found.verdict == Verdict::Violated).then_some(other.group)
        });
        if let (Some(group), true) = (broken, line.verdict != Verdict::Violated) {
            line.verdict = Verdict::Violated;
            line.remark = format!("with {}", text(&[group]));
        }
    }
    if report.verdict != Verdict::Violated && !groups.is_empty() {
        report.notes.push(format!("The same was searched with {}.", text(&groups)));
        if all.iter().any(|other| other.verdict == Verdict::Inconclusive) {
            report.verdict = Verdict::Inconclusive;
        }
    }
    Ok(report)
}
