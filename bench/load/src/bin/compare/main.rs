//! Compares Gossamer with its peers and with the limit of the machine, with another build of itself, or with itself without a token. The
//! systems take turns, for several rounds. `bench/compare` runs it.
//!
//! # Layout
//! - [`system`]: the systems that are compared
//! - [`work`]: the kinds of work that they do, and what is measured of each
//! - [`measure`]: measures one system at one kind of work; [`folder`]: measures the copying of a folder; [`cached`]: keeps
//!   the stored files in the page cache
//! - [`rounds`]: measures all systems at everything, in turn
//! - [`goals`]: Gossamer's speedup over other systems, as a goal and as measured
//! - [`page`], [`chart`], [`machine`]: what docs/benchmarks.md shows of the results

mod cached;
mod chart;
mod folder;
mod goals;
mod machine;
mod measure;
mod page;
mod rounds;
mod system;
mod work;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use clap::Parser;

use self::system::System;
use self::work::Work;

/// Compares Gossamer with its peers and the limit of this machine; bench/compare --help explains it
#[derive(Parser)]
struct Arguments {
    /// How often everything is measured
    #[arg(long, value_name = "N", default_value_t = 7)]
    rounds: usize,
    /// Begin no further round after this time
    #[arg(long, value_name = "N")]
    minutes: Option<u64>,
    /// Which peers to compare with; without this option all, but none where Gossamer is compared with itself
    #[arg(long, value_enum, value_delimiter = ',')]
    peers: Vec<System>,
    /// Which kinds of work to measure; without this option all, but a million files only in memory, and processes only where
    /// Gossamer is compared with itself
    #[arg(long, value_enum, value_delimiter = ',')]
    loads: Vec<Work>,
    /// Compare with another build of the program, which has no token, and print the results
    #[arg(long, value_name = "PROGRAM")]
    other: Option<PathBuf>,
    /// Give the cluster a token, compare it with one without, and print the results
    #[arg(long)]
    encrypted: bool,
    /// The setting `chunks` of the cluster with a token
    #[arg(long, requires = "encrypted", value_parser = ["encrypted", "plain"], default_value = "encrypted")]
    chunks: String,
    /// A tenth of the files
    #[arg(long)]
    quick: bool,
    /// Print the results, and leave docs/benchmarks.md as it is
    #[arg(long)]
    print: bool,
    /// The files are in memory, and so the results go to another part of the page
    #[arg(long)]
    memory: bool,
    /// Lock large files in the page cache until they have been fetched
    #[arg(long, conflicts_with = "memory")]
    keep_cached: bool,
    /// The program that is measured
    #[arg(long, value_name = "PROGRAM")]
    program: PathBuf,
    /// Folder for files, on the disk that is measured
    #[arg(long, value_name = "DIR")]
    scratch: PathBuf,
    /// Folder in which `bench/peers` keeps the data of all stores
    #[arg(long, value_name = "DIR")]
    stored: PathBuf,
}

impl Arguments {
    /// The kinds of work to measure.
    fn loads(&self) -> Vec<Work> {
        if !self.loads.is_empty() {
            return self.loads.clone();
        }
        let is_usual = |work: &Work| match work {
            Work::Million => self.memory,
            Work::Process => self.is_self_comparison(),
            // The S3 client is not built for a comparison of Gossamer with itself.
            work if work.is_by_s3() => !self.is_self_comparison(),
            _ => true,
        };
        Work::ALL.into_iter().filter(is_usual).collect()
    }

    /// Whether Gossamer is compared with itself. Peers and the limit then take part only if peers are named.
    fn is_self_comparison(&self) -> bool {
        self.other.is_some() || self.encrypted
    }

    /// Whether a system takes part.
    fn measures(&self, system: System) -> bool {
        match system {
            System::Gossamer => true,
            System::Other => self.other.is_some(),
            System::Plain => self.encrypted,
            System::HashingLimit => self.memory && self.measures(System::Limit),
            System::EncryptedLimit => {
                self.encrypted && self.chunks != "plain" && self.measures(System::Limit)
            }
            System::EncryptedEtcd => self.encrypted && self.measures(System::Etcd),
            _ if self.peers.is_empty() => !self.is_self_comparison(),
            System::Limit => true,
            peer => self.peers.contains(&peer),
        }
    }

    /// The program, if the system is a build of Gossamer.
    fn build(&self, system: System) -> Option<&Path> {
        match system {
            System::Gossamer | System::Plain => Some(&self.program),
            System::Other => self.other.as_deref(),
            _ => None,
        }
    }

    /// The setting `chunks`, if the system is to have a token.
    fn chunks_of(&self, system: System) -> Option<&str> {
        (self.encrypted && system == System::Gossamer).then_some(self.chunks.as_str())
    }
}

fn main() -> ExitCode {
    match run(&Arguments::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench/compare: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: &Arguments) -> Result<()> {
    for peer in System::PEERS.into_iter().filter(|peer| arguments.measures(*peer)) {
        system::peers(&["install", peer.id()])?;
    }
    let rounds = rounds::run(arguments)?;
    let results = page::results(arguments, &rounds)?;
    println!("{results}");
    if !arguments.print && !arguments.is_self_comparison() {
        let part = if arguments.memory { &page::IN_MEMORY } else { &page::ON_DISK };
        part.write(&results, &chart::svg(&goals::comparisons(arguments.quick, arguments.memory, &rounds)))?;
    }
    Ok(())
}
