//! Tells a lost append from a stale read. Their witnesses look alike: it takes the whole history.

use super::{Anomaly, InternedMicroOp, Transaction, TransactionStep, Transactions};
use crate::abbreviate::format_value;
use crate::value::Value;

/// What became of an acknowledged append that the last read of its key lacks.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    /// The list went on without the element.
    Lost,
    /// The element is never seen again, but the reads may all be stale.
    Unseen,
}

/// Says so in the anomaly if an append that a read of its witness lacks is lost for good.
pub(super) fn name_lost_append(all: &Transactions, anomaly: &mut Anomaly) {
    let steps = (1..).zip(&anomaly.witness);
    let steps = steps.flat_map(|(name, one)| one.steps.iter().map(move |step| (name, one, step)));
    let fates = steps.filter_map(|(name, writer, step)| {
        let TransactionStep::Append { key, value } = step else { return None };
        let readers = anomaly.witness.iter().filter(|one| *one != writer && lacks(one, key, value));
        let missed = readers.map(|one| one.invoked).max()?;
        let fate = fate(all, key, all.number_of(value)?, writer.returned?, missed)?;
        Some((fate, name, format_value(key), format_value(value)))
    });
    let Some((fate, name, key, value)) = fates.min() else { return };
    anomaly.explanation = match fate {
        Fate::Lost => format!(
            "T{name}'s append of {value} to key {key} was acknowledged and is lost: in the whole \
             history, the list goes on without it. This shows as {}: {}",
            std::mem::replace(&mut anomaly.name, "lost-append"),
            anomaly.explanation
        ),
        Fate::Unseen => format!(
            "{}. No later read of key {key} has {value}: this is a lost append or a stale read",
            anomaly.explanation
        ),
    };
}

fn lacks(reader: &Transaction, key: &Value, element: &Value) -> bool {
    reader.steps.iter().any(|step| {
        matches!(step, TransactionStep::Read { key: on, value: Some(Value::List(list)) }
            if on == key && !list.contains(element))
    })
}

/// Returns the fate of an element, given the event that acknowledged it and the invocation of a
/// read that missed it.
fn fate(all: &Transactions, key: &Value, element: u32, acked: u32, missed: u32) -> Option<Fate> {
    let key = all.number_of(key)?;
    let (mut reads, mut later) = (Vec::new(), rustc_hash::FxHashSet::default());
    for (at, one) in all.indices().zip(&all.records) {
        for access in all.accesses_of(at).iter().filter(|one| all.keys[one.key() as usize] == key) {
            match *access {
                InternedMicroOp::Write { value, .. } if one.invoked > acked => {
                    _ = later.insert(value)
                }
                InternedMicroOp::ListRead { .. } => {
                    reads.push((one.invoked, all.read_result(access)))
                }
                _ => {}
            }
        }
    }
    let (_, last) = reads.pop().filter(|last| last.0 > acked && !last.1.contains(&element))?;
    reads.retain(|(_, list)| list.contains(&element));
    let goes_on = match reads.is_empty() {
        true => last.iter().any(|one| later.contains(one)),
        false => !reads.iter().any(|(_, list)| list.starts_with(last)),
    };
    let is_unseen = missed > acked && reads.iter().all(|(invoked, _)| *invoked < missed);
    if goes_on { Some(Fate::Lost) } else { is_unseen.then_some(Fate::Unseen) }
}
