//! Refuses requests that other websites make a browser send.
//!
//! - `Host` has to be an address or a name of this machine or its cluster.
//!   Otherwise a website could point its own name at this machine (DNS rebinding),
//!   and count as the same origin. Over TLS, the certificate rules that out.
//! - Requests that change something come from this page: `Origin` is `Host`, and a header is set that other pages may not set.
//! - Other machines of the cluster serve the same page. What such a page may read here is named in [`Cors`].

use std::net::IpAddr;

use gossamer_client::endpoints::machine_host;
use gossamer_proto::input::domain;
use gossamer_proto::serving::exposure::Exposure;
use gossamer_proto::v1::Description;
use gossamer_queue_server::Peer;
use hyper::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_MAX_AGE, AsHeaderName, HOST, HeaderName, HeaderValue, ORIGIN, VARY,
};
use hyper::http::request::Parts;
use hyper::http::uri::Authority;
use hyper::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::refusal::Refusal;

/// The page sets this header on its requests. A browser sends a preflight request before it lets another page set it.
const OWN_HEADER: &str = "x-gossamer";
/// A dry run has this header instead, so that 0.4.0 refuses it. That release ignores `dry_run`, and would make the change.
const DRY_RUN_HEADER: &str = "x-gossamer-dry-run";
/// All headers that the page sets in requests to other machines. Browsers do not send a request with any other header.
const ALLOWED_HEADERS: &str =
    "content-type, if-none-match, x-gossamer, x-gossamer-modified, x-gossamer-operation, x-gossamer-ticket";

/// Which pages of other origins may read an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cors {
    /// None.
    Nobody,
    /// Pages that seem to come from another machine: their host is an address or the name of a machine, not some other domain.
    Machines,
    /// All pages, because the request has to carry a ticket.
    WithTicket,
}

/// Knows the names of this machine, and those of the others.
pub(crate) struct Guard {
    exposure: watch::Receiver<Exposure>,
    /// The names of all machines, as they were last reported.
    reported: Mutex<Vec<String>>,
}

impl Guard {
    pub(crate) fn new(exposure: watch::Receiver<Exposure>) -> Self {
        Guard { exposure, reported: Mutex::default() }
    }

    fn is_own(&self, host: &str) -> bool {
        is_machine(host, &self.exposure.borrow().names)
    }

    /// Whether a host may stand for a bucket. S3 serves uploaded HTML there, which must not share a host with the page.
    fn is_for_buckets(&self, host: &str) -> bool {
        let (host, exposure) = (host.trim_end_matches('.').to_ascii_lowercase(), self.exposure.borrow());
        !exposure.names.contains(&host)
            && exposure.settings.names().iter().any(|name| domain::is_below(&host, name))
    }

    /// Learns under which names browsers reach the machines of the cluster.
    pub(crate) fn learn(&self, description: &Description) {
        let reports = description.nodes.iter().filter_map(|node| node.report.as_ref());
        let names = reports.flat_map(|report| {
            let host = report.control_addr.rsplit_once(':').map_or("", |(host, _)| host);
            [host, machine_host(report), &report.host_name].map(str::to_ascii_lowercase)
        });
        let names = names.filter(|name| !name.is_empty()).collect();
        *self.reported.lock() = names;
    }

    /// Refuses requests for another host.
    pub(crate) fn check_host(&self, parts: &Parts, peer: Peer) -> Result<(), Refusal> {
        let host = text(&parts.headers, HOST)
            .and_then(|authority| Some(authority.parse::<Authority>().ok()?.host().to_owned()));
        match host {
            Some(host) if self.is_for_buckets(&host) => {
                let why =
                    "hosts below the name of the cluster are for S3; open the web UI with that name itself";
                Err(Refusal::denied(why).with_status(StatusCode::MISDIRECTED_REQUEST))
            }
            Some(_) if peer.is_encrypted => Ok(()),
            Some(host) if self.is_own(&host) => Ok(()),
            _ => {
                let why = "this machine answers only to its address, to localhost and to its own and the cluster's names; open the \
                    web UI with one of them, or add this one with `gossamer config set names`. For a proxy, set `public-url`";
                Err(Refusal::denied(why).with_status(StatusCode::MISDIRECTED_REQUEST))
            }
        }
    }

    /// Refuses a change that another page may have caused.
    pub(crate) fn check_change(parts: &Parts) -> Result<(), Refusal> {
        let is_marked = parts.headers.contains_key(OWN_HEADER) || parts.headers.contains_key(DRY_RUN_HEADER);
        if is_same_origin(&parts.headers) && is_marked {
            return Ok(());
        }
        Err(Refusal::denied(
            "changes are accepted only from the web UI of this machine: set X-Gossamer, and Origin as Host",
        ))
    }

    /// Refuses a request for something that is not public if the page of another website sends it.
    pub(crate) fn check_site(parts: &Parts) -> Result<(), Refusal> {
        let site = text(&parts.headers, "sec-fetch-site").unwrap_or("none");
        if matches!(site, "none" | "same-origin") {
            return Ok(());
        }
        Err(Refusal::denied(
            "this request came from another website; open it from the web UI of this machine",
        ))
    }

    /// Lets a page of another machine read the answer.
    pub(crate) fn allow(&self, cors: Cors, request_headers: &HeaderMap, headers: &mut HeaderMap) {
        let Some(origin) = request_headers.get(ORIGIN) else { return };
        let is_allowed = match cors {
            Cors::Nobody => false,
            Cors::WithTicket => true,
            Cors::Machines => origin.to_str().ok().is_some_and(|origin| {
                let authority = origin.split_once("://").and_then(|(_, host)| host.parse::<Authority>().ok());
                authority.is_some_and(|authority| {
                    let host = authority.host();
                    self.is_own(host) || is_machine(host, &self.reported.lock())
                })
            }),
        };
        headers.append(VARY, HeaderValue::from_static("origin"));
        if !is_allowed {
            return;
        }
        headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
        for (name, value) in [
            (ACCESS_CONTROL_ALLOW_METHODS, "GET, PUT, POST, DELETE"),
            (ACCESS_CONTROL_ALLOW_HEADERS, ALLOWED_HEADERS),
            (ACCESS_CONTROL_MAX_AGE, "600"),
            // Chromium asks for this before a public page reaches a private address.
            (HeaderName::from_static("access-control-allow-private-network"), "true"),
            (HeaderName::from_static("cross-origin-resource-policy"), "cross-origin"),
        ] {
            headers.insert(name, HeaderValue::from_static(value));
        }
    }
}

/// Whether a host is an address, this machine, or one of these names.
fn is_machine(host: &str, names: &[String]) -> bool {
    let host = host.trim_matches(['[', ']']).trim_end_matches('.').to_ascii_lowercase();
    let bare = host.strip_suffix(".local").unwrap_or(&host);
    host.parse::<IpAddr>().is_ok()
        || host == "localhost"
        || names.iter().any(|name| domain::matches(name, &host) || name == bare)
}

/// Whether a connection is encrypted, or stays on this machine.
pub(crate) fn is_private(peer: Peer) -> bool {
    peer.is_encrypted || peer.addr.ip().to_canonical().is_loopback()
}

/// Whether `Origin` repeats `Host`, with any scheme.
pub(crate) fn is_same_origin(headers: &HeaderMap) -> bool {
    let origin = text(headers, ORIGIN).and_then(|origin| origin.split_once("://"));
    origin.zip(text(headers, HOST)).is_some_and(|((_, origin), host)| origin.eq_ignore_ascii_case(host))
}

pub(crate) fn text(headers: &HeaderMap, name: impl AsHeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

#[cfg(test)]
mod tests {
    use gossamer_proto::v1::{NodeReport, NodeState};
    use hyper::Request;

    use super::*;

    fn parts(headers: &[(&str, &str)]) -> Parts {
        let mut request = Request::builder();
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        request.body(()).unwrap().into_parts().0
    }

    fn guard(names: &[&str]) -> Guard {
        let mut exposure =
            Exposure { names: names.iter().map(ToString::to_string).collect(), ..Exposure::default() };
        exposure.settings.default_name = "lab.local".to_owned();
        Guard::new(watch::channel(exposure).1)
    }

    /// Addresses and own names are this machine. A name on the web is not, whatever it resolves to and however it looks.
    #[test]
    fn hosts() {
        let guard = guard(&["lab-1", "nas.example"]);
        let peer = |is_encrypted| Peer { addr: ([10, 0, 0, 2], 5).into(), is_encrypted };
        for good in [
            "10.0.0.1:4069",
            "[fd00::1]:4069",
            "[::1]",
            "localhost:4069",
            "LAB-1",
            "lab-1.local:4069",
            "nas.example",
        ] {
            assert!(guard.check_host(&parts(&[("host", good)]), peer(false)).is_ok(), "{good}");
        }
        for bad in [
            "lab-1.evil.example",
            "evil.example:4069",
            "10.0.0.1.evil.example",
            "localhost.evil.example",
            "",
            "a b",
        ] {
            assert!(guard.check_host(&parts(&[("host", bad)]), peer(false)).is_err(), "{bad}");
        }
        assert!(guard.check_host(&parts(&[("host", "Photos.lab.local.:4069")]), peer(true)).is_err());
        assert!(guard.check_host(&parts(&[]), peer(true)).is_err());
        assert!(guard.check_host(&parts(&[("host", "files.example.org")]), peer(true)).is_ok());
    }

    /// The page of another machine may read the state of the cluster, also if it was opened by the name of that machine.
    #[test]
    fn pages_of_machines() {
        let guard = guard(&["lab-1"]);
        let (control_addr, host_name) = ("nas.example:4168".to_owned(), "Lab-2".to_owned());
        let report = Some(NodeReport { control_addr, host_name, ..NodeReport::default() });
        let nodes = vec![NodeState { report, ..NodeState::default() }];
        guard.learn(&Description { nodes, ..Description::default() });
        let may_read = |origin: &str| {
            let mut headers = HeaderMap::new();
            guard.allow(Cors::Machines, &parts(&[("origin", origin)]).headers, &mut headers);
            headers.contains_key(ACCESS_CONTROL_ALLOW_ORIGIN)
        };
        for good in [
            "http://10.0.0.9:4069",
            "http://lab-2:4069",
            "http://lab-2.local:4069",
            "https://nas.example:4069",
        ] {
            assert!(may_read(good), "{good}");
        }
        for bad in ["http://lab-3:4069", "http://lab-2.evil.example", "https://example", "null"] {
            assert!(!may_read(bad), "{bad}");
        }
        // The name of another machine is still refused as `Host`.
        let peer = Peer { addr: ([10, 0, 0, 2], 5).into(), is_encrypted: false };
        assert!(guard.check_host(&parts(&[("host", "lab-2")]), peer).is_err());
    }

    /// Only the page of this machine may change something.
    #[test]
    fn changes() {
        let host = ("host", "10.0.0.1:4069");
        let own = ("x-gossamer", "1");
        assert!(Guard::check_change(&parts(&[host, own, ("origin", "http://10.0.0.1:4069")])).is_ok());
        for bad in [
            &[host, own][..],
            &[host, ("origin", "http://10.0.0.1:4069")],
            &[host, own, ("origin", "null")],
            &[host, own, ("origin", "http://10.0.0.1:80")],
            &[host, own, ("origin", "http://10.0.0.2:4069")],
        ] {
            assert!(Guard::check_change(&parts(bad)).is_err(), "{bad:?}");
        }
    }
}
