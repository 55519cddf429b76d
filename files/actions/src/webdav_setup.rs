//! What a person is told with a new WebDAV password: the address, the user name, and how the device comes to trust the cluster.

use gossamer_client::endpoints::{Endpoint, Endpoints};
use gossamer_client::logins::ProgramPassword;
use serde::Serialize;

/// All that an app needs.
pub struct WebDavSetup {
    password: ProgramPassword,
    /// The URLs of the page, each with a slash at its end, the best one first.
    pages: Vec<String>,
    /// Where a device gets the root certificates, if the cluster has its own authority.
    trust_url: Option<String>,
    is_on_loopback: bool,
}

#[derive(Serialize)]
struct SetupJson<'a> {
    program: &'static str,
    id: String,
    user: &'a str,
    password: &'a str,
    addresses: Vec<String>,
    fields: Vec<(&'static str, String)>,
    notes: Vec<String>,
}

impl WebDavSetup {
    /// The addresses are those of the proxy, if there is one, and else those of the cluster.
    pub fn new(password: ProgramPassword, endpoints: &Endpoints) -> WebDavSetup {
        let is_on_loopback = endpoints.is_on_loopback;
        if let Some(url) = &endpoints.public_url {
            return WebDavSetup { password, pages: vec![url.clone()], trust_url: None, is_on_loopback };
        }
        let best = endpoints.for_browsers();
        // Many apps on Android resolve no name of mDNS.
        let other =
            endpoints.page.iter().find(|it| !it.is_mdns()).filter(|_| best.is_some_and(Endpoint::is_mdns));
        let pages = best.into_iter().chain(other).map(|page| format!("{}/", page.url())).collect();
        let certified = best.filter(|page| page.is_encrypted && !endpoints.roots.is_empty());
        let trust_url = certified.map(|page| format!("http://{}/trust", page.authority()));
        WebDavSetup { password, pages, trust_url, is_on_loopback }
    }

    fn list_addresses(&self) -> Vec<String> {
        self.pages.iter().map(|page| format!("{page}dav/")).collect()
    }

    /// The values, by the labels that forms have for them.
    pub fn fields(&self) -> Vec<(&'static str, String)> {
        let addresses = ["Address", "Or, without the name"].into_iter().zip(self.list_addresses());
        let login = [("User name", self.password.name.clone()), ("Password", self.password.password.clone())];
        addresses.chain(login).collect()
    }

    /// What else the person should know.
    pub fn notes(&self) -> Vec<String> {
        let reach = match self.pages.first() {
            None if self.is_on_loopback => Some(
                "The address is that of the web UI, followed by dav/. The machines listen only on loopback, so other devices cannot connect."
                    .to_owned(),
            ),
            None => Some(
                "The address is that of the web UI, followed by dav/. Other devices can sign in only after `gossamer config set lan tls`."
                    .to_owned(),
            ),
            Some(_) => self.trust_url.as_ref().map(|url| format!("The device has to trust the cluster's certificate: open {url} on it.")),
        };
        let id = self.password.id;
        let usual = format!(
            "This password is for one device or app, and opens only WebDAV. `gossamer session end {id}` revokes it."
        );
        reach.into_iter().chain([usual]).collect()
    }

    /// As the command line and the page give it to programs. Fields are only ever added.
    pub fn json(&self) -> impl Serialize {
        SetupJson {
            program: "webdav",
            id: self.password.id.to_string(),
            user: &self.password.name,
            password: &self.password.password,
            addresses: self.list_addresses(),
            fields: self.fields(),
            notes: self.notes(),
        }
    }
}
