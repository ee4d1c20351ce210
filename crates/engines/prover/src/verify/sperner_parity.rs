//! Verifies that an odd number of the given executions decide k + 1 values (Sperner's lemma).
//!
//! Count the simplices whose vertices decide all values 0 to k. Each has exactly one face that
//! decides all but k, and any other simplex has none or two. The count thus has the same parity as
//! the number of such faces in the boundary, which consists of the faces that belong to an odd
//! number of simplices. A vertex decides a value that it has heard of. So a face that has not heard
//! of one of these values never counts, and one that has heard of k might count and is not allowed.
//! The others are counted recursively, down to vertices that have heard only of 0.

use std::collections::HashSet;

use super::model_conditions::{check_admissible, must_agree, must_have_decided};
use super::replay::{ViewInterner, replay};
use super::{InvalidCertificate, VerifiedCertificateSummary};
use crate::certificate::{Question, RoundModel, Simplex};

/// A set of simplices modulo 2, each given by its sorted view ids.
type Mod2Chain = HashSet<Vec<u32>>;

pub(super) fn verify_parity(
    question: &Question,
    simplices: &[Simplex],
) -> Result<VerifiedCertificateSummary, InvalidCertificate> {
    let bad = |at: usize, reason: String| InvalidCertificate { link: Some(at), reason };
    let order = question.model == RoundModel::LateOrder;
    if question.model.is_byzantine() || question.model.is_two_generals() || order {
        let reason = "the parity argument does not apply to this model".into();
        return Err(InvalidCertificate { link: None, reason });
    }
    let size = usize::from(question.k) + 1;
    let mut view_table = ViewInterner::default();
    let (mut odd, mut corners, mut decided) = (Mod2Chain::new(), Vec::new(), HashSet::new());
    for (at, Simplex { execution, who }) in simplices.iter().enumerate() {
        let replayed = replay(question, execution, &mut view_table).map_err(|why| bad(at, why))?;
        check_admissible(question, &replayed, &view_table).map_err(|why| bad(at, why))?;
        if who.len() > size || !who.is_sorted_by(|a, b| a < b) {
            return Err(bad(at, format!("these are not {size} processes in order")));
        }
        let mut views = Vec::new();
        for p in who {
            let view = replayed.views[usize::from(question.rounds)].get(usize::from(*p));
            let Some(view) = view.copied().flatten() else {
                return Err(bad(at, format!("there is no process p{p} in the end")));
            };
            if !must_agree(question, *p, question.rounds, &replayed) {
                return Err(bad(at, format!("p{p} need not agree: it is faulty")));
            }
            if must_have_decided(question, *p, question.rounds, &replayed) {
                decided.insert(view);
            }
            views.push(view);
        }
        if who.len() == size {
            corners.extend(who.iter().zip(&views).map(|(p, view)| (at, *p, *view)));
            toggle(&mut odd, views);
        }
    }
    if let Some((at, p, _)) = corners.iter().find(|(_, _, view)| !decided.contains(view)) {
        return Err(bad(*at, format!("nothing shows that p{p} has to decide: it is faulty")));
    }
    let global_error = |reason: String| InvalidCertificate { link: None, reason };
    check_odd_parity(odd, question.k, &view_table).map_err(global_error)?;
    Ok(VerifiedCertificateSummary { checked: simplices.len() as u64 })
}

fn toggle(odd: &mut Mod2Chain, mut views: Vec<u32>) {
    views.sort_unstable();
    if !odd.remove(&views) {
        odd.insert(views);
    }
}

/// Checks that an odd number of these simplices decide 0 to k under every decision function.
fn check_odd_parity(odd: Mod2Chain, k: u16, view_table: &ViewInterner) -> Result<(), String> {
    if k == 0 {
        // Each simplex is a single vertex that decides 0.
        let even = || "in an even number of the executions all may decide differently".into();
        return (odd.len() % 2 == 1).then_some(()).ok_or_else(even);
    }
    let mut boundary = Mod2Chain::new();
    for views in &odd {
        for left_out in 0..views.len() {
            let face = (0..views.len()).filter(|at| *at != left_out).map(|at| views[at]);
            toggle(&mut boundary, face.collect());
        }
    }
    let fewer = (1 << k) - 1;
    let mut counted = Mod2Chain::new();
    for face in boundary {
        let heard = face.iter().fold(0, |all, view| all | view_table.values(*view));
        if heard & fewer != fewer {
            continue;
        }
        if heard >> k & 1 == 1 {
            return Err(format!(
                "the executions do not close: there is a face that belongs to one alone, and \
                 nothing says whether it decides {k}"
            ));
        }
        counted.insert(face);
    }
    check_odd_parity(counted, k - 1, view_table)
}
