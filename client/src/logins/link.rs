//! What an invited person is given.

use gossamer_proto::input::public_url::PublicUrl;
use gossamer_proto::v1;
use serde::Serialize;

use crate::Token;
use crate::endpoints::{Endpoints, Scope};

/// What is between the address of the page and an invitation. Browsers send no fragment, so no log or preview sees the invitation.
pub const INVITATION_FRAGMENT: &str = "#/invitation/";
/// The page of a cluster that serves no other machines.
const LOCAL_PAGE: &str = "http://localhost:4069/";

/// The link of an invitation, and what a new device needs before it can open that. In JSON, fields are only ever added.
#[derive(Serialize)]
pub struct InvitationLink {
    /// For a browser, or for `gossamer login`.
    pub url: String,
    /// Where a device gets the cluster's root certificate, if the link needs one.
    pub trust_url: Option<String>,
    /// The SHA-256 of each certificate there. That download could be forged, so people compare them.
    pub fingerprints: Vec<String>,
    /// Why browsers on other machines cannot use the link.
    pub warning: Option<&'static str>,
}

impl InvitationLink {
    /// The link at the best address that the page has. If it leads to a provider, that is the one to which the provider sends people back.
    pub fn new(endpoints: &Endpoints, invitation: &Token, provider: Option<&v1::Provider>) -> Self {
        let (page, direct) = match provider {
            Some(provider) => {
                let page = provider.page_url.parse::<PublicUrl>().ok();
                let direct = page
                    .and_then(|page| endpoints.page.iter().find(|at| page.has_authority(&at.authority())));
                (provider.page_url.clone(), direct)
            }
            None => {
                (locate_page(endpoints), endpoints.for_browsers().filter(|_| endpoints.public_url.is_none()))
            }
        };
        let url = format!("{page}{INVITATION_FRAGMENT}{invitation}");
        let roots = endpoints.roots.iter().filter(|root| direct.is_some() && root.scope == Scope::Names);
        let fingerprints: Vec<String> = roots.map(|root| root.fingerprint()).collect();
        let trust_url = direct
            .filter(|_| !fingerprints.is_empty())
            .map(|page| format!("http://{}/trust", page.authority()));
        let warning = (!url.starts_with("https:")).then_some(if provider.is_some() {
            "Browsers on other machines can accept an invitation only over HTTPS. Give `gossamer provider set` such a --page."
        } else {
            "Passwords need HTTPS, so browsers on other machines cannot use this link. `gossamer config set lan tls` turns that on."
        });
        InvitationLink { url, trust_url, fingerprints, warning }
    }
}

/// Returns the URL at which people are told to open the web UI, with a final slash.
pub fn locate_page(endpoints: &Endpoints) -> String {
    let direct = || endpoints.for_browsers().map(|page| format!("{}/", page.url()));
    endpoints.public_url.clone().or_else(direct).unwrap_or_else(|| LOCAL_PAGE.to_owned())
}
