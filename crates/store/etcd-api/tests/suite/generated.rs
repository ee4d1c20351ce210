//! What is kept of the interface's messages is what their texts yield.

use std::path::Path;

use prost::Message;

#[test]
fn the_messages_are_those_of_the_interface() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let made = tempfile::tempdir().expect("there is room for a folder");
    let files = protox::compile(
        ["rpc.proto", "lock.proto", "election.proto", "health.proto"],
        [root.join("proto")],
    );
    let mut files = files.expect("the texts are whole");
    tonic_prost_build::configure()
        .out_dir(made.path())
        .compile_fds(files.clone())
        .expect("Rust can be made of them");
    // Comments are for people.
    files.file.iter_mut().for_each(|file| file.source_code_info = None);
    let interface = made.path().join("interface.bin");
    std::fs::write(interface, files.encode_to_vec()).expect("there is room for a file");
    for name in [
        "authpb.rs",
        "etcdserverpb.rs",
        "mvccpb.rs",
        "v3lockpb.rs",
        "v3electionpb.rs",
        "grpc.health.v1.rs",
        "interface.bin",
    ] {
        let (now, kept) = (made.path().join(name), root.join("src/generated").join(name));
        let now = std::fs::read(now).expect("it was made");
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(&kept, &now).expect("the file can be written");
        }
        let kept = std::fs::read(kept).expect("it is kept");
        assert!(now == kept, "{name} is not what proto/ yields; run with UPDATE_GOLDEN=1");
    }
}
