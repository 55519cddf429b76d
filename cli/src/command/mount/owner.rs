//! Finds users and groups by name. `getent` does that, because a static program cannot load the modules for LDAP and the like.

use gossamer_mount::Owner;
use rustix::process::{getegid, geteuid};
use tokio::process::Command;

use crate::failure::{Failure, USAGE};

/// Reads `USER[:GROUP]`, of names or numbers. The default is this process, and for the group that of the user.
pub(crate) async fn find(given: Option<&str>) -> Result<Owner, Failure> {
    let Some(given) = given else { return Ok(Owner { uid: geteuid().as_raw(), gid: getegid().as_raw() }) };
    let (user, group) = given.split_once(':').map_or((given, None), |(user, group)| (user, Some(group)));
    let unknown = |what, name| Failure::new(USAGE, format!("this machine has no {what} {name:?}"));
    let mut owner = match (&numbers("passwd", user).await[..], user.parse()) {
        (&[uid, gid, ..], _) => Owner { uid, gid },
        (_, Ok(uid)) => Owner { uid, gid: uid },
        _ => return Err(unknown("user", user)),
    };
    if let Some(group) = group {
        owner.gid = match group.parse() {
            Ok(gid) => gid,
            Err(_) => *numbers("group", group).await.first().ok_or_else(|| unknown("group", group))?,
        };
    }
    Ok(owner)
}

/// The numbers that follow name and password in an entry; none if there is no such entry.
async fn numbers(database: &str, name: &str) -> Vec<u32> {
    let found = Command::new("getent").args(["--", database, name]).output().await;
    let entry = found.map(|found| found.stdout).unwrap_or_default();
    String::from_utf8_lossy(&entry).split(':').skip(2).map_while(|field| field.parse().ok()).collect()
}
