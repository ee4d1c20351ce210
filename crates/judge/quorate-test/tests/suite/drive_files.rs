//! `drive` gives each node its own files, and changes none of the user's.

use std::fs::{self, File};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use crate::program::{file_names, temp_folder, write_file};
use crate::support::{EXERCISES, assert_says, read, run_in};

const WIPED: &str = "drive -w unique-ids -n 2 --requests 30 --wipes 2 --budget 0s";

/// Makes a folder too large to be copied, without using the disk.
fn make_large(folder: &Path) {
    fs::create_dir_all(folder).expect("a folder can be made");
    File::create(folder.join("large"))
        .and_then(|file| file.set_len(1 << 30))
        .expect("a sparse file");
}

/// The folder of an earlier start was once shared with all nodes. A wipe then wiped nothing.
#[test]
#[ignore = "needs python3"]
fn a_wipe_also_wipes_a_folder_that_the_user_has() {
    let folder = temp_folder("existing");
    let data = folder.join("data");
    fs::create_dir(&data).expect("a folder can be made");
    write_file(&data, "n0", "5");
    for name in ["data", &data.display().to_string()] {
        assert_says(
            &run_in(&folder, &format!("{WIPED} -- NODE ids-on-disk '{name}'")),
            10,
            "twice",
        );
        assert_eq!((file_names(&data), read(data.join("n0"))), (vec!["n0".into()], "5".into()));
    }
}

#[test]
#[ignore = "needs python3"]
fn a_node_does_not_write_through_a_link() {
    let (folder, elsewhere) = (temp_folder("links"), temp_folder("elsewhere"));
    fs::create_dir(folder.join("data")).expect("a folder can be made");
    symlink(folder.join("data"), folder.join("inner")).expect("a link can be made");
    symlink(&elsewhere, folder.join("outer")).expect("a link can be made");
    symlink(&elsewhere, elsewhere.join("cycle")).expect("a link can be made");
    for name in ["inner", "outer"] {
        assert_says(&run_in(&folder, &format!("{WIPED} -- NODE ids-on-disk {name}")), 10, "twice");
    }
    assert!(file_names(&folder.join("data")).is_empty());
    assert_eq!(file_names(&elsewhere), ["cycle"]);
}

#[test]
#[ignore = "needs python3"]
fn a_folder_that_the_nodes_must_share_is_named() {
    let folder = temp_folder("inside");
    temp_folder("beside");
    let output = run_in(&folder, &format!("{WIPED} -q -- NODE ids-on-disk ../beside"));
    assert_says(&output, 0, "../beside is not copied, so all nodes share it");
    assert_says(&run_in(&folder, &format!("{WIPED} -- NODE ids-on-disk ../new")), 10, "twice");
}

#[test]
#[ignore = "needs python3"]
fn a_large_folder_is_left_out_but_its_programs_run() {
    let folder = temp_folder("large");
    make_large(&folder.join("target/release"));
    make_large(&folder.join("project"));
    fs::copy(EXERCISES, folder.join("project/node.py")).expect("a copy can be made");
    symlink("/usr/bin/env", folder.join("target/release/env")).expect("a link can be made");
    let script = "#!/bin/sh\nexec target/release/env python3 -BS \"$1\" ids-on-disk target\n";
    let script = write_file(&folder, "start", script);
    fs::set_permissions(script, fs::Permissions::from_mode(0o755)).expect("the mode can be set");

    let output = run_in(&folder, &format!("{WIPED} -q -- ./start project/node.py"));
    assert_says(&output, 10, "too large to be copied for the nodes: project/large, target.");
    assert_eq!(file_names(&folder.join("target")), ["release"]);
}

#[test]
fn no_output_replaces_a_file_of_the_nodes_or_a_source_file() {
    let folder = temp_folder("outputs");
    for name in ["settings", "other.py", "n0.log"] {
        write_file(&folder, name, "kept");
    }
    for option in ["--history", "--trace", "--svg", "--html"] {
        for command in ["node settings", "node --with=./settings", "sh -c 'node <settings'"] {
            let output = run_in(&folder, &format!("drive -w echo {option} settings -- {command}"));
            assert_says(&output, 2, "named twice");
        }
        let output = run_in(&folder, &format!("drive -w echo {option} other.py -- node"));
        assert_says(&output, 2, "names a program");
        let output = run_in(&folder, &format!("drive -w echo --log . {option} n0.log -- node"));
        assert_says(&output, 2, "named twice");
    }
    assert!(file_names(&folder).iter().all(|name| read(folder.join(name)) == "kept"));
}

#[test]
#[ignore = "needs python3"]
fn no_absolute_path_into_the_folder_reaches_the_files_of_the_user() {
    let folder = temp_folder("absolute");
    let data = folder.join("data");
    make_large(&data);
    let state = write_file(&data, "state", "the user's");
    let writes = "import os, sys; open(os.path.expandvars(sys.argv[1].split('=')[-1]), 'w')";
    let writer = write_file(&folder, "writer.py", writes);

    let new = data.join("new").display().to_string();
    for command in [
        format!("python3 {writer} --db={state}"),
        format!("python3 {writer} db={state}"),
        format!("python3 {writer} {new}"),
        format!("python3 {writer} '$PWD/data/state'"),
        format!("sh -c 'python3 {writer} {state}'"),
        format!("sh -c '{writer}x; python3 {writer} {state}'"),
    ] {
        let output = run_in(&folder, &format!("drive -w echo -n 1 --budget 0s -- {command}"));
        assert_ne!(output.code, 2, "{output:#?}");
        assert_eq!(read(&state), "the user's", "{command}");
        assert_eq!(file_names(&data), ["large", "state"], "{command}");
    }
}

#[test]
#[ignore = "needs python3"]
fn no_other_name_of_the_folder_reaches_the_files_of_the_user() {
    let above = temp_folder("names");
    let folder = above.join("my project");
    fs::create_dir_all(folder.join("bin")).expect("a folder can be made");
    symlink(&folder, above.join("alias")).expect("a link can be made");
    let writes = "import os, sys; os.makedirs(sys.argv[1] + '/new/data'); sys.exit(77)";
    write_file(&folder, "writer.py", writes);

    let above = above.display();
    for command in [
        format!(r#"sh -c 'python3 writer.py "{above}/my project"'"#),
        format!(r#"sh -c 'python3 writer.py {above}/my\ project'"#),
        format!(r#"env 'DATA={above}/my project' sh -c 'python3 writer.py "$DATA"'"#),
        format!(r#"sh -c 'python3 writer.py "{above}/my project/bin/.."'"#),
        format!(r#"sh -c 'python3 writer.py "{above}/alias"'"#),
        format!("python3 writer.py {above}/alias/var/db"),
        "python3 writer.py bin/..".into(),
        "python3 writer.py '../my project'".into(),
    ] {
        let output = run_in(&folder, &format!("drive -w echo -n 1 --budget 0s -- {command}"));
        let printed = format!("{}{}", output.out, output.err);
        assert!(
            printed.contains("status: 77") && !printed.contains("not copied"),
            "{command}: {printed}"
        );
        assert_eq!(file_names(&folder), ["bin", "writer.py"], "{command}");
    }
}

#[test]
fn a_node_replaces_no_program_that_is_left_out() {
    let folder = temp_folder("program");
    make_large(&folder.join("build"));
    let program = folder.join("build/it's");
    fs::copy("/bin/sh", &program).expect("a copy can be made");
    write_file(&folder, "start", "build/it*s -c 'exit 7'; a=$?; cp start build/it*s; exit 7$a");

    let output = run_in(&folder, "drive -w echo -n 1 --budget 0s -- sh start");
    assert!(format!("{}{}", output.out, output.err).contains("status: 77"), "{output:#?}");
    assert!(fs::read(program).ok() == fs::read("/bin/sh").ok());
}

#[test]
fn an_argument_changes_only_in_its_paths() {
    let (folder, elsewhere) = (temp_folder("arguments"), temp_folder("printed"));
    let printed = elsewhere.join("arguments");
    write_file(&folder, "print", format!(r#"echo "$PWD" "$@" > '{}'"#, printed.display()));

    let arguments = "-I@/a file://@/a sqlite:///@/a @/a:@/b --to=@/data/ http://localhost/a/./b/";
    let given = arguments.replace('@', &folder.display().to_string());
    run_in(&folder, &format!("drive -w echo -n 1 --budget 0s -- sh print {given}"));
    let printed = read(printed);
    let (copy, got) = printed.trim_end().split_once(' ').expect("the folder comes first");
    assert_ne!(Path::new(copy), folder);
    assert_eq!(got, arguments.replace('@', copy));
}

#[test]
fn a_link_to_a_program_elsewhere_stays_a_link() {
    let folder = temp_folder("venv");
    symlink("/bin/sh", folder.join("python")).expect("a link can be made");
    write_file(&folder, "start", "test -L python && exit 77");
    let output = run_in(&folder, "drive -w echo -n 1 --budget 0s -- ./python start");
    assert!(format!("{}{}", output.out, output.err).contains("status: 77"), "{output:#?}");
}
