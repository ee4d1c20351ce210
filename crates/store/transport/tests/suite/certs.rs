//! Tests of generating and loading certificates, and of rejecting foreign ones.

use std::path::Path;

use quorate_transport::certs::client_api::{ServerTlsFiles, make_for_clients};
use quorate_transport::certs::{self, TlsIdentity};
use quorate_transport::{DeliveryGuarantee, Error, PeerSecurity, Settings};
use tempfile::TempDir;

use crate::harness::{group, listeners, message, number, settings, start, until, within_timeout};

/// Creates a temporary directory with certificates for `n` processes.
pub(crate) fn folder(cluster: u64, n: u16) -> TempDir {
    let folder = tempfile::tempdir().expect("a folder");
    certs::make(folder.path(), cluster, n).expect("an empty folder");
    folder
}

pub(crate) fn load(folder: &Path, cluster: u64, me: u16) -> TlsIdentity {
    certs::load(folder, cluster, me).expect("they were made so")
}

fn with_tls(folder: &Path, settings: Settings) -> Settings {
    let identity = load(folder, settings.cluster, settings.me);
    Settings { security: PeerSecurity::Tls(identity), ..settings }
}

#[test]
fn keys_are_private_and_never_overwritten() {
    let at = tempfile::tempdir().expect("a folder");
    let folder = at.path().join("certs");
    certs::make(&folder, 7, 3).expect("there is nothing yet");
    let mut names: Vec<String> = std::fs::read_dir(&folder)
        .expect("it is there")
        .map(|entry| entry.expect("it can be read").file_name().into_string().expect("a name"))
        .collect();
    names.sort_unstable();
    let expected = ["ca.key", "ca.pem", "p0.key", "p0.pem", "p1.key", "p1.pem", "p2.key", "p2.pem"];
    assert_eq!(names, expected);
    #[cfg(unix)]
    for name in &names {
        use std::os::unix::fs::PermissionsExt;
        let mode = folder.join(name).metadata().expect("it is there").permissions().mode();
        assert_eq!(mode & 0o177, 0, "{name}: {mode:o}");
    }
    let before = std::fs::read(folder.join("p2.key")).expect("it is there");
    std::fs::remove_file(folder.join("ca.key")).expect("it is there");
    let error = certs::make(&folder, 7, 3).expect_err("it is not empty");
    assert!(error.to_string().contains("ca.pem: it is there already"), "{error}");
    assert_eq!(std::fs::read(folder.join("p2.key")).expect("it is there"), before);
    assert!(!folder.join("ca.key").exists(), "something was written");
}

#[test]
fn load_errors_name_the_invalid_file() {
    let (one, other) = (folder(7, 2), folder(7, 2));
    let refused = |cluster, me, expected: [&str; 2]| {
        let error = certs::load(one.path(), cluster, me).expect_err("it is of no use").to_string();
        assert!(expected.iter().all(|expected| error.contains(expected)), "{error}");
    };
    refused(7, 2, ["p2.pem", "have to be made first"]);
    refused(8, 1, ["p1.pem", "not valid for name"]);
    let copy = |from: &Path, to: &str| std::fs::copy(from, one.path().join(to)).expect("a copy");
    copy(&one.path().join("p0.key"), "p1.key");
    refused(7, 1, ["p1.key", "copy the file again"]);
    copy(&other.path().join("p1.key"), "p1.key");
    copy(&other.path().join("p1.pem"), "p1.pem");
    refused(7, 1, ["p1.pem", "copy the file again"]);
    copy(&one.path().join("p0.pem"), "p1.pem");
    refused(7, 1, ["p1.pem", "not valid for name"]);
    std::fs::write(one.path().join("p0.pem"), "no certificate").expect("it can be written");
    refused(7, 0, ["p0.pem", "no PEM file"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_with_certificates_carry_messages_of_any_length() {
    let folder = folder(7, 3);
    let ends = group(3, DeliveryGuarantee::Reliable, |settings| {
        *settings = with_tls(folder.path(), settings.clone());
    });
    let mut ends = ends.await;
    let long = bytes::Bytes::from(vec![3; 5 << 20]);
    for at in 0..1_000 {
        ends[0].links.send(2, message(at)).expect("there is room");
    }
    ends[0].links.send(2, long.clone()).expect("there is room");
    for at in 0..1_000 {
        let (from, bytes) =
            within_timeout("it arrives", ends[2].arrivals.recv()).await.expect("it lives");
        assert_eq!((from, number(&bytes)), (0, at));
    }
    let (_, bytes) = within_timeout("it arrives", ends[2].arrivals.recv()).await.expect("it lives");
    assert!(bytes == long, "the long one came otherwise");
}

#[tokio::test]
async fn peer_without_a_certificate_from_the_same_ca_is_refused() {
    let (one, other) = (folder(7, 2), folder(7, 2));
    let (listeners, peers) = listeners(2);
    let [a, b] = <[_; 2]>::try_from(listeners).expect("two");
    let a = start(with_tls(one.path(), settings(0, &peers, DeliveryGuarantee::Lossy)), a, 1)
        .expect("it fits");
    let stranger = b.try_clone().expect("it can be cloned");
    let b = start(with_tls(other.path(), settings(1, &peers, DeliveryGuarantee::Lossy)), b, 1)
        .expect("it fits");
    for (end, peer) in [(&a, 1), (&b, 0)] {
        until("it is told", || end.links.last_error(peer).is_some()).await;
        until("it is refused", || end.links.listener_counters().refused.get() > 0).await;
        let trouble = end.links.last_error(peer).expect("there was trouble");
        assert!(trouble.contains("TLS"), "{trouble}");
        assert_eq!(end.links.connected().borrow()[usize::from(peer)], Default::default());
    }
    within_timeout("it ends", b.links.close()).await;
    let plain = start(settings(1, &peers, DeliveryGuarantee::Lossy), stranger, 1).expect("it fits");
    until("it is told", || plain.links.last_error(0).is_some()).await;
    assert_eq!(a.links.counters(1).expect("a peer").accepted.get(), 0);
}

#[tokio::test]
async fn a_process_with_anothers_address_or_certificate_is_refused() {
    let folder = folder(7, 3);
    let (listeners, mut peers) = listeners(3);
    // p2 listens at the address that p0 has for p1.
    peers.swap(1, 2);
    let mut listeners = listeners.into_iter();
    let (a, c) = (listeners.next().expect("three"), listeners.nth(1).expect("three"));
    let first = with_tls(folder.path(), settings(0, &peers, DeliveryGuarantee::Lossy));
    let a = start(first.clone(), a, 1).expect("it fits");
    let _c = start(with_tls(folder.path(), settings(2, &peers, DeliveryGuarantee::Lossy)), c, 1)
        .expect("fits");
    until("it is told", || a.links.last_error(1).is_some_and(|why| why.contains("not valid")))
        .await;
    assert_eq!(a.links.counters(1).expect("a peer").dialled.get(), 0);
    let mistaken = Settings { me: 1, ..first };
    let (spare, _) = crate::harness::listeners(1);
    let spare = spare.into_iter().next().expect("one");
    let refused = start(mistaken, spare, 1).err().expect("the certificates are p0's");
    assert!(matches!(refused, Error::Settings(_)), "{refused}");
}

/// The client CA is separate from the peer CA and is reused for later users. No file is
/// overwritten.
#[test]
fn clients_have_an_authority_of_their_own() {
    let at = folder(7, 1);
    let (servers, user) = (["localhost".to_string()], |name: &str| [name.to_string()]);
    make_for_clients(at.path(), &servers, &user("ann"), false).expect("nobody has one yet");
    make_for_clients(at.path(), &[], &user("bob"), false).expect("bob has none yet");
    for name in ["ann", "server", "clients", "", "a/b"] {
        let error =
            make_for_clients(at.path(), &[], &user(name), false).expect_err("it cannot be made");
        assert!(error.to_string().contains(name), "{error}");
    }
    let files = |name: &str, authority: &str| ServerTlsFiles {
        certificate: at.path().join(format!("{name}.pem")),
        key: at.path().join(format!("{name}.key")),
        authority: Some(at.path().join(authority)),
    };
    for name in ["server", "ann", "bob"] {
        files(name, "clients.pem").server().expect("they were made so");
        files(name, "clients.pem").client().expect("they were made so");
    }
    let error = files("server", "nothing.pem").server().expect_err("it is not there");
    assert!(error.to_string().contains("nothing.pem"), "{error}");
}
