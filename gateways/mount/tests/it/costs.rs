//! What changes of large files cost, in bytes and log entries.

use anyhow::Result;
use gossamer_client::memory::Memory;
use gossamer_client::parts::{self, StoredSource, Tree};
use gossamer_client::{Bytes, Client, Hash};
use gossamer_mount::stand_in::StandIn;
use gossamer_proto::name::internal;
use gossamer_proto::v1;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

use crate::{configure, start_machine};

pub(crate) const MIB: usize = 1 << 20;

pub(crate) fn draw_content(length: usize) -> Bytes {
    let mut content = vec![0; length];
    SmallRng::seed_from_u64(length as u64).fill_bytes(&mut content);
    content.into()
}

/// Checks both the content and the hash in its record.
pub(crate) async fn check_stored(client: &Client, name: &str, expected: &[u8]) -> Result<()> {
    assert_eq!(client.stat(name).await?.blake3, Hash::of(expected), "{name}");
    assert!(client.get_bytes(name, u64::MAX).await?.1 == expected, "{name}");
    Ok(())
}

/// Stores a file as S3 and the web UI do.
async fn upload_in_parts(client: &Client, name: &str, content: &Bytes, part_bytes: usize) -> Result<()> {
    let room = Memory::new(1, 2).room().await;
    let mut uploaded = Vec::new();
    for (number, piece) in (1..).zip(content.chunks(part_bytes)) {
        client.put_bytes("other/piece", content.slice_ref(piece), Default::default()).await?;
        let mut tree = Tree::of_part(number, part_bytes as u64).unwrap();
        piece.chunks(MIB).for_each(|chunk| tree.update(chunk));
        let given = v1::Object { tree: tree.encode().into(), ..Default::default() };
        let source =
            StoredSource::new(client, vec![client.object("other/piece", false).await?], &given, room.clone());
        let part = internal::part(name, "0", number);
        Box::pin(client.put_object(&part, source, Default::default())).await?;
        uploaded.push(client.object(&part, false).await?);
    }
    Box::pin(parts::join(client, name, uploaded, &v1::Object::default(), Default::default(), room)).await?;
    Ok(())
}

/// Returns the index of a new log entry.
async fn add_log_entry(client: &Client) -> Result<u64> {
    Ok(client.put_bytes("other/mark", Bytes::new(), Default::default()).await?.version)
}

/// A mount reads the two places that it changes. In a file that came in parts, those are as large as the parts.
#[test]
fn a_small_change_of_an_uploaded_file_reads_little_of_it() {
    let machine = start_machine();
    let (client, traffic) = machine.connect_counted(machine.token.clone()).unwrap();
    let test = async {
        let content = draw_content(12 * MIB + 7);
        machine.client.put_bytes("try/whole", content.clone(), Default::default()).await?;
        Box::pin(upload_in_parts(&machine.client, "try/parts", &content, 3 * MIB)).await?;
        let mut expected = [&content[..], &b"more"[..]].concat();
        expected[5 * MIB..][..3].copy_from_slice(b"tag");
        for (name, most_bytes) in [("whole", 2 * MIB), ("parts", 3 * MIB)] {
            let kernel = StandIn::start(&client, configure("try/")).await?;
            traffic.take_bytes();
            let file = kernel.open(name).await?;
            kernel.append(&file, "more".into()).await?;
            kernel.write(&file, 5 << 20, "tag".into()).await?;
            kernel.close(file).await?;
            let moved = traffic.take_bytes();
            assert!((MIB..most_bytes).contains(&moved), "{name}: {moved} bytes");
            check_stored(&machine.client, &format!("try/{name}"), &expected).await?;
        }
        anyhow::Ok(())
    };
    machine.waiter.wait(Box::pin(test)).unwrap();
}

/// The other entries renew the reservation.
#[test]
fn a_commit_of_a_database_is_one_log_entry() {
    const COMMITS: u8 = 40;
    let machine = start_machine();
    let test = async {
        let kernel = StandIn::start(&machine.client, configure("try/")).await?;
        let log = kernel.create("log").await?;
        kernel.truncate(&log, 16 << 20).await?;
        kernel.sync(&log).await?;
        let before = add_log_entry(&machine.client).await?;
        for commit in 1..=COMMITS {
            kernel.write(&log, 0, vec![commit; 8192].into()).await?;
            kernel.sync(&log).await?;
        }
        kernel.wait_until_idle().await;
        let entries = add_log_entry(&machine.client).await? - before;
        assert!(entries < u64::from(COMMITS) * 3 / 2, "{entries} entries");
        anyhow::Ok(())
    };
    machine.waiter.wait(Box::pin(test)).unwrap();
}
