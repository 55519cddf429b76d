//! Local files: an upload fails if its file changes meanwhile, and a download appears only when it is complete.

use std::fs;
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Mutex;

use gossamer_client::{FileSink, FileSource, GetError, Info, Kind, Progress, PutError, PutOptions, Silent};
use gossamer_world::World;

use crate::fake::Fake;
use crate::writes::content;

fn names(folder: &Path) -> Vec<String> {
    let mut names: Vec<_> = fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    names
}

/// Files are stored and fetched unchanged. The target is replaced atomically, and nothing else is left in the folder.
#[tokio::test(flavor = "multi_thread")]
async fn round_trip() {
    let fake = Fake::start().await;
    let (client, world, folder) = (fake.client(), World::real(), tempfile::tempdir().unwrap());
    let (from, to) = (folder.path().join("from"), folder.path().join("to"));
    fs::write(&to, "old").unwrap();
    for size in [0, 70_000, 50 << 20] {
        fs::write(&from, content(size)).unwrap();
        let source = FileSource::open(&world, &from).await.unwrap();
        client.put("a", source, PutOptions::default(), &Silent).await.unwrap();
        let mut sink = FileSink::new(&world, &to).unwrap();
        client.get("a", &mut sink, &Silent).await.unwrap();
        assert!(fs::read(&to).unwrap() == content(size));
    }
    assert_eq!(names(folder.path()), ["from", "to"]);
    let error = client.get("b", &mut FileSink::new(&world, &to).unwrap(), &Silent).await.unwrap_err();
    assert_eq!(error.kind(), Kind::NotFound);
    assert!(FileSink::new(&world, folder.path()).is_err(), "a folder is no file");
    assert!(FileSource::open(&world, folder.path()).await.is_err());
}

/// Appends to a file as soon as its upload makes progress.
struct Meddler(Mutex<Option<fs::File>>);

impl Progress for Meddler {
    fn total(&self, _bytes: Option<u64>) {}
    fn moved(&self, _bytes: u64) {
        if let Some(mut file) = self.0.lock().unwrap().take() {
            file.write_all(b"more").unwrap();
        }
    }
    fn waiting(&self, _for_what: &str) {}
}

/// A file that changes while it is read is not stored.
#[tokio::test(flavor = "multi_thread")]
async fn changed_while_read() {
    let fake = Fake::start().await;
    let (client, world, folder) = (fake.client(), World::real(), tempfile::tempdir().unwrap());
    let path = folder.path().join("log");
    fs::write(&path, content(100 << 20)).unwrap();
    let source = FileSource::open(&world, &path).await.unwrap();
    let meddler = Meddler(Mutex::new(Some(fs::OpenOptions::new().append(true).open(&path).unwrap())));
    let error = client.put("log", source, PutOptions::default(), &meddler).await.unwrap_err();
    assert!(matches!(error, PutError::Changed { .. }), "{error}");
    // The file is replaced by another of the same size before the first byte is read.
    fs::write(&path, content(100 << 10)).unwrap();
    let source = FileSource::open(&world, &path).await.unwrap();
    fs::write(folder.path().join("other"), content(100 << 10)).unwrap();
    fs::rename(folder.path().join("other"), &path).unwrap();
    let error = client.put("log", source, PutOptions::default(), &Silent).await.unwrap_err();
    assert!(matches!(error, PutError::Changed { .. }), "{error}");
    assert!(fake.state().files.is_empty());
    // A small file is read when it is opened, and stored with its content at that time.
    fs::write(&path, content(100)).unwrap();
    let source = FileSource::open(&world, &path).await.unwrap();
    fs::write(&path, "something else").unwrap();
    client.put("log", source, PutOptions::default(), &Silent).await.unwrap();
    assert_eq!(client.get_bytes("log", 1000).await.unwrap().1, content(100));
}

/// A sink that cannot be written leaves nothing behind, and its error names the file.
#[tokio::test]
async fn unwritable() {
    let fake = Fake::start().await;
    let (client, world, folder) = (fake.client(), World::real(), tempfile::tempdir().unwrap());
    client.put_bytes("a", content(100), PutOptions::default()).await.unwrap();
    let mut sink = FileSink::new(&world, &folder.path().join("no such folder/a")).unwrap();
    let error = client.get("a", &mut sink, &Silent).await.unwrap_err();
    assert!(
        matches!(&error, GetError::Sink { .. }) && error.to_string().contains("no such folder/a"),
        "{error}"
    );
    // The target becomes a folder during the read: the rename fails, and the temporary file is removed.
    let target = folder.path().join("target");
    let mut sink = FileSink::new(&world, &target).unwrap();
    fs::create_dir(&target).unwrap();
    client.get("a", &mut sink, &Silent).await.unwrap_err();
    drop(sink);
    assert_eq!(names(folder.path()), ["target"]);
}

/// The record of a file of this size that was stored from a stream.
fn info(size: u64) -> Info {
    let blake3 = gossamer_proto::hash::Hash::of(b"");
    Info { name: "files/a".to_owned(), size, version: 1, blake3, modified_ms: 7000, attributes: None }
}

/// A read that starts over writes to a new file, so that a late write of the earlier version cannot damage it.
#[tokio::test]
async fn begun_again() {
    use gossamer_client::Sink;
    let (world, folder) = (World::real(), tempfile::tempdir().unwrap());
    let target = folder.path().join("a");
    let mut sink = FileSink::new(&world, &target).unwrap();
    sink.begin(4).await.unwrap();
    sink.write(0, "old!".into()).await.unwrap();
    let part = folder.path().join(&names(folder.path())[0]);
    let late = fs::OpenOptions::new().write(true).open(part).unwrap();
    sink.begin(3).await.unwrap();
    sink.write(0, "new".into()).await.unwrap();
    (&late).write_all(b"late").unwrap();
    sink.finish(&info(3)).await.unwrap();
    assert_eq!(fs::read(&target).unwrap(), b"new");
    assert_eq!(names(folder.path()), ["a"]);
}

/// Ranges of zeros become holes, at the end of a small file and anywhere in a large one, and the content stays the same.
#[tokio::test(flavor = "multi_thread")]
async fn holes() {
    let fake = Fake::start().await;
    let (client, world, folder) = (fake.client(), World::real(), tempfile::tempdir().unwrap());
    let target = folder.path().join("image");
    for (size, data) in
        [(60_000, &[(0, 1)][..]), (0, &[]), (9 << 20, &[]), (20 << 20, &[(5000, 5001), (7 << 20, 8 << 20)])]
    {
        let mut image = vec![0; size];
        data.iter().for_each(|&(begin, end)| image[begin..end].fill(9));
        client.put_bytes("image", image.clone().into(), PutOptions::default()).await.unwrap();
        client.get("image", &mut FileSink::new(&world, &target).unwrap(), &Silent).await.unwrap();
        assert!(fs::read(&target).unwrap() == image, "{size}");
        let most = data.iter().map(|(begin, end)| end - begin + 8192).sum::<usize>() as u64;
        let taken = fs::metadata(&target).unwrap().blocks() * 512;
        assert!(taken <= most, "{size} bytes take {taken} on the disk");
        fs::remove_file(&target).unwrap();
    }
}

/// Data that an earlier attempt left in the partial file does not survive where the new content is zero, nor beyond its end.
#[tokio::test]
async fn holes_where_something_was() {
    use gossamer_client::Sink;
    let (world, folder) = (World::real(), tempfile::tempdir().unwrap());
    let target = folder.path().join("image");
    let size = (5 << 20) + 7;
    for left in [1 << 20, 3 << 20, 8 << 20] {
        fs::write(FileSink::part_of(&target), vec![7; left]).unwrap();
        let mut sink = FileSink::new(&world, &target).unwrap();
        sink.begin(size as u64).await.unwrap();
        assert!(sink.held().unwrap().read(0, 9).is_ok());
        for offset in (0..size).step_by(1 << 20) {
            sink.write(offset as u64, vec![0; (size - offset).min(1 << 20)].into()).await.unwrap();
        }
        sink.finish(&info(size as u64)).await.unwrap();
        assert!(fs::read(&target).unwrap() == vec![0; size], "{left} bytes were left");
    }
}

/// Removes partial files, and the hidden folders in which names were tried. A folder with such a name whose files have content belongs to
/// the user and stays as it is.
#[test]
fn remains() {
    let folder = tempfile::tempdir().unwrap();
    let at = |path: &str| folder.path().join(path);
    let (tried, mine) = (".gossamer.0123456789abcdef.part", ".mine.0123456789abcdef.part");
    fs::create_dir(at(tried)).unwrap();
    fs::create_dir(at(mine)).unwrap();
    for (file, content) in [("empty", ""), ("thesis", "precious")] {
        fs::write(at(tried).join(file), "").unwrap();
        fs::write(at(mine).join(file), content).unwrap();
    }
    fs::write(FileSink::part_of(&at("a")), "half").unwrap();
    names(folder.path()).iter().for_each(|name| FileSink::remove_part(&at(name)));
    assert_eq!(names(folder.path()), [mine]);
    assert_eq!(names(&at(mine)), ["empty", "thesis"]);
}

/// A temporary name fits wherever the target's own name does, in any script, even if names may have only 143 bytes, as on encrypted disks.
#[test]
fn short_names() {
    for letter in ["x", "é", "名", "🦀"] {
        let part = FileSink::part_of(Path::new(&letter.repeat(143 / letter.len())));
        let name = part.file_name().unwrap();
        assert!(FileSink::is_part(name) && name.len() <= 143, "{name:?}");
        assert!(
            name.to_str().unwrap().contains(&letter.repeat(25)),
            "people know it by its beginning: {name:?}"
        );
    }
}
