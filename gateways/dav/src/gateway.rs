//! What all requests share, and the choice of the method.

use std::sync::Arc;
use std::time::Duration;

use gossamer_client::Client;
use gossamer_client::memory::{Memory, Room};
use gossamer_proto::budget::Budget;
use gossamer_proto::serving::http::status;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::serving::source::Source;
use gossamer_proto::serving::turns::{Shares, Turns};
use gossamer_proto::transport::channel::Body;
use gossamer_world::World;
use gossamer_world::cgroup::memory_limit;
use hyper::header::{ALLOW, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Response, StatusCode};

use crate::files::{folder, get, put, remove, transfer};
use crate::locks::{self, Locks};
use crate::properties::md5::Md5Cache;
use crate::properties::{find, patch};
use crate::refusal::{METHODS, Refusal};
use crate::request::{Call, Root};
use crate::store::Store;

/// How long a line may stand still before the requests in it are refused.
const STANDSTILL_TIMEOUT: Duration = Duration::from_secs(20);

/// For whom a request acts.
pub struct Account {
    /// Has their rights.
    pub client: Client,
    /// The name of their key. `None` in a cluster without a token, where everybody may do everything.
    pub person: Option<String>,
    /// Where the request comes from.
    pub source: Source,
}

/// The WebDAV gateway of a machine.
pub struct Dav {
    pub(crate) world: World,
    pub(crate) locks: Locks,
    pub(crate) md5_cache: Arc<Md5Cache>,
    member: Client,
    memory: Memory,
    transfers: Turns,
    people: Shares<String>,
}

impl Dav {
    /// `member` is a client that may do everything. It keeps the locks, and touches no file.
    pub fn new(world: &World, member: &Client) -> Self {
        let transfers = Budget::within(memory_limit()).web_transfers;
        // A person gets less than an address, which several people may share.
        let transfers_of_person = transfers.requests / 2;
        Dav {
            world: world.clone(),
            locks: Locks::new(world, member),
            member: member.clone(),
            memory: Memory::new(transfers.requests, transfers.spare_chunks),
            md5_cache: Arc::new(Md5Cache::new(world.blocking)),
            transfers: Turns::new(transfers.requests, STANDSTILL_TIMEOUT),
            people: Shares::new(transfers_of_person, STANDSTILL_TIMEOUT),
        }
    }

    /// Answers a request for `path`, which is what follows the root in its address, still percent-encoded.
    pub async fn answer(
        &self,
        account: Account,
        root: &Root,
        path: &str,
        (parts, body): (&Parts, Sent),
    ) -> Result<Response<Body>, Refusal> {
        let call = &Call::new(self, Store::new(account, &self.member), root, path, parts)?;
        match parts.method.as_str() {
            "OPTIONS" => Ok(list_options()),
            "GET" | "HEAD" => Box::pin(get::answer(call)).await,
            "PUT" => Box::pin(put::answer(call, body)).await,
            "MKCOL" => Box::pin(folder::answer(call, body)).await,
            "DELETE" => Box::pin(remove::answer(call)).await,
            "COPY" | "MOVE" => Box::pin(transfer::answer(call)).await,
            "PROPFIND" => Box::pin(find::answer(call, body)).await,
            "PROPPATCH" => Box::pin(patch::answer(call, body)).await,
            "LOCK" => Box::pin(locks::take(call, body)).await,
            "UNLOCK" => Box::pin(locks::release(call)).await,
            _ => Err(Refusal::new(StatusCode::METHOD_NOT_ALLOWED, "this method is not served")),
        }
    }

    /// Memory for the content of a request.
    pub(crate) async fn room(&self, store: &Store) -> Result<Room, Refusal> {
        let busy = |_| Refusal::unavailable("this machine has too many concurrent transfers; try again");
        let share = match store.person() {
            "" => None,
            person => Some(self.people.take(person.to_owned()).await.map_err(busy)?),
        };
        let turn = self.transfers.take(store.source).await.map_err(busy)?;
        Ok(self.memory.room().await.holding((share, turn)))
    }
}

fn list_options() -> Response<Body> {
    let mut response = status(StatusCode::OK);
    let headers = response.headers_mut();
    headers.insert(ALLOW, HeaderValue::from_static(METHODS));
    headers.insert("dav", HeaderValue::from_static("1, 2"));
    // Microsoft Office opens files read-only without it.
    headers.insert("ms-author-via", HeaderValue::from_static("DAV"));
    response
}
