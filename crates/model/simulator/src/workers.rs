//! Work on several threads.

/// Does the same work with each worker at once, and returns what each came to, in their order.
///
/// The first works on the thread of the caller: one worker needs no other thread, and can work
/// where none can be started.
///
/// # Panics
/// If one of them does.
pub fn at_once<W: Send, T: Send>(
    workers: impl IntoIterator<Item = W>,
    work: impl Fn(W) -> T + Sync,
) -> Vec<T> {
    let mut workers = workers.into_iter();
    let Some(first) = workers.next() else { return Vec::new() };
    let work = &work;
    std::thread::scope(|scope| {
        let others: Vec<_> = workers.map(|worker| scope.spawn(move || work(worker))).collect();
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
        assert_eq!(at_once([1], |one| (one, std::thread::current().id())), [(1, here)]);
        assert_eq!(
            at_once(0..3, |one| (one, std::thread::current().id() == here)),
            [(0, true), (1, false), (2, false)]
        );
    }
}
