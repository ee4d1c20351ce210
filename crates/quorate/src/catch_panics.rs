//! Catches panics that are not bugs in this program: those in a user's protocol or caused by
//! corrupted data. A call of such a protocol that never returns is caught by [`watch`].

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;

use quorate_kernel::any::Call;
use quorate_simulator::watchdog::announce;
pub(crate) use quorate_simulator::watchdog::watch;

thread_local! {
    static IS_CONTAINED: Cell<bool> = const { Cell::new(false) };
    /// The source location of this thread's most recent caught panic.
    static PANIC_LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// The panic payload by which an interpreter reports an exception in a protocol's handler. It holds
/// the rest of the sentence "p0 raises ...".
#[derive(Debug)]
pub struct Exception(pub String);

/// Makes a call of a user's protocol in sight of [`watch`], and catches its panic.
///
/// # Errors
/// See [`contain`].
pub(crate) fn catch(call: Call, work: &mut dyn FnMut()) -> Result<(), String> {
    if call.unwinds() {
        announce(call, work);
        return Ok(());
    }
    contain(|| announce(call, work))
}

/// Like [`catch`], for a function of a user's protocol that is no handler, such as `configure`.
///
/// # Errors
/// See [`contain`].
pub(crate) fn call<T>(name: &'static str, work: impl FnOnce() -> T) -> Result<T, String> {
    let (mut work, mut done) = (Some(work), None);
    catch(Call::Function(name), &mut || done = work.take().map(|work| work()))?;
    Ok(done.expect("the work has run to its end"))
}

/// Runs `work`, which may take any time, catching any panic without printing it.
///
/// # Errors
/// The panic, as "panics at FILE:LINE:COLUMN: MESSAGE".
pub fn contain<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| match IS_CONTAINED.get() {
            true => PANIC_LOCATION.set(panic.location().map(ToString::to_string)),
            false => hook(panic),
        }));
    });
    let before = IS_CONTAINED.replace(true);
    let done = catch_unwind(AssertUnwindSafe(work));
    IS_CONTAINED.set(before);
    done.map_err(|payload| {
        if let Some(Exception(text)) = payload.downcast_ref() {
            return format!("raises {text}");
        }
        let message = payload.downcast_ref::<String>().map(String::as_str);
        let message = message.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
        let location =
            PANIC_LOCATION.take().map(|location| format!(" at {location}")).unwrap_or_default();
        format!("panics{location}: {}", message.split_whitespace().collect::<Vec<_>>().join(" "))
    })
}
