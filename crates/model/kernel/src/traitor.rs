//! What a traitor may say.

use alloc::boxed::Box;
use alloc::vec::Vec;

/// Makes the word of one reading.
type Say<'a, M> = Box<dyn Fn(&[u32]) -> M + 'a>;

/// The words for one message, as an odometer: one digit for each independent choice.
pub struct Vocabulary<'a, M> {
    digits: Vec<u32>,
    say: Option<Say<'a, M>>,
    silence_is_a_word: bool,
}

impl<M> core::fmt::Debug for Vocabulary<'_, M> {
    fn fmt(&self, out: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(out, "Vocabulary{:?}", self.digits)
    }
}

impl<'a, M: Clone + 'a> Vocabulary<'a, M> {
    /// Nothing to say.
    pub fn none() -> Self {
        Self { digits: Vec::new(), say: None, silence_is_a_word: false }
    }

    /// One word of a list.
    pub fn one_of(words: Vec<M>) -> Self {
        if words.is_empty() {
            return Self::none();
        }
        Self::odometer([words.len() as u32].into(), move |digits| words[digits[0] as usize].clone())
    }

    /// A word for every reading of an odometer whose k-th digit runs below `digits[k]`.
    pub fn odometer(digits: Vec<u32>, say: impl Fn(&[u32]) -> M + 'a) -> Self {
        if digits.contains(&0) {
            return Self::none();
        }
        Self { digits, say: Some(Box::new(say)), silence_is_a_word: false }
    }

    /// States that some word is, to every receiver, the same as saying nothing.
    pub fn with_silence(mut self) -> Self {
        self.silence_is_a_word = true;
        self
    }

    /// The same words, each wrapped.
    pub fn map<N: 'a>(self, wrap: impl Fn(M) -> N + 'a) -> Vocabulary<'a, N> {
        let Self { digits, say, silence_is_a_word } = self;
        let say = say.map(|say| -> Say<'a, N> { Box::new(move |reading| wrap(say(reading))) });
        Vocabulary { digits, say, silence_is_a_word }
    }

    /// True if saying nothing is already among the words.
    pub fn silence_is_a_word(&self) -> bool {
        self.silence_is_a_word
    }

    /// The number of words; `None` beyond `u64::MAX`.
    pub fn size(&self) -> Option<u64> {
        match self.say {
            None => Some(0),
            Some(_) => self.digits.iter().try_fold(1u64, |all, &d| all.checked_mul(u64::from(d))),
        }
    }

    /// The range of every digit.
    pub fn digits(&self) -> &[u32] {
        &self.digits
    }

    /// The word of one reading; `None` if it does not fit the odometer.
    pub fn word(&self, reading: &[u32]) -> Option<M> {
        let fits = reading.len() == self.digits.len()
            && reading.iter().zip(&self.digits).all(|(at, below)| at < below);
        self.say.as_ref().filter(|_| fits).map(|say| say(reading))
    }

    /// Every reading of the odometer, the last digit turning fastest.
    pub fn readings(&self) -> impl Iterator<Item = Vec<u32>> + '_ {
        let mut reading = self.say.as_ref().map(|_| alloc::vec![0; self.digits.len()]);
        core::iter::from_fn(move || {
            let now = reading.take()?;
            reading = advance(now.clone(), &self.digits);
            Some(now)
        })
    }

    /// All words, in the order of their readings.
    pub fn words(&self) -> impl Iterator<Item = M> + '_ {
        self.readings().filter_map(|reading| self.word(&reading))
    }
}

/// The next reading of an odometer, or `None` after the last.
fn advance(mut reading: Vec<u32>, digits: &[u32]) -> Option<Vec<u32>> {
    for at in (0..reading.len()).rev() {
        reading[at] += 1;
        if reading[at] < digits[at] {
            return Some(reading);
        }
        reading[at] = 0;
    }
    None
}
