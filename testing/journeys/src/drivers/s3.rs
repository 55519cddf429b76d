//! A program that speaks S3.

use std::collections::BTreeMap;

use anyhow::Result;
use bytes::Bytes;
use futures_util::TryStreamExt;
use gossamer_in_process::{Machine, Waiter};
use gossamer_s3_client::{Config, Credentials, Endpoint, Entry, Listing, Method, Request, Store};

use super::Interface;
use super::command::S3_LOGIN;
use crate::dice::HOME;

pub(crate) struct S3 {
    waiter: Waiter,
    store: Store,
}

impl S3 {
    pub(super) fn connect(machine: &Machine) -> Result<S3> {
        let (id, secret) = S3_LOGIN;
        let key = Credentials { id: id.to_owned(), secret: secret.to_owned(), session_token: None };
        let config = Config::new(Endpoint::parse(&machine.s3_url)?.0, Some(key));
        Ok(S3 { waiter: machine.waiter.clone(), store: machine.waiter.wait(Store::new(config))? })
    }

    pub(super) fn make_bucket(&self) -> Result<()> {
        self.call(&address(Method::PUT, HOME)).map(drop)
    }

    pub(crate) fn copy_file(&self, from: &str, to: &str) -> Result<()> {
        self.call(&address(Method::PUT, to).header("x-amz-copy-source", from)).map(drop)
    }

    fn call(&self, request: &Request) -> Result<Bytes> {
        self.waiter.wait(self.store.call(request))
    }

    fn list_objects(&self, folder: &str) -> Result<Vec<Entry>> {
        let (bucket, prefix) = split(folder);
        self.waiter.wait(self.store.list(bucket, prefix, Listing::Objects).try_collect())
    }
}

impl Interface for S3 {
    fn list_files(&self) -> Result<BTreeMap<String, u64>> {
        let files = self.list_objects(HOME)?.into_iter().filter(|object| !object.key.ends_with('/'));
        Ok(files.map(|object| (format!("{HOME}{}", object.key), object.size)).collect())
    }

    fn read_file(&self, name: &str) -> Result<Bytes> {
        self.call(&address(Method::GET, name))
    }

    fn put_file(&self, name: &str, bytes: Bytes) -> Result<()> {
        self.call(&address(Method::PUT, name).body(bytes)).map(drop)
    }

    fn remove(&self, scope: &str) -> Result<()> {
        if !scope.ends_with('/') {
            return self.call(&address(Method::DELETE, scope)).map(drop);
        }
        for object in self.list_objects(scope)? {
            self.call(&address(Method::DELETE, &format!("{HOME}{}", object.key)))?;
        }
        Ok(())
    }
}

fn address(method: Method, name: &str) -> Request {
    let (bucket, key) = split(name);
    Request::new(method, bucket, key)
}

fn split(name: &str) -> (&str, &str) {
    name.split_once('/').unwrap_or((name, ""))
}
