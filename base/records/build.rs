//! Compiles the messages with protox, so that no protoc is needed, and lists their fields for `src/level/`.

use std::fmt::Write;
use std::path::PathBuf;
use std::{env, fs};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=wire");
    let descriptors = protox::compile(["records.proto", "disks.proto"], ["wire"])?;
    let mut fields = String::from("&[\n");
    for message in descriptors
        .file
        .iter()
        .filter(|file| file.name() != "disks.proto")
        .flat_map(|file| &file.message_type)
    {
        for field in &message.field {
            let is_message = field.r#type().as_str_name() == "TYPE_MESSAGE";
            let kind = match field.type_name().rsplit('.').next() {
                Some(name) if !name.is_empty() => name.to_owned(),
                _ => field.r#type().as_str_name().trim_start_matches("TYPE_").to_lowercase(),
            };
            let repeated = field.label().as_str_name() == "LABEL_REPEATED";
            let (message, number, name) = (message.name(), field.number(), field.name());
            writeln!(
                fields,
                "Field {{ message: {message:?}, number: {number}, name: {name:?}, kind: {kind:?}, \
                 is_message: {is_message}, repeated: {repeated} }},"
            )?;
        }
    }
    fields.push(']');
    fs::write(PathBuf::from(env::var("OUT_DIR")?).join("fields.rs"), fields)?;
    let mut config = prost_build::Config::new();
    // Most commands have no revision, and should not take its memory.
    config.boxed(".gossamer.v1.PutSmall.revision").boxed(".gossamer.v1.Commit.revision");
    config.boxed(".gossamer.v1.AddKey.link").boxed(".gossamer.v1.AddKey.user");
    config.boxed(".gossamer.v1.AddKey.memberships").boxed(".gossamer.v1.AddKey.binding");
    config.boxed(".gossamer.v1.Command.kind.users");
    config.boxed(".gossamer.v1.AlertChange.kind.add").boxed(".gossamer.v1.AlertChange.kind.replace");
    // Every bytes field becomes `Bytes`, so that decoding shares the receive buffer and copies nothing.
    config.bytes(["."]).compile_fds(descriptors)?;
    Ok(())
}
