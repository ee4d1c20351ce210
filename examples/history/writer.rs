//! Tests a small store with five clients, and prints the history. --stale breaks the store.
use std::io::{Error, ErrorKind};
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::{thread, time::Duration};

const CLIENTS: u32 = 5;
static LEADER: AtomicU32 = AtomicU32::new(0);
static COPY: AtomicU32 = AtomicU32::new(0);
static ASKED: AtomicU32 = AtomicU32::new(1);

/// The system under test. Replace this with a request to your own system.
fn ask(f: &str, value: u32) -> Result<u32, Error> {
    let asked = ASKED.fetch_add(1, SeqCst);
    thread::sleep(Duration::from_micros(u64::from(asked * 619 % 1000)));
    let mut answer = value;
    if f == "write" {
        LEADER.store(value, SeqCst);
        if value % 10 == 2 {
            COPY.store(value, SeqCst); // The replica lags behind.
        }
    } else {
        let stale = std::env::args().any(|word| word == "--stale");
        answer = if stale { &COPY } else { &LEADER }.load(SeqCst);
    }
    // Some responses are lost.
    if asked.is_multiple_of(50) { Err(ErrorKind::TimedOut.into()) } else { Ok(answer) }
}

/// Prints one event of the history. `println!` keeps the lines of different threads apart.
fn event(process: u32, kind: &str, f: &str, value: u32) {
    let value = if value == 0 { "null".to_string() } else { value.to_string() };
    println!(r#"{{"process":{process},"type":"{kind}","f":"{f}","key":"x","value":{value}}}"#);
}

fn client(mut process: u32) {
    for number in 1..=100 {
        let (f, value) =
            if number * 7 % 5 < 3 { ("read", 0) } else { ("write", 1000 * process + number) };
        event(process, "invoke", f, value);
        match ask(f, value) {
            Ok(answer) => event(process, "ok", f, answer),
            // The operation definitely did not take effect.
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => {
                event(process, "fail", f, value);
            }
            // After a timeout, for example, the operation may have taken effect or still may.
            Err(_) => {
                event(process, "info", f, value);
                process += CLIENTS; // The client continues as a new process.
            }
        }
    }
}

fn main() {
    thread::scope(|scope| {
        for process in 0..CLIENTS {
            scope.spawn(move || client(process));
        }
    });
}
