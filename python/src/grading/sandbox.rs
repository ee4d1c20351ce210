//! Confines the process of a student's solution on Linux.
//!
//! Landlock limits the files that it can open, and keeps it from tracing other processes. A seccomp
//! filter allows only the system calls that Python and the engines need. That list closes what
//! Landlock leaves open, also to root and on the first kernels that have it: all kinds of sockets,
//! signals, new processes, and the owner, the mode and the length of a file.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};

use landlock::{
    ABI, Access, AccessFs, Ruleset, RulesetAttr, RulesetCreatedAttr, RulesetStatus,
    path_beneath_rules,
};
use rustix::process::{Signal, set_parent_process_death_signal};
use seccompiler::SeccompCmpArgLen::{Dword, Qword};
use seccompiler::SeccompCmpOp::{Eq, MaskedEq, Ne};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCondition, SeccompFilter, SeccompRule,
};

/// The calls that affect only this process, its descriptors, or files that Landlock guards.
const ALLOWED: &[&[libc::c_long]] = &[
    // Descriptors.
    &[libc::SYS_read, libc::SYS_readv, libc::SYS_pread64, libc::SYS_lseek, libc::SYS_getdents64],
    &[libc::SYS_write, libc::SYS_writev, libc::SYS_pwrite64, libc::SYS_ftruncate],
    &[libc::SYS_fsync, libc::SYS_fdatasync, libc::SYS_close, libc::SYS_dup, libc::SYS_dup3],
    // An event loop wakes itself through a pair of sockets.
    &[libc::SYS_pipe2, libc::SYS_eventfd2, libc::SYS_socketpair, libc::SYS_recvfrom],
    &[libc::SYS_getsockname, libc::SYS_getsockopt, libc::SYS_ppoll, libc::SYS_pselect6],
    &[libc::SYS_epoll_create1, libc::SYS_epoll_ctl, libc::SYS_epoll_pwait],
    // Files.
    &[libc::SYS_fstat, libc::SYS_newfstatat, libc::SYS_statx, libc::SYS_readlinkat],
    &[libc::SYS_faccessat, libc::SYS_faccessat2, libc::SYS_getcwd, libc::SYS_chdir],
    &[libc::SYS_mkdirat, libc::SYS_unlinkat, libc::SYS_renameat2, libc::SYS_umask],
    // Memory.
    &[libc::SYS_brk, libc::SYS_munmap, libc::SYS_mremap, libc::SYS_mprotect, libc::SYS_madvise],
    // Threads. An earlier filter answers `clone3`.
    &[libc::SYS_futex, libc::SYS_set_robust_list, libc::SYS_rseq, libc::SYS_clone3],
    &[libc::SYS_sched_yield, libc::SYS_sched_getaffinity, libc::SYS_exit, libc::SYS_exit_group],
    // Signals that arrive.
    &[libc::SYS_rt_sigaction, libc::SYS_rt_sigprocmask, libc::SYS_rt_sigreturn],
    &[libc::SYS_sigaltstack, libc::SYS_restart_syscall, libc::SYS_setitimer],
    // Time.
    &[libc::SYS_clock_gettime, libc::SYS_clock_getres, libc::SYS_gettimeofday, libc::SYS_times],
    &[libc::SYS_nanosleep, libc::SYS_clock_nanosleep, libc::SYS_getrusage],
    // Facts about this process.
    &[libc::SYS_getpid, libc::SYS_getppid, libc::SYS_gettid, libc::SYS_uname, libc::SYS_sysinfo],
    &[libc::SYS_getuid, libc::SYS_geteuid, libc::SYS_getgid, libc::SYS_getegid],
    &[libc::SYS_getrandom],
    // Each check adds the filter of `confinement`.
    &[libc::SYS_seccomp],
    // The older forms of some of these.
    #[cfg(target_arch = "x86_64")]
    &[libc::SYS_stat, libc::SYS_lstat, libc::SYS_access, libc::SYS_readlink, libc::SYS_dup2],
    #[cfg(target_arch = "x86_64")]
    &[libc::SYS_mkdir, libc::SYS_rmdir, libc::SYS_unlink, libc::SYS_rename, libc::SYS_renameat],
    #[cfg(target_arch = "x86_64")]
    &[libc::SYS_pipe, libc::SYS_poll, libc::SYS_select, libc::SYS_epoll_wait, libc::SYS_time],
];

/// For each system call, the rules of which one must match. Without any rule, every call matches.
type Rules = BTreeMap<i64, Vec<SeccompRule>>;

/// Confines the calling thread, and all that it starts.
pub(super) fn enter(folder: &Path, readable: &[PathBuf]) -> Result<(), Box<dyn Error>> {
    // If the grader is killed, no solution stays behind. The filter keeps this from being undone.
    set_parent_process_death_signal(Some(Signal::KILL))?;
    restrict_files(folder, readable)?;

    // A filter cannot read the flags of `clone3`. After this error, the C library calls `clone`.
    let architecture = std::env::consts::ARCH.try_into()?;
    let unknown = SeccompAction::Errno(libc::ENOSYS.unsigned_abs());
    let clone3 = Rules::from([(libc::SYS_clone3, Vec::new())]);
    let denied = SeccompAction::Errno(libc::EPERM.unsigned_abs());
    for filter in [
        SeccompFilter::new(clone3, SeccompAction::Allow, unknown, architecture)?,
        SeccompFilter::new(allowed_calls()?, denied, SeccompAction::Allow, architecture)?,
    ] {
        seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?;
    }
    Ok(())
}

/// Applies the rules of Landlock. A path that does not exist is left out.
fn restrict_files(folder: &Path, readable: &[PathBuf]) -> Result<(), Box<dyn Error>> {
    let read = AccessFs::ReadFile | AccessFs::ReadDir;
    let write = AccessFs::WriteFile | AccessFs::Truncate;
    let make = AccessFs::MakeReg | AccessFs::MakeDir | AccessFs::RemoveFile | AccessFs::RemoveDir;

    let status = Ruleset::default()
        .handle_access(AccessFs::from_all(ABI::V5))?
        .create()?
        .add_rules(path_beneath_rules(readable, read))?
        .add_rules(path_beneath_rules(["/dev/null"], read | write))?
        .add_rules(path_beneath_rules([folder], read | write | make))?
        .restrict_self()?;

    // An older kernel enforces only a part, and the filter then refuses the rest.
    if status.ruleset == RulesetStatus::NotEnforced {
        return Err("Landlock is missing or switched off, and needs Linux 5.13".into());
    }
    Ok(())
}

/// Returns the rules for all calls that may be made.
fn allowed_calls() -> Result<Rules, BackendError> {
    let mut rules = Rules::from_iter(ALLOWED.concat().into_iter().map(|call| (call, Vec::new())));
    let mut allow = |call, conditions: &[SeccompCondition]| {
        let rule = SeccompRule::new(conditions.to_vec())?;
        rules.entry(call).or_default().push(rule);
        Ok::<(), BackendError>(())
    };
    let is = |position, value: u32| SeccompCondition::new(position, Dword, Eq, value.into());
    let is_null = |position| SeccompCondition::new(position, Qword, Eq, 0);
    let has_bits = |position, mask: i32, bits: i32| {
        let (mask, bits) = (mask.unsigned_abs().into(), bits.unsigned_abs().into());
        SeccompCondition::new(position, Dword, MaskedEq(mask), bits)
    };

    // Before Linux 6.2, Landlock lets a file be emptied as it is opened for reading.
    for (call, flags) in [
        (libc::SYS_openat, 2),
        #[cfg(target_arch = "x86_64")]
        (libc::SYS_open, 1),
    ] {
        allow(call, &[has_bits(flags, libc::O_TRUNC, 0)?])?;
        allow(call, &[has_bits(flags, libc::O_ACCMODE, libc::O_WRONLY)?])?;
        allow(call, &[has_bits(flags, libc::O_ACCMODE, libc::O_RDWR)?])?;
    }

    // Threads may be started, but no process. With `vfork`, a wait would look like one for a disk.
    let kind = libc::CLONE_THREAD | libc::CLONE_VFORK;
    allow(libc::SYS_clone, &[has_bits(0, kind, libc::CLONE_THREAD)?])?;

    // The limits can be read, but not raised. That on memory does not count shared memory.
    allow(libc::SYS_prlimit64, &[is(0, 0)?, is_null(2)?])?;
    allow(libc::SYS_mmap, &[has_bits(3, libc::MAP_SHARED | libc::MAP_GROWSDOWN, 0)?])?;
    allow(libc::SYS_mmap, &[has_bits(3, libc::MAP_ANONYMOUS | libc::MAP_GROWSDOWN, 0)?])?;

    // Without an address, data reaches only the other end of a pair of sockets.
    allow(libc::SYS_sendto, &[is_null(4)?])?;

    // `abort` sends a signal to this process. A stopped process would look as if it were suspended
    // from outside, which is not held against a solution.
    for (call, signal) in [(libc::SYS_kill, 1), (libc::SYS_tgkill, 2)] {
        let stop = libc::SIGSTOP.unsigned_abs().into();
        let does_not_stop = SeccompCondition::new(signal, Dword, Ne, stop)?;
        allow(call, &[is(0, std::process::id())?, does_not_stop])?;
    }

    // Other commands of these three calls send signals, or change files that are only readable.
    let flags = [libc::F_GETFD, libc::F_SETFD, libc::F_GETFL, libc::F_SETFL];
    let others = [libc::F_DUPFD, libc::F_DUPFD_CLOEXEC, libc::F_GETLK, libc::F_SETLK];
    for command in flags.into_iter().chain(others) {
        allow(libc::SYS_fcntl, &[is(1, command.unsigned_abs())?])?;
    }
    for request in [libc::TCGETS, libc::FIONBIO, libc::FIOCLEX, libc::FIONCLEX] {
        allow(libc::SYS_ioctl, &[is(1, request as u32)?])?;
    }
    for option in [libc::PR_SET_NO_NEW_PRIVS, libc::PR_SET_NAME, libc::PR_GET_NAME] {
        allow(libc::SYS_prctl, &[is(0, option.unsigned_abs())?])?;
    }
    Ok(rules)
}
