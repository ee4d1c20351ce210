//! Follows the runbooks of the guide word for word, and runs the scripts in `tests/cases`.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

/// Runs bash in a new folder, with 100 ports from `PORT` on. The test fails if bash does.
pub(crate) fn bash(args: &[&str]) {
    // The last of the ports marks them as taken, also for the tests of other processes.
    let free = |port: u16| Some((port, TcpListener::bind(("127.0.0.1", port + 99)).ok()?));
    let (port, _mark) = (11_000..14_000).step_by(100).find_map(free).expect("some are free");
    let programs = Path::new(crate::PROGRAM).parent().expect("it is in a folder").display();
    let (folder, mut command) =
        (tempfile::tempdir().expect("there is room"), Command::new("timeout"));
    command.args(["600", "bash"]).args(args).current_dir(&folder).env("PORT", port.to_string());
    command.env("PATH", format!("{programs}:{}", env::var("PATH").unwrap_or_default()));
    let out = command.output().expect("there is bash");
    assert!(
        out.status.success(),
        "{}",
        String::from_utf8_lossy(&[out.stdout, out.stderr].concat())
    );
}

pub(crate) fn case(name: &str) {
    bash(&[&format!("{}/tests/cases/{name}.sh", env!("CARGO_MANIFEST_DIR"))]);
}

/// Shows the logs of a runbook's machines, and ends the processes that still run on them.
const END: &str = "tail m*/log; for pid in m*/pid; do crash ${pid:1:1} || true; done";

/// Runs the commands of the introduction to the runbooks, and then those under `heading`.
fn runbook(heading: &str) {
    let guide = fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../docs/how-to/operate-the-store.md"
    ));
    let guide = guide.expect("it is there");
    let chapter = guide.split("\n## ").find(|it| it.starts_with("Runbooks")).expect("it has them");
    let sections: Vec<_> = chapter.split("\n### ").collect();
    assert_eq!(sections.len(), 1 + 6, "each runbook needs a test");
    let text =
        [sections[0], sections.iter().find(|it| it.starts_with(heading)).expect(heading)].concat();
    let commands: String = text.split("```").filter_map(|it| it.strip_prefix("sh\n")).collect();
    bash(&["-exc", &format!("trap '{END}' EXIT\n{commands}")]);
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn the_tutorial_loses_no_write() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/tutorials/run-the-store.md");
    let page = fs::read_to_string(page).expect("it is there");
    let blocks: Vec<&str> = page.split("```").filter_map(|it| it.strip_prefix("sh\n")).collect();
    let (stop, steps) = blocks.split_last().expect("it has commands");

    // The page has the ports 23000, 23010 and 23020. `status` fails while a member is down.
    let steps = steps.concat().replace("230", "$((PORT / 100))");
    let steps = steps.replacen("status demo", "status demo || true", 1);
    let restarted = "127.0.0.1:$((PORT + 10 * ${leader#p}))";
    let read = format!("ETCDCTL_ENDPOINTS={restarted} etcdctl get greeting | grep again");
    bash(&["-exc", &format!("trap '{stop}' EXIT\n{steps}{read}")]);
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn one_disk_is_lost() {
    runbook("One disk");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn a_file_is_damaged() {
    runbook("A file");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn the_majority_is_lost() {
    runbook("The majority");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn a_backup_is_bad() {
    runbook("A backup");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn a_member_on_simplex_has_a_bad_disk() {
    runbook("A member on Simplex");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn certificates_are_renewed() {
    runbook("Certificates");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn restore_drops_tls() {
    case("restore-drops-tls");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn restore_keeps_settings() {
    case("restore-keeps-settings");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn revision_has_16_digits() {
    case("revision-has-16-digits");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn log_reader_stalls() {
    case("log-reader-stalls");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn output_is_never_read() {
    case("output-is-never-read");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn join_asks_a_frozen_member() {
    case("join-asks-a-frozen-member");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn up_after_a_replacement() {
    case("up-after-a-replacement");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn version_has_a_third_field() {
    case("version-has-a-third-field");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn last_survivor() {
    case("last-survivor");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, etcdutl"]
fn restore_twice() {
    case("restore-twice");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn damaged_values() {
    case("damaged-values");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn observe_skips_values() {
    case("observe-skips-values");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn remove_at_a_member_that_lags() {
    case("remove-at-a-member-that-lags");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn watch_at_a_member_that_lags() {
    case("watch-at-a-member-that-lags");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl, curl"]
fn refused_connection() {
    case("refused-connection");
}

#[test]
#[ignore = "slow: 30,000 keys; needs etcdctl, curl"]
fn lease_beside_long_transactions() {
    case("lease-beside-long-transactions");
}

#[test]
#[ignore = "slow: twelve pauses of 6 s; needs etcdctl, curl"]
fn renewal_at_a_deposed_leader() {
    case("renewal-at-a-deposed-leader");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn member_that_missed_a_join() {
    case("member-that-missed-a-join");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn old_delete_comes_back() {
    case("old-delete-comes-back");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn lone_member_keeps_its_revision() {
    case("lone-member-keeps-its-revision");
}

#[test]
#[ignore = "slow: a real cluster with faults; needs etcdctl"]
fn sole_voter_restarts() {
    case("sole-voter-restarts");
}

#[test]
fn up_keeps_the_settings() {
    case("up-keeps-the-settings");
}
