//! The entry point of the image of MinIO's client is `mc`, so the commands of its containers leave that word out.

use std::env;
use std::ffi::OsString;
use std::path::PathBuf;

use clap::CommandFactory;

use super::alias;
use super::args::Arguments;

/// The options of `mc` that take no value.
const FLAGS: [&str; 8] =
    ["--json", "--insecure", "--quiet", "-q", "--no-color", "--disable-pager", "--dp", "--debug"];

/// Whether the arguments of a container are for `mc`. A command that both programs have is for `mc` if it names an alias. `is_ours` tells
/// the commands of `gossamer`.
pub fn is_meant(arguments: &[OsString], is_ours: impl Fn(&str) -> bool) -> bool {
    let mut words = arguments.iter().filter_map(|word| word.to_str());
    let mut names_folder = false;
    let command = loop {
        match words.next() {
            Some("-C" | "--config-dir") => names_folder = words.next().is_some(),
            Some(word) if word.starts_with("--config-dir=") => names_folder = true,
            Some(word) if FLAGS.contains(&word) => {}
            Some(word) if Arguments::command().find_subcommand(word).is_some() => break word,
            _ => return false,
        }
    };
    let rest: Vec<&str> = words.collect();
    let is_about_hosts = command == "config" && rest.first() == Some(&"host");
    names_folder || is_about_hosts || !is_ours(command) || rest.into_iter().any(names_alias)
}

/// A saved alias counts only for the container's own command. Beside a server, one may have the name of a bucket.
fn names_alias(path: &str) -> bool {
    let name = path.split('/').next().unwrap_or(path);
    let is_saved = || alias::is_saved(env::var_os("MC_CONFIG_DIR").map(PathBuf::from).as_deref(), name);
    env::var_os(format!("MC_HOST_{name}")).is_some() || (std::process::id() == 1 && is_saved())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_the_two_programs_apart() {
        for (line, is_for_mc) in [
            ("--no-color mb store/a", true),
            ("config host add store http://minio:9000", true),
            ("-C /config ls store", true),
            ("config set keep 3d", false),
            ("ls store", false),
            ("-C /config server /data", false),
            ("--queue mb ls", false),
        ] {
            let arguments: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            assert_eq!(is_meant(&arguments, |command| command != "mb"), is_for_mc, "{line}");
        }
    }
}
