//! `gossamer server`, or `minio server`: a machine in MinIO mode.
//!
//! # Layout
//! - this file: the machine that the command describes; `drives`: its folders and hosts
//! - `bitnami`: the conventions of that image; [`instead_of_up`]: when the default command of ours means this one

mod bitnami;
mod drives;
pub(super) mod instead_of_up;

use std::path::PathBuf;

use gossamer_machine::config::{MqttAt, Ports, Role};
use gossamer_machine::minio::environment::{Environment, VariableError, invalid};
use gossamer_machine::minio::{DATA_DIR, Mode};
use gossamer_machine::{Config, Machine, hangup};
use gossamer_proto::input::address::Listen;
use tokio_util::sync::CancellationToken;

use self::drives::Drives;
use super::signals::until_signal;
use super::{servers, up};
use crate::args::minio::{Server, listen};
use crate::args::{Certified, Common};
use crate::failure::{Failure, REFUSED, USAGE};
use crate::show::{self, tell};

const S3_PORT: u16 = 9000;
pub(super) const CLUSTER_NAME: &str = "minio";

pub(super) async fn run(common: &Common, server: Server) -> Result<(), Failure> {
    let shutdown = CancellationToken::new();
    // Signals are watched from the beginning, because the first process of a container loses those that it does not watch.
    until_signal(Box::pin(serve(common, server, shutdown.clone())), shutdown).await
}

async fn serve(common: &Common, server: Server, shutdown: CancellationToken) -> Result<(), Failure> {
    let binding = async {
        let config = config(common, server).await?;
        let (dir, has_page) = (config.dir.clone(), config.has_page);
        hangup::reload(config.certificate.clone())?;
        Ok::<_, Failure>((Machine::bind(config).await?, dir, has_page))
    };
    // It may wait for other hosts.
    let Some(bound) = shutdown.run_until_cancelled(Box::pin(binding)).await else { return Ok(()) };
    let (machine, dir, has_page) = bound?;
    if !common.quiet {
        if let Some(token) = machine.new_token() {
            up::tell_token(token, &dir)?;
        }
        show::machine::addresses("Gossamer in MinIO mode: ", &machine, &dir);
        // Test harnesses wait for these words of MinIO.
        machine.s3_url().inspect(|url| tell!("API: {url}"));
        machine.page_url().filter(|_| has_page).inspect(|url| tell!("WebUI: {url}"));
    }
    Ok(Box::pin(machine.run(shutdown)).await?)
}

async fn config(common: &Common, mut server: Server) -> Result<Config, Failure> {
    let mut environment = Environment::read(|warning| tell!("warning: {warning}"))?;
    check_options(common, &server, &environment)?;
    environment.check_protections()?;
    if server.bitnami {
        bitnami::complete(&mut server, &mut environment)?;
    }
    let mut address = |typed: Option<Listen>, name| match (typed, environment.take(name)) {
        (None, Some(value)) => listen(&value).map(Some).map_err(|error| invalid(name, error)),
        _ => Ok(typed),
    };
    let s3 = address(server.address, "MINIO_ADDRESS")?.unwrap_or_default();
    // The page takes the root password, too, so by default it is open to no more machines than S3.
    let page =
        address(server.console_address, "MINIO_CONSOLE_ADDRESS")?.unwrap_or_else(|| s3.with_port(None));
    let port = s3.port().unwrap_or(S3_PORT);
    let layout = drives::take_layout(server.volumes, &mut environment, port)?;
    let certs_dir = server
        .certs_dir
        .or_else(|| Some(server.config_dir?.join("certs")).filter(|certs| certs.join("public.crt").exists()));
    let certificate = servers::certificate(&certified(certs_dir))?;
    let (root, settings) = (environment.take_root()?, environment.take_settings()?);
    let buckets = bitnami::take_buckets(&mut environment);
    let config = Config {
        cluster_name: Some(CLUSTER_NAME.to_owned()),
        advertise: server.advertise,
        plain: certificate.is_none(),
        certificate,
        tuning: servers::tuning(&server.tuning),
        has_page: !environment.take_is_off("MINIO_BROWSER"),
        ..servers::config(common, Role::Up, PathBuf::new())?
    };
    let join_secret = drives::read_join_secret(&layout, &config)?;
    drives::check_hosts(&layout, &config, join_secret.as_ref(), root.is_some())?;
    if let Some(root) = &root
        && server.bitnami
        && !environment.take_is_on("MINIO_SKIP_CLIENT")
    {
        // The port also answers without encryption, and a certificate seldom names this host.
        let saved = bitnami::save_alias(&format!("http://localhost:{port}"), root);
        saved.unwrap_or_else(|error| tell!("warning: the alias `local` of mc has no user: {error}"));
    }
    let has_public_metrics = environment
        .take("MINIO_PROMETHEUS_AUTH_TYPE")
        .is_some_and(|kind| kind.eq_ignore_ascii_case("public"));
    let start_files = environment.files.clone();
    environment.warn_of_rest();

    let drive_count = layout.count_drives();
    let Drives { volume, disks, hosts } = Drives::find(layout, &config, join_secret.as_ref(), port).await?;
    let ports = Ports {
        queue: hosts.as_ref().map(|hosts| Listen::default().with_port(Some(hosts.queue_port))),
        s3: Some(s3.with_port(Some(port))),
        http: Some(page),
        mqtt: Some(MqttAt::Off),
        ..Ports::default()
    };
    let dir = volume.join(DATA_DIR);
    let minio = Some(Mode {
        volume,
        drive_count,
        hosts,
        join_secret,
        buckets,
        root,
        settings,
        has_public_metrics,
        start_files,
    });
    Ok(Config { dir, disks, ports, minio, ..config })
}

/// Refuses options without which the server would be more open than the user thinks.
fn check_options(common: &Common, server: &Server, environment: &Environment) -> Result<(), Failure> {
    if common.insecure {
        return Err(Failure::new(USAGE, "`server` always uses a token, so it has no --insecure"));
    }
    if server.config.is_some() || environment.has("MINIO_CONFIG") {
        let why = "--config, MINIO_CONFIG: that file is not read; give its addresses, drives and root user as options and variables";
        return Err(Failure::new(REFUSED, why));
    }
    if server.interface.is_some() || environment.has("MINIO_INTERFACE") {
        let why = "--interface, MINIO_INTERFACE: the server cannot be limited to a device; give its address with --address";
        return Err(Failure::new(REFUSED, why));
    }
    if !server.ftp.is_empty() {
        tell!("warning: --ftp and --sftp have no effect: these protocols are not served");
    }
    Ok(())
}

/// The files of the certificate, if there is one where MinIO looks for it.
fn certified(given: Option<PathBuf>) -> Certified {
    // In MinIO's image, the home folder is that of root.
    let homes = std::env::home_dir().into_iter().chain([PathBuf::from("/root")]);
    let dirs = given.map_or_else(|| homes.map(|home| home.join(".minio/certs")).collect(), |dir| vec![dir]);
    let cert = dirs.iter().map(|dir| dir.join("public.crt")).find(|cert| cert.exists());
    Certified { key: cert.as_ref().map(|cert| cert.with_file_name("private.key")), cert }
}

impl From<VariableError> for Failure {
    fn from(error: VariableError) -> Self {
        let code = match error {
            VariableError::Invalid { .. } => USAGE,
            VariableError::Unsupported { .. } => REFUSED,
        };
        Failure::new(code, error)
    }
}
