//! Changes extended attributes, among which the kernel also sends ACLs.

use std::ffi::OsStr;

use fuser::XattrFlags;
use fuser::asynchronous::{RequestContext, Result};

use super::convert;
use super::requests::Requests;
use crate::acl::Acl;
use crate::node::NodeId;
use crate::refusal;

pub(super) async fn set(
    requests: &Requests,
    context: &RequestContext,
    id: NodeId,
    name: &OsStr,
    value: &[u8],
    flags: XattrFlags,
) -> Result<()> {
    let fs = &requests.0;
    if let Some(acl) = Acl::named(fs, id, name, context.pid()) {
        return requests.wait(context, acl.write(Some(value))).await;
    }
    let stored = convert::xattr_name(context.pid(), name);
    if stored.is_err() && !convert::is_plain_acl(name, value) {
        let why = format!("{name:?} is not stored: only attributes that begin with \"user.\" are");
        refusal::warn(&fs.path_of(id), why);
    }
    let update = convert::xattr_update(&stored?, Some(value), flags);
    requests.wait(context, fs.update(id, update)).await.map(drop)
}

pub(super) async fn remove(
    requests: &Requests,
    context: &RequestContext,
    id: NodeId,
    name: &OsStr,
) -> Result<()> {
    let fs = &requests.0;
    if let Some(acl) = Acl::named(fs, id, name, context.pid()) {
        return requests.wait(context, acl.write(None)).await;
    }
    let update =
        convert::xattr_update(&convert::xattr_name(context.pid(), name)?, None, XattrFlags::XATTR_REPLACE);
    requests.wait(context, fs.update(id, update)).await.map(drop)
}
