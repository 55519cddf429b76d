//! Files with variables: what was read can be written and read again.

use gossamer_world::env_file::parse;

/// The input is the text of such a file.
pub fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let Ok(variables) = parse(&text) else { return };
    let written: String =
        variables.iter().map(|(name, value)| format!("export {name}='{value}'\n")).collect();
    assert_eq!(parse(&written), Ok(variables));
}
