//! Tickets, with which a browser stores one file or empty folder at any machine, although it has signed in only at the one that served the
//! page. So when that one dies, uploads go on at another.

use gossamer_client::Client;
use gossamer_proto::channel::Body;
use gossamer_proto::name;
use gossamer_proto::token::Token;
use hyper::Response;
use hyper::header::HeaderName;
use serde::{Deserialize, Serialize};

use crate::answer::json;
use crate::guard::{Guard, text};
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;
use crate::seal::Purpose;
use crate::session::Session;

/// How long a ticket is valid, in milliseconds: long enough for an upload that takes a night.
const TICKET_LIFETIME_MS: u64 = 24 * 3600 * 1000;
/// Maximum number of tickets in one request. They take about a megabyte.
const MAX_TICKETS: usize = 1000;
/// The header with the ticket.
const TICKET_HEADER: &str = "x-gossamer-ticket";

/// What a ticket allows.
#[derive(Serialize, Deserialize)]
struct Ticket {
    name: String,
    /// Whether it may replace a file that is there.
    replace: bool,
    /// The key that it was made with; `None` for the token.
    key: Option<String>,
}

/// The right to store a file.
pub(crate) struct WriteAccess {
    pub(crate) session: Session,
    pub(crate) may_replace: bool,
}

#[derive(Deserialize)]
pub(crate) struct TicketsRequest {
    names: Vec<String>,
    #[serde(default)]
    replace: bool,
}

#[derive(Serialize)]
struct Tickets {
    /// In the order of the names; null for a name that no file can have.
    tickets: Vec<Option<String>>,
}

impl WriteAccess {
    pub(crate) fn client(&self) -> &Client {
        &self.session.client
    }
}

impl Page {
    /// Finds what allows a request to store the file `name`: a ticket for it, or the session at this machine.
    pub(crate) fn write_access(&self, call: &Call, name: &str) -> Result<WriteAccess, Refusal> {
        let sealed = text(&call.parts.headers, &HeaderName::from_static(TICKET_HEADER));
        if let Some(access) = sealed.and_then(|sealed| self.by_ticket(sealed, name)) {
            self.check_private(call.peer)?;
            return Ok(access);
        }
        let allowed = if call.is_read() { Ok(()) } else { Guard::check_change(&call.parts) };
        let allowed = allowed.and_then(|()| Guard::check_site(&call.parts));
        let session = allowed.and_then(|()| self.session(&call.parts, call.peer));
        match session {
            Ok(session) => Ok(WriteAccess { session, may_replace: true }),
            Err(_) if sealed.is_some() => {
                Err(Refusal::denied("the ticket is for another file, or older than a day: sign in again"))
            }
            Err(refusal) => Err(refusal),
        }
    }

    fn by_ticket(&self, sealed: &str, name: &str) -> Option<WriteAccess> {
        let token = self.clients.token();
        let ticket: Ticket = self.seals.open(token.as_ref(), Purpose::Upload, sealed)?;
        if ticket.name != name {
            return None;
        }
        let session = match (ticket.key, &token) {
            (Some(key), Some(token)) => self.of_key(token, key.parse().ok()?).ok()?,
            _ => self.of_member(),
        };
        Some(WriteAccess { session, may_replace: ticket.replace })
    }

    /// Makes a ticket for a file.
    pub(crate) fn ticket(&self, session: &Session, name: &str, replace: bool) -> Result<String, Refusal> {
        let key = session.key.as_ref().map(Token::to_string);
        let ticket = Ticket { name: name.to_owned(), replace, key };
        let sealed =
            self.seals.seal(self.clients.token().as_ref(), Purpose::Upload, ticket, TICKET_LIFETIME_MS);
        sealed.ok_or_else(|| Refusal::invalid("there can be no ticket for this"))
    }

    /// `POST /api/tickets`.
    pub(crate) fn tickets(
        &self,
        session: &Session,
        request: &TicketsRequest,
    ) -> Result<Response<Body>, Refusal> {
        if request.names.len() > MAX_TICKETS {
            return Err(Refusal::invalid(format!("at most {MAX_TICKETS} tickets at once")));
        }
        // An invalid name, such as `Icon\r` in folders of a Mac, gets no ticket. The other names still get theirs.
        let one = |name: &String| {
            let is_valid = name::check_entry(name).is_ok();
            is_valid.then(|| self.ticket(session, name, request.replace)).transpose()
        };
        let tickets = request.names.iter().map(one).collect::<Result<_, Refusal>>()?;
        Ok(json(&Tickets { tickets }))
    }
}
