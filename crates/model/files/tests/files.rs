//! Replacing and decoding files, on a real file system.
#![cfg(unix)]

use std::fs;
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use quorate_files::{Clash, NewFile, check_output, excerpt, read_text, write, write_private};

const NO_INPUTS: &[&Path] = &[];

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[test]
fn a_file_changes_only_with_its_commit_and_the_last_writer_wins() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("saved");
    write(&path, b"old").unwrap();

    let [mut first, mut second, mut dropped] = [(); 3].map(|()| NewFile::create(&path).unwrap());
    first.write_all(&[1; 100_000]).unwrap();
    second.write_all(&[2; 50_000]).unwrap();
    dropped.write_all(&[3; 50_000]).unwrap();
    drop(dropped);
    assert_eq!(fs::read(&path).unwrap(), b"old");

    first.commit().unwrap();
    second.commit().unwrap();
    assert_eq!(fs::read(&path).unwrap(), [2; 50_000]);

    let refused = NewFile::create(&path).unwrap().commit_new().unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::AlreadyExists);
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
}

#[test]
fn links_and_permissions_survive() {
    let folder = tempfile::tempdir().unwrap();
    let (link, target) = (folder.path().join("link"), folder.path().join("target"));
    symlink("target", &link).unwrap();
    write(&link, b"first").unwrap();
    fs::set_permissions(&target, fs::Permissions::from_mode(0o640)).unwrap();

    write(&link, b"second").unwrap();
    assert!(link.is_symlink());
    assert_eq!((fs::read(&target).unwrap(), mode(&target)), (b"second".to_vec(), 0o640));

    write_private(&link, b"secret").unwrap();
    assert_eq!(mode(&target), 0o600);
}

#[test]
fn an_output_is_no_input_and_no_program() {
    let folder = tempfile::tempdir().unwrap();
    let at = |name: &str| folder.path().join(name);
    fs::write(at("input"), "data").unwrap();
    fs::write(at("node"), "#!/bin/sh").unwrap();
    fs::write(at("design.py"), "pass").unwrap();
    symlink("input", at("alias")).unwrap();
    symlink("design.py", at("picture.svg")).unwrap();

    for name in ["input", "./input", "alias"] {
        assert!(matches!(check_output(&at(name), &[at("input")]), Err(Clash::NamedTwice(_))));
    }
    for name in ["design.py", "NEW.PY", "main.go", "node", "picture.svg"] {
        assert!(matches!(check_output(&at(name), NO_INPUTS), Err(Clash::Source(_))), "{name}");
    }
    for name in ["", "missing/file"] {
        assert!(matches!(check_output(&at(name), NO_INPUTS), Err(Clash::Unwritable(..))), "{name}");
    }
    check_output(&at("new.svg"), &[at("input")]).unwrap();
    check_output(Path::new("/dev/null"), &["/dev/null"]).unwrap();
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 5);
}

#[test]
fn text_is_the_same_in_each_encoding_that_has_a_mark() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("file");
    let read = |bytes: Vec<u8>, most| {
        fs::write(&path, bytes).unwrap();
        read_text(&path, most).map_err(|error| error.to_string())
    };
    let (text, marked) = ("a\nGeprüft ⊥", "\u{feff}a\nGeprüft ⊥");

    let little = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
    for bytes in [text.into(), marked.into(), little, big] {
        assert_eq!(read(bytes, 1024).as_deref(), Ok(text));
    }

    let unmarked = "ab".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert!(read(unmarked, 1024).unwrap_err().contains("file:1:2: this is not text in UTF-8"));
    assert!(read(b"a\nGepr\xfcft".into(), 1024).unwrap_err().contains("file:2:5: this is not"));
    assert!(read(vec![b'a'; 1025], 1024).unwrap_err().ends_with("too large: the limit is 1 KiB"));
}

#[test]
fn a_long_line_is_cut() {
    assert_eq!(excerpt("short"), "short");
    assert_eq!(excerpt(&"ü".repeat(5_000)), "ü".repeat(200) + "…");
}
