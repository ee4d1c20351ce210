//! Chooses the group sizes that `check` examines by default: the smallest that the protocol
//! supports, and its neighbours. Most bugs appear in a small group, but not always in the smallest.

use quorate_kernel::Group;
use quorate_protocols::ProtocolDescriptor;

use crate::input::question::Question;
use crate::report::{RequirementResult, Verdict, VerificationReport};
use quorate_cli::command_error::CommandError;

/// Returns the group sizes next to (n, f) that satisfy the protocol's resilience bound, among (n,
/// 0), (n + 1, f), (n, f + 1) and (n + 1, f + 1). Groups too large to search are left out.
fn neighbours(descriptor: &ProtocolDescriptor, group: Group) -> Vec<Group> {
    let Group { n, f } = group;
    let all = [(n, 0), (n + 1, f), (n, f + 1), (n + 1, f + 1)];
    let groups = all.into_iter().map(|(n, f)| Group { n, f });
    let is_heavy =
        |one: &Group| descriptor.slow_groups.iter().any(|(n, f)| one.n >= *n && one.f >= *f);
    let fits = |one: &Group| *one != group && (descriptor.bound.admits)(*one) && !is_heavy(one);
    groups.filter(fits).collect()
}

/// Returns a copy of the options `question` with the n and f of `group`.
fn with_group(question: &Question, group: Group) -> Question {
    let (n, f) = (Some(group.n.into()), Some(group.f.into()));
    Question { n, f, ..question.clone() }
}

/// Returns one set of check options for each requirement that the protocol claims only under a
/// parameter setting. Each checks just that requirement, in the last of `groups` that the claim
/// covers.
fn parameterised_questions(
    question: &Question,
    descriptor: &ProtocolDescriptor,
    groups: &[Group],
) -> Vec<Question> {
    let is_required = |requirement: &str| {
        question.require.is_none() || question.required().iter().any(|one| one == requirement)
    };
    let claims = descriptor.claims.iter().filter(|claim| is_required(claim.requirement));
    let special = claims.filter_map(|claim| {
        let (key, value) = claim.only?;
        let group = groups.iter().rev().find(|group| (claim.within.admits)(**group))?;
        Some(with_group(question, *group).set(key, value).require(claim.requirement))
    });
    special.collect()
}

/// Returns true if the user's options name a protocol and set nothing but parameters, a mutant,
/// requirements, bit flips, the seed and search options other than `--max-losses`. The group size
/// and the inputs are then unspecified.
pub(crate) fn are_unspecified(question: &Question, descriptor: &ProtocolDescriptor) -> bool {
    let name = question.subject();
    let is_named = name == descriptor.name || descriptor.aliases.contains(&name);
    is_named
        && question.sets_only(&["set", "mutant", "require", "max-flips", "search", "seed"])
        && question.search.max_losses.is_none()
}

/// Formats groups as `n = 3, f = 1; n = 4, f = 1`.
fn format_groups(groups: &[Group]) -> String {
    let texts = groups.iter().map(|group| format!("n = {}, f = {}", group.n, group.f));
    texts.collect::<Vec<String>>().join("; ")
}

/// A callback that model-checks a protocol with the given options and returns the report.
type ModelCheckCallback<'a> = &'a dyn Fn(&Question) -> Result<VerificationReport, CommandError>;

/// Repeats the check for neighbouring groups if no size is specified, and merges the reports.
///
/// The first violation is the one shown. A requirement is violated if any group violates it.
pub(crate) fn check_neighbours(
    question: &Question,
    report: VerificationReport,
    check: ModelCheckCallback<'_>,
) -> Result<VerificationReport, CommandError> {
    let groups = match are_unspecified(question, &report.descriptor) {
        true => neighbours(&report.descriptor, report.group),
        false => Vec::new(),
    };
    let special = parameterised_questions(question, &report.descriptor, &groups);
    let mut all = vec![report];
    for question in groups.iter().map(|group| with_group(question, *group)).chain(special) {
        all.push(check(&question)?);
    }
    let shown = all.iter().position(|one| one.verdict == Verdict::Violated).unwrap_or(0);
    let mut report = all.swap_remove(shown);
    for line in &mut report.requirements {
        let violating_group = all.iter().find_map(|other| {
            let of = |known: &&RequirementResult| known.name == line.name;
            let found = other.requirements.iter().find(of)?;
            (found.verdict == Verdict::Violated).then_some(other.group)
        });
        if let (Some(group), true) = (violating_group, line.verdict != Verdict::Violated) {
            line.verdict = Verdict::Violated;
            line.remark = format!("with {}", format_groups(&[group]));
        }
    }
    if report.verdict != Verdict::Violated {
        let is_cut_short = |group: &Group| {
            all.iter().any(|it| it.group == *group && it.verdict == Verdict::Inconclusive)
        };
        let (unfinished, searched): (Vec<Group>, _) = groups.into_iter().partition(is_cut_short);
        if !searched.is_empty() {
            report.notes.push(format!("Also searched: {}.", format_groups(&searched)));
        }
        if !unfinished.is_empty() {
            report.verdict = Verdict::Inconclusive;
            let groups = format_groups(&unfinished);
            report.notes.push(format!("Not finished within --budget or --memory: {groups}."));
        }
    }
    Ok(report)
}
