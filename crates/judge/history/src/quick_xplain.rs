//! Minimises a violation, whether it consists of operations, transactions or steps.

/// Returns a minimal subset of `among` that is a violation together with `fixed`, by QuickXplain
/// (Junker, AAAI 2004), which applies because a superset of a violation is a violation. All of
/// `among` with `fixed` must be a violation. With `check_fixed`, `fixed` alone is tested first.
pub(crate) fn quick_xplain(
    is_violation: &mut dyn FnMut(&[u32]) -> bool,
    fixed: &mut Vec<u32>,
    check_fixed: bool,
    among: &[u32],
) -> Vec<u32> {
    if check_fixed && is_violation(fixed) {
        return Vec::new();
    }
    if among.len() <= 1 {
        return among.to_vec();
    }
    let (early, late) = among.split_at(among.len() / 2);
    let base = fixed.len();
    fixed.extend(early);
    let of_late = quick_xplain(is_violation, fixed, true, late);
    fixed.truncate(base);
    fixed.extend(&of_late);
    let mut found = quick_xplain(is_violation, fixed, !of_late.is_empty(), early);
    fixed.truncate(base);
    found.extend(of_late);
    found
}
