//! What a link to a folder shows: its entries in the order that its owner sees, as a grid if there are pictures among them. All addresses in
//! it are relative, and it works without its script, which adds the viewer.

use std::fmt::{self, Display};

use gossamer_actions::folder;
use gossamer_client::Client;
use gossamer_client::folders::last_part;
use gossamer_client::link::encoded;
use gossamer_proto::name;
use gossamer_proto::transport::channel::Body;
use hyper::Response;

use super::list::{self, File, ListResponse};
use super::{order, thumbnail};
use crate::answer::json;
use crate::html::{self, Escaped, Size};
use crate::page::Page;
use crate::refusal::Refusal;
use crate::route::Call;

const NAMES_ON_A_PAGE: usize = 1000;
const MAX_OWN_TILE_BYTES: u64 = 1_000_000;

/// One page of `folder`, which is the folder `top` of the link or lies within it. With `?list`, all that the viewer steps through, in JSON.
pub(crate) async fn show(
    page: &Page,
    client: &Client,
    call: &Call,
    top: &str,
    folder: &str,
) -> Result<Response<Body>, Refusal> {
    let after = call.query("after");
    name::check_scope(folder)?;
    name::check_prefix(after)?;
    if !folder::exists(client, folder).await? {
        return Err(Refusal::missing(format!("there is no folder {folder}")));
    }
    // A whole folder takes as much memory as a long request.
    let _permit = page.readers.take(call.source()).await?;
    let is_for_viewer = !call.query("list").is_empty();
    let names = match order::read_sorted(client, folder).await? {
        Some(all) if is_for_viewer => all,
        Some(all) => cut_page(all, folder, after),
        None => list::page(client, folder, after, NAMES_ON_A_PAGE).await?,
    };
    if is_for_viewer {
        return Ok(json(&names));
    }
    Ok(html::scripted_page(
        call,
        "guest-folder.js",
        last_part(folder),
        Markup { names, has_parent: folder != top },
    ))
}

/// Keeps the entries of a sorted folder that follow the name `after`, which may be gone by now.
fn cut_page(mut all: ListResponse, folder: &str, after: &str) -> ListResponse {
    if let Some(rest) = after.strip_prefix(folder) {
        let key = order::make_key(rest);
        let follows = |order: &str, name: &str| {
            order.encode_utf16().cmp(key.encode_utf16()).then(name.cmp(after)).is_gt()
        };
        all.folders.retain(|entry| name::is_folder(after) && follows(&entry.order, &entry.name));
        all.files.retain(|entry| name::is_folder(after) || follows(&entry.order, &entry.name));
    }
    if all.folders.len() + all.files.len() > NAMES_ON_A_PAGE {
        all.folders.truncate(NAMES_ON_A_PAGE);
        all.files.truncate(NAMES_ON_A_PAGE - all.folders.len());
        all.next = all
            .files
            .last()
            .map(|file| &file.name)
            .or_else(|| all.folders.last().map(|last| &last.name))
            .cloned();
    }
    all
}

/// What follows the address of a picture to get its tile. As in `thumbnails.js`, a small one that only browsers decode is its own tile.
fn choose_tile(file: &File) -> Option<&'static str> {
    let is_own_tile =
        matches!(file.kind, "image/avif" | "image/bmp" | "image/x-icon") && file.size <= MAX_OWN_TILE_BYTES;
    if thumbnail::is_offered(&file.name) { Some("?thumbnail=tile") } else { is_own_tile.then_some("") }
}

struct Markup {
    names: ListResponse,
    has_parent: bool,
}

impl Display for Markup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ListResponse { folders, files, next, .. } = &self.names;
        let up = if self.has_parent { r#"<a href="../">Folder above</a>"# } else { "" };
        writeln!(f, r#"<nav>{up}<a class="button" href="?zip=1">Download as ZIP</a></nav>"#)?;
        if folders.is_empty() && files.is_empty() {
            writeln!(f, "<p>This folder is empty.</p>")?;
        }
        let entry = |name| (encoded(last_part(name)), Escaped(last_part(name)));
        writeln!(
            f,
            r#"<ul class="{}">"#,
            if files.iter().any(|file| choose_tile(file).is_some()) { "tiles" } else { "names" }
        )?;
        for (address, name) in folders.iter().map(|folder| entry(&folder.name)) {
            writeln!(
                f,
                r#"<li class="folder"><a href="{address}/"><b>{name}</b> <small>folder</small></a>"#
            )?;
        }
        for file in files {
            let ((address, name), size) = (entry(&file.name), Size(file.size));
            write!(f, r#"<li class="file"><a href="{address}">"#)?;
            if let Some(query) = choose_tile(file) {
                write!(f, r#"<img loading="lazy" src="{address}{query}" alt="">"#)?;
            }
            writeln!(f, "{name} <small>{size}</small></a>")?;
        }
        writeln!(f, "</ul>")?;
        next.iter()
            .try_for_each(|next| write!(f, r#"<a rel="next" href="?after={}">Next page</a>"#, encoded(next)))
    }
}
