//! `gossamer up`: queue server and node in one process. The first machine founds the cluster.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use gossamer_machine::config::{Ports, Role};
use gossamer_machine::{Config, Machine, credentials, hangup};
use gossamer_proto::certificate::Certificate;
use gossamer_proto::token::Token;
use gossamer_world::World;

use super::{registry, servers, service, token};
use crate::args::{Certified, Common, Up};
use crate::failure::{FAILED, Failure, USAGE};
use crate::here;
use crate::show::{self, tell};

pub(super) async fn run(common: &Common, up: Up) -> Result<(), Failure> {
    if common.insecure {
        let text = "`up` always uses a token, so it has no --insecure; to run without one, use `gossamer queue` and \
                    `gossamer node`";
        return Err(Failure::new(USAGE, text));
    }
    if up.service {
        return Box::pin(service::run(common, up)).await;
    }
    let dir = here::data_folder(up.dir.clone())?;
    let config = config(common, &up, dir.clone())?;
    hangup::reload(config.certificate.clone())?;
    let machine = Machine::bind(config).await?;
    if let Some(token) = machine.new_token() {
        tell_token(token, &dir)?;
    }
    tell_addresses(&machine, &dir);
    servers::run(machine).await
}

/// The machine that the options describe. Reads the files that they name.
pub(super) fn config(common: &Common, up: &Up, dir: PathBuf) -> Result<Config, Failure> {
    Ok(Config {
        disks: up.disk.iter().map(super::disk::absolute).collect::<Result<_, _>>()?,
        start_over: up.begin.new,
        cluster_name: up.cluster.clone(),
        ports: Ports {
            queue: up.listen,
            http: up.http,
            node: up.node_listen,
            data: up.node_data,
            mqtt: up.mqtt.mqtt,
            s3: up.s3,
            drip: up.member.drip_listen,
        },
        advertise: up.advertise.clone(),
        registry: Some(registry::settings(common, &up.registry_args)?),
        certificate: certificate(&up.certified)?,
        plain: up.mqtt.plain,
        hold_level: up.rise.hold_level,
        provision: up.provision.wishes(),
        tuning: servers::tuning(&up.tuning),
        ..servers::config(common, Role::Up, dir)?
    })
}

/// The certificate for third-party clients, which cannot use gossamer's keys, if the user gave one.
pub(super) fn certificate(given: &Certified) -> Result<Option<Arc<Certificate>>, Failure> {
    let Some((chain, key)) = given.cert.as_ref().zip(given.key.as_ref()) else { return Ok(None) };
    // The two files may be in the middle of being replaced, so the exit code lets a service retry.
    let opened =
        Certificate::open(&World::real(), chain, key).map_err(|error| Failure::new(FAILED, error))?;
    Ok(Some(Arc::new(opened)))
}

pub(super) fn tell_token(token: &Token, dir: &Path) -> Result<(), Failure> {
    // The output of a container is a log, which is kept and passed on.
    if std::env::var_os("GOSSAMER_HIDE_TOKEN").is_some_and(|value| !value.is_empty()) {
        tell!(
            "New cluster {}: `{}` prints the token for other machines and clients.",
            token.name(),
            token::command(dir)
        );
        return Ok(());
    }
    tell!(
        "New cluster {}: run the line below once on every other machine. Clients need the token too. It is kept in \
         {}, and `{}` prints it again.",
        token.name(),
        credentials::file(dir).display(),
        token::command(dir)
    );
    // On a terminal, the line has to appear below its explanation.
    show::flush();
    show::line(&format!("gossamer up --token {token}"))
}

fn tell_addresses(machine: &Machine, dir: &Path) {
    let cluster = machine.token().map(|token| format!("cluster {}: ", token.name()));
    show::machine::addresses(&cluster.unwrap_or_default(), machine, dir);
    if let Some(url) = machine.page_url() {
        tell!("The page of this machine is at {url}");
    }
    show::machine::mqtt(machine);
    if let Some(url) = machine.s3_url() {
        tell!("S3 is at {url}; `gossamer key add NAME --id ID` makes a key for it");
    }
}
