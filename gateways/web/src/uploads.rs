//! Large files, which browsers upload in parts. Everything about an upload is in the cluster, so any machine can go on with it.
//!
//! Parts are stored as those of S3 clients are: [`gossamer_client::parts`].
//!
//! # Invariants
//! - A request that completes an upload with a digest stores exactly the parts that its sender means, whoever else has sent some (ADR 158).

use gossamer_actions::unfinished;
use gossamer_client::parts::{self, Plan, StoredSource, Tree, etag};
use gossamer_client::quota::Quotas;
use gossamer_client::{Client, Condition, DeleteError, Hash, Object, ObjectOptions};
use gossamer_proto::limits::{FILE_BYTES, LIST_PAGE};
use gossamer_proto::name::{self, internal};
use gossamer_proto::serving::sent::Sent;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::{hex, unhex, v1};
use hyper::{Response, StatusCode};
use serde::{Deserialize, Serialize};

use crate::answer::{json, status};
use crate::body::{Content, length, read_json};
use crate::files::put::{Stored, attributes};
use crate::page::Page;
use crate::refusal::{Refusal, RefusalKind};
use crate::route::{Call, nothing_here};

/// The request that begins an upload.
#[derive(Deserialize)]
pub(crate) struct Begin {
    pub(crate) name: String,
    #[serde(flatten)]
    pub(crate) plan: Plan,
}

#[derive(Deserialize)]
struct BeginOrResume {
    #[serde(flatten)]
    begin: Begin,
    /// Asks for an unfinished upload of the same name and size, if there is one. The browser then has to compare its parts with the file.
    #[serde(default)]
    resume: bool,
}

#[derive(Serialize)]
struct BeginResponse<'a> {
    upload: &'a str,
    part_bytes: u64,
    ticket: String,
    is_resumed: bool,
}

#[derive(Deserialize)]
struct Complete {
    parts: u64,
    /// The BLAKE3 of the hashes of all parts, each in hexadecimal.
    digest: Option<String>,
    /// It replaces that of the plan, which may be that of another copy of the file.
    modified_ms: Option<u64>,
}

impl Complete {
    /// Stands for this content of this upload, in the ETag and as the id of the operation.
    fn identify(&self, upload_id: &str) -> String {
        match &self.digest {
            Some(digest) => hex(&Hash::of(format!("{upload_id}{digest}").as_bytes()).as_bytes()[..16]),
            None => upload_id.to_owned(),
        }
    }

    fn check_digest(&self, parts: &[Object]) -> Result<(), Refusal> {
        let hashes: String = parts.iter().map(|part| part.info.blake3.to_string()).collect();
        if self.digest.as_ref().is_some_and(|digest| *digest != Hash::of(hashes.as_bytes()).to_string()) {
            return Err(Refusal::missing("some parts of this upload are those of another file"));
        }
        Ok(())
    }
}

/// An upload that was begun, with the client that goes on with it.
pub(crate) struct Upload<'a> {
    client: Client,
    name: &'a str,
    id: &'a str,
    pub(crate) plan: Plan,
}

impl Page {
    /// `POST /api/uploads`.
    pub(crate) async fn begin_upload(&self, call: &Call, body: Sent) -> Result<Response<Body>, Refusal> {
        self.check_any_access(call).await?;
        let BeginOrResume { begin: Begin { name, mut plan }, resume } = read_json(body).await?;
        let access = self.write_access(call, &name).await?;
        let client = &access.session.client;
        name::check(&name)?;
        if plan.size > FILE_BYTES {
            return Err(Refusal::invalid(format!("a file may have at most {FILE_BYTES} bytes")));
        }
        plan.replace &= access.may_replace;
        if !plan.replace && client.find_object(&name).await?.is_some() {
            return Err(Refusal::new(RefusalKind::Exists, format!("there is a file {name} already")));
        }
        client.check_free(&name).await?;
        let resumed = if resume { Box::pin(find_resumable(client, &name, plan)).await? } else { None };
        let is_resumed = resumed.is_some();
        let id = resumed.unwrap_or_else(|| hex(&self.world.random.id()));
        if !is_resumed {
            Box::pin(Quotas(client).check_upload(&name, plan.size)).await?;
            Upload::begin(self, call, client, &name, &id, plan).await?;
        }
        let ticket = self.ticket(&access.session, &name, plan.replace)?;
        Ok(json(&BeginResponse { upload: &id, part_bytes: plan.part_bytes(), ticket, is_resumed }))
    }

    /// `/api/uploads/ID`, `/api/uploads/ID/NUMBER` and `/api/uploads/ID/complete`.
    pub(crate) async fn upload(
        &self,
        call: &Call,
        path: &str,
        body: Sent,
    ) -> Result<Response<Body>, Refusal> {
        let (id, step) = path.split_once('/').unwrap_or((path, ""));
        let name = call.query("name");
        let client = self.write_access(call, name).await?.session.client;
        name::check(name)?;
        if unhex(id).is_none_or(|id| id.len() != 16) {
            return Err(ended());
        }
        let found = Upload::find(client.clone(), name, id).await?;
        let method = call.parts.method.as_str();
        if (method, step) == ("POST", "complete") {
            let request: Complete = read_json(body).await?;
            let Some(upload) = found else { return earlier_completion(&client, name, id, &request).await };
            return upload.complete(self, call, &request).await;
        }
        let upload = found.ok_or_else(ended)?;
        match (method, step.parse()) {
            ("GET", Err(_)) if step.is_empty() => upload.show().await,
            ("DELETE", Err(_)) if step.is_empty() => upload.abort().await,
            ("PUT", Ok(number)) => {
                let hash = upload.part(self, call, number, body).await?;
                Ok(json(&serde_json::json!({ "hash": hash.to_string() })))
            }
            _ => Err(nothing_here()),
        }
    }
}

impl<'a> Upload<'a> {
    /// Stores the record of a new upload. `name` is the file or folder whose rights count for it.
    pub(crate) async fn begin(
        page: &Page,
        call: &Call,
        client: &Client,
        name: &str,
        id: &str,
        plan: Plan,
    ) -> Result<(), Refusal> {
        let given = plan.to_metadata();
        let nothing = StoredSource::new(client, Vec::new(), &given, page.room(call.source()).await?);
        client.put_object(&internal::upload(name, id), nothing, ObjectOptions::default()).await?;
        Ok(())
    }

    /// `None` if it was completed or aborted, or never begun.
    pub(crate) async fn find(client: Client, name: &'a str, id: &'a str) -> Result<Option<Self>, Refusal> {
        let record = client.find_object(&internal::upload(name, id)).await?;
        let plan = record.as_ref().and_then(Plan::of_record);
        Ok(plan.map(|plan| Upload { client, name, id, plan }))
    }

    /// Fails unless all parts are there.
    pub(crate) async fn look_up_parts(&self) -> Result<Vec<Object>, Refusal> {
        let mut found = Vec::new();
        for (number, part) in (1..).zip(parts::look_up(&self.client, &self.part_names()).await?) {
            let part = part.filter(|part| self.plan.length(number) == Some(part.info.size));
            found.push(part.ok_or_else(|| Refusal::missing(format!("part {number} is not there yet")))?);
        }
        Ok(found)
    }

    fn part_name(&self, number: u32) -> String {
        internal::part(self.name, self.id, number)
    }

    pub(crate) fn part_names(&self) -> Vec<String> {
        (1..=self.plan.count() as u32).map(|number| self.part_name(number)).collect()
    }

    /// Stores a part, and returns its hash.
    pub(crate) async fn part(
        &self,
        page: &Page,
        call: &Call,
        number: u32,
        body: Sent,
    ) -> Result<Hash, Refusal> {
        if self.plan.length(number) != Some(length(&body)?) {
            return Err(Refusal::invalid(format!("part {number} has the wrong length")));
        }
        // All parts but the last have the same length, so the offset is known, and the part's subtree can be hashed now.
        let tree = Tree::of_part(number, self.plan.part_bytes());
        let content = Content::new(body, page.room(call.source()).await?, tree, page.world.blocking)?;
        let name = self.part_name(number);
        let stored = self.client.put_object(&name, content, ObjectOptions::default()).await?;
        if self.client.find_object(&internal::upload(self.name, self.id)).await?.is_none() {
            // The upload was aborted while the part arrived.
            parts::remove(self.client.clone(), vec![name]).await?;
            return Err(ended());
        }
        Ok(stored.blake3)
    }

    /// Says which parts are stored, and their hashes.
    async fn show(&self) -> Result<Response<Body>, Refusal> {
        let (mut found, mut more) = (Vec::new(), true);
        let mut hashes = Vec::new();
        while more {
            let after = found.last().copied().unwrap_or_default();
            let listed;
            (listed, more) = parts::list(&self.client, self.name, self.id, after, LIST_PAGE).await?;
            hashes.extend(listed.iter().map(|(_, part)| hex(&part.blake3)));
            found.extend(listed.into_iter().map(|(number, _)| number));
        }
        Ok(json(&serde_json::json!({ "parts": found, "hashes": hashes })))
    }

    pub(crate) async fn abort(&self) -> Result<Response<Body>, Refusal> {
        // The upload is removed first, so that no part can be added later and left behind.
        self.end().await?;
        parts::remove(self.client.clone(), self.part_names()).await?;
        Ok(status(StatusCode::NO_CONTENT))
    }

    async fn end(&self) -> Result<(), Refusal> {
        match self.client.delete_object(&internal::upload(self.name, self.id), None, None).await {
            Ok(_) | Err(DeleteError::NotFound(_)) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    async fn complete(
        &self,
        page: &Page,
        call: &Call,
        request: &Complete,
    ) -> Result<Response<Body>, Refusal> {
        let (plan, names) = (self.plan, self.part_names());
        if request.parts != plan.count() {
            return Err(Refusal::invalid(format!("this upload has {} parts", plan.count())));
        }
        let found = self.look_up_parts().await?;
        request.check_digest(&found)?;
        let completion = request.identify(self.id);
        let given = v1::Object { etag: etag(&completion, request.parts), ..v1::Object::default() };
        let options = ObjectOptions {
            condition: (!plan.replace).then_some(Condition::IfAbsent),
            attributes: attributes(request.modified_ms.or(plan.modified_ms)),
            // With this id, the operation is carried out once, even if several machines are asked.
            operation: unhex(&completion).and_then(|id| id.try_into().ok()),
            lock: None,
        };
        let room = page.room(call.source()).await?;
        Box::pin(parts::join(&self.client, self.name, found, &given, options, room)).await?;
        self.end().await?;
        parts::remove_joined(&self.client, self.name, names).await;
        Ok(json(&Stored { name: self.name.to_owned(), size: plan.size }))
    }
}

/// Returns the id of the upload of this name and size that was last active.
async fn find_resumable(client: &Client, name: &str, plan: Plan) -> Result<Option<String>, Refusal> {
    for candidate in unfinished::list_candidates(client, name).await? {
        let begun = Upload::find(client.clone(), name, &candidate.id).await?.map(|upload| upload.plan);
        // Another file may be there by now, so one that replaces is resumed only if the user has chosen that again.
        if begun.is_some_and(|begun| begun.size == plan.size && begun.replace == plan.replace) {
            return Ok(Some(candidate.id));
        }
    }
    Ok(None)
}

/// Answers a request to complete an upload that is gone: it may have been completed by the same request, whose answer was lost.
async fn earlier_completion(
    client: &Client,
    name: &str,
    id: &str,
    request: &Complete,
) -> Result<Response<Body>, Refusal> {
    let expected = etag(&request.identify(id), request.parts);
    let found = client.find_object(name).await?.filter(|object| object.given.etag == expected);
    let object = found.ok_or_else(ended)?;
    Ok(json(&Stored { name: object.info.name, size: object.info.size }))
}

fn ended() -> Refusal {
    Refusal::missing("this upload was completed or aborted, or never begun")
}
