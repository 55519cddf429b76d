//! Counts the requests that the node answers for the calls of a mount.
//!
//! The stand-in has no cache of names, so each name in a call is looked up, which is one read. The test's names lie at the top of the mount.

use std::time::SystemTime;

use gossamer_client::Bytes;
use gossamer_in_process::Machine;
use gossamer_mount::stand_in::StandIn;
use gossamer_mount::{Access, Config};
use gossamer_proto::limits::BEAT;
use rustix::io::Result;

use crate::{configure, start_machine};

/// More than the requests that machine and mount make by themselves during a row of calls, so that these are rounded away.
const FILES: u64 = 40;

#[derive(Debug, PartialEq)]
struct Requests {
    reads: u64,
    writes: u64,
}

/// A mount whose folder has been listed.
struct Counter {
    mount: StandIn,
    machine: Machine,
}

impl Counter {
    fn start(access: Access) -> Counter {
        let machine = start_machine();
        let put = machine.client.put_bytes("counted/first", Bytes::new(), Default::default());
        machine.waiter.wait(put).unwrap();
        let config = Config { access, ..configure("counted/") };
        let mount = machine.waiter.wait(StandIn::start(&machine.client, config)).unwrap();
        machine.waiter.wait(mount.list("")).unwrap();
        Counter { mount, machine }
    }

    /// Returns the requests for each call.
    fn count(&self, call: impl AsyncFn(&StandIn, u64) -> Result<()>) -> Requests {
        let before = self.read_totals();
        for number in 0..FILES {
            self.machine.waiter.wait(call(&self.mount, number)).unwrap();
        }
        let after = self.read_totals();
        // A report may lack the very last requests.
        let divide = |total: u64| (total + FILES / 8) / FILES;
        Requests { reads: divide(after.reads - before.reads), writes: divide(after.writes - before.writes) }
    }

    fn read_totals(&self) -> Requests {
        // A report is made up to a heartbeat before it is sent.
        let due_ms = (SystemTime::UNIX_EPOCH.elapsed().unwrap() + 2 * BEAT).as_millis() as u64;
        let totals = self.machine.waiter.poll("a new report", async || {
            let report = self.machine.client.describe().await.ok()?.nodes.pop()?.report?;
            let totals = Requests { reads: report.reads_served, writes: report.writes_served };
            (report.unix_ms > due_ms).then_some(totals)
        });
        totals.unwrap()
    }
}

async fn write_new_file(mount: &StandIn, path: &str) -> Result<()> {
    let file = mount.create(path).await?;
    mount.write(&file, 0, Bytes::from_static(b"content")).await?;
    mount.close(file).await
}

#[test]
fn a_change_of_a_name_takes_one_request() {
    let counter = Counter::start(Access::Shared);
    let created = counter.count(async |mount, number| write_new_file(mount, &format!("new-{number}")).await);
    assert_eq!(created, Requests { reads: 1, writes: 2 });

    let renamed = counter
        .count(async |mount, number| mount.rename(&format!("new-{number}"), &format!("file-{number}")).await);
    assert_eq!(renamed, Requests { reads: 2, writes: 1 });

    let linked = counter.count(async |mount, number| {
        mount.make_hard_link(&format!("file-{number}"), &format!("link-{number}")).await
    });
    assert_eq!(linked, Requests { reads: 2, writes: 1 });

    let unlinked = counter.count(async |mount, number| mount.remove(&format!("file-{number}")).await);
    assert_eq!(unlinked, Requests { reads: 1, writes: 1 });

    let made = counter.count(async |mount, number| mount.make_folder(&format!("folder-{number}")).await);
    assert_eq!(made, Requests { reads: 1, writes: 1 });

    let removed = counter.count(async |mount, number| mount.remove(&format!("folder-{number}")).await);
    assert_eq!(removed, Requests { reads: 1, writes: 1 });
}

#[test]
fn stat_asks_only_for_names_that_the_cache_lacks() {
    let counter = Counter::start(Access::Shared);
    let client = &counter.machine.client;
    let found = counter.count(async |mount, number| {
        let name = format!("counted/file-{number}");
        client.put_bytes(&name, Bytes::from_static(b"content"), Default::default()).await.unwrap();
        assert_eq!(mount.find_recent_size(&format!("file-{number}")).await?, 7);
        Ok(())
    });
    assert_eq!(found, Requests { reads: 1, writes: 1 });

    let found_again = counter.count(async |mount, number| {
        assert_eq!(mount.find_recent_size(&format!("file-{number}")).await?, 7);
        Ok(())
    });
    assert_eq!(found_again, Requests { reads: 0, writes: 0 });
}

/// No file is released, so that no timer decides.
#[test]
fn a_new_file_travels_with_its_link_or_rename() {
    let counter = Counter::start(Access::Exclusive);
    let client = &counter.machine.client;
    let read = async |name: String| Some(client.get_bytes(&format!("counted/{name}"), 100).await.ok()?.1);
    let content = Some(Bytes::from_static(b"content"));
    let linked = counter.count(async |mount, number| {
        let file = mount.create(&format!("new-{number}")).await?;
        mount.write(&file, 0, Bytes::from_static(b"content")).await?;
        mount.close_duplicate(&file).await?;
        mount.make_hard_link(&format!("new-{number}"), &format!("link-{number}")).await?;
        assert_eq!(read(format!("new-{number}")).await, content);
        assert_eq!(read(format!("link-{number}")).await, content);
        assert_eq!(mount.count_names(&format!("link-{number}")).await?.1, 2);
        Ok(())
    });
    let renamed = counter.count(async |mount, number| {
        let file = mount.create(&format!("temporary-{number}")).await?;
        mount.write(&file, 0, Bytes::from_static(b"content")).await?;
        mount.close_duplicate(&file).await?;
        mount.rename(&format!("temporary-{number}"), &format!("renamed-{number}")).await?;
        assert_eq!(read(format!("temporary-{number}")).await, None);
        assert_eq!(read(format!("renamed-{number}")).await, content);
        let object = client.object(&format!("counted/renamed-{number}"), false).await.unwrap();
        assert!(!object.into_record().is_unfinished());
        Ok(())
    });
    assert_eq!([linked.writes, renamed.writes], [1, 1]);
}
