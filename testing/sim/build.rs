//! Exports `getrandom` from the programs, so that crates that look it up at run time find the simulation's version.

fn main() {
    println!("cargo::rustc-link-arg-bins=-Wl,--export-dynamic-symbol=getrandom");
    println!("cargo::rerun-if-changed=build.rs");
}
