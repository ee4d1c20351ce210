//! Runs the scripts in `tests/cases` which show that no data is opened or lost without an option.

use crate::disasters::case;

#[test]
fn new_files_are_private() {
    case("new-files-are-private");
}

#[test]
fn old_files_become_private() {
    case("old-files-become-private");
}

#[test]
#[ignore = "needs curl"]
fn pages_need_an_option() {
    case("pages-need-an-option");
}

#[test]
fn restore_needs_the_hash() {
    case("restore-needs-the-hash");
}

#[test]
fn restore_needs_no_tls() {
    case("restore-needs-no-tls");
}

#[test]
#[ignore = "needs etcd, etcdctl, curl"]
fn restore_of_a_killed_etcd() {
    case("restore-of-a-killed-etcd");
}

#[test]
fn backup_destroys_nothing() {
    case("backup-destroys-nothing");
}

#[test]
fn printed_commands_can_be_pasted() {
    case("printed-commands-can-be-pasted");
}
