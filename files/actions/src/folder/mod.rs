//! Makes and finds empty folders.
//!
//! - [`top`]: those at the top, which are buckets

pub mod top;

use bytes::Bytes;
use gossamer_client::folders::is_bucket;
use gossamer_client::{BytesSource, Client, Condition, ObjectOptions, PutError};
use gossamer_proto::name;

use crate::{Error, text, usage};

/// What [`make`] has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Made {
    /// The folder is new.
    New,
    /// It was there, and is as it was.
    Existing,
}

/// As [`Client::has_folder`], but also finds an empty folder at the top. The name ends with a slash.
pub async fn exists(client: &Client, folder: &str) -> Result<bool, Error> {
    Ok(can_be_copied(client, folder).await? || Box::pin(top::is_empty_bucket(client, folder)).await?)
}

/// As [`exists`], without the empty buckets of S3 and mounts: they consist of settings that no copy or move takes along.
pub(crate) async fn can_be_copied(client: &Client, folder: &str) -> Result<bool, Error> {
    Ok(client.has_folder(folder).await? || Box::pin(top::Mark::find(client, folder)).await?.is_some())
}

/// Makes a folder, whose full name ends with a slash. The folders above it exist through it.
pub async fn make(client: &Client, folder: &str) -> Result<Made, Error> {
    check_name(folder)?;
    if client.has_folder(folder).await? {
        return Ok(Made::Existing);
    }
    client.check_free(folder).await?;
    mark(client, folder).await
}

/// Lets a folder that exists only through its files stay when they are gone. Does nothing if there is no such folder.
pub async fn keep(client: &Client, folder: &str) -> Result<(), Error> {
    check_name(folder)?;
    if client.has_folder(folder).await? {
        mark(client, folder).await?;
    }
    Ok(())
}

fn check_name(folder: &str) -> Result<(), Error> {
    name::check_scope(folder).map_err(|error| text::name::refuse(folder, &error))?;
    if !name::is_folder(folder) {
        return Err(usage(format!("{folder:?}: the name of a folder ends with a slash")));
    }
    Ok(())
}

async fn mark(client: &Client, folder: &str) -> Result<Made, Error> {
    if is_bucket(folder) {
        return top::make(client, folder).await;
    }
    put_new(client, folder, Bytes::new()).await
}

async fn put_new(client: &Client, record: &str, content: Bytes) -> Result<Made, Error> {
    let options = ObjectOptions { condition: Some(Condition::IfAbsent), ..ObjectOptions::default() };
    match Box::pin(client.put_object(record, BytesSource::new(content), options)).await {
        Ok(_) => Ok(Made::New),
        Err(PutError::Condition { .. }) => Ok(Made::Existing),
        Err(error) => Err(Error::new(error.kind(), error)),
    }
}
