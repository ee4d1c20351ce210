//! The formulas that are tried for a threshold that is left open.
//!
//! A threshold is the number of messages that a process waits for, as a formula in the number n of
//! processes and the number f of faults, such as `n-f` or `(n+f)/2+1`. Division rounds down.

/// Returns the formulas (an + bf + c)/2 for a from 0 to 2, b from -4 to 4 and c from -1 to 4, each
/// in its simplest form, and then those in thirds of n.
pub(super) fn candidates() -> Vec<String> {
    let halves = (0..=2).flat_map(|a| (-4..=4).map(move |b| (a, b, 2)));
    let thirds = (1..=2).flat_map(|a| (-1..=1).map(move |b| (a, 3 * b, 3)));

    let mut formulas = Vec::new();
    for (a, b, divisor) in halves.chain(thirds) {
        for c in -1..=2 * divisor {
            if let Some(formula) = formula([a, b, c], divisor)
                && !formulas.contains(&formula)
            {
                formulas.push(formula);
            }
        }
    }
    formulas
}

/// Formats (an + bf + c)/divisor, with the whole parts outside the fraction: (n + 2f + 3)/2 becomes
/// `(n+1)/2+f+1`. Returns `None` unless a term with n or f is positive.
fn formula(coefficients: [i32; 3], divisor: i32) -> Option<String> {
    let [a, b, c] = coefficients;
    if a <= 0 && b <= 0 {
        return None;
    }

    let is_whole = |number: i32| number % divisor == 0;
    let mut numerator = String::new();
    let mut whole_terms = String::new();
    for (factor, name) in [(a, "n"), (b, "f")] {
        if is_whole(factor) {
            push_term(&mut whole_terms, factor / divisor, name);
        } else {
            push_term(&mut numerator, factor, name);
        }
    }

    // If the numerator has neither n nor f, the remainder of c is rounded away.
    let mut fraction = String::new();
    if !numerator.is_empty() {
        push_term(&mut numerator, c.rem_euclid(divisor), "");
        let sum = numerator.trim_start_matches('+');
        fraction = if sum.starts_with('-') {
            format!("+(0{sum})/{divisor}")
        } else if sum.contains(['+', '-']) {
            format!("+({sum})/{divisor}")
        } else {
            format!("+{sum}/{divisor}")
        };
    }

    // The part with n comes first.
    let mut text =
        if a != 0 && is_whole(a) { whole_terms + &fraction } else { fraction + &whole_terms };
    push_term(&mut text, c.div_euclid(divisor), "");
    Some(text.trim_start_matches('+').into())
}

/// Appends a term with its sign, such as `+2n` or `-f`. The name of a constant term is empty.
fn push_term(sum: &mut String, factor: i32, name: &str) {
    match factor {
        0 => {}
        1 if !name.is_empty() => *sum += &format!("+{name}"),
        -1 if !name.is_empty() => *sum += &format!("-{name}"),
        _ => *sum += &format!("{factor:+}{name}"),
    }
}
