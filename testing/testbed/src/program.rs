//! Runs the program under test as a command, and checks how it ended.

use std::ffi::OsStr;
use std::fmt;
use std::path::PathBuf;
use std::process::{Child, Command};

use serde_json::Value;

/// A finished command.
pub struct CommandResult {
    /// Exit code; -1 if the command was ended by a signal.
    pub code: i32,
    /// Standard output.
    pub stdout: Vec<u8>,
    /// Standard error.
    pub stderr: String,
}

impl CommandResult {
    /// Asserts that the command succeeded.
    #[track_caller]
    pub fn ok(self) -> CommandResult {
        self.exit(0)
    }

    /// Asserts that the command ended with this exit code.
    #[track_caller]
    pub fn exit(self, code: i32) -> CommandResult {
        assert_eq!(self.code, code, "stderr: {}\nstdout: {}", self.stderr, self.text());
        self
    }

    /// Asserts a failure: this exit code, nothing on standard output, and an error that contains `word`.
    #[track_caller]
    pub fn fails(self, code: i32, word: &str) -> CommandResult {
        let ran = self.exit(code);
        assert_eq!(ran.text(), "", "standard output is data");
        assert!(ran.stderr.contains(word), "{word:?} is not in {:?}", ran.stderr);
        ran
    }

    /// Standard output as text.
    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }

    /// Standard output as one JSON object per line.
    pub fn json(&self) -> Vec<Value> {
        self.text().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Standard output as text, followed by standard error.
    pub fn output(&self) -> String {
        self.text() + &self.stderr
    }
}

impl fmt::Debug for CommandResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CommandResult").field("code", &self.code).field("output", &self.output()).finish()
    }
}

/// The program under test: the path in `GOSSAMER`, or else the program that was built in the same target folder as this test.
pub fn built_program() -> PathBuf {
    if let Some(path) = std::env::var_os("GOSSAMER") {
        return path.into();
    }
    let test = std::env::current_exe().unwrap();
    // How deep Cargo puts a test is its own affair.
    let found = test.ancestors().map(|folder| folder.join("gossamer")).find(|path| path.is_file());
    found.expect("the program is missing: `cargo build` makes it, as does `./test`; or set GOSSAMER")
}

/// A command without the user's own settings, which are meant for other clusters.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    let settings = std::env::vars_os().map(|(name, _)| name);
    settings
        .filter(|name| name.as_encoded_bytes().starts_with(b"GOSSAMER_"))
        // `./test` lengthens it for the tests that run side by side.
        .filter(|name| name != "GOSSAMER_ELECTION_TIMEOUT")
        .for_each(|name| _ = command.env_remove(name));
    // The folders of tests exist only for a moment, so they are not added to the user's list of known folders.
    command.env_remove("NOTIFY_SOCKET").env("GOSSAMER_KNOWN", "/dev/null");
    // Nothing can be below this, so no command finds or replaces the user's login, or keeps files in the user's home.
    command.env("XDG_CONFIG_HOME", "/dev/null").env("XDG_STATE_HOME", "/dev/null");
    command
}

/// Waits for a command whose output is piped.
pub fn finish(child: Child) -> CommandResult {
    let output = child.wait_with_output().unwrap();
    CommandResult {
        code: output.status.code().unwrap_or(-1),
        stdout: output.stdout,
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}
