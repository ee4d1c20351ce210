//! Passes the microcontroller's memory layout to the linker.

use std::path::Path;
use std::{env, fs};

/// The memory layout of an ARM MPS2 board with a Cortex-M4, which QEMU emulates (`-M mps2-an386`).
const MEMORY: &str = "MEMORY { FLASH : ORIGIN = 0x00000000, LENGTH = 4M
         RAM   : ORIGIN = 0x20000000, LENGTH = 4M }";

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    if env::var("CARGO_CFG_TARGET_OS").as_deref() != Ok("none") {
        return;
    }
    let out = env::var("OUT_DIR").expect("cargo names a folder");
    fs::write(Path::new(&out).join("memory.x"), MEMORY).expect("the folder can be written");
    println!("cargo:rustc-link-search={out}");
    println!("cargo:rustc-link-arg-bins=-Tlink.x");
}
