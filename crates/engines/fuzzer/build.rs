//! Tells the crate at which level it is optimised.

#[allow(clippy::print_stdout)]
fn main() -> Result<(), std::env::VarError> {
    println!("cargo::rustc-env=QUORATE_OPT_LEVEL={}", std::env::var("OPT_LEVEL")?);
    Ok(())
}
