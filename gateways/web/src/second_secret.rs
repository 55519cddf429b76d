//! What a browser shows beside its cookie. Browsers send a cookie to every port of a host (RFC 6265, 8.5), so other servers there learn it.
//! The page keeps a second secret in `localStorage`, which belongs to one port, and sends it in a header. Downloads, pictures and films
//! cannot send headers, and have a ticket in their address instead.
//!
//! # Invariants
//! - Secret and ticket are worthless without the cookie of their session. A ticket only reads, and only one file or the archives of one folder.

use gossamer_proto::identity::seal::{Purpose, Unopened};
use gossamer_proto::transport::channel::Body;
use hyper::Response;
use serde::{Deserialize, Serialize};

use crate::answer::json;
use crate::backups;
use crate::guard::text;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::{Call, decoded};
use crate::session::Session;
use crate::sign_outs::SessionId;

/// The header with the second secret.
const SECRET_HEADER: &str = "x-gossamer-secret";
/// For how long a download can be begun or resumed, in milliseconds.
const TICKET_LIFETIME_MS: u64 = 3600 * 1000;

#[derive(Deserialize)]
pub(crate) struct DownloadRequest {
    /// A file or, for its archive, a folder.
    name: String,
}

#[derive(PartialEq, Serialize, Deserialize)]
struct DownloadTicket {
    session: Option<SessionId>,
    /// The hash of the name, which keeps the address short.
    name: String,
}

impl DownloadTicket {
    fn new(session: Option<SessionId>, name: &str) -> Self {
        DownloadTicket { session, name: blake3::hash(name.as_bytes()).to_string() }
    }
}

impl Page {
    /// Refuses a request that has only the cookie of this session.
    pub(crate) fn check_second_secret(&self, call: &Call, id: SessionId) -> Result<(), Refusal> {
        let token = self.clients.token();
        let secret = text(&call.parts.headers, SECRET_HEADER);
        if secret
            .is_some_and(|secret| self.seals.open(token.as_ref(), Purpose::SecondSecret, secret) == Ok(id))
        {
            return Ok(());
        }
        let name = match call.parts.uri.path() {
            _ if !call.is_read() => None,
            "/api/archive" => Some(call.query("prefix").into()),
            backups::FILE_PATH => Some(backups::name_download(call).into()),
            path => path.strip_prefix("/files/").map(decoded).transpose()?,
        };
        let ticket =
            self.seals.open::<DownloadTicket>(token.as_ref(), Purpose::Download, call.query("ticket"));
        let why = match (ticket, name) {
            (Ok(ticket), Some(name)) if ticket == DownloadTicket::new(Some(id), &name) => return Ok(()),
            (Err(Unopened::Expired), _) => "this address has expired; open the file from the web UI again",
            _ => {
                "this session works only at the address where you signed in; open that address, or sign in again"
            }
        };
        Err(Refusal::new(RefusalKind::SignedOut, why))
    }

    /// `POST /api/downloads`. The cluster checks the rights when the ticket is used.
    pub(crate) fn download_ticket(
        &self,
        session: &Session,
        request: &DownloadRequest,
    ) -> Result<Response<Body>, Refusal> {
        let ticket = DownloadTicket::new(session.id, &request.name);
        let ticket =
            self.seals.seal(self.clients.token().as_ref(), Purpose::Download, ticket, TICKET_LIFETIME_MS);
        let ticket = ticket.ok_or_else(|| Refusal::invalid("there can be no ticket for this"))?;
        Ok(json(&serde_json::json!({ "ticket": ticket })))
    }
}
