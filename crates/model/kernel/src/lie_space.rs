//! Lie spaces: the finite sets of messages that a Byzantine process may send.

use alloc::boxed::Box;
use alloc::vec::Vec;

/// A function that builds the message a Byzantine process sends, given the message's mixed-radix
/// index.
type LieBuilder<'a, M> = Box<dyn Fn(&[u32]) -> M + 'a>;

/// The messages that a Byzantine process may send in place of one message. Each lie has a
/// mixed-radix index, with one digit per independent choice.
pub struct LieSpace<'a, M> {
    radices: Vec<u32>,
    build: Option<LieBuilder<'a, M>>,
    includes_silence: bool,
}

impl<M> core::fmt::Debug for LieSpace<'_, M> {
    fn fmt(&self, out: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(out, "LieSpace{:?}", self.radices)
    }
}

impl<'a, M: Clone + 'a> LieSpace<'a, M> {
    /// Returns the empty lie space: a Byzantine process has no forged message to send.
    pub fn none() -> Self {
        Self { radices: Vec::new(), build: None, includes_silence: false }
    }

    /// Returns the lie space in which a Byzantine process may send any one of the listed messages.
    pub fn one_of(lies: Vec<M>) -> Self {
        if lies.is_empty() {
            return Self::none();
        }
        Self::mixed_radix([lies.len() as u32].into(), move |digits| {
            lies[digits[0] as usize].clone()
        })
    }

    /// Returns the lie space in which a Byzantine process may send `build(index)` for each index
    /// whose k-th digit is below `radices[k]`.
    pub fn mixed_radix(radices: Vec<u32>, build: impl Fn(&[u32]) -> M + 'a) -> Self {
        if radices.contains(&0) {
            return Self::none();
        }
        Self { radices, build: Some(Box::new(build)), includes_silence: false }
    }

    /// Declares that one of the messages that a Byzantine process may send is indistinguishable,
    /// for every receiver, from sending nothing.
    pub fn with_silence(mut self) -> Self {
        self.includes_silence = true;
        self
    }

    /// Applies `wrap` to every message that a Byzantine process may send.
    pub fn map<N: 'a>(self, wrap: impl Fn(M) -> N + 'a) -> LieSpace<'a, N> {
        self.around(move |build| wrap(build()))
    }

    /// Builds every message through `wrap`, which gets the function that builds the original.
    pub(crate) fn around<N: 'a>(self, wrap: impl Fn(&dyn Fn() -> M) -> N + 'a) -> LieSpace<'a, N> {
        let Self { radices: digits, build, includes_silence } = self;
        let build = build
            .map(|build| -> LieBuilder<'a, N> { Box::new(move |index| wrap(&|| build(index))) });
        LieSpace { radices: digits, build, includes_silence }
    }

    /// Returns true if one of the messages that a Byzantine process may send is equivalent to
    /// sending nothing.
    pub fn includes_silence(&self) -> bool {
        self.includes_silence
    }

    /// Returns the number of messages that a Byzantine process may choose from, or `None` if it
    /// exceeds `u64::MAX`.
    pub fn size(&self) -> Option<u64> {
        match self.build {
            None => Some(0),
            Some(_) => self.radices.iter().try_fold(1u64, |all, &d| all.checked_mul(u64::from(d))),
        }
    }

    /// Returns the number of options for each independent choice that makes up a Byzantine message:
    /// the radices of the message's index.
    pub fn radices(&self) -> &[u32] {
        &self.radices
    }

    /// Returns the Byzantine message with this mixed-radix index, or `None` if the index is out of
    /// range.
    pub fn lie(&self, index: &[u32]) -> Option<M> {
        let fits = index.len() == self.radices.len()
            && index.iter().zip(&self.radices).all(|(at, below)| at < below);
        self.build.as_ref().filter(|_| fits).map(|build| build(index))
    }

    /// Returns the mixed-radix indices of all messages that a Byzantine process may send, in
    /// lexicographic order.
    pub fn indices(&self) -> impl Iterator<Item = Vec<u32>> + '_ {
        let mut index = self.build.as_ref().map(|_| alloc::vec![0; self.radices.len()]);
        core::iter::from_fn(move || {
            let now = index.take()?;
            index = next_index(now.clone(), &self.radices);
            Some(now)
        })
    }

    /// Returns all messages that a Byzantine process may send, in the order of their indices.
    pub fn lies(&self) -> impl Iterator<Item = M> + '_ {
        self.indices().filter_map(|index| self.lie(&index))
    }
}

/// Increments a mixed-radix number. Returns `None` on overflow.
fn next_index(mut index: Vec<u32>, radices: &[u32]) -> Option<Vec<u32>> {
    for at in (0..index.len()).rev() {
        index[at] += 1;
        if index[at] < radices[at] {
            return Some(index);
        }
        index[at] = 0;
    }
    None
}
