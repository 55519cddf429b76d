//! What a person is told with a new SMB password: the user name, and where their shares are.

use gossamer_client::logins::ProgramPassword;
use gossamer_client::share::{ClusterShares, SharesError};
use serde::Serialize;

/// All that a device needs to connect to the shares of the cluster.
pub struct SmbSetup {
    password: ProgramPassword,
    addresses: Vec<Address>,
    /// Why there is no address.
    lack: Option<String>,
}

/// Where one share is.
#[derive(Serialize)]
pub struct Address {
    name: String,
    /// For Windows.
    pub unc: String,
    /// For all others.
    pub url: String,
}

#[derive(Serialize)]
struct SetupJson<'a> {
    program: &'static str,
    id: String,
    user: &'a str,
    password: &'a str,
    shares: &'a [Address],
    fields: Vec<(&'static str, &'a str)>,
    notes: Vec<String>,
}

impl SmbSetup {
    /// `shares` are those that the password opens. It exists by now and is shown only once, so a failure to list them is only a note.
    pub fn new(password: ProgramPassword, shares: Result<ClusterShares, SharesError>) -> SmbSetup {
        match list_addresses(&password.name, shares) {
            Ok(addresses) => SmbSetup { password, addresses, lack: None },
            Err(lack) => SmbSetup { password, addresses: Vec::new(), lack: Some(lack) },
        }
    }

    /// The values, by the labels that forms have for them.
    pub fn fields(&self) -> Vec<(&'static str, &str)> {
        let login = [("User name", &*self.password.name), ("Password", &*self.password.password)];
        let windows = self.addresses.iter().map(|address| ("On Windows", &*address.unc));
        let others = self.addresses.iter().map(|address| ("Elsewhere", &*address.url));
        login.into_iter().chain(windows).chain(others).collect()
    }

    /// What else the person should know.
    pub fn notes(&self) -> Vec<String> {
        let ProgramPassword { id, name, .. } = &self.password;
        let usual = format!(
            "All devices of {name} use this password, so keep it. It opens only the shares. `gossamer session end {id}` revokes it."
        );
        self.lack.iter().cloned().chain([usual]).collect()
    }

    /// As the command line and the page give it to programs. Fields are only ever added.
    pub fn json(&self) -> impl Serialize {
        SetupJson {
            program: "smb",
            id: self.password.id.to_string(),
            user: &self.password.name,
            password: &self.password.password,
            shares: &self.addresses,
            fields: self.fields(),
            notes: self.notes(),
        }
    }
}

fn list_addresses(person: &str, shares: Result<ClusterShares, SharesError>) -> Result<Vec<Address>, String> {
    let ClusterShares { shares, hosts, .. } =
        shares.map_err(|error| format!("The shares could not be listed: {error}"))?;
    if shares.is_empty() {
        return Err(format!(
            "There is no share yet that {person} may open. `gossamer key grant {person} --read FOLDER/` grants reading, and \
             `gossamer share FOLDER/ --all-machines` adds a share."
        ));
    }
    let Some(host) = hosts.first() else {
        return Err("The shares have no address yet; `gossamer status` says why.".to_owned());
    };
    Ok(shares.iter().map(|share| Address::new(host, share.name.as_str())).collect())
}

impl Address {
    /// The share of this name on a host.
    pub fn new(host: &str, name: &str) -> Address {
        let (for_windows, for_url) = match host.contains(':') {
            true => (format!("{}.ipv6-literal.net", host.replace(':', "-")), format!("[{host}]")),
            false => (host.to_owned(), host.to_owned()),
        };
        let (unc, url) = (format!(r"\\{for_windows}\{name}"), format!("smb://{for_url}/{name}"));
        Address { name: name.to_owned(), unc, url }
    }
}
