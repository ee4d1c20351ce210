//! Generates the messages, clients and server traits of the etcd API from the files in `proto/`.
//! protox parses them, so the build needs no `protoc`.

use std::error::Error;
use std::path::PathBuf;
use std::{env, fs};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=proto");
    let mut compiler = protox::Compiler::new(["proto"])?;
    compiler.include_imports(true).include_source_info(true);
    compiler.open_files(["rpc.proto", "lock.proto", "election.proto", "health.proto"])?;
    tonic_prost_build::configure().compile_fds(compiler.file_descriptor_set())?;
    // The descriptors in the program need no comments.
    let descriptors = compiler.include_source_info(false).encode_file_descriptor_set();
    let out_dir = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    Ok(fs::write(out_dir.join("descriptors.bin"), descriptors)?)
}
