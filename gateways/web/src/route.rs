//! Finds out what a request asks for, and whether that is allowed.

use std::borrow::Cow;

use gossamer_proto::provider::CALLBACK_PATH;
use gossamer_proto::rights::Rights;
use gossamer_proto::serving::http::set_header;
use gossamer_proto::serving::sent::{Sent, end_after_refusal};
use gossamer_proto::serving::source;
use gossamer_proto::trace::http::{BodySize, ID_HEADER, log_if_slow};
use gossamer_proto::trace::{RequestId, Trace};
use gossamer_proto::transport::channel::Body;
use gossamer_queue_server::{Pages, Peer, Sample};
use gossamer_world::network::BoxFuture;
use hyper::body::Incoming;
use hyper::header::{ACCESS_CONTROL_REQUEST_METHOD, EXPECT};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use percent_encoding::percent_decode_str;
use serde::de::DeserializeOwned;

use crate::answer::{protect, status};
use crate::body::read_json;
use crate::files::archive::Selection;
use crate::files::copy::{self, Source};
use crate::files::{archive, change, get, list, past, purge, put, quota, rollback, versions};
use crate::guard::{Cors, Guard};
use crate::links::guest;
use crate::logins::provider;
use crate::page::Page;
use crate::proxy::Arrival;
use crate::refusal::{Refusal, RefusalKind};
use crate::request_log::LoggedRequest;
use crate::revocable::ForToken;
use crate::session::Session;
use crate::{
    access, alerts, applications, assets, backups, first_steps, groups, machines, names, people, shares,
    unfinished,
};
use crate::{dav, storage, websocket};

/// A request without its body.
pub(crate) struct Call {
    pub(crate) parts: Parts,
    pub(crate) peer: Peer,
    /// The path under which the browser sees the page, with a slash at the end.
    pub(crate) base_path: String,
    query: Vec<(String, String)>,
}

impl Call {
    /// A parameter of the query; empty if it is not there.
    pub(crate) fn query(&self, name: &str) -> &str {
        self.query.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }

    /// A parameter of the query that is a whole number, if it is there.
    pub(crate) fn number(&self, name: &str) -> Result<Option<u64>, Refusal> {
        let number = Some(self.query(name)).filter(|text| !text.is_empty()).map(str::parse).transpose();
        number.map_err(|_| Refusal::invalid(format!("`{name}` is not a whole number")))
    }

    /// Whose share of the limits it takes.
    pub(crate) fn source(&self) -> source::Source {
        self.peer.addr.ip().into()
    }

    pub(crate) fn is_head(&self) -> bool {
        self.parts.method == Method::HEAD
    }

    /// Whether it changes nothing. A selection for an archive is posted only because it does not fit into an address.
    pub(crate) fn is_read(&self) -> bool {
        matches!(self.parts.method, Method::GET | Method::HEAD)
            || (self.parts.method == Method::POST && self.parts.uri.path() == "/api/archive")
    }
}

impl Pages for Page {
    fn answer(&self, request: Request<Incoming>, peer: Peer) -> BoxFuture<'_, Response<Body>> {
        let id = RequestId::generate();
        Box::pin(Trace::begin(Some(id)).scope(async move {
            let (mut parts, body) = request.into_parts();
            let Arrival { peer, base_path, has_public_host, is_proxied } =
                self.arrival(&mut parts.headers, peer);
            let body = Sent::new(&parts.headers, body);
            let query = form_urlencoded::parse(parts.uri.query().unwrap_or_default().as_bytes());
            let query = query.map(|(name, value)| (name.into_owned(), value.into_owned())).collect();
            let call = Call { parts, peer, base_path, query };
            let cors = cors(&call.parts);
            let host = if has_public_host { Ok(()) } else { self.guard.check_host(&call.parts, peer) };
            let share = is_proxied.then(|| self.proxied.try_take(call.source())).transpose();
            let answered = match host {
                _ if let Err(busy) = share => Err(busy.into()),
                Ok(()) if let Some(path) = dav::strip_root(call.parts.uri.path()) => {
                    Ok(Box::pin(self.webdav.answer(self, &call, path, body)).await)
                }
                _ if !is_known(call.parts.uri.path()) => Err(unknown_path(&call)),
                Ok(()) if call.parts.method == Method::OPTIONS => Ok(status(StatusCode::NO_CONTENT)),
                Ok(()) => self.revocably(Box::pin(self.route(&call, body))).await,
                Err(refusal) => Err(refusal),
            };
            let mut response = answered.unwrap_or_else(|refusal| refusal.answer_to(&call));
            log_if_slow(LoggedRequest(&call.parts), response.status(), BodySize::of(&call.parts.headers));
            set_header(response.headers_mut(), ID_HEADER, &id.to_string());
            self.guard.allow(cors, &call.parts.headers, response.headers_mut());
            protect(response.headers_mut());
            end_after_refusal(call.parts.headers.contains_key(EXPECT), &mut response);
            match share {
                Ok(Some(share)) => response.map(|body| share.hold_during(body)),
                _ => response,
            }
        }))
    }

    fn note(&self, sample: Sample) -> BoxFuture<'_, ()> {
        Box::pin(self.note_history(sample))
    }
}

/// Which other pages may read the answer to a request.
fn cors(parts: &Parts) -> Cors {
    // A preflight request names the method of the request that is to follow.
    let planned =
        parts.headers.get(ACCESS_CONTROL_REQUEST_METHOD).filter(|_| parts.method == Method::OPTIONS);
    let stores = parts.method == Method::PUT || planned.is_some_and(|method| method == "PUT");
    match parts.uri.path() {
        "/api/cluster" | "/api/history" => Cors::Machines,
        path if path.starts_with("/api/uploads") => Cors::WithTicket,
        path if path.starts_with("/files/") && stores => Cors::WithTicket,
        _ => Cors::Nobody,
    }
}

/// Whether there is anything at or below this path. Other paths get 404 whatever their `Host` is, because monitoring tools may use any name
/// for this machine.
fn is_known(path: &str) -> bool {
    let folders = ["/api/", "/dav/", "/files/", "/page/", "/share/", "/sign-in/", "/trust/"];
    matches!(path, "/" | "/tree" | "/trust" | websocket::PATH)
        || folders.iter().any(|folder| path.starts_with(folder))
}

pub(crate) fn decoded(text: &str) -> Result<Cow<'_, str>, Refusal> {
    percent_decode_str(text).decode_utf8().map_err(|_| Refusal::invalid("the name is not UTF-8"))
}

fn unknown_path(call: &Call) -> Refusal {
    let base = &call.base_path;
    if base != "/" && call.parts.uri.path().starts_with(base) {
        return Refusal::missing(format!(
            "the proxy has to remove {base} from the path; for nginx, end `proxy_pass` with a slash"
        ));
    }
    nothing_here()
}

pub(crate) fn nothing_here() -> Refusal {
    Refusal::missing("there is nothing at this address")
}

impl Page {
    async fn route(&self, call: &Call, body: Sent) -> Result<Response<Body>, Refusal> {
        let (method, path) = (call.parts.method.as_str(), call.parts.uri.path());
        if websocket::is_asked_for(call) {
            return self.upgrade(call);
        }
        // Files can also be stored with a ticket.
        if (method, path) == ("POST", "/api/uploads") {
            return Box::pin(self.begin_upload(call, body)).await;
        }
        if let Some(upload) = path.strip_prefix("/api/uploads/") {
            return Box::pin(self.upload(call, upload, body)).await;
        }
        if let Some(name) = path.strip_prefix("/files/").filter(|_| method == "PUT") {
            return Box::pin(put::put(self, call, &decoded(name)?, body)).await;
        }
        // No other page can send these requests, because it lacks the secret in their address.
        if path.starts_with("/share/") {
            return Box::pin(guest::follow(self, call, body)).await;
        }
        if !call.is_read() {
            Guard::check_change(&call.parts)?;
        }
        match (method, path) {
            ("GET" | "HEAD", "/" | "/tree") => {
                assets::get("index.html", &call.parts.headers).ok_or_else(nothing_here)
            }
            ("GET" | "HEAD", "/trust") => self.show_trust().await,
            ("GET" | "HEAD", _) if path.starts_with("/trust/") => self.root_file(path),
            ("GET", "/api/cluster") => self.show_cluster(call.peer).await,
            ("GET", "/api/history") => Ok(self.show_history()),
            ("GET", "/api/session") => self.show_session(call).await,
            ("POST", "/api/session") => Box::pin(self.sign_in(call, body)).await,
            ("POST", "/api/invitations/check") => self.check_invitation(call, &read_json(body).await?).await,
            ("GET", "/api/provider") => Box::pin(provider::show(self)).await,
            ("POST", "/api/sign-in") => {
                Box::pin(self.single_sign_on.begin(self, call, read_json(body).await?)).await
            }
            ("PUT", "/api/sign-in") => {
                Box::pin(self.single_sign_on.finish(self, call, read_json(body).await?)).await
            }
            ("GET", _) if path.strip_prefix('/') == Some(CALLBACK_PATH) => Ok(provider::pass_to_page(call)),
            ("DELETE", "/api/session") => self.sign_out(call).await,
            _ => {
                if let Some(name) = path.strip_prefix("/page/") {
                    return assets::get(name, &call.parts.headers).ok_or_else(nothing_here);
                }
                Guard::check_site(&call.parts)?;
                let session = self.session(call).await?;
                match Box::pin(self.signed_in(call, &session, body)).await {
                    Err(refusal) if refusal.why == RefusalKind::Denied => Err(session.explain(refusal).await),
                    Ok(mut response) if session.is_owner() => {
                        response.extensions_mut().insert(ForToken);
                        Ok(response)
                    }
                    answered => answered,
                }
            }
        }
    }

    /// Waits for the body of a request. Its sender could hold it back until the session has ended, so that is checked again.
    pub(crate) async fn if_still_signed_in<T>(
        &self,
        call: &Call,
        body: impl Future<Output = Result<T, Refusal>>,
    ) -> Result<T, Refusal> {
        let body = body.await?;
        self.session(call).await?;
        Ok(body)
    }

    /// The same, for a short body in JSON.
    pub(crate) async fn read_body<T: DeserializeOwned>(&self, call: &Call, body: Sent) -> Result<T, Refusal> {
        self.if_still_signed_in(call, read_json(body)).await
    }

    /// Requests of somebody who is signed in.
    async fn signed_in(&self, call: &Call, session: &Session, body: Sent) -> Result<Response<Body>, Refusal> {
        let (method, path) = (call.parts.method.as_str(), call.parts.uri.path());
        let client = &session.client;
        if let Some(name) = path.strip_prefix("/files/") {
            let name = decoded(name)?;
            if !call.is_read() {
                return Err(nothing_here());
            }
            return get::get(self, &past::viewer(client, call)?, call, &name, !call.query("save").is_empty())
                .await;
        }
        match (method, path) {
            ("GET", "/api/files") => list::list(&past::viewer(client, call)?, call).await,
            ("GET", "/api/archive") => archive::archive(self, session, call, call.query("prefix")).await,
            ("POST", "/api/archive") => {
                let form = self.read_long(call, session, Rights::READ, body, Selection::of_form);
                let selection = self.if_still_signed_in(call, form).await?;
                archive::archive_selection(self, session, call, selection).await
            }
            ("POST", "/api/folders") => {
                Box::pin(change::make_folder(client, self.read_body(call, body).await?)).await
            }
            ("POST", "/api/copy") => {
                Box::pin(copy::run(client, self.read_body(call, body).await?, Source::Stays)).await
            }
            ("POST", "/api/move") => {
                Box::pin(copy::run(client, self.read_body(call, body).await?, Source::Goes)).await
            }
            (_, "/api/unfinished") => Box::pin(unfinished::route(self, call, client, body)).await,
            ("GET", "/api/other-name") => Box::pin(names::find_other(client, call)).await,
            ("GET", "/api/spelling") => names::spell(call),
            ("POST", "/api/delete") => {
                let delete = self.read_long_json(call, session, Rights::WRITE, body).await?;
                Box::pin(change::delete(client, delete)).await
            }
            ("GET", "/api/left-behind") => Box::pin(copy::list_left_behind(client, call)).await,
            ("POST", "/api/rollback") => {
                Box::pin(rollback::run(client, self.read_body(call, body).await?)).await
            }
            ("GET", "/api/retained") => versions::retained(client, call.query("name")).await,
            ("GET", "/api/deleted") => versions::deleted(client, call).await,
            ("POST", "/api/deleted") => {
                Box::pin(versions::undelete(client, self.read_body(call, body).await?)).await
            }
            ("GET", "/api/purge") => Box::pin(purge::show_last_index(client)).await,
            ("POST", "/api/purge") => Box::pin(purge::run(client, self.read_body(call, body).await?)).await,
            ("POST", "/api/missing") => {
                let names = self.read_long_json(call, session, Rights::READ, body).await?;
                Box::pin(list::list_missing(client, names)).await
            }
            ("GET", "/api/versions") => versions::versions(client, call).await,
            ("POST", "/api/undo") => {
                let undo = self.read_long_json(call, session, Rights::WRITE, body).await?;
                Box::pin(versions::undo(client, undo)).await
            }
            ("POST", "/api/restore") => {
                let restore = self.read_body(call, body).await?;
                versions::restore(&past::viewer(client, call)?, restore).await
            }
            ("POST", "/api/lock") => versions::lock(client, self.read_body(call, body).await?).await,
            ("GET", "/api/moment") => past::moment(client, call, self.world.clock.unix_ms()).await,
            ("GET", "/api/snapshots") => past::snapshots(client).await,
            ("POST", "/api/snapshots") => {
                past::take_snapshot(client, self.read_body(call, body).await?).await
            }
            ("GET", "/api/quota") => Box::pin(quota::show(client, call.query("name"))).await,
            ("GET", "/api/count") => list::count(client, call.query("name")).await,
            ("POST", "/api/tickets") => {
                self.tickets(session, &self.read_long_json(call, session, Rights::WRITE, body).await?)
            }
            ("GET", "/api/links") => self.links(session).await,
            ("POST", "/api/links") => self.make_link(session, self.read_body(call, body).await?).await,
            ("GET", "/api/topics") => self.follow_topics(session, call.source(), call.query("filter")).await,
            // Topics may be open to every key.
            ("POST", "/api/topics") => {
                self.publish(session, self.read_long_json(call, session, Rights::NONE, body).await?).await
            }
            ("GET", "/api/alerts") => {
                session.check_administrator().await?;
                Box::pin(alerts::list(self, client)).await
            }
            ("POST", "/api/alerts") => {
                session.check_administrator().await?;
                Box::pin(alerts::act(self, client, self.read_body(call, body).await?)).await
            }
            ("GET", "/api/first-steps") => Box::pin(first_steps::show(self, session)).await,
            _ if path.starts_with(backups::PATH) => Box::pin(backups::route(self, call, session, body)).await,
            ("GET", "/api/applications") => Box::pin(applications::list(client)).await,
            ("POST", "/api/applications") => {
                Box::pin(applications::begin_move(client, self.read_body(call, body).await?)).await
            }
            (_, "/api/shares") => Box::pin(shares::route(self, call, session, body)).await,
            _ if path.starts_with("/api/machines") => {
                Box::pin(machines::route(self, call, session, body)).await
            }
            ("GET", "/api/settings") => self.settings(session).await,
            _ if path.starts_with("/api/storage/") => {
                Box::pin(storage::route(self, call, session, body)).await
            }
            ("GET", "/api/access") => Box::pin(access::list(client, call.query("name"))).await,
            ("POST", "/api/groups") => {
                Box::pin(groups::change(client, self.read_body(call, body).await?)).await
            }
            (_, "/api/audit" | "/api/administrators") => {
                Box::pin(people::route(self, call, session, body)).await
            }
            ("GET", "/api/keys") => self.keys(session).await,
            ("POST", "/api/keys") => self.make_key(session, self.read_body(call, body).await?).await,
            ("POST", "/api/invitations") => {
                self.invite(call, session, self.read_body(call, body).await?).await
            }
            ("GET", "/api/sessions") => self.logins(session).await,
            ("POST", "/api/sessions") => {
                self.begin_for_command_line(call, session, self.read_body(call, body).await?).await
            }
            ("GET", "/api/subscriptions") => Box::pin(provider::list_subscriptions(session)).await,
            ("POST", "/api/resume") => Box::pin(provider::resume(session)).await,
            ("PUT", "/api/password") => {
                self.change_password(call, session, self.read_body(call, body).await?).await
            }
            ("POST", "/api/connect") => self.connect(call, session, self.read_body(call, body).await?).await,
            ("POST", "/api/connect/webdav") => {
                Box::pin(self.connect_webdav(call, session, self.read_body(call, body).await?)).await
            }
            ("POST", "/api/connect/smb") => {
                self.connect_smb(call, session, self.read_body(call, body).await?).await
            }
            ("POST", "/api/join") => {
                session.check_owner()?;
                Box::pin(self.show_join(&read_json(body).await?)).await
            }
            ("POST", "/api/downloads") => self.download_ticket(session, &read_json(body).await?),
            _ => {
                let (what, name) = path
                    .strip_prefix("/api/")
                    .and_then(|rest| rest.split_once('/'))
                    .ok_or_else(nothing_here)?;
                let name = decoded(name)?;
                match (method, what) {
                    ("DELETE", "links") => self.end_link(session, &name).await,
                    ("DELETE", "snapshots") => past::remove_snapshot(client, call, &name).await,
                    ("PUT", "settings") => {
                        session.check_administrator().await?;
                        self.change_setting(session, &name, self.read_body(call, body).await?).await
                    }
                    ("PATCH", "keys") => {
                        self.change_key(session, &name, self.read_body(call, body).await?).await
                    }
                    ("DELETE", "subscriptions") => Box::pin(provider::end_subscription(session, &name)).await,
                    ("DELETE", "sessions") => self.end_login(session, &name).await,
                    ("POST", "adoptions") => Box::pin(self.adopt_key(session, &name)).await,
                    ("DELETE", "keys") => {
                        Box::pin(self.end_key(session, &name, self.read_body(call, body).await?)).await
                    }
                    _ => Err(nothing_here()),
                }
            }
        }
    }
}
