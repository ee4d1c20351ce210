//! Gives up work that overruns its budget, or in which a call of a protocol's own code does not
//! return.
//!
//! Each thread of the watched work publishes the call that it is in, and the thread that asked for
//! the work polls them. It counts polls instead of reading a clock, so time in which the program
//! is suspended or starved does not count against a call.

use std::cell::OnceCell;
use std::fmt::{self, Display};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::Duration;

use quorate_kernel::any::{AnyData, Call};
use quorate_kernel::{Message, Style, Term};

const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// How long one call may take.
const CALL_MAX: Duration = Duration::from_secs(10);

/// How long one call may take once the budget is spent.
const OVERDUE_CALL_MAX: Duration = Duration::from_millis(1500);

/// The time that work gets after its deadline to come to an end. A build for development is about
/// ten times slower.
pub const GRACE: Duration = Duration::from_millis(if cfg!(debug_assertions) { 2_000 } else { 200 });

/// Whether any work of this process was ever given up, which is seldom.
static WAS_ANY_GIVEN_UP: AtomicBool = AtomicBool::new(false);

/// The stack of the watched work, which is no smaller than that of a main thread.
const STACK_BYTES: usize = 64 << 20;

thread_local! {
    static WORKER: OnceCell<Arc<Worker>> = const { OnceCell::new() };
}

/// Something of which work may use only so much.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Resource {
    /// Time on the clock.
    Time,
    /// Resident memory.
    Memory,
}

impl Resource {
    /// Returns how long a call must have run to be the cause of an overrun.
    fn blamed_after(self) -> Duration {
        match self {
            Self::Time => Duration::from_millis(250).max(GRACE / 2),
            Self::Memory => Duration::from_millis(50),
        }
    }
}

/// How work stands with its budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Allowance {
    /// Some of the budget is left.
    Left,
    /// The budget is spent, so the work should be ending by itself.
    Spent(Resource),
    /// The work has not ended by itself.
    Overrun(Resource),
}

/// Why work was given up.
#[derive(Clone, Debug)]
pub enum GivenUp {
    /// A call has not returned. If a resource has run out, the call had less time than usual.
    Stuck(Stuck, Option<Resource>),
    /// It has overrun its budget, and no single call is the cause.
    Overrun(Resource),
}

/// A call that has not returned in time.
#[derive(Clone, Debug)]
pub struct Stuck(pub Call);

impl Display for Stuck {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let show =
            |data: &AnyData| Term::shown(data).text(Style::Short, &|value| value.to_string());
        let (code, event) = match &self.0 {
            Call::Function(name) => ((*name).into(), String::new()),
            Call::Start(who) => (format!("start of {who}"), String::new()),
            Call::Input(who, input) => {
                (format!("on_input of {who}"), format!(" when it gets the input {}", show(input)))
            }
            Call::Message { from, to, message } => {
                let message = Message::label(message, &|value| value.0.to_string());
                (format!("on_message of {to}"), format!(" when it gets {message} from {from}"))
            }
            Call::Timer(who, timer) => {
                (format!("on_timer of {who}"), format!(" when its timer {} fires", show(timer)))
            }
            Call::Send(who, round) => (format!("send of {who}"), format!(" in round {round}")),
            Call::Receive(who, round) => {
                (format!("receive of {who}"), format!(" in round {round}"))
            }
            Call::Lies { from, to } => {
                (format!("lies of {from}"), format!(" for a message to {to}"))
            }
            Call::Observe(who) => ("the observer".into(), format!(" on an event of {who}")),
            Call::Property(name) => (format!("the predicate of {name}"), String::new()),
            Call::Monitor(name) => (format!("the monitor of {name}"), String::new()),
        };
        write!(out, "{code} does not return{event}")
    }
}

impl std::error::Error for Stuck {}

/// The threads of one piece of watched work.
#[derive(Default)]
pub(crate) struct Watchdog {
    workers: Mutex<Vec<Weak<Worker>>>,
    has_given_up: AtomicBool,
}

/// What one thread publishes. It has its cache lines to itself.
#[repr(align(128))]
struct Worker {
    watchdog: Arc<Watchdog>,
    /// The number of calls that the thread is in. Only that thread writes it.
    depth: AtomicU32,
    /// The latest call, and the time for which polls have seen it run.
    latest: Mutex<Option<(Call, Duration)>>,
}

/// Locks a mutex. A panic leaves nothing here half changed.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Watchdog {
    /// Returns the watchdog of the current thread, if it has one.
    pub(crate) fn current() -> Option<Arc<Self>> {
        WORKER.with(|worker| Some(Arc::clone(&worker.get()?.watchdog)))
    }

    /// Watches the current thread, which is new, until it ends.
    pub(crate) fn adopt_thread(self: &Arc<Self>) {
        let new = || {
            Arc::new(Worker { watchdog: Arc::clone(self), depth: 0.into(), latest: None.into() })
        };
        lock(&self.workers).push(WORKER.with(|worker| Arc::downgrade(worker.get_or_init(new))));
    }

    /// Charges one interval to every running call, and returns one that has reached `limit`.
    fn poll(&self, limit: Duration) -> Option<Stuck> {
        let mut workers = lock(&self.workers);
        workers.retain(|worker| worker.strong_count() > 0);
        workers.iter().filter_map(Weak::upgrade).find_map(|worker| {
            let mut latest = lock(&worker.latest);
            let (call, age) = latest.as_mut().filter(|_| worker.depth.load(Relaxed) > 0)?;
            *age += POLL_INTERVAL;
            (*age >= limit).then(|| Stuck(call.clone()))
        })
    }
}

/// Marks the end of a call when it is dropped, also by a panic.
struct Running<'w>(&'w Worker);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.depth.store(self.0.depth.load(Relaxed) - 1, Relaxed);
    }
}

/// Runs `work`, which makes `call`, in sight of the [`watch`] around it, if there is one.
pub fn announce(call: Call, work: &mut dyn FnMut()) {
    WORKER.with(|worker| {
        let Some(worker) = worker.get() else { return work() };
        while worker.watchdog.has_given_up.load(Relaxed) {
            thread::park();
        }
        *lock(&worker.latest) = Some((call, Duration::ZERO));
        worker.depth.store(worker.depth.load(Relaxed) + 1, Relaxed);
        let _running = Running(worker);
        work();
    });
}

/// Ends the current thread if its work was given up, which frees its memory. A loop calls this if
/// it may run for long, and has no partial result to return.
#[inline]
pub fn leave_if_given_up() {
    #[cold]
    fn look() {
        if Watchdog::current().is_some_and(|watchdog| watchdog.has_given_up.load(Relaxed)) {
            // Nobody waits for the thread any more, and this unwinds without a message.
            std::panic::resume_unwind(Box::new(()));
        }
    }

    if WAS_ANY_GIVEN_UP.load(Relaxed) {
        look();
    }
}

/// Does `work` on a new thread, and watches the calls that it [announces](announce) there and in
/// [`run_in_parallel`](crate::run_in_parallel). On WebAssembly it only does the work.
///
/// # Errors
/// If the work overruns its `allowance`, or a call has taken 10 s, or 1.5 s once the budget is
/// spent. A thread cannot be killed. So the threads of the work go on until they
/// [leave](leave_if_given_up) or end, or sleep from their next call on.
///
/// # Panics
/// If `work` panics, or no thread can be started.
pub fn watch<T: Send + 'static>(
    allowance: impl Fn() -> Allowance,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, GivenUp> {
    if cfg!(target_family = "wasm") {
        return Ok(work());
    }
    let watchdog = Arc::<Watchdog>::default();
    let (shared, (alive, ended)) = (Arc::clone(&watchdog), mpsc::channel::<()>());
    let watched = move || {
        let _alive = alive;
        shared.adopt_thread();
        work()
    };
    let thread = thread::Builder::new().stack_size(STACK_BYTES).spawn(watched);
    let thread = thread.expect("a thread can be started");
    while ended.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let given_up = match allowance() {
            Allowance::Left => watchdog.poll(CALL_MAX).map(|call| GivenUp::Stuck(call, None)),
            Allowance::Spent(resource) => {
                watchdog.poll(OVERDUE_CALL_MAX).map(|call| GivenUp::Stuck(call, Some(resource)))
            }
            Allowance::Overrun(resource) => match watchdog.poll(resource.blamed_after()) {
                Some(call) => Some(GivenUp::Stuck(call, Some(resource))),
                None => Some(GivenUp::Overrun(resource)),
            },
        };
        if let Some(why) = given_up {
            watchdog.has_given_up.store(true, Relaxed);
            WAS_ANY_GIVEN_UP.store(true, Relaxed);
            return Err(why);
        }
    }
    Ok(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
}
