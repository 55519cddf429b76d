//! The command that adds a machine to the cluster, also as a QR code. It contains the token.

use std::fmt::Write;

use gossamer_proto::channel::Body;
use hyper::Response;
use qrcodegen::{QrCode, QrCodeEcc};
use serde::{Deserialize, Serialize};

use crate::answer::json;
use crate::page::Page;
use crate::refusal::Refusal;
use crate::session::is_token;

#[derive(Deserialize)]
pub(crate) struct JoinRequest {
    #[serde(default)]
    token: String,
}

#[derive(Serialize)]
struct JoinResponse {
    line: String,
    /// A path that fills the dark modules, each of 1 by 1.
    svg: String,
    /// Modules on each side.
    size: i32,
}

impl Page {
    /// `POST /api/join`. The request has to have the token, so that no session can be turned into it.
    pub(crate) fn show_join(&self, request: &JoinRequest) -> Result<Response<Body>, Refusal> {
        let Some(token) = self.clients.token() else {
            return Err(Refusal::invalid(
                "this cluster has no token; other machines cannot join it from here",
            ));
        };
        if !request.token.parse().is_ok_and(|given| is_token(&given, &token)) {
            let why = if request.token.is_empty() {
                "give the token again, as the field `token`"
            } else {
                "this is not the token of the cluster"
            };
            return Err(Refusal::denied(format!("{why}; `gossamer token` prints it")));
        }
        let line = format!("gossamer up --token {token}");
        let code = QrCode::encode_text(&line, QrCodeEcc::Medium);
        let code = code.map_err(|_| Refusal::invalid("the line is too long for a code"))?;
        Ok(json(&JoinResponse { svg: path(&code), size: code.size(), line }))
    }
}

/// Draws each horizontal run of dark modules as one rectangle.
fn path(code: &QrCode) -> String {
    let mut path = String::new();
    for y in 0..code.size() {
        let mut x = 0;
        while x < code.size() {
            let length = (x..code.size()).take_while(|x| code.get_module(*x, y)).count() as i32;
            if length > 0 {
                // Writing to a text cannot fail.
                let _ = write!(path, "M{x} {y}h{length}v1h-{length}z");
            }
            x += length.max(1);
        }
    }
    path
}
