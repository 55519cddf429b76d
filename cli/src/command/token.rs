//! `gossamer token`: prints the token that other machines and clients need. `gossamer token new` replaces it.

use std::path::{Path, PathBuf};

use futures_util::future::join_all;
use gossamer_client::Kind;
use gossamer_proto::channel::Channels;
use gossamer_proto::token::Token;
use gossamer_proto::trust::Trust;
use gossamer_world::World;

use super::client_of;
use super::node::absolute;
use crate::args::{self, Common, TokenAction};
use crate::credentials;
use crate::failure::{FAILED, Failure, REFUSED};
use crate::show::tell;
use crate::whereabouts::{self, ClusterAccess};
use crate::{folders, place, show};

pub(super) async fn run(common: &Common, token: args::Token) -> Result<(), Failure> {
    let token = match token.action {
        None => kept(token.dir)?,
        Some(TokenAction::New) => renew(common).await?,
    };
    show::line(&token.to_string())
}

fn kept(dir: Option<PathBuf>) -> Result<Token, Failure> {
    let is_usual = dir.is_none();
    let dir = dir.map_or_else(place::base, absolute)?;
    if let Some(kept) = credentials::kept(&dir)? {
        return Ok(kept.token);
    }
    let of_root = Path::new(place::ROOT_DATA_DIR);
    // In a container, the user's default folder is a link to root's.
    let is_other = is_usual && of_root.exists() && folders::resolved(&dir) != of_root;
    let next = match is_other {
        true => "if root or a service runs gossamer here, `sudo gossamer token` prints it",
        false => {
            "`gossamer up` creates one on the first machine of a cluster; use --dir if its data folder is elsewhere"
        }
    };
    Err(Failure::new(FAILED, format!("{} has no token: {next}", dir.display())))
}

/// The command that prints the token in this folder.
pub(super) fn command(dir: &Path) -> String {
    match place::base() {
        Ok(usual) if usual == dir => "gossamer token".to_owned(),
        _ => format!("gossamer token --dir {}", dir.display()),
    }
}

async fn renew(common: &Common) -> Result<Token, Failure> {
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    let Some(current) = trust.token() else {
        return Err(Failure::new(REFUSED, "this cluster has no token"));
    };
    let next = current.with_secret(World::real().random.id());
    let client = client_of(common, queues.clone(), trust.clone())?;
    whereabouts::keep_searching(common, &client, &trust);
    let renewed = match client.renew_token(*next.secret()).await {
        // If the answer is lost, the former token cannot be used to ask again.
        Err(_) if is_accepted(&queues, &next).await => Ok(Vec::new()),
        renewed => renewed,
    };
    let without_key = renewed.map_err(|error| match error.kind() {
        Kind::Unknown => {
            let how = "`gossamer token` on a machine of the cluster prints the token that is valid then";
            Failure::client(Kind::Unknown, format_args!("{error}: {how}"))
        }
        kind => Failure::client(kind, &error),
    })?;
    whereabouts::until_accepted(&queues, &next).await;
    tell!("The machines of cluster {} take over its new token by themselves. Clients need it:", next.name());
    for node in without_key {
        tell!(
            "If node {node} is off now, it needs the new token once: `gossamer up --token-file FILE` there"
        );
    }
    Ok(next)
}

/// Whether any queue server lets this token in.
async fn is_accepted(queues: &[String], token: &Token) -> bool {
    let channels = Channels::new(&World::real(), Trust::Cluster(token.clone().into()));
    join_all(queues.iter().map(|queue| channels.probe(queue))).await.iter().any(Result::is_ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Messages quote this command, so it names the folder unless that is the default one.
    #[test]
    fn where_it_is() {
        assert_eq!(command(Path::new("/srv/data")), "gossamer token --dir /srv/data");
        assert_eq!(command(&place::base().unwrap()), "gossamer token");
    }
}
