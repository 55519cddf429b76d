//! Output that nobody reads to its end.

use super::User;
use crate::program::finish;

/// `cat` names the files that are missing, even if the reader of its output has closed the pipe.
#[test]
fn what_is_missing() {
    let user = User::new();
    user.feed(&["put", "-", "closed/there"], b"content").ok();
    let mut cat = user.command(&["cat", "closed/missing", "closed/there"]).spawn().unwrap();
    drop(cat.stdout.take());
    let ran = finish(cat).ok();
    assert!(ran.stderr.contains("closed/missing: no such file"), "{}", ran.stderr);
}
