//! The run lengths and the report format shared by the simulator benchmarks.

use std::time::Duration;

/// Returns the virtual time in microseconds in which a pattern sends about 300,000 messages at a
/// mean delay of 5.5 ms, and the parsed group size.
pub(crate) fn ticks(shape: &str, n: &str) -> Option<(u64, u16)> {
    let n: u16 = n.parse().ok().filter(|n| *n >= 2)?;
    match shape {
        "relay" => Some((1_650_000_000 / u64::from(n), n)),
        // A round lasts as long as its slowest message.
        "rounds" => Some((2_700_000_000 / (u64::from(n) * u64::from(n - 1)), n)),
        _ => None,
    }
}

/// Prints the pattern, the group size, the system, nanoseconds per message and the number of
/// messages.
pub(crate) fn report(system: &str, (shape, n): (&str, u16), sent: u64, time: Duration) {
    let each = time.as_nanos() as f64 / sent.max(1) as f64;
    println!("{shape}-{n} {system} {each:.1} {sent}");
}
