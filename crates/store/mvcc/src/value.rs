//! Reference-counted byte strings for keys and values.

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Deref, Range};
use std::sync::Arc;

/// A shared immutable byte buffer: a key, or an encoded command that contains values.
pub type Bytes = Arc<[u8]>;

/// The value of a key. It may be a slice of a shared buffer, such as the command that wrote it, so
/// that the store and the log share most of their memory.
#[derive(Clone)]
pub struct Value {
    buffer: Bytes,
    from: usize,
    until: usize,
}

impl Value {
    /// Returns the slice `part` of `buffer`, which must be in bounds. A slice of less than half the
    /// buffer is copied, so that a small value does not keep a large buffer alive.
    pub(crate) fn within(buffer: &Bytes, part: Range<usize>) -> Self {
        if 2 * part.len() < buffer.len() {
            return Self::from(&buffer[part]);
        }
        Self { buffer: Arc::clone(buffer), from: part.start, until: part.end }
    }
}

impl Deref for Value {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.buffer[self.from..self.until]
    }
}

impl From<&[u8]> for Value {
    fn from(bytes: &[u8]) -> Self {
        Self { buffer: bytes.into(), from: 0, until: bytes.len() }
    }
}

impl From<Vec<u8>> for Value {
    fn from(bytes: Vec<u8>) -> Self {
        Self::from(&bytes[..])
    }
}

impl<const N: usize> From<&[u8; N]> for Value {
    fn from(bytes: &[u8; N]) -> Self {
        Self::from(&bytes[..])
    }
}

impl Default for Value {
    fn default() -> Self {
        Self::from(&[])
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Value {}

impl PartialOrd for Value {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Value {
    fn cmp(&self, other: &Self) -> Ordering {
        (**self).cmp(&**other)
    }
}

impl Hash for Value {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (**self).hash(state);
    }
}

impl fmt::Debug for Value {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_shares_the_buffer_only_if_it_fills_half_of_it() {
        let buffer: Bytes = (0..100).collect::<Vec<u8>>().into();
        for (part, shared) in [(10..60, true), (0..100, true), (10..59, false), (7..7, false)] {
            let value = Value::within(&buffer, part.clone());
            assert_eq!(*value, buffer[part.clone()]);
            assert_eq!(value, Value::from(buffer[part.clone()].to_vec()));
            assert_eq!(Arc::ptr_eq(&value.buffer, &buffer), shared, "{part:?}");
        }
    }
}
