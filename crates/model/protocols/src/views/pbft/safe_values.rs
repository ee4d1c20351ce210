//! The view-change rule of PBFT and FaB: the values that a new leader may safely propose.

use alloc::vec::Vec;

use quorate_kernel::{Domain, Group, Value};

use super::{BOTH_CONDITIONS, Cx, OLD_EVIDENCE, PbftVariant, ValueInView, ViewChangeReport};

/// The rule for weighing the evidence in view-change reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ViewChangeEvidenceRule {
    /// In a view change, the accepted or prepared value from the latest view wins. This is the
    /// correct rule.
    LatestView,
    /// In a view change, a prepared certificate beats any later acceptance, as in Zyzzyva. This
    /// rule is an injected bug.
    CertificatesFirst,
    /// In a view change, evidence from all views has equal weight, as in FaB Paxos. This rule is an
    /// injected bug.
    BothConditions,
}

impl ViewChangeEvidenceRule {
    pub(super) fn current<F: PbftVariant>(cx: &Cx<'_, F>) -> Self {
        match () {
            () if cx.has_mutation(OLD_EVIDENCE) => Self::CertificatesFirst,
            () if cx.has_mutation(BOTH_CONDITIONS) => Self::BothConditions,
            () => Self::LatestView,
        }
    }
}

/// The values that a quorum of view-change reports allows a leader to propose.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum SafeProposalValues {
    /// The new leader may propose any value, because none can have been decided.
    Any,
    /// The new leader may propose only one of these values.
    OneOf(Vec<Value>),
}

impl SafeProposalValues {
    /// Returns true if `value` may be proposed.
    pub(super) fn allows(&self, value: Value) -> bool {
        match self {
            Self::Any => true,
            Self::OneOf(values) => values.contains(&value),
        }
    }

    /// Returns the value for a new leader to propose: its preference `own` if the view-change
    /// reports allow it, and otherwise the first allowed value, if any.
    pub(super) fn pick(&self, own: Option<Value>) -> Option<Value> {
        match self {
            Self::Any => own,
            Self::OneOf(values) => {
                own.filter(|own| values.contains(own)).or(values.first().copied())
            }
        }
    }
}

/// Returns the values that the reports allow. Only the most recently prepared value can have been
/// decided. With the fast path, so can a value that f+1 processes report as accepted: a fast
/// decision means that all accepted it, and at most f reports are false. The evidence from the
/// latest view wins.
pub(super) fn from_reports<'a>(
    reports: impl Iterator<Item = &'a ViewChangeReport> + Clone,
    rule: ViewChangeEvidenceRule,
    group: Group,
    domain: Domain,
) -> SafeProposalValues {
    let prepared = reports.clone().filter_map(|report| report.prepared).max();
    let accepted = domain.values().filter_map(|v| vouched(v, reports.clone(), group)).max();
    let best = match (prepared, accepted) {
        _ if rule == ViewChangeEvidenceRule::BothConditions => {
            return fab_rule(reports, group, domain);
        }
        (Some(prepared), Some(accepted)) if rule == ViewChangeEvidenceRule::LatestView => {
            if accepted.0 > prepared.0 {
                Some(accepted)
            } else {
                Some(prepared)
            }
        }
        (prepared, accepted) => prepared.or(accepted),
    };
    best.map_or(SafeProposalValues::Any, |(_, value)| SafeProposalValues::OneOf([value].into()))
}

/// If at least f+1 reports name `value` as accepted, returns it with the highest view v such that
/// f+1 of them accepted it in v or later.
fn vouched<'a>(
    value: Value,
    reports: impl Iterator<Item = &'a ViewChangeReport>,
    group: Group,
) -> Option<ValueInView> {
    let accepted = reports.filter_map(|report| report.accepted);
    let mut views: Vec<u32> = accepted
        .filter(|(_, accepted_value)| *accepted_value == value)
        .map(|(view, _)| view)
        .collect();
    views.sort_unstable_by(|a, b| b.cmp(a));
    views.get(usize::from(group.f)).map(|view| (*view, value))
}

/// Applies the published rule of FaB Paxos: a value is allowed if no other value has a majority of
/// the reports or a certificate.
fn fab_rule<'a>(
    reports: impl Iterator<Item = &'a ViewChangeReport> + Clone,
    group: Group,
    domain: Domain,
) -> SafeProposalValues {
    let threshold = (group.size() - usize::from(group.f) + 1).div_ceil(2);
    let blocks_others = |other: &Value| {
        let named = reports.clone().filter_map(|report| report.accepted);
        let mut proven = reports.clone().filter_map(|report| report.prepared);
        named.filter(|(_, value)| value == other).count() >= threshold
            || proven.any(|(_, value)| value == *other)
    };
    let blocking: Vec<Value> = domain.values().filter(blocks_others).collect();
    let allowed = |value: &Value| blocking.iter().all(|other| other == value);
    if blocking.is_empty() {
        return SafeProposalValues::Any;
    }
    SafeProposalValues::OneOf(domain.values().filter(allowed).collect())
}
