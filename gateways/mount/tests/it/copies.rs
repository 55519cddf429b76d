//! Copies within a mount: they move no content, and outlast their source.

use anyhow::Result;
use gossamer_client::World;
use gossamer_client::quota::Quotas;
use gossamer_mount::stand_in::StandIn;
use gossamer_mount::{Access, Config};
use gossamer_proto::rights::Rights;
use gossamer_proto::v1::SetQuota;
use rustix::io::Errno;

use crate::costs::{MIB, check_stored, draw_content};
use crate::{configure, start_machine};

const CHUNK: u64 = MIB as u64;
/// More than the requests of a copy take.
const REQUEST_BYTES: usize = 200 << 10;

/// The calls by which a program copies a file.
#[derive(Clone, Copy, Debug)]
enum Program {
    /// One for the whole file.
    Cp,
    /// One for each MiB, here into a file that has its size already.
    Samba,
}

async fn copy(kernel: &StandIn, program: Program, from: &str, to: &str) -> Result<()> {
    let source = kernel.open_to_read(from).await?;
    let target = kernel.open_truncated(to).await?;
    match program {
        Program::Cp => kernel.copy(&source, 0..u64::MAX, &target, 0).await?,
        Program::Samba => {
            let listed = kernel.list("").await?.into_iter().find(|child| child.part == from);
            let size = listed.and_then(|child| child.size).unwrap();
            kernel.truncate(&target, size).await?;
            for offset in (0..size).step_by(MIB) {
                kernel.copy(&source, offset..offset + CHUNK, &target, offset).await?;
            }
        }
    }
    kernel.close(source).await?;
    Ok(kernel.close(target).await?)
}

/// The key is a limited one, as in a share. Only the larger file has a hash tree.
#[test]
fn a_copy_moves_no_content() {
    let machine = start_machine();
    let key = machine.token.for_client("anna", &*World::real().random).unwrap();
    let grants = [("try/".to_owned(), Rights::READ | Rights::WRITE)];
    machine.waiter.wait(machine.client.add_key(&key, &grants, None)).unwrap();
    let (client, traffic) = machine.connect_counted(key).unwrap();
    let test = async {
        let cases = [
            (Access::Shared, Program::Cp, 2 * MIB + 500_000),
            (Access::Shared, Program::Samba, 3 * MIB + 500_000),
            (Access::Shared, Program::Samba, 9 * MIB + 500_000),
            (Access::Exclusive, Program::Cp, 10 * MIB),
        ];
        for (access, program, size) in cases {
            let content = draw_content(size);
            machine.client.put_bytes("try/source", content.clone(), Default::default()).await?;
            let kernel = StandIn::start(&client, Config { access, ..configure("try/") }).await?;
            traffic.take_bytes();
            Box::pin(copy(&kernel, program, "source", "copy")).await?;
            kernel.wait_until_idle().await;
            let moved = traffic.take_bytes();
            assert!(moved < REQUEST_BYTES, "{program:?} has moved {moved} of {size} bytes");
            check_stored(&machine.client, "try/copy", &content).await?;
        }
        anyhow::Ok(())
    };
    machine.waiter.wait(Box::pin(test)).unwrap();
}

/// Only the chunk with the patch moves. The source is gone before the copy is stored.
#[test]
fn a_copy_has_the_unstored_changes_of_its_source() {
    let machine = start_machine();
    let (client, traffic) = machine.connect_counted(machine.token.clone()).unwrap();
    let test = async {
        let mut expected = draw_content(9 * MIB + 5).to_vec();
        machine.client.put_bytes("try/source", expected.clone().into(), Default::default()).await?;
        let kernel = StandIn::start(&client, configure("try/")).await?;
        let source = kernel.open("source").await?;
        let target = kernel.create("copy").await?;
        kernel.write(&source, 2 * CHUNK, "new".into()).await?;
        expected[2 * MIB..][..3].copy_from_slice(b"new");
        kernel.write(&target, 5, "covered".into()).await?;
        traffic.take_bytes();
        kernel.copy(&source, 0..u64::MAX, &target, 0).await?;
        machine.client.delete_object("try/source", None, None).await?;
        kernel.append(&target, "end".into()).await?;
        expected.extend(b"end");
        kernel.close(target).await?;
        let moved = traffic.take_bytes();
        assert!(moved < 2 * MIB + REQUEST_BYTES, "{moved} bytes");
        check_stored(&machine.client, "try/copy", &expected).await
    };
    machine.waiter.wait(Box::pin(test)).unwrap();
}

/// The last chunk of the source is short, and the target has meanwhile got bytes behind it.
#[test]
fn a_copy_leaves_what_another_mount_has_written_behind_it() {
    let machine = start_machine();
    let test = async {
        let content = draw_content(MIB + 5);
        machine.client.put_bytes("try/source", content.clone(), Default::default()).await?;
        let kernel = StandIn::start(&machine.client, configure("try/")).await?;
        let other = StandIn::start(&machine.client, configure("try/")).await?;
        let target = kernel.create("copy").await?;
        kernel.copy(&kernel.open_to_read("source").await?, 0..u64::MAX, &target, 0).await?;
        let theirs = other.open("copy").await?;
        other.write(&theirs, CHUNK + 3, "overlaps".into()).await?;
        other.close(theirs).await?;

        let expected = [&content[..], &b"erlaps"[..]].concat();
        assert!(kernel.read("copy").await? == expected);
        assert_eq!(kernel.read_from(&target, CHUNK + 7).await?, b"laps"[..]);
        kernel.close(target).await?;
        check_stored(&machine.client, "try/copy", &expected).await
    };
    machine.waiter.wait(Box::pin(test)).unwrap();
}

#[test]
fn a_copy_counts_against_the_quota_when_it_is_accepted() {
    let machine = start_machine();
    let test = async {
        let content = draw_content(2 * MIB);
        machine.client.put_bytes("try/source", content.clone(), Default::default()).await?;
        let set = SetQuota { bucket: "try".to_owned(), bytes: Some(4 * CHUNK), ..Default::default() };
        Quotas(&machine.client).set(set).await?;
        let kernel = StandIn::start(&machine.client, configure("try/")).await?;
        let source = kernel.open_to_read("source").await?;
        let fitting = kernel.create("fitting").await?;
        let refused = kernel.create("refused").await?;
        kernel.copy(&source, 0..u64::MAX, &fitting, 0).await?;
        assert_eq!(kernel.copy(&source, 0..u64::MAX, &refused, 0).await, Err(Errno::DQUOT));
        kernel.close(fitting).await?;
        kernel.close(refused).await?;
        check_stored(&machine.client, "try/fitting", &content).await?;
        check_stored(&machine.client, "try/refused", b"").await
    };
    machine.waiter.wait(Box::pin(test)).unwrap();
}
