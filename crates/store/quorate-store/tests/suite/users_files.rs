//! Tests the files that users edit: as other programs save them, and beyond the limits.

use std::fs;
use std::path::Path;

use crate::cluster_end_to_end::TestCluster;
use crate::program::run_args;

fn with_byte_order_mark(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").into_bytes()
}

/// Returns text as Windows PowerShell writes it.
fn in_utf16(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn a_cluster_starts_from_files_with_a_byte_order_mark_or_in_utf16() {
    for encode in [with_byte_order_mark, in_utf16] {
        let folder = tempfile::tempdir().expect("there is room");
        let at = |name: &str| folder.path().join(name).display().to_string();
        let keys = at("keys");
        assert_eq!(run_args(&["certs", &keys, "--server", "127.0.0.1"]).code, 0);
        let tls = format!(
            "--cert-file {keys}/server.pem --key-file {keys}/server.key --trusted-ca-file \
             {keys}/clients.pem"
        );
        drop(TestCluster::start(&format!("up simplex --nodes 1 {tls}"), Path::new(&at("group"))));

        let in_folders = ["keys", "group", "group/signing-keys"].map(|name| fs::read_dir(at(name)));
        for entry in in_folders.into_iter().flat_map(|entries| entries.expect("it was made")) {
            let file = entry.expect("it can be listed").path();
            let ending = file.extension().and_then(|ending| ending.to_str());
            if matches!(ending, Some("toml" | "pem" | "key" | "secret")) {
                let text = fs::read_to_string(&file).expect("it is text");
                fs::write(&file, encode(&text)).expect("there is room");
            }
        }
        let renewed = run_args(&["certs", &keys, "--renew", "--server", "127.0.0.1"]);
        assert_eq!(renewed.code, 0, "{}", renewed.err);
        let started = run_args(&["up", "simplex", "--keep", &at("group"), "--once"]);
        assert!(started.out.starts_with("2 processes of simplex are ready"), "{started:?}");
    }
}

#[test]
fn a_file_beyond_the_limits_gets_a_short_message_that_names_the_cause() {
    let folder = tempfile::tempdir().expect("there is room");
    let at = |name: &str| folder.path().join(name).display().to_string();
    let (file, keys, long) = (at("file"), at("keys"), "x".repeat(50_000));
    assert_eq!(run_args(&["certs", &keys, "--nodes", "1", "--gateways", "1"]).code, 0);

    let config = ["serve", "--config", &file];
    let public_keys = ["evidence", &file, "--keys", &file];
    let evidence = ["evidence", &file, "--keys", &keys];
    let pem = ["backup", &at("b.db"), "--from", "127.0.0.1:1", "--cacert", &file];
    let valid = "protocol = 'raft'\ncluster = '1'\ndata = 'p0'\nmembers = []";
    let cases: [(&[&str], Vec<u8>, &str); 13] = [
        (&config, vec![b'#'; (1 << 20) + 1], "the limit is 1 MiB"),
        (&config, format!("\n{long}").into(), "file:2:"),
        (&config, format!("{long} = 1").into(), "unknown field"),
        (&config, format!("f = '{long}'").into(), "invalid type"),
        (&config, format!("{valid}\nprocess = '{long}'").into(), "the limit is 4096 bytes"),
        (&config, format!("f = {}", "[".repeat(200_000)).into(), "the limit is 80 levels"),
        (&config, format!("{}f = 1", "a.".repeat(200_000)).into(), "the limit is 80 levels"),
        (&config, b"# Gepr\xfcft".into(), "file:1:7: this is not text in UTF-8"),
        (
            &public_keys,
            format!("cluster = {}", "{a=".repeat(200_000)).into(),
            "the limit is 80 levels",
        ),
        (&evidence, vec![b' '; (64 << 10) + 1], "the limit is 64 KiB"),
        (&evidence, format!("\"{long}\"").into(), "no file of evidence"),
        (&pem, vec![b'#'; (4 << 20) + 1], "the limit is 4 MiB"),
        (&pem, format!("-----BEGIN {long}\n").into(), "no PEM file"),
    ];
    for (command, content, cause) in cases {
        fs::write(&file, content).expect("there is room");
        let refusal = run_args(command);
        assert!(refusal.err.len() < 1_000, "{cause}: {} bytes", refusal.err.len());
        assert!((1..=3).contains(&refusal.code) && refusal.err.contains(cause), "{refusal:?}");
    }
}
