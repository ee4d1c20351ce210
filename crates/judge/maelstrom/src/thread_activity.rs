//! Samples the activity of a process and its threads from Linux's `/proc`.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::process::Signal;

/// The numbers of the system calls that can sleep with a timeout, each with the index of its
/// timeout argument, where 0 or -1 means no timeout. Other calls sleep until an event.
#[cfg(target_arch = "x86_64")]
const SLEEP_SYSCALLS: &[(u64, usize)] = &[
    (7, 2),
    (23, 4),
    (35, 0),
    (128, 2),
    (202, 3),
    (230, 2),
    (232, 3),
    (270, 4),
    (271, 2),
    (281, 3),
    (441, 3),
];
#[cfg(target_arch = "aarch64")]
const SLEEP_SYSCALLS: &[(u64, usize)] =
    &[(22, 3), (72, 4), (73, 2), (98, 3), (101, 0), (115, 2), (137, 2), (441, 3)];
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
const SLEEP_SYSCALLS: &[(u64, usize)] = &[];

/// The number of the system call `futex`.
const FUTEX: u64 = if cfg!(target_arch = "x86_64") { 202 } else { 98 };

/// The number of `restart_syscall`, in which a thread continues a sleep after SIGCONT.
const RESTART: u64 = if cfg!(target_arch = "x86_64") { 219 } else { 128 };

/// The shortest relative `futex` timeout that is not counted as a timer, in seconds. Go's runtime
/// wakes up once a minute in every program.
const LONG_SLEEP_SECONDS: u64 = 30;

/// A sample of the scheduling state of all threads of a node.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct ThreadActivity {
    /// True if all threads of the node's process and its descendants were asleep when sampled.
    pub(crate) all_asleep: bool,
    /// The `schedstat` line of each thread: how long and how often it has run.
    schedstats: Vec<String>,
    /// True if a thread is running or will wake up without input.
    pub(crate) has_timer: bool,
}

impl ThreadActivity {
    /// Samples a process and all its descendants.
    pub(crate) fn sample(process: u32) -> Self {
        let mut all = Self { all_asleep: true, ..Self::default() };
        for process in process_tree(process) {
            let threads = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten();
            for thread in threads.flatten().map(|thread| thread.path()) {
                let read = |name: &str| fs::read_to_string(thread.join(name)).unwrap_or_default();
                all.schedstats.push(read("schedstat"));
                let state = read("stat");
                let state = state.rsplit_once(") ").map_or("", |(_, rest)| rest);
                all.all_asleep &= state.starts_with(['S', 'Z', 'X']) || state.is_empty();
                all.has_timer = all.has_timer || has_timer(&thread);
            }
            all.has_timer = all.has_timer || all.all_asleep && has_kernel_timer(process);
        }
        all
    }

    /// Returns the total CPU time of the threads, in nanoseconds.
    pub(crate) fn cpu_time(&self) -> u64 {
        self.schedstats
            .iter()
            .filter_map(|schedstats| schedstats.split(' ').next()?.parse::<u64>().ok())
            .sum()
    }
}

/// Returns the PIDs of a process and all its descendants, such as a program started by a shell.
pub(crate) fn process_tree(process: u32) -> Vec<u32> {
    let mut all = vec![process];
    let mut at = 0;
    while let Some(process) = all.get(at) {
        let threads = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten();
        let children = threads
            .flatten()
            .filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok());
        let children: String = children.collect();
        all.extend(children.split_whitespace().filter_map(|child| child.parse::<u32>().ok()));
        at += 1;
    }
    all
}

/// Returns whether a thread is running or sleeping with a timeout, or its state cannot be
/// determined. A relative `futex` timeout of at least `LONG_SLEEP_SECONDS` does not count.
fn has_timer(thread: &Path) -> bool {
    let Ok(call) = fs::read_to_string(thread.join("syscall")) else { return thread.exists() };
    let mut fields = call.split_whitespace();
    let number = fields.next().and_then(|number| number.parse::<u64>().ok());
    let Some(number) = number else { return !call.starts_with("-1") };
    let Some((_, timeout_index)) = SLEEP_SYSCALLS.iter().find(|(sleeps, _)| *sleeps == number)
    else {
        return SLEEP_SYSCALLS.is_empty() || number == RESTART;
    };
    let argument = |at| u64::from_str_radix(fields.clone().nth(at)?.strip_prefix("0x")?, 16).ok();
    match argument(*timeout_index) {
        Some(0 | 0xffff_ffff | u64::MAX) => false,
        // `FUTEX_WAIT` takes a pointer to a relative timeout; other operations take an absolute
        // time.
        Some(address) if number == FUTEX && argument(1).is_some_and(|call| call & 0x7f == 0) => {
            timespec_seconds(thread, address)
                .is_none_or(|timespec_seconds| timespec_seconds < LONG_SLEEP_SECONDS)
        }
        _ => true,
    }
}

/// True if a process may have a timer that no thread sleeps for: a timerfd, a POSIX timer, or an
/// alarm. Linux does not show alarms, so a handler for SIGALRM counts as one, unless SIGPROF has a
/// handler too: Go's runtime handles all signals.
fn has_kernel_timer(process: u32) -> bool {
    let read =
        |name: &str| fs::read_to_string(format!("/proc/{process}/{name}")).unwrap_or_default();
    let status = read("status");
    let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
    let caught = caught.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
    let handles = |signal: Signal| caught >> (signal.as_raw() - 1) & 1 == 1;
    let is_armed = |file: fs::DirEntry| {
        let info = fs::read_to_string(file.path()).unwrap_or_default();
        info.lines().any(|line| line.starts_with("it_value:") && !line.ends_with("(0, 0)"))
    };
    let files = fs::read_dir(format!("/proc/{process}/fdinfo"));
    handles(Signal::ALARM) && !handles(Signal::PROF)
        || !read("timers").is_empty()
        || files.into_iter().flatten().flatten().any(is_armed)
}

/// Reads the seconds field of the `timespec` at `address` in a thread's memory.
fn timespec_seconds(thread: &Path, address: u64) -> Option<u64> {
    let mut bytes = [0; 8];
    File::open(thread.join("mem")).ok()?.read_exact_at(&mut bytes, address).ok()?;
    Some(u64::from_ne_bytes(bytes))
}
