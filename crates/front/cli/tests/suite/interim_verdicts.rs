//! A slow check says on standard error what it knows so far, and Ctrl-C keeps that.

use std::io::{BufRead as _, BufReader, Read as _};
use std::process::{Child, Command, Stdio};

use crate::PROGRAM;
use crate::program::split;

/// Starts a check whose guided searches go on for an hour, long after its proof.
fn start(options: &str) -> Child {
    Command::new(PROGRAM)
        .args(split(&format!("check paxos --no-theorem -n 2 -f 0 --threads 1 {options}")))
        .env_remove("QUORATE_PROGRESS")
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program starts")
}

#[test]
fn ctrl_c_after_the_proof_ends_with_that_proof() {
    let mut child = start("--budget 1h");
    let mut lines = BufReader::new(child.stderr.take().expect("it is piped")).lines();
    let mut texts = lines.by_ref().map(|line| line.expect("the program prints UTF-8"));
    let proof = texts.find(|line| line.starts_with("so far: proved for all ballots: "));
    assert!(proof.is_some(), "the program has ended without an interim proof");
    // `timeout` sends its signal twice.
    let id = child.id().to_string();
    let kill = Command::new("kill").args(["-s", "INT", &id, &id]).status();
    assert!(kill.expect("there is a kill").success());

    let mut answer = String::new();
    let mut output = child.stdout.take().expect("it is piped");
    output.read_to_string(&mut answer).expect("the program prints UTF-8");
    assert_eq!(child.wait().expect("it ends").code(), Some(0), "{answer}");
    let first = answer.lines().next().unwrap_or_default();
    assert!(first.starts_with("proved for all ballots: "), "{answer}");
    assert!(first.ends_with("cut short"), "{answer}");
    assert!(answer.contains("it was interrupted"), "{answer}");
}

#[test]
fn a_quiet_check_has_no_interim_verdicts() {
    let [loud, quiet] =
        ["", "-q"].map(|quiet| start(&format!("--guided 60000 --budget 1.5s {quiet}")));
    let [loud, quiet] =
        [loud, quiet].map(|child| child.wait_with_output().expect("it ends").stderr);
    assert_eq!(String::from_utf8_lossy(&loud), "so far: no violation found (paxos)\n");
    assert_eq!(String::from_utf8_lossy(&quiet), "");
}
