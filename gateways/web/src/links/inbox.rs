//! Takes the files that guests upload through a link. Each is an upload in parts that belongs to the link's folder, and gets its name last.
//!
//! # Invariants
//! - No answer names the folder or anything in it, or differs when a name is taken.
//!
//! # What it does not guarantee
//! - Finding another name takes some lookups, so a guest who measures time closely may notice it.
//! - A guest who misses the answer to the last step sends the file again, and the folder then has it twice.

use gossamer_actions::other_name::{OtherNames, is_taken};
use gossamer_client::link::Amount;
use gossamer_client::quota::Quotas;
use gossamer_client::{Client, Condition, Kind, ObjectOptions, parts};
use gossamer_proto::limits::FILE_BYTES;
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::{hex, link, name, unhex, v1};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use super::guest::{Guest, ended, incomplete};
use crate::answer::{json, status};
use crate::body::read_json;
use crate::files::put::attributes;
use crate::html;
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::Call;
use crate::uploads::{Begin, Upload};

/// Longest name of a file in bytes. Linux and Windows store no longer ones.
const MAX_NAME_BYTES: usize = 255;
/// The part of an upload's id that follows the id of its link.
const NONCE_BYTES: usize = 8;

/// The folder of an upload link, for one request.
pub(super) struct Inbox<'a> {
    page: &'a Page,
    /// Acts with the key of the link.
    client: &'a Client,
    folder: &'a str,
    /// The beginning of the ids of the link's uploads.
    link_id: &'a str,
    limit: Amount,
    used: Amount,
}

#[derive(Deserialize)]
struct BeginRequest {
    #[serde(flatten)]
    begin: Begin,
    /// 16 random hexadecimal digits. A repeated request with them begins no second upload, which would count against the limit.
    nonce: Option<String>,
}

#[derive(Serialize)]
struct BeginResponse<'a> {
    upload: &'a str,
    part_bytes: u64,
}

#[derive(Deserialize)]
struct Complete {
    name: String,
}

impl<'a> Inbox<'a> {
    pub(super) fn new(page: &'a Page, guest: &'a Guest) -> Result<Self, Refusal> {
        let find = || {
            let (terms, (folder, _)) = (guest.info.link.as_ref()?, guest.info.grants.first()?);
            let (client, link_id) = (&guest.session.client, link::id_of(&guest.info.name)?);
            Some(Inbox { page, client, folder, link_id, limit: terms.limit?, used: terms.used })
        };
        find().ok_or_else(ended)
    }

    /// `path` is what follows `/share/KEY/`.
    pub(super) async fn answer(
        &self,
        call: &Call,
        path: &str,
        body: Sent,
    ) -> Result<Response<Body>, Refusal> {
        let steps: Vec<&str> = path.split('/').collect();
        match (call.parts.method.as_str(), &steps[..]) {
            ("GET" | "HEAD", [""]) => Ok(self.show(call)),
            ("POST", ["uploads"]) => self.begin(call, read_json(body).await?).await,
            ("PUT", ["uploads", id, number]) => {
                let number = number.parse().map_err(|_| incomplete())?;
                self.find(id).await?.part(self.page, call, number, body).await.map_err(conceal)?;
                Ok(status(StatusCode::NO_CONTENT))
            }
            ("POST", ["uploads", id]) => {
                let Complete { name } = read_json(body).await?;
                let (name, upload) = (self.complete_name(&name)?, self.find(id).await?);
                Box::pin(self.complete(call, &upload, id, name)).await.map_err(conceal)
            }
            ("DELETE", ["uploads", id]) => self.find(id).await?.abort().await.map_err(conceal),
            _ => Err(incomplete()),
        }
    }

    fn show(&self, call: &Call) -> Response<Body> {
        let markup = format!(
            r#"<p>The files go to the person who gave you this link. You cannot see or take back what was sent.</p>
<noscript><p class="problem">Sending files needs JavaScript.</p></noscript>
<label class="drop"><input type="file" multiple><b>Choose photos or files</b><small>In all, this link takes up to {}.</small></label>
<div class="total" hidden><p role="status"></p><progress aria-label="All files"></progress><button hidden>Try again</button></div>
<ul class="queue"></ul>"#,
            self.limit
        );
        html::scripted_page(call, "guest-upload.js", "Send files", markup)
    }

    async fn begin(&self, call: &Call, request: BeginRequest) -> Result<Response<Body>, Refusal> {
        let Begin { name, plan } = request.begin;
        self.complete_name(&name)?;
        let id = self.make_id(request.nonce.as_deref())?;
        let answer = json(&BeginResponse { upload: &id, part_bytes: plan.part_bytes() });
        match Box::pin(Upload::find(self.client.clone(), self.folder, &id)).await.map_err(conceal)? {
            Some(begun) if begun.plan.size == plan.size => return Ok(answer),
            Some(_) => return Err(Refusal::invalid("This nonce is that of another file.")),
            None => {}
        }
        // Apply decides. This only spares the guest an upload that cannot succeed.
        let free_bytes = self.limit.bytes.saturating_sub(self.used.bytes).min(FILE_BYTES);
        if self.used.files >= self.limit.files || plan.size > free_bytes {
            return Err(full());
        }
        let fits = Box::pin(Quotas(self.page.clients.member()).check_upload(self.folder, plan.size)).await;
        fits.map_err(|error| conceal(error.into()))?;
        Upload::begin(self.page, call, self.client, self.folder, &id, plan).await.map_err(conceal)?;
        Ok(answer)
    }

    fn make_id(&self, nonce: Option<&str>) -> Result<String, Refusal> {
        let bytes = match nonce {
            Some(nonce) => unhex(nonce).filter(|bytes| bytes.len() == NONCE_BYTES),
            None => Some(self.page.world.random.id()[..NONCE_BYTES].to_vec()),
        };
        let bytes = bytes.ok_or_else(|| Refusal::invalid("A nonce has 16 hexadecimal digits."))?;
        Ok(format!("{}{}", self.link_id, hex(&bytes)))
    }

    async fn find<'b>(&'b self, id: &'b str) -> Result<Upload<'b>, Refusal> {
        if !id.starts_with(self.link_id) || unhex(id).is_none_or(|id| id.len() != 16) {
            return Err(no_upload());
        }
        Upload::find(self.client.clone(), self.folder, id).await.map_err(conceal)?.ok_or_else(no_upload)
    }

    /// Joins the parts under the wanted name or, if that is taken, under another.
    async fn complete(
        &self,
        call: &Call,
        upload: &Upload<'_>,
        id: &str,
        wanted: String,
    ) -> Result<Response<Body>, Refusal> {
        let (member, found) = (self.page.clients.member(), upload.look_up_parts().await?);
        // By this ETag, apply knows which upload the file takes the place of.
        let given = v1::Object { etag: parts::etag(id, found.len() as u64), ..v1::Object::default() };
        let mut others = OtherNames::new(&wanted);
        let mut name =
            if is_taken(member, &wanted).await? { others.find_next(member).await? } else { wanted };
        member.check_free(self.folder).await?;
        // This ends, because there are only so many other names.
        loop {
            let attributes = attributes(upload.plan.modified_ms);
            let options = ObjectOptions {
                condition: Some(Condition::IfAbsent),
                attributes,
                operation: None,
                lock: None,
            };
            let room = self.page.room(call.source()).await?;
            match Box::pin(parts::join(self.client, &name, found.clone(), &given, options, room)).await {
                Ok(_) => break,
                Err(error) if error.kind() == Kind::Condition => name = others.find_next(member).await?,
                Err(error) => return Err(error.into()),
            }
        }
        // The parts count against the limit until they are gone, so the answer waits. They are also removed if the guest leaves.
        let _ = tokio::spawn(parts::remove(member.clone(), upload.part_names())).await;
        Ok(status(StatusCode::NO_CONTENT))
    }

    /// The full name of a file that a guest has chosen.
    fn complete_name(&self, chosen: &str) -> Result<String, Refusal> {
        let name = format!("{}{chosen}", self.folder);
        // Every laptop that has paired the folder would list that name as not synced.
        let is_odd = chosen.trim().is_empty() || name::pair_state::is_folder(chosen);
        let is_valid =
            !is_odd && chosen.len() <= MAX_NAME_BYTES && !chosen.contains('/') && name::check(&name).is_ok();
        is_valid.then_some(name).ok_or_else(|| Refusal::invalid("A file cannot have this name. Rename it."))
    }
}

/// Replaces the words of a refusal, which may name the folder and its files.
fn conceal(refusal: Refusal) -> Refusal {
    tracing::debug!(%refusal, "a guest's upload was refused");
    match refusal.why {
        _ if refusal.status == StatusCode::INSUFFICIENT_STORAGE => full(),
        RefusalKind::Missing => no_upload(),
        RefusalKind::Invalid if refusal.status == StatusCode::BAD_REQUEST => {
            Refusal::invalid("The file did not arrive as it was announced.")
        }
        RefusalKind::Busy | RefusalKind::Unavailable => {
            Refusal::new(refusal.why, "The file cannot be stored now. Try again later.")
        }
        _ => Refusal::denied("This link does not accept files now."),
    }
}

fn no_upload() -> Refusal {
    Refusal::new(RefusalKind::Exists, "This upload has expired, or a part is missing. Send the file again.")
}

fn full() -> Refusal {
    Refusal::new(RefusalKind::Unavailable, "There is no room for this file. Tell whoever gave you the link.")
        .with_status(StatusCode::INSUFFICIENT_STORAGE)
}
