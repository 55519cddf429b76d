//! Compiles the protocol files with protox, so that no protoc is needed.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let files = [
        "types.proto",
        "address.proto",
        "disk_service.proto",
        "task.proto",
        "past.proto",
        "roads.proto",
        "sign_in.proto",
        "mounts.proto",
        "shares.proto",
        "alerting.proto",
        "backup_jobs.proto",
        "queue.proto",
        "node.proto",
        "neighbours.proto",
        "relays.proto",
        "tree.proto",
        "topics.proto",
    ];
    println!("cargo:rerun-if-changed=wire");
    println!("cargo:rerun-if-changed=../base/records/wire");
    let descriptors = protox::compile(files, ["wire", "../base/records/wire"])?;
    // Every bytes field becomes `Bytes`, so that decoding shares the receive buffer and copies nothing.
    let mut builder = tonic_prost_build::configure().bytes(".").codec_path("crate::transport::codec::Codec");
    // `Found` is by far the largest outcome. Without a box, every other outcome would take as much memory.
    builder = builder.boxed(".gossamer.v1.Outcome.kind.found").boxed(".gossamer.v1.Outcome.kind.looked_up");
    builder = builder.boxed(".gossamer.v1.Put.revision").boxed(".gossamer.v1.CommitWrite.revision");
    builder = builder.boxed(".gossamer.v1.JournalRecord.kind.session");
    builder = builder.boxed(".gossamer.v1.NodeReport.smb").boxed(".gossamer.v1.Outcome.kind.shares");
    builder = builder.boxed(".gossamer.v1.NodeReport.confidential").boxed(".gossamer.v1.NodeReport.partner");
    builder = builder.boxed(".gossamer.v1.NodeReport.far").boxed(".gossamer.v1.Failure.part");
    builder =
        builder.boxed(".gossamer.v1.ChangeKey.change.users").boxed(".gossamer.v1.Outcome.kind.provider");
    builder = builder.boxed(".gossamer.v1.Delete.follow_up").boxed(".gossamer.v1.Copy.follow_up");
    builder = builder.boxed(".gossamer.v1.ChangeMount.follow_up");
    builder = builder.boxed(".gossamer.v1.Outcome.kind.followed_up");
    // The messages of the crate `records` are used, not generated again.
    for file in descriptors.file.iter().filter(|file| {
        [
            "records.proto",
            "history.proto",
            "disks.proto",
            "mount.proto",
            "alerts.proto",
            "users.proto",
            "provider.proto",
        ]
        .contains(&file.name())
    }) {
        let messages = file.message_type.iter().map(|message| message.name());
        for name in messages.chain(file.enum_type.iter().map(|kind| kind.name())) {
            builder = builder
                .extern_path(format!(".gossamer.v1.{name}"), format!("::gossamer_records::v1::{name}"));
        }
    }
    builder.compile_fds(descriptors)?;
    Ok(())
}
