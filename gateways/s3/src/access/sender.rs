//! Where a request comes from. Only the reverse proxies in the setting `proxies` are believed when they name another sender.
//!
//! # Invariants
//! - If anybody else names a sender, the address is unknown. It may be a proxy that is not listed, and its own address would let everybody in.
//!
//! # What it does not guarantee
//! - A proxy that adds no header counts as the sender.

use std::net::IpAddr;

use gossamer_proto::input::networks::Networks;
use gossamer_proto::serving::http::list_nearest_first;
use gossamer_proto::setting::TextSetting;
use gossamer_s3_policy::Context;
use hyper::http::request::Parts;

use crate::Transport;
use crate::gateway::Gateway;
use crate::text::header;

const FORWARDED_FOR: &str = "x-forwarded-for";
const FORWARDED_PROTO: &str = "x-forwarded-proto";
/// Further headers in which proxies name a sender. A proxy that does not set them passes on what its client wrote, so they are never believed.
const FORWARDED: &str = "forwarded";
const REAL_IP: &str = "x-real-ip";
const REFERER: &str = "referer";
/// The headers that this module reads. No field of a form stands for them.
pub(crate) const HEADERS: [&str; 5] = [FORWARDED_FOR, FORWARDED_PROTO, FORWARDED, REAL_IP, REFERER];

/// The other end of a connection. Each request has it among its extensions.
#[derive(Clone, Copy)]
pub(crate) struct Peer(pub(crate) IpAddr);

/// What conditions know about the sender.
pub(crate) fn context<'a>(gateway: &Gateway, parts: &'a Parts) -> Context<'a> {
    let proxies = gateway.exposure.borrow().setting(TextSetting::Proxies).parse::<Networks>();
    let is_proxy =
        |ip: &Option<IpAddr>| ip.is_some_and(|ip| proxies.as_ref().is_ok_and(|all| all.contain(ip)));
    let mut source = parts.extensions.get::<Peer>().map(|peer| peer.0.to_canonical());
    let mut is_encrypted = parts.extensions.get() == Some(&Transport::Tls);
    let is_believed = is_proxy(&source);
    if let Some(scheme) = list_nearest_first(&parts.headers, FORWARDED_PROTO).next() {
        is_encrypted = scheme == "https" && (is_believed || is_encrypted);
    }
    if is_believed && parts.headers.contains_key(FORWARDED_FOR) {
        let mut hops = list_nearest_first(&parts.headers, FORWARDED_FOR)
            .map(|hop| hop.parse().ok().map(|ip: IpAddr| ip.to_canonical()));
        source = hops.find(|hop| !is_proxy(hop)).unwrap_or(source);
    } else if [FORWARDED_FOR, FORWARDED, REAL_IP].into_iter().any(|name| parts.headers.contains_key(name)) {
        source = None;
    }
    let now_ms = Some(gateway.world.clock.unix_ms());
    Context { source, is_encrypted, now_ms, referer: header(&parts.headers, REFERER), ..Context::default() }
}
