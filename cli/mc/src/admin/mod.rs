//! `mc admin` and `mc quota`, which speak version 3 of MinIO's admin API.
//!
//! # Layout
//! - [`args`]: the arguments; [`api`]: the requests
//! - [`user`], [`group`], [`policy`], [`key`], [`quota`], [`server`]: the commands
//!
//! # Invariants
//! - The store checks names, secrets and policies.
//! - Lines that scripts cut into fields, such as `PolicyName: a,b`, are the ones of MinIO's client.

mod api;
pub(super) mod args;
mod group;
mod key;
mod policy;
pub(super) mod quota;
mod server;
mod user;

use self::args::{Admin, Bucket, Config, Prometheus, Service};
use super::args::Options;
use super::missing;
use crate::failure::Failure;

pub(super) async fn run(options: &Options, command: Admin) -> Result<(), Failure> {
    match command {
        Admin::Info { alias } => server::describe(options, &alias).await,
        Admin::User(action) => user::run(options, action).await,
        Admin::Group(action) => group::run(options, action).await,
        Admin::Policy(action) => policy::run(options, action).await,
        Admin::Accesskey(action) => key::run_accesskey(options, action).await,
        Admin::Bucket(Bucket::Quota(given)) => quota::run(options, given.into()).await,
        Admin::Prometheus(Prometheus::Generate(scrape)) => server::print_scrape_job(options, &scrape),
        Admin::Config(Config::Set { alias, words }) => server::configure(options, &alias, &words).await,
        Admin::Service(Service::Restart(restart)) => server::restart(options, &restart).await,
        Admin::Other(words) => Err(missing(&format!("admin {}", words[0]))),
    }
}
