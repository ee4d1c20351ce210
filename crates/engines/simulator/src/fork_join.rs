//! A fork-join helper over scoped threads.

use crate::watchdog::Watchdog;

/// Calls `work` on each of `workers` concurrently and returns the results in order.
///
/// The first runs on the caller's thread, so a single worker also runs on platforms without
/// threads. The caller's watchdog, if any, watches them all.
///
/// # Panics
/// If a worker panics.
pub fn run_in_parallel<W: Send, T: Send>(
    workers: impl IntoIterator<Item = W>,
    work: impl Fn(W) -> T + Sync,
) -> Vec<T> {
    let mut workers = workers.into_iter();
    let Some(first) = workers.next() else { return Vec::new() };
    let watchdog = Watchdog::current();
    let watched = &|worker| {
        watchdog.iter().for_each(Watchdog::adopt_thread);
        work(worker)
    };
    std::thread::scope(|scope| {
        let others: Vec<_> = workers.map(|worker| scope.spawn(move || watched(worker))).collect();
        let mut all = vec![work(first)];
        for other in others {
            all.push(other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
        all
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_worker_stays_on_the_thread_of_its_caller() {
        let here = std::thread::current().id();
        assert_eq!(run_in_parallel([1], |one| (one, std::thread::current().id())), [(1, here)]);
        assert_eq!(
            run_in_parallel(0..3, |one| (one, std::thread::current().id() == here)),
            [(0, true), (1, false), (2, false)]
        );
    }
}
