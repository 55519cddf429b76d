//! `gossamer recover`: lets a cluster go on after it has lost a majority of its voters for ever.

use gossamer_client::recover::{Holding, Left, Lost, Verdict};
use gossamer_proto::identity::token::Token;
use gossamer_proto::placement::SHARDS;
use gossamer_proto::report::machine_names::{MachineNameError, MachineNames};
use gossamer_proto::v1::LogId;
use serde::Serialize;

use super::client_of;
use super::incomplete::Incomplete;
use crate::args::{Common, Recover};
use crate::failure::{Failure, REFUSED, USAGE};
use crate::whereabouts::{self, ClusterAccess};
use crate::{question, show};

/// The answer in JSON. Fields are only ever added.
#[derive(Serialize)]
struct Report<'a> {
    /// Whether the cluster was recovered by this command.
    recovered: bool,
    /// The node that goes on, or would.
    node: Option<u64>,
    /// Whether a lost machine is known to have had later changes.
    lacks: bool,
    /// `missing`, `may-be-missing` or `in-step`.
    verdict: &'static str,
    /// The Unix time of the last entry that the node has.
    last_entry_ms: Option<u64>,
    /// Chunks that the node lacks.
    missing_chunks: u64,
    /// Shards of large files of which the machines that answer have no copy, or too few pieces.
    lost_shards: usize,
    /// Why the cluster must not be recovered.
    refusal: &'a Option<String>,
    left: Vec<Machine<'a>>,
    lost: Vec<Machine<'a>>,
    /// The files whose content is incomplete. Null unless they were listed after a recovery.
    incomplete: Option<&'a Incomplete>,
}

#[derive(Serialize)]
struct Machine<'a> {
    id: u64,
    addr: Option<&'a str>,
    /// The last log entry that it is known to have, and its term.
    index: Option<u64>,
    term: Option<u64>,
}

impl<'a> Machine<'a> {
    fn new(id: u64, addr: Option<&'a str>, last: Option<LogId>) -> Self {
        Machine { id, addr, index: last.map(|last| last.index), term: last.map(|last| last.term) }
    }
}

pub(super) async fn run(common: &Common, args: Recover) -> Result<(), Failure> {
    let ClusterAccess { queues, trust } = whereabouts::cluster(common).await?;
    // The machines do not answer a client with such a key, so all of them would look lost.
    if let Some(key) = trust.token().as_ref().and_then(Token::client) {
        let why = format!("the key {key} may not recover a cluster: this requires the cluster's token");
        return Err(Failure::new(REFUSED, why));
    }
    let client = client_of(common, queues, trust.clone())?;
    whereabouts::remember(common, &client, &trust).await;
    let left = client.left().await?;
    let names = &super::nodes::names(&client).await.unwrap_or_default();
    if args.lost.is_empty() {
        tell(common, &left, names, false, None)?;
        return check_possible(&left);
    }
    check(&left, names, &args.lost)?;
    if !args.yes {
        confirm(&left, names).await?;
    }
    client.recover(&left).await?;
    let incomplete = Incomplete::list(&client).await;
    tell(common, &left, names, true, incomplete.as_ref().ok())?;
    let incomplete = incomplete?;
    if common.json { Ok(()) } else { incomplete.print() }
}

fn refused(why: &str) -> Failure {
    Failure::new(REFUSED, format!("the cluster cannot be recovered now: {why}"))
}

/// Fails if the cluster must not be recovered, or no machine can continue it.
fn check_possible(left: &Left) -> Result<(), Failure> {
    if let Some(why) = &left.refusal {
        return Err(refused(why));
    }
    if left.nodes.is_empty() {
        let why =
            "no responding machine can continue the cluster; `gossamer rescue` extracts files from the disks";
        return Err(Failure::new(REFUSED, why));
    }
    Ok(())
}

/// Fails unless `named` are all the silent voters, and no other machine except a silent partner.
fn check(left: &Left, names: &MachineNames, named: &[String]) -> Result<(), Failure> {
    check_possible(left)?;
    let is_meant =
        |name: &str, id, addr: Option<&str>| is_id_or_address(name, id, addr) || names.find(name) == Ok(id);
    for name in named {
        if let Err(error @ MachineNameError::Ambiguous { .. }) = names.find(name) {
            return Err(Failure::new(USAGE, error));
        }
        let is_partner = left.silent_partner().is_some_and(|partner| is_meant(name, partner, None));
        if !is_partner && !left.lost.iter().any(|lost| is_meant(name, lost.node, lost.addr.as_deref())) {
            if left.nodes.iter().any(|node| is_meant(name, node.node, Some(&node.addr))) {
                return Err(Failure::new(REFUSED, format!("{name} is not lost: it answers")));
            }
            let all: Vec<String> = left.lost.iter().map(|lost| describe_lost(lost, names)).collect();
            let why = format!("no voting machine {name} is silent; these are: {}", all.join(", "));
            return Err(Failure::new(USAGE, why));
        }
    }
    let is_named = |lost: &&Lost| named.iter().any(|name| is_meant(name, lost.node, lost.addr.as_deref()));
    let others: Vec<String> =
        left.lost.iter().filter(|lost| !is_named(lost)).map(|lost| describe_lost(lost, names)).collect();
    if others.is_empty() {
        return Ok(());
    }
    let why = format!(
        "{} may come back: start it, or add it to --lost if it is permanently lost",
        others.join(", ")
    );
    Err(Failure::new(REFUSED, why))
}

/// Whether the user means this node by `name`, which is an id, an address, or the host of an address.
fn is_id_or_address(name: &str, id: u64, addr: Option<&str>) -> bool {
    let host = |addr: &str| addr.rsplit_once(':').map(|(host, _)| host.trim_matches(['[', ']']).to_owned());
    let is_host = |addr: &str| host(addr).as_deref() == Some(name.trim_matches(['[', ']']));
    name.parse::<u64>() == Ok(id) || addr.is_some_and(|addr| addr == name || is_host(addr))
}

fn describe_lost(lost: &Lost, names: &MachineNames) -> String {
    match &lost.addr {
        Some(addr) => format!("{} (last at {addr})", names.node(lost.node)),
        None => names.node(lost.node),
    }
}

/// Asks on the terminal, and fails unless the user agrees.
async fn confirm(left: &Left, names: &MachineNames) -> Result<(), Failure> {
    let lost: Vec<String> = left.lost.iter().map(|lost| describe_lost(lost, names)).collect();
    let meaning = format!(
        "what only {} had is permanently lost, and {}{}. Mounts lose their locks, but can still write to lost machines that run",
        lost.join(", "),
        left.nodes.first().map_or_else(String::new, |best| goes_on(best, names)),
        match left.nodes.first() {
            Some(best) if left.voters == 1 => format!("; {}", missing(left, best, names)),
            _ => lost_content(left),
        }
    );
    let unattended = format!("{meaning}. Nothing was done; --yes does it");
    question::require_consent(&format!("{meaning}. Recover the cluster"), "nothing was done", &unattended)
        .await
}

fn goes_on(best: &Holding, names: &MachineNames) -> String {
    format!("{} continues with all of its data", names.node(best.node))
}

fn tell(
    common: &Common,
    left: &Left,
    names: &MachineNames,
    recovered: bool,
    incomplete: Option<&Incomplete>,
) -> Result<(), Failure> {
    let best = left.nodes.first();
    if common.json {
        let there = left.nodes.iter().map(|node| Machine::new(node.node, Some(&node.addr), node.last));
        let lost = left.lost.iter().map(|lost| Machine::new(lost.node, lost.addr.as_deref(), lost.confirmed));
        return show::json(&Report {
            recovered,
            node: best.map(|best| best.node),
            lacks: left.lacks(),
            verdict: match left.verdict() {
                Verdict::Missing => "missing",
                Verdict::MayBeMissing => "may-be-missing",
                Verdict::InStepWith(_) => "in-step",
            },
            last_entry_ms: best.and_then(|best| best.last_ms),
            missing_chunks: best.map_or(0, |best| best.missing_chunks),
            lost_shards: left.lost_shards(),
            refusal: &left.refusal,
            left: there.collect(),
            lost: lost.collect(),
            incomplete,
        });
    }
    if recovered {
        let Some(best) = best else { return Ok(()) };
        return show::line(&format!("{}; {}", goes_on(best, names), missing(left, best, names)));
    }
    for node in &left.nodes {
        let chunks = match node.missing_chunks {
            0 => String::new(),
            1 => ", lacks 1 chunk".to_owned(),
            count => format!(", lacks {count} chunks"),
        };
        show::line(&format!(
            "here  {} at {}: {}{chunks}",
            names.node(node.node),
            node.addr,
            entry(node.last)
        ))?;
    }
    for lost in &left.lost {
        show::line(&format!("lost  {}: {}", describe_lost(lost, names), entry(lost.confirmed)))?;
    }
    if let (Some(best), None) = (best, &left.refusal) {
        let ids: Vec<String> = left.lost.iter().map(|lost| lost.node.to_string()).collect();
        show::line(&format!(
            "If these are permanently lost: `gossamer recover --lost {}`; {}; {}",
            ids.join(","),
            goes_on(best, names),
            missing(left, best, names)
        ))?;
    }
    Ok(())
}

fn entry(last: Option<LogId>) -> String {
    last.map_or_else(|| "nothing is known of its log".to_owned(), |last| format!("log up to {}", last.index))
}

/// What the cluster may lack afterwards.
fn missing(left: &Left, best: &Holding, names: &MachineNames) -> String {
    let changes = match left.lacks() {
        _ if left.voters == 1 => describe_verdict(left.verdict(), best, names),
        true => "later changes, which a lost machine had, are missing".to_owned(),
        false => "changes of the last seconds may be missing".to_owned(),
    };
    let missing = match best.missing_chunks {
        0 => changes,
        chunks => format!("{changes}; {chunks} chunks of files are missing unless another machine has them"),
    };
    let partner = left.silent_partner().map_or_else(String::new, |partner| {
        format!("; the partner, {}, does not answer and may have later writes", names.node(partner))
    });
    format!("{missing}{partner}{}", lost_content(left))
}

/// What a cluster with one voter may lack.
fn describe_verdict(verdict: Verdict, best: &Holding, names: &MachineNames) -> String {
    let time = best.last_ms.map_or_else(|| "its last change".to_owned(), show::size::minute);
    match verdict {
        Verdict::Missing => format!("writes are missing: the lost machine went on after {time}"),
        Verdict::MayBeMissing => format!("writes after {time} may be missing"),
        Verdict::InStepWith(other) => format!(
            "it was in step until {time}: no write is missing, unless {} went on without it afterwards",
            names.node(other)
        ),
    }
}

/// The warning for a cluster in which not every machine stores everything.
fn lost_content(left: &Left) -> String {
    match left.lost_shards() {
        0 => String::new(),
        shards => format!(
            "; most large files may be lost, because the machines that answer may have no copy, or too few pieces, of {shards} of their {SHARDS} shards (`gossamer verify` lists them once the lost machines are removed)"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Every silent voter has to be named, by its id or its address, and no other machine may be.
    #[test]
    fn all_lost_are_named() {
        let lost = |node, addr: Option<&str>| Lost { node, addr: addr.map(str::to_owned), confirmed: None };
        let mut left = Left::default();
        left.nodes = vec![Holding { node: 3, addr: "10.1.0.3:4168".to_owned(), ..Holding::default() }];
        left.lost = vec![lost(1, Some("10.1.0.1:4168")), lost(2, Some("[fd00::2]:4168"))];
        let code = |left: &Left, named: &str| {
            let named: Vec<String> = named.split(',').map(str::to_owned).collect();
            check(left, &MachineNames::default(), &named).err().map_or(0, |failure| failure.code)
        };
        for (named, expected) in [
            ("1,2", 0),
            ("10.1.0.1,2", 0),
            ("10.1.0.1:4168,2", 0),
            ("10.1.0.1,[fd00::2]", 0),
            ("10.1.0.1,fd00::2", 0),
            ("1", REFUSED),
            ("1,2,3", REFUSED),
            ("1,2,10.1.0.3", REFUSED),
            ("1,2,7", USAGE),
        ] {
            assert_eq!(code(&left, named), expected, "{named}");
        }
        left.refusal = Some("node 3 leads".to_owned());
        assert_eq!(code(&left, "1,2"), REFUSED);
    }
}
