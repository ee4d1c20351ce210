//! Catches panics that are not bugs in this program: those in a user's protocol or caused by
//! corrupted data.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;

thread_local! {
    static IS_CONTAINED: Cell<bool> = const { Cell::new(false) };
    /// The source location of this thread's most recent caught panic.
    static PANIC_LOCATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// The panic payload by which an interpreter reports an exception in a protocol's handler. It holds
/// the rest of the sentence "p0 raises ...".
#[derive(Debug)]
pub struct Exception(pub String);

/// Runs protocol code, catching any panic without printing it.
///
/// # Errors
/// The panic, as "panics at FILE:LINE:COLUMN: MESSAGE".
pub(crate) fn catch(work: &mut dyn FnMut()) -> Result<(), String> {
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

/// Runs `work` and returns its result, catching any panic without printing it.
///
/// # Errors
/// See [`catch`].
pub(crate) fn contain<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    let (mut work, mut done) = (Some(work), None);
    catch(&mut || done = work.take().map(|work| work()))?;
    Ok(done.expect("the work has run to its end"))
}
