//! Catches panics that are not bugs in this program: those in a user's protocol or caused by
//! corrupted data. A call of such a protocol that never returns is caught by [`watch`].
//!
//! [`watch`]: crate::watchdog::watch

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;

use quorate_kernel::any::Call;

use crate::watchdog::announce;

thread_local! {
    /// Whether this thread is inside [`contain`], where a panic is not printed.
    static IS_CONTAINED: Cell<bool> = const { Cell::new(false) };
    /// The source location of this thread's most recent caught panic.
    static PANIC_LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// The panic payload by which an interpreter reports an exception in a protocol's handler. It holds
/// the rest of the sentence "p0 raises ...".
#[derive(Debug)]
pub struct Exception(pub String);

/// Makes a call of a user's protocol in sight of the watchdog, and catches its panic.
///
/// # Errors
/// See [`contain`].
pub fn catch(call: Call, work: &mut dyn FnMut()) -> Result<(), String> {
    // The panic of such a call is caught further out, or belongs to no run.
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
pub fn call<T>(name: &'static str, work: impl FnOnce() -> T) -> Result<T, String> {
    // `catch` takes a closure that could be called again, so `work` is moved out of an option.
    let mut pending = Some(work);
    let mut result = None;
    catch(Call::Function(name), &mut || result = pending.take().map(|work| work()))?;
    Ok(result.expect("the work has run to its end"))
}

/// Runs `work`, which may take any time, catching any panic without printing it.
///
/// # Errors
/// The panic, as "panics at FILE:LINE:COLUMN: MESSAGE".
pub fn contain<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    install_hook();

    // Calls may be nested, so the flag is restored and not cleared.
    let was_contained = IS_CONTAINED.replace(true);
    let result = catch_unwind(AssertUnwindSafe(work));
    IS_CONTAINED.set(was_contained);

    result.map_err(|payload| describe(&*payload))
}

/// Installs, once for the process, the hook that records the location of a contained panic in place
/// of printing it. Any other panic goes to the previous hook.
fn install_hook() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if IS_CONTAINED.get() {
                PANIC_LOCATION.set(panic.location().map(ToString::to_string));
            } else {
                previous_hook(panic);
            }
        }));
    });
}

/// Describes the panic that this thread has just caught, on one line.
fn describe(payload: &(dyn Any + Send)) -> String {
    if let Some(Exception(text)) = payload.downcast_ref() {
        return format!("raises {text}");
    }

    let message = payload.downcast_ref::<String>().map(String::as_str);
    let message = message.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message");
    let message = message.split_whitespace().collect::<Vec<_>>().join(" ");
    match PANIC_LOCATION.take() {
        Some(location) => format!("panics at {location}: {message}"),
        None => format!("panics: {message}"),
    }
}
