//! What the next leader may propose.

use alloc::vec::Vec;

use quorate_kernel::{Domain, Group, Value};

use super::{BOTH, Cx, Evidence, Form, OLD_EVIDENCE, Report};

/// How reports are weighed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Scale {
    /// What comes from the latest view counts.
    Latest,
    /// Certificates count before all else.
    CertificatesFirst,
    /// Everything counts alike.
    Both,
}

impl Scale {
    pub(super) fn of<F: Form>(cx: &Cx<'_, F>) -> Self {
        match () {
            () if cx.is_flawed(OLD_EVIDENCE) => Self::CertificatesFirst,
            () if cx.is_flawed(BOTH) => Self::Both,
            () => Self::Latest,
        }
    }
}

/// What reports leave open.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Choice {
    /// Nothing can have been decided.
    Any,
    /// One of these values, and no other.
    Of(Vec<Value>),
}

impl Choice {
    /// True if this value may be proposed.
    pub(super) fn allows(&self, value: Value) -> bool {
        match self {
            Self::Any => true,
            Self::Of(values) => values.contains(&value),
        }
    }

    /// What a leader proposes that would like to propose `own`.
    pub(super) fn pick(&self, own: Option<Value>) -> Option<Value> {
        match self {
            Self::Any => own,
            Self::Of(values) => own.filter(|own| values.contains(own)).or(values.first().copied()),
        }
    }
}

/// The rule: what was prepared last may have been decided, and nothing else. Where a first exchange
/// can decide, so may what f+1 processes accepted: all did then, and at most f of those who report
/// it lie. What comes from the latest view counts.
pub(super) fn of<'a>(
    reports: impl Iterator<Item = &'a Report> + Clone,
    scale: Scale,
    group: Group,
    domain: Domain,
) -> Choice {
    let prepared = reports.clone().filter_map(|report| report.prepared).max();
    let accepted = domain.values().filter_map(|v| vouched(v, reports.clone(), group)).max();
    let best =
        match (prepared, accepted) {
            _ if scale == Scale::Both => return both(reports, group, domain),
            (Some(prepared), Some(accepted)) if scale == Scale::Latest => {
                if accepted.0 > prepared.0 { Some(accepted) } else { Some(prepared) }
            }
            (prepared, accepted) => prepared.or(accepted),
        };
    best.map_or(Choice::Any, |(_, value)| Choice::Of([value].into()))
}

/// A value that f+1 reports say was accepted, with the view that f+1 of them reach.
fn vouched<'a>(
    value: Value,
    reports: impl Iterator<Item = &'a Report>,
    group: Group,
) -> Option<Evidence> {
    let accepted = reports.filter_map(|report| report.accepted);
    let mut views: Vec<u32> =
        accepted.filter(|(_, of)| *of == value).map(|(view, _)| view).collect();
    views.sort_unstable_by(|a, b| b.cmp(a));
    views.get(usize::from(group.f)).map(|view| (*view, value))
}

/// The rule of FaB Paxos: a value is allowed if no other one has most of the answers, and no other
/// one has a certificate.
fn both<'a>(
    reports: impl Iterator<Item = &'a Report> + Clone,
    group: Group,
    domain: Domain,
) -> Choice {
    let most = (group.size() - usize::from(group.f) + 1).div_ceil(2);
    let stands_against = |other: &Value| {
        let named = reports.clone().filter_map(|report| report.accepted);
        let mut proven = reports.clone().filter_map(|report| report.prepared);
        named.filter(|(_, value)| value == other).count() >= most
            || proven.any(|(_, value)| value == *other)
    };
    let strong: Vec<Value> = domain.values().filter(stands_against).collect();
    let allowed = |value: &Value| strong.iter().all(|other| other == value);
    if strong.is_empty() {
        return Choice::Any;
    }
    Choice::Of(domain.values().filter(allowed).collect())
}
