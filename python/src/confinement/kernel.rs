//! The seccomp filters of a confined thread on Linux, and the marks that they leave.
//!
//! A filter can answer a system call with an error or with a signal, but not with both:
//!
//! - A call that names a peer gets the signal, which no library can hide. It is not executed, and
//!   seems to succeed. The socket stays unconnected, so the next call on it fails.
//! - Any other call gets an error number of our own, which stays in `errno`. A signal would make
//!   `send` return a false count, with which a driver could write beyond its buffer.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};

use errno::{Errno, errno, set_errno};
use seccompiler::SeccompCmpArgLen::{Dword, Qword};
use seccompiler::SeccompCmpOp::{Eq, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCondition, SeccompFilter, SeccompRule,
};

/// The error number of a refused call, as in `_execution/isolation/outside.py`. No real error has
/// it.
const REFUSED: u16 = 4021;

/// The calls that use a connection, wait for one, or run another program.
const ALWAYS_REFUSED: &[libc::c_long] = &[
    libc::SYS_sendto,
    libc::SYS_sendmsg,
    libc::SYS_sendmmsg,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_recvmmsg,
    libc::SYS_shutdown,
    libc::SYS_listen,
    libc::SYS_accept,
    libc::SYS_accept4,
    libc::SYS_io_uring_enter,
    libc::SYS_execve,
    libc::SYS_execveat,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_fork,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_vfork,
];

/// The calls that write to any descriptor, as TLS does, each with the position of that argument.
const WRITES: &[(libc::c_long, u8)] = &[
    (libc::SYS_write, 0),
    (libc::SYS_writev, 0),
    (libc::SYS_pwrite64, 0),
    (libc::SYS_pwritev, 0),
    (libc::SYS_pwritev2, 0),
    (libc::SYS_ftruncate, 0),
    (libc::SYS_splice, 2),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_sendfile, 0),
];

/// The signal sets both. The first is cleared when it is read, and the second by the next check.
static HAS_NEW_TRAP: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
static HAS_TRAPPED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// For each system call, the rules of which one must match. Without any rule, every call matches.
type Rules = BTreeMap<i64, Vec<SeccompRule>>;

/// Confines the calling thread for good. `sockets` are the descriptors that lead outside already.
pub(super) fn confine(sockets: &[u32]) -> Result<(), Box<dyn Error>> {
    forget_traps();
    if !handles_traps() {
        return Err("SIGSYS cannot be handled".into());
    }

    // The kernel ends the whole program if it traps a thread that has blocked the signal, and the
    // threads of libraries often block all signals. So a change of the mask only seems to succeed.
    let changes_mask = SeccompRule::new(vec![SeccompCondition::new(1, Qword, Ne, 0)?])?;
    apply(Rules::from([(libc::SYS_rt_sigprocmask, vec![changes_mask])]), SeccompAction::Errno(0))?;

    // A filter cannot read the flags of `clone3`. After this error, the C library calls `clone`.
    let unknown = SeccompAction::Errno(libc::ENOSYS.unsigned_abs());
    apply(Rules::from([(libc::SYS_clone3, Vec::new())]), unknown)?;

    apply(refused_calls(sockets)?, SeccompAction::Errno(REFUSED.into()))?;

    // Where two filters match, the kernel prefers the signal to the error.
    let has_address = SeccompRule::new(vec![SeccompCondition::new(4, Qword, Ne, 0)?])?;
    let naming_peers = [(libc::SYS_connect, Vec::new()), (libc::SYS_sendto, vec![has_address])];
    apply(Rules::from(naming_peers), SeccompAction::Trap)
}

/// Returns the rules for the calls that fail with [`REFUSED`].
fn refused_calls(sockets: &[u32]) -> Result<Rules, BackendError> {
    let mut rules = Rules::from_iter(ALWAYS_REFUSED.iter().map(|call| (*call, Vec::new())));

    // The engines start threads, so `clone` is refused only if it would make a process.
    let thread_flag = libc::CLONE_THREAD.unsigned_abs().into();
    let makes_process = SeccompCondition::new(0, Dword, MaskedEq(thread_flag), 0)?;
    rules.insert(libc::SYS_clone, vec![SeccompRule::new(vec![makes_process])?]);

    // A socket that is made later cannot be connected, so only the open ones could take data.
    for (call, position) in WRITES {
        for socket in sockets {
            let is_socket = SeccompCondition::new(*position, Dword, Eq, (*socket).into())?;
            rules.entry(*call).or_default().push(SeccompRule::new(vec![is_socket])?);
        }
    }
    Ok(rules)
}

/// Adds a filter to the calling thread, which answers the calls of `rules` with `action`.
fn apply(rules: Rules, action: SeccompAction) -> Result<(), Box<dyn Error>> {
    let architecture = std::env::consts::ARCH.try_into()?;
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, action, architecture)?;
    Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
}

/// Installs the handler of the signal, once, and returns whether there is one.
///
/// It is never removed, because a thread that a library has started may outlive its check.
fn handles_traps() -> bool {
    static HAS_HANDLER: OnceLock<bool> = OnceLock::new();
    *HAS_HANDLER.get_or_init(|| {
        let register = |flag| signal_hook::flag::register(libc::SIGSYS, Arc::clone(flag)).is_ok();
        register(&HAS_NEW_TRAP) && register(&HAS_TRAPPED)
    })
}

pub(super) fn forget_traps() {
    HAS_NEW_TRAP.store(false, Ordering::Relaxed);
    HAS_TRAPPED.store(false, Ordering::Relaxed);
}

pub(super) fn take_refused_call() -> bool {
    let has_failed = errno() == Errno(REFUSED.into());
    if has_failed {
        set_errno(Errno(0));
    }
    HAS_NEW_TRAP.swap(false, Ordering::Relaxed) || has_failed
}

pub(super) fn has_trapped() -> bool {
    HAS_TRAPPED.load(Ordering::Relaxed)
}
