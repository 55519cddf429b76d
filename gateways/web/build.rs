//! Lists the files of the page, so that the program contains all of them.

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    let here = env::var_os("CARGO_MANIFEST_DIR").ok_or_else(|| io::Error::other("cargo sets it"))?;
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("cargo sets it"))?;
    let page = Path::new(&here).join("page");
    println!("cargo::rerun-if-changed={}", page.display());
    let mut files = Vec::new();
    for entry in fs::read_dir(&page)? {
        let path = entry?.path();
        if let Some(name) = path.file_name().and_then(|name| name.to_str()).filter(|_| path.is_file()) {
            files.push(format!("({name:?}, include_bytes!({path:?}).as_slice())"));
        }
    }
    files.sort();
    fs::write(Path::new(&out).join("files.rs"), format!("&[{}]", files.join(",\n")))
}
