//! The formulas that are tried for a threshold that is left open.

/// Returns the formulas (an + bf + c)/2 for a from 0 to 2, b from -4 to 4 and c from -1 to 4, each
/// in its simplest form, and then those in thirds of n.
pub(super) fn candidates() -> Vec<String> {
    let mut all = Vec::new();
    let halves = (0..=2).flat_map(|a| (-4..=4).map(move |b| (a, b, 2)));
    let thirds = (1..=2).flat_map(|a| (-1..=1).map(move |b| (a, 3 * b, 3)));
    for (a, b, divisor) in halves.chain(thirds) {
        for formula in (-1..=2 * divisor).map(|c| formula([a, b, c], divisor)) {
            all.extend(formula.filter(|new| !all.contains(new)));
        }
    }
    all
}

/// Formats (an + bf + c)/divisor. Returns `None` unless a term with n or f is positive.
fn formula(coefficients: [i32; 3], divisor: i32) -> Option<String> {
    let [a, b, c] = coefficients;
    let is_whole = |number: i32| number % divisor == 0;
    let (mut inside, mut outside) = (String::new(), String::new());
    for (factor, name) in [(a, "n"), (b, "f")] {
        if is_whole(factor) {
            term(&mut outside, factor / divisor, name)
        } else {
            term(&mut inside, factor, name)
        }
    }
    let fraction = match inside.is_empty() {
        true => String::new(),
        false => {
            term(&mut inside, c.rem_euclid(divisor), "");
            let sum = inside.trim_start_matches('+');
            match sum.strip_prefix('-') {
                Some(_) => format!("+(0{sum})/{divisor}"),
                None if sum.contains(['+', '-']) => format!("+({sum})/{divisor}"),
                None => format!("+{sum}/{divisor}"),
            }
        }
    };
    let mut all = if a != 0 && is_whole(a) { outside + &fraction } else { fraction + &outside };
    term(&mut all, c.div_euclid(divisor), "");
    (a > 0 || b > 0).then(|| all.trim_start_matches('+').into())
}

fn term(out: &mut String, factor: i32, name: &str) {
    match factor {
        0 => {}
        1 | -1 if !name.is_empty() => {
            *out += &format!("{}{name}", if factor < 0 { '-' } else { '+' })
        }
        _ => *out += &format!("{factor:+}{name}"),
    }
}
