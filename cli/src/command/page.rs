//! This machine's web page, which `up`, `queue` and `dev` serve, and the logic that the page shares with the command line.

use std::net::SocketAddr;
use std::sync::Arc;

use gossamer_client::{Config, SettingInfo};
use gossamer_proto::certificate::Certificate;
use gossamer_proto::rights::Rights;
use gossamer_proto::trust::Trust;
use gossamer_proto::v1::Description;
use gossamer_queue_server as queue_server;
use gossamer_web::{Change, Health, Page, Setting, TypedRights, Words};
use gossamer_world::World;
use tokio_util::sync::CancellationToken;

use super::{config, key, queue, status};
use crate::args::Grants;
use crate::failure::{FAILED, Failure};

/// How browsers on other machines reach the page, and whether people may sign in there.
#[derive(Default)]
pub(super) struct PageOptions {
    /// The name under which others reach this machine, if the user has given one.
    pub(super) advertise: Option<String>,
    pub(super) certificate: Option<Arc<Certificate>>,
    /// Whether people may sign in from other machines without encryption.
    pub(super) plain: bool,
}

/// Lets a queue server serve the page, which reaches the cluster through the queue server at `queue`.
pub(super) fn add(
    queue_config: &mut queue_server::Config,
    queue: String,
    trust: Trust,
    page_options: PageOptions,
    shutdown: &CancellationToken,
) -> Result<(), Failure> {
    let PageOptions { advertise, certificate, plain } = page_options;
    let page = Page::new(gossamer_web::Config {
        client: Config { trust, own_threads: true, ..Config::new(World::real(), vec![queue]) },
        words: Arc::new(CommandLine),
        names: advertise.into_iter().collect(),
        is_plain_allowed: plain,
        has_certificate: certificate.is_some(),
    });
    let page = Arc::new(page.map_err(|error| Failure::new(FAILED, error))?);
    queue_config.pages = Some(page.clone());
    queue_config.certificate = certificate;
    tokio::spawn(shutdown.clone().run_until_cancelled_owned(async move { Box::pin(page.run()).await }));
    Ok(())
}

/// Where a browser on this machine finds the page.
pub(super) fn url(http: SocketAddr, is_encrypted: bool) -> String {
    let scheme = if is_encrypted { "https" } else { "http" };
    format!("{scheme}://{}", SocketAddr::new(queue::own_host(http), http.port()))
}

/// Lets the page judge the status and parse input in the same way as the commands.
struct CommandLine;

impl Words for CommandLine {
    fn health(&self, description: &Description) -> Health {
        status::health(description)
    }

    fn setting(&self, info: SettingInfo) -> Setting {
        config::on_page(info)
    }

    fn change(&self, name: &str, value: &str) -> Result<Change, String> {
        config::parse_change(name, value).map_err(|failure| failure.message)
    }

    fn rights(&self, typed: &TypedRights) -> Result<Vec<(String, Rights)>, String> {
        let TypedRights { read, write, own, topics } = typed.clone();
        key::rights(&Grants { read, write, own, topics }).map_err(|failure| failure.message)
    }

    fn scope(&self, typed: &str) -> Result<String, String> {
        key::scope(typed).map_err(|failure| failure.message)
    }

    fn time(&self, typed: &str) -> Result<u64, String> {
        key::date(typed).map_err(|failure| failure.message)
    }
}
