//! Checks that the checked-in generated code matches the `.proto` files.

use std::path::Path;

use prost::Message;

#[test]
fn generated_code_matches_the_proto_files() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let out_dir = tempfile::tempdir().expect("there is room for a folder");
    let files = protox::compile(
        ["rpc.proto", "lock.proto", "election.proto", "health.proto"],
        [root.join("proto")],
    );
    let mut files = files.expect("the texts are whole");
    tonic_prost_build::configure()
        .out_dir(out_dir.path())
        .compile_fds(files.clone())
        .expect("Rust can be made of them");
    // The descriptors need no source comments.
    files.file.iter_mut().for_each(|file| file.source_code_info = None);
    let interface = out_dir.path().join("interface.bin");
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
        let (generated, checked_in) =
            (out_dir.path().join(name), root.join("src/generated").join(name));
        let generated = std::fs::read(generated).expect("it was made");
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(&checked_in, &generated).expect("the file can be written");
        }
        let checked_in = std::fs::read(checked_in).expect("it is kept");
        assert!(
            generated == checked_in,
            "{name} is not what proto/ yields; run with UPDATE_GOLDEN=1"
        );
    }
}
