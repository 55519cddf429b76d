//! What a link to a folder shows: its names, and its pictures as a grid. All addresses in it are relative.

use std::fmt::{self, Display};

use gossamer_client::Client;
use gossamer_client::folders::last_part;
use gossamer_client::link::encoded;
use gossamer_proto::channel::Body;
use gossamer_proto::{name, size};
use hyper::Response;

use super::list::{self, File, ListResponse};
use crate::html::{self, Escaped};
use crate::refusal::Refusal;
use crate::route::Call;

const NAMES_ON_A_PAGE: usize = 200;
/// What every browser can show.
const PICTURE_TYPES: [&str; 6] =
    ["image/jpeg", "image/png", "image/gif", "image/webp", "image/avif", "image/bmp"];
/// Larger pictures are listed by name, because the grid loads them whole.
const MAX_PICTURE_BYTES: u64 = 30_000_000;

/// One page of `folder`, which is the folder `top` of the link or lies within it.
pub(crate) async fn show(
    client: &Client,
    call: &Call,
    top: &str,
    folder: &str,
) -> Result<Response<Body>, Refusal> {
    name::check_scope(folder)?;
    name::check_prefix(call.query("after"))?;
    if !client.has_folder(folder).await? {
        return Err(Refusal::missing(format!("there is no folder {folder}")));
    }
    let names = list::page(client, folder, call.query("after"), NAMES_ON_A_PAGE).await?;
    Ok(html::page(last_part(folder), Markup { names, has_parent: folder != top }))
}

struct Markup {
    names: ListResponse,
    has_parent: bool,
}

impl Display for Markup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ListResponse { folders, files, next } = &self.names;
        let up = if self.has_parent { r#"<a href="../">Folder above</a>"# } else { "" };
        writeln!(f, r#"<nav>{up}<a href="?zip=1">Download as ZIP</a></nav>"#)?;
        if folders.is_empty() && files.is_empty() {
            writeln!(f, "<p>This folder is empty.</p>")?;
        }
        let is_picture = |file: &&File| PICTURE_TYPES.contains(&file.kind) && file.size <= MAX_PICTURE_BYTES;
        let (pictures, others): (Vec<&File>, Vec<&File>) = files.iter().partition(is_picture);
        let entry = |name| (encoded(last_part(name)), Escaped(last_part(name)));

        writeln!(f, r#"<ul class="names">"#)?;
        for (address, name) in folders.iter().map(|folder| entry(&folder.name)) {
            writeln!(f, r#"<li><a href="{address}/"><b>{name}</b> <small>folder</small></a>"#)?;
        }
        for file in others {
            let ((address, name), size) = (entry(&file.name), size::bytes(file.size));
            writeln!(f, r#"<li><a href="{address}">{name} <small>{size}</small></a>"#)?;
        }
        writeln!(f, r#"</ul><ul class="pictures">"#)?;
        for (address, name) in pictures.iter().map(|file| entry(&file.name)) {
            writeln!(f, r#"<li><a href="{address}"><img loading="lazy" src="{address}" alt="">{name}</a>"#)?;
        }
        writeln!(f, "</ul>")?;
        next.iter()
            .try_for_each(|next| write!(f, r#"<a rel="next" href="?after={}">Next page</a>"#, encoded(next)))
    }
}
