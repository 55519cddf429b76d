//! The command that adds a machine to the cluster, also as a QR code. It contains the token.

use gossamer_client::endpoints::machine_host;
use gossamer_proto::health::connected_reports;
use gossamer_proto::transport::channel::Body;
use gossamer_proto::v1::Description;
use hyper::Response;
use serde::{Deserialize, Serialize};

use crate::answer::json;
use crate::page::Page;
use crate::qr::Qr;
use crate::refusal::{Refusal, RefusalKind};
use crate::session::is_token;

#[derive(Deserialize)]
pub(crate) struct JoinRequest {
    #[serde(default)]
    token: String,
    /// Whether the machine is to be a far replica.
    #[serde(default)]
    far: bool,
}

#[derive(Serialize)]
struct JoinResponse {
    line: String,
    #[serde(flatten)]
    code: Qr,
}

impl Page {
    /// `POST /api/join`. The request has to have the token, so that no session can be turned into it.
    pub(crate) async fn show_join(&self, request: &JoinRequest) -> Result<Response<Body>, Refusal> {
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
        let mut line = format!("GOSSAMER_TOKEN={token} gossamer up --service");
        if request.far {
            line += &format!(" --far --queue {}", choose_queue_server(&self.description().await?)?);
        }
        Ok(json(&JoinResponse { code: Qr::of(&line)?, line }))
    }
}

/// Returns the address by which a machine finds the cluster where broadcasts do not reach. A host alone means the usual port.
fn choose_queue_server(description: &Description) -> Result<&str, Refusal> {
    let reported =
        connected_reports(description).flat_map(|report| &report.queue_servers).map(String::as_str);
    let mut addresses = reported.chain(connected_reports(description).map(machine_host));
    // Root pastes it into a shell.
    let is_plain = |address: &&str| {
        address.chars().all(|letter| letter.is_ascii_alphanumeric() || ".:-[]".contains(letter))
    };
    let why = "no machine has reported an address for a far replica yet; try again";
    addresses.find(is_plain).ok_or_else(|| Refusal::new(RefusalKind::Unavailable, why))
}
