//! Disks that damage data while no process runs: the log opens with everything acknowledged, or refuses to open.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use gossamer_storage::log::{Config, Log, OpenError};
use gossamer_world::Files;
use gossamer_world::files::Mode;
use gossamer_world::memory::Memory;

use super::{Contents, DIR, SMALL_CONFIG, append, open, process, world};

/// The files of a log.
type Image = Vec<(PathBuf, Vec<u8>)>;

fn first_segment() -> PathBuf {
    Path::new(DIR).join("0000000000000001.log")
}

/// A synced log of several segments with records of every kind, and its content.
fn build() -> (Image, Contents) {
    let memory = Memory::new();
    let contents = process(async {
        let log = open(&memory).await.unwrap();
        let entries = |range: std::ops::Range<u64>, length: usize| {
            range.map(|index| (index, Bytes::from(vec![index as u8 + 1; length]))).collect::<Vec<_>>()
        };
        append(&log, entries(0..20, 40)).await.unwrap();
        log.save_vote(Bytes::from_static(b"vote of term 1")).await.unwrap();
        append(&log, entries(20..30, 60)).await.unwrap();
        log.purge(12, Bytes::from_static(b"12")).await.unwrap();
        log.truncate_after(Some(24)).await.unwrap();
        append(&log, entries(25..40, 30)).await.unwrap();
        log.save_committed(Bytes::from_static(b"30")).await.unwrap();
        append(&log, entries(40..42, 33)).await.unwrap();
        log.save_vote(Bytes::from_static(b"vote of term 2")).await.unwrap();
        Contents::of(&log).await.unwrap()
    });
    memory.kill();
    let names = memory.list(Path::new(DIR)).unwrap();
    assert!(names.len() >= 4, "several segments and the spare: {names:?}");
    let read = |name: String| {
        let path = Path::new(DIR).join(name);
        let file = memory.open(&path, Mode::Read).unwrap();
        let mut bytes = vec![0; file.len().unwrap() as usize];
        file.read_exact_at(&mut bytes, 0).unwrap();
        (path, bytes)
    };
    (names.into_iter().map(read).collect(), contents)
}

/// A disk with the files of an image.
fn written(image: &Image) -> Memory {
    let memory = Memory::new();
    memory.create_dir_all(Path::new(DIR)).unwrap();
    for (path, bytes) in image {
        memory.open(path, Mode::Create).unwrap().write_all_at(bytes, 0).unwrap();
    }
    memory
}

/// Opens the log of an image. Returns whether it is refused as corrupt; otherwise asserts that it has `contents`.
fn refused(image: &Image, contents: &Contents, what: &str) -> bool {
    is_refused(&written(image), contents, what)
}

fn is_refused(memory: &Memory, contents: &Contents, what: &str) -> bool {
    process(async {
        match open(memory).await {
            Ok(log) => {
                assert_eq!(&Contents::of(&log).await.unwrap(), contents, "{what}");
                false
            }
            Err(OpenError::Corrupt { .. }) => true,
            Err(error) => panic!("{what}: {error}"),
        }
    })
}

#[test]
fn no_flipped_bit_loses_anything_silently() {
    let (mut image, contents) = build();
    assert!(!refused(&image, &contents, "undamaged"));
    let (mut flips, mut refusals) = (0, 0);
    for file in 0..image.len() {
        for at in 0..image[file].1.len() {
            // Flips one bit in every byte, and all eight in some.
            let masks = if at % 16 == 3 { 0..8 } else { at as u32 % 8..at as u32 % 8 + 1 };
            for mask in masks {
                image[file].1[at] ^= 1 << mask;
                let what = format!("bit {mask} of byte {at} of {}", image[file].0.display());
                flips += 1;
                refusals += u32::from(refused(&image, &contents, &what));
                image[file].1[at] ^= 1 << mask;
            }
        }
    }
    // Most bytes of the segments are in use, so most flips must be noticed. If few were, the test would prove nothing.
    assert!(refusals > flips / 3, "{refusals} of {flips}");
}

#[test]
fn no_hole_cut_or_missing_file_loses_anything_silently() {
    let (image, contents) = build();
    let segments = image.len() - 1;
    for file in 0..segments {
        let name = image[file].0.display();
        // The newest segment ends with a mark of 40 bytes. Without it, nothing shows that there was more.
        let bytes = &image[file].1;
        let newest = file + 1 == segments;
        let used = bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1;
        let end = if newest { used.next_multiple_of(8) - 40 } else { bytes.len() };
        for from in (0..bytes.len()).step_by(8) {
            for length in [8, 40, 64, 512] {
                let mut holed = image.clone();
                let to = (from + length).min(end).max(from);
                holed[file].1[from..to].fill(0);
                refused(&holed, &contents, &format!("zeros from {from} to {to} in {name}"));
            }
            let mut cut = image.clone();
            cut[file].1.truncate(from);
            assert!(refused(&cut, &contents, "cut"), "{name} cut at {from}");
        }
        // Only a missing newest segment cannot be noticed.
        if !newest {
            let mut missing = image.clone();
            missing.remove(file);
            assert!(refused(&missing, &contents, "missing"), "{name} is missing");
        }
    }
}

/// The error names the damaged segment, and the offset up to which it is intact.
#[test]
fn where_the_damage_is() {
    let name = |number: u64| format!("{number:016}.log");
    let path = |number: u64| Path::new(DIR).join(name(number));
    let found = |damage: &dyn Fn(&Memory)| {
        let memory = Memory::new();
        process(async {
            let log = open(&memory).await.unwrap();
            // With its mark, an entry takes 184 bytes, so five of them fit into a segment.
            for index in 0..12 {
                append(&log, vec![(index, Bytes::from(vec![1; 100]))]).await.unwrap();
            }
        });
        memory.kill();
        damage(&memory);
        match process(async { open(&memory).await.map(drop) }) {
            Err(OpenError::Corrupt { file, offset, .. }) => (file, offset),
            other => panic!("{other:?}"),
        }
    };
    // The payload of the second entry in a segment begins at byte 296.
    for number in [2, 3] {
        assert_eq!(found(&|memory| memory.flip(&path(number), 300, 1).unwrap()), (name(number), 72 + 184));
    }
    assert_eq!(found(&|memory| memory.remove(&path(2)).unwrap()), (name(2), 0));
}

/// An unreadable sector counts as damage, which the other nodes can repair, and not as an I/O error that merely stops the node.
#[test]
fn no_unreadable_sector_loses_anything_silently() {
    let (image, contents) = build();
    for (path, bytes) in image.iter().filter(|(path, _)| !path.ends_with("spare")) {
        for at in (0..bytes.len()).step_by(512) {
            let memory = written(&image);
            memory.spoil(path, at as u64).unwrap();
            let what = format!("{} cannot be read at byte {at}", path.display());
            assert!(is_refused(&memory, &contents, &what), "{what}");
        }
    }
}

/// The search for later marks also finds one that begins in one of its blocks of 64 KiB and ends in the next.
#[test]
fn no_mark_hides_between_two_blocks() {
    for before in (0..=48).step_by(8) {
        let memory = Memory::new();
        process(async {
            let config = Config { segment_bytes: 256 << 10, ..SMALL_CONFIG };
            let log = Log::open(&world(&memory), Path::new(DIR), config).await.unwrap();
            // The search begins at the first record, which is damaged. The only mark follows the second one.
            let large = Bytes::from(vec![1; (64 << 10) - 48 - 40 - before]);
            append(&log, vec![(0, Bytes::from_static(b"8 bytes!")), (1, large)]).await.unwrap();
        });
        memory.kill();
        memory.flip(&first_segment(), 72 + 40, 1).unwrap();
        let opened = process(async { open(&memory).await.map(drop) });
        assert!(matches!(opened, Err(OpenError::Corrupt { .. })), "{before} bytes before the end of a block");
    }
}

/// A power loss destroys the last mark. The next start writes it again, so that later damage to the records before it is noticed. A start
/// that finds the mark writes no second one.
#[test]
fn a_lost_mark_is_written_again() {
    let memory = Memory::new();
    let opened = || process(async { open(&memory).await.map(|log| log.indexes()) });
    let content = || memory.open(&first_segment(), Mode::Read).unwrap().read_new(1024, 0).unwrap();
    process(async {
        let log = open(&memory).await.unwrap();
        append(&log, vec![(0, Bytes::from_static(b"8 bytes!"))]).await.unwrap();
    });
    memory.crash();
    assert_eq!(opened().unwrap(), 0..1);
    let before = content();
    memory.kill();
    assert_eq!(opened().unwrap(), 0..1);
    assert!(content() == before);
    memory.kill();
    memory.flip(&first_segment(), 72 + 40, 1).unwrap();
    assert!(matches!(opened(), Err(OpenError::Corrupt { .. })));
}

/// An intact record in the wrong place is damage: a disk may misdirect a write.
#[test]
fn a_record_in_the_wrong_place() {
    let memory = Memory::new();
    process(async {
        let log = open(&memory).await.unwrap();
        let entry = |byte: u8| vec![(1, Bytes::from(vec![byte; 300]))];
        append(&log, vec![(0, Bytes::new())]).await.unwrap();
        append(&log, entry(1)).await.unwrap();
        log.truncate_after(Some(0)).await.unwrap();
        append(&log, entry(2)).await.unwrap();
        assert_eq!(log.read(1..2, 0).await.unwrap(), entry(2));
        // Entry 1 is at byte 152, and the one that replaced it at byte 616. Each takes 344 bytes.
        let file = memory.open(&first_segment(), Mode::Write).unwrap();
        file.write_all_at(&file.read_new(344, 152).unwrap(), 616).unwrap();
        let error = log.read(1..2, 0).await.unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::InvalidData);
    });
    memory.kill();
    let opened = process(async { open(&memory).await.map(drop) });
    assert!(matches!(opened, Err(OpenError::Corrupt { .. })));
}

/// A record behind a torn one is cut off with it. It does not reappear, even if the next record that is written ends
/// exactly where it begins. This holds in the first segment and in later ones.
#[test]
fn what_was_cut_never_comes_back() {
    for first in 0..2 {
        let memory = Memory::new();
        let entry = |index: u64, length: usize| vec![(first + index, Bytes::from(vec![1; length]))];
        process(async {
            let log = open(&memory).await.unwrap();
            if first == 1 {
                // This fills the first segment.
                append(&log, vec![(0, Bytes::from(vec![1; 1024 - 72 - 40 - 40]))]).await.unwrap();
            }
            append(&log, entry(0, 8)).await.unwrap();
            append(&log, [entry(1, 80), entry(2, 8)].concat()).await.unwrap();
        });
        memory.kill();
        // Of the second batch only the last entry, at byte 280, reached the disk; the other one and the mark after both did not.
        let path = Path::new(DIR).join(format!("{:016}.log", first + 1));
        let file = memory.open(&path, Mode::Write).unwrap();
        file.write_all_at(&[0; 120], 160).unwrap();
        file.write_all_at(&[0; 40], 328).unwrap();
        // A third batch filled the segment, and only its last bytes reached the disk.
        file.write_all_at(&[1; 8], 1024 - 8).unwrap();
        assert_eq!(process(async { open(&memory).await.unwrap().indexes() }), 0..first + 1);
        memory.kill();
        let file = memory.open(&path, Mode::Read).unwrap();
        let rest = file.read_new(1024 - 160, 160).unwrap();
        assert!(rest.iter().all(|byte| *byte == 0), "{rest:?}");
        assert_eq!(file.len().unwrap(), 1024);
        process(async {
            let log = open(&memory).await.unwrap();
            // This takes 80 bytes, and a mark of 40, so that the next record would begin at byte 280.
            append(&log, entry(1, 40)).await.unwrap();
        });
        memory.kill();
        assert_eq!(process(async { open(&memory).await.unwrap().indexes() }), 0..first + 2);
    }
}
