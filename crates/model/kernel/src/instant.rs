//! Readings of a clock, which a handler can store, send, shift and compare (decision 0081).
//!
//! In the simulator and on real machines an instant is *concrete*: a number of ticks. In a search
//! it is *symbolic*: a variable plus a number of ticks. A comparison of two variables is then a
//! question to the search, which tries each answer that the earlier ones leave possible.

use alloc::boxed::Box;
use alloc::format;
use core::cell::{Cell, RefCell};
use core::cmp::Ordering;
use core::fmt::{self, Debug, Display};
use core::hash::{Hash, Hasher};
use core::ops::{Add, AddAssign, Sub};

use crate::clocks::decimal;
use crate::{Coded, DataType, DecodeError, Form, Reader, Reflect, Term, Writer};

/// A reading of the clock of some process, from [`now`](crate::Context::now).
///
/// A handler can store and send an instant, add ticks (1,000 per millisecond), compare it, and wait
/// for it with [`set_timer_at`](crate::Context::set_timer_at). To compare readings of two
/// processes, the protocol or the question must state a [skew](crate::Clocks::skew). The default is
/// earlier than every reading.
///
/// ```
/// # use quorate_kernel::{Context, Instant, Protocol};
/// fn has_expired<P: Protocol>(granted: Instant, cx: &mut Context<'_, P>) -> bool {
///     cx.now() > granted + 110_000
/// }
/// ```
///
/// A handler cannot read the number of an instant. If it prints or encodes one, a check refuses it.
///
/// ```compile_fail,E0616
/// fn is_early(instant: quorate_kernel::Instant) -> bool {
///     instant.ticks < 5
/// }
/// ```
#[derive(Clone, Copy)]
pub struct Instant {
    /// The variable, counted from 1, or 0 for a concrete instant.
    pub(crate) variable: u16,
    pub(crate) ticks: i64,
}

/// The time from one [`Instant`] to another. It can only be compared with a number of ticks.
///
/// ```
/// # use quorate_kernel::Instant;
/// fn is_fresh(asked: Instant, now: Instant) -> bool {
///     now - asked < 90_000
/// }
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Elapsed {
    from: Instant,
    to: Instant,
}

/// The place at which a handler reads its clock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ClockReading {
    /// The name of the source file.
    pub file: &'static str,
    /// The line, counted from 1.
    pub line: u32,
    /// Whether the handler has sent a message to another process before this reading.
    pub is_after_send: bool,
    /// Whether it has made an output before this reading.
    pub is_after_output: bool,
}

/// The point within a handler at which it sets a timer, given by what the handler has done before.
/// Its process may pause on either side of that point.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct TimerStart {
    /// The number of messages that it has sent.
    pub sends: usize,
    /// The number of outputs that it has made.
    pub outputs: usize,
    /// The number of its readings of the clock. `None` stands for all that it has asked for.
    pub readings: Option<usize>,
    /// A number that is larger than that of each timer which it has set before.
    pub rank: usize,
}

/// Answers whether one symbolic instant is earlier than another, which has another variable.
pub type InstantOrder = Box<dyn FnMut(Instant, Instant) -> bool>;

/// What a search has installed while code of a protocol runs.
#[derive(Default)]
struct Search {
    order: RefCell<Option<InstantOrder>>,
    uses: Cell<Unsupported>,
}

/// What code of a protocol has done that a search with symbolic instants cannot follow.
#[derive(Clone, Copy, Default, Debug)]
pub struct Unsupported {
    /// It has printed or encoded a symbolic instant.
    pub prints_instant: bool,
    /// A predicate has asked for the messages in flight.
    pub reads_messages: bool,
}

#[cfg(not(target_os = "none"))]
fn with_search<T>(access: impl FnOnce(&Search) -> T) -> T {
    extern crate std;

    std::thread_local! {
        static SEARCH: Search = Search::default();
    }
    SEARCH.with(access)
}

/// No search runs on a machine without an operating system.
#[cfg(target_os = "none")]
fn with_search<T>(access: impl FnOnce(&Search) -> T) -> T {
    access(&Search::default())
}

/// Puts back the order that was installed before, also if a handler panics.
struct Restore(Option<InstantOrder>);

impl Restore {
    fn after(order: Option<InstantOrder>) -> Self {
        Self(with_search(|search| search.order.replace(order)))
    }
}

impl Drop for Restore {
    fn drop(&mut self) {
        with_search(|search| search.order.replace(self.0.take()));
    }
}

/// Runs code of a protocol, whose comparisons of symbolic instants `order` answers.
pub(crate) fn with_order<T>(order: InstantOrder, code: impl FnOnce() -> T) -> (T, Unsupported) {
    let _restore = Restore::after(Some(order));
    with_search(|search| search.uses.take());
    let result = code();
    (result, with_search(|search| search.uses.take()))
}

/// Notes that a predicate asks for the messages in flight.
pub(crate) fn note_use_of_messages() {
    with_search(|search| search.uses.update(|uses| Unsupported { reads_messages: true, ..uses }));
}

/// Runs code of an engine within a step. It compares instants as data, and asks no question.
pub(crate) fn as_data<T>(code: impl FnOnce() -> T) -> T {
    let _restore = Restore::after(None);
    code()
}

fn has_order() -> bool {
    with_search(|search| search.order.borrow().is_some())
}

impl Instant {
    /// The instant that is earlier than every reading, whatever is added to it.
    pub const LONG_AGO: Self = Self { variable: 0, ticks: i64::MIN };

    #[inline]
    fn is_before(self, other: Self) -> bool {
        if self.variable == other.variable {
            return self.ticks < other.ticks;
        }

        // The only concrete instant of a search is `LONG_AGO`, which has the least variable.
        let by_variable = self.variable < other.variable;
        if self.variable == 0 || other.variable == 0 {
            return by_variable;
        }
        with_search(|search| match &mut *search.order.borrow_mut() {
            Some(order) => order(self, other),
            None => by_variable,
        })
    }

    fn shifted(self, ticks: i128) -> Self {
        if self.ticks == Self::LONG_AGO.ticks {
            return self;
        }
        let ticks = (i128::from(self.ticks) + ticks).clamp((i64::MIN + 1).into(), i64::MAX.into());
        Self { ticks: ticks as i64, ..self }
    }

    /// Notes that the number of a symbolic instant is being read. A search cannot follow that.
    fn expose(self) {
        if self.variable != 0 && has_order() {
            with_search(|search| {
                search.uses.update(|uses| Unsupported { prints_instant: true, ..uses })
            });
        }
    }
}

impl Default for Instant {
    fn default() -> Self {
        Self::LONG_AGO
    }
}

impl PartialEq for Instant {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Instant {}

impl Ord for Instant {
    fn cmp(&self, other: &Self) -> Ordering {
        if self.is_before(*other) {
            Ordering::Less
        } else if other.is_before(*self) {
            Ordering::Greater
        } else {
            Ordering::Equal
        }
    }
}

/// Each operator asks one question, where `cmp` may need two, which would split a search further.
impl PartialOrd for Instant {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }

    fn lt(&self, other: &Self) -> bool {
        self.is_before(*other)
    }

    fn le(&self, other: &Self) -> bool {
        !other.is_before(*self)
    }

    fn gt(&self, other: &Self) -> bool {
        other.is_before(*self)
    }

    fn ge(&self, other: &Self) -> bool {
        !self.is_before(*other)
    }
}

/// Two variables may stand for equal instants, so within a step of a search all hashes are equal.
impl Hash for Instant {
    fn hash<H: Hasher>(&self, state: &mut H) {
        if self.variable == 0 || !has_order() {
            (self.variable, self.ticks).hash(state);
        }
    }
}

impl Add<u64> for Instant {
    type Output = Self;

    fn add(self, ticks: u64) -> Self {
        self.shifted(ticks.into())
    }
}

impl AddAssign<u64> for Instant {
    fn add_assign(&mut self, ticks: u64) {
        *self = *self + ticks;
    }
}

impl Sub<u64> for Instant {
    type Output = Self;

    fn sub(self, ticks: u64) -> Self {
        self.shifted(-i128::from(ticks))
    }
}

impl Sub for Instant {
    type Output = Elapsed;

    fn sub(self, earlier: Self) -> Elapsed {
        Elapsed { from: earlier, to: self }
    }
}

impl PartialEq<u64> for Elapsed {
    fn eq(&self, ticks: &u64) -> bool {
        self.to == self.from + *ticks
    }
}

impl PartialOrd<u64> for Elapsed {
    fn partial_cmp(&self, ticks: &u64) -> Option<Ordering> {
        Some(self.to.cmp(&(self.from + *ticks)))
    }

    fn lt(&self, ticks: &u64) -> bool {
        self.to < self.from + *ticks
    }

    fn le(&self, ticks: &u64) -> bool {
        self.to <= self.from + *ticks
    }

    fn gt(&self, ticks: &u64) -> bool {
        self.to > self.from + *ticks
    }

    fn ge(&self, ticks: &u64) -> bool {
        self.to >= self.from + *ticks
    }
}

/// It is written as the time on its clock, such as `@90.5ms`.
impl Display for Instant {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.expose();
        match self.variable {
            0 if self.ticks == Self::LONG_AGO.ticks => out.write_str("long ago"),
            0 => write!(out, "@{}ms", decimal(self.ticks.into(), 3)),
            variable => write!(out, "t{variable}+{}ms", decimal(self.ticks.into(), 3)),
        }
    }
}

impl Debug for Instant {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        Display::fmt(self, out)
    }
}

impl Reflect for Instant {
    fn to_term(&self, _: Form) -> Term {
        Term::words(format!("{self}"))
    }

    fn data_type() -> DataType {
        DataType::Dynamic
    }
}

impl Coded for Instant {
    fn encode(&self, to: &mut Writer<'_>) {
        self.expose();
        self.ticks.encode(to);
    }

    fn decode(from: &mut Reader<'_>) -> Result<Self, DecodeError> {
        i64::decode(from).map(|ticks| Self { variable: 0, ticks })
    }
}
