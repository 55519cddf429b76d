//! Measures the physical limit of this machine: moves bytes with nothing but sockets and files, without a protocol or checksums.
//!
//! Writing: data goes over loopback down a chain of processes, one MiB at a time. Each process forwards the data and writes it to a file of
//! its own in the current folder, with fdatasync. Reading: data in the page cache goes over loopback once. With `--encrypt`, each hop
//! also encrypts and decrypts.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Seek, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::Parser;
use gossamer_load::content::{Noise, PIECE_BYTES};
use gossamer_load::figures::{Figures, Report};
use gossamer_load::link::Link;

/// Number of MiB after which a process of the chain makes its file durable.
const SYNC_EVERY_MIB: u64 = 16;
/// Reading moves this many times as much data as writing; otherwise it would end too soon.
const READ_FACTOR: u64 = 4;
/// MiB in the file that is read again and again.
const CACHED_MIB: u64 = 256;

/// Measures how fast this machine can write several copies, and read, at best
#[derive(Parser)]
struct Arguments {
    /// How many processes write
    #[arg(long, default_value_t = 3)]
    nodes: usize,
    /// How many MiB
    #[arg(long, default_value_t = 1024)]
    count: u64,
    /// Encrypt on each hop, with AES-128-GCM
    #[arg(long)]
    encrypt: bool,
    /// Be one of the processes, and pass everything on to this port; 0: be the last
    #[arg(long, value_name = "PORT", hide = true)]
    pass_on: Option<u16>,
}

fn main() -> Result<()> {
    let Arguments { nodes, count, encrypt, pass_on } = Arguments::parse();
    if let Some(port) = pass_on {
        return node(port, count, encrypt);
    }
    let put = write(nodes, count, encrypt)?;
    let get = read(READ_FACTOR * count, encrypt)?;
    println!("{}", serde_json::to_string(&Report { size: PIECE_BYTES, count, concurrency: 1, put, get })?);
    Ok(())
}

/// Sends everything to the first process of the chain, and ends when the last one has made it durable.
fn write(nodes: usize, count: u64, encrypt: bool) -> Result<Figures> {
    let (mut chain, mut port): (Vec<Child>, u16) = (Vec::new(), 0);
    for _ in 0..nodes {
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(["--count", &count.to_string(), "--pass-on", &port.to_string()])
            .args(encrypt.then_some("--encrypt"));
        let mut node = command.stdout(Stdio::piped()).spawn()?;
        let mut said = String::new();
        BufReader::new(node.stdout.take().context("it has no output")?).read_line(&mut said)?;
        port = said.trim().parse().context("a process of the chain did not begin")?;
        chain.push(node);
    }
    let mut first = Link::new(connect(port)?, encrypt);
    let mut piece = Noise::new().file(0, PIECE_BYTES).concat();
    let (mut took, began) = (Vec::new(), Instant::now());
    for number in 0..count {
        let began = Instant::now();
        // The piece is changed in place, because making a new one each time would count as work of the machine.
        piece[..8].copy_from_slice(&number.to_le_bytes());
        first.send(&mut piece)?;
        took.push(began.elapsed());
    }
    wait_durable(&mut first)?;
    let elapsed = began.elapsed();
    for mut node in chain {
        ensure!(node.wait()?.success(), "a process of the chain failed");
    }
    Ok(Figures::of(took, PIECE_BYTES, elapsed))
}

/// One process of the chain. It prints the port on which it listens.
fn node(pass_on: u16, count: u64, encrypt: bool) -> Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let port = listener.local_addr()?.port();
    println!("{port}");
    let mut next = if pass_on == 0 { None } else { Some(Link::new(connect(pass_on)?, encrypt)) };
    let path = format!("limit-{port}");
    let (mut before, mut file) = (Link::new(listener.accept()?.0, encrypt), File::create(&path)?);
    let mut piece = vec![0; PIECE_BYTES as usize];
    for number in 1..=count {
        before.receive(&mut piece)?;
        // The file gets what the cipher has left of the piece, which takes just as long.
        next.iter_mut().try_for_each(|next| next.send(&mut piece))?;
        file.write_all(&piece)?;
        if number % SYNC_EVERY_MIB == 0 || number == count {
            file.sync_data()?;
        }
    }
    next.as_mut().map_or(Ok(()), wait_durable)?;
    before.stream.write_all(&[1])?;
    Ok(fs::remove_file(&path)?)
}

/// Waits until the rest of the chain has made everything durable.
fn wait_durable(link: &mut Link) -> Result<()> {
    link.stream.read_exact(&mut [0]).context("the chain broke")
}

/// Receives a file from the page cache, again and again, until `count` MiB have arrived.
fn read(count: u64, encrypt: bool) -> Result<Figures> {
    let path = format!("limit-read-{}", std::process::id());
    fs::write(&path, vec![7; (CACHED_MIB * PIECE_BYTES) as usize])?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let port = listener.local_addr()?.port();
    let mut file = File::open(&path)?;
    let sending = thread::spawn(move || send(Link::new(listener.accept()?.0, encrypt), &mut file, count));
    let received = receive(Link::new(connect(port)?, encrypt), count);
    let sent = sending.join().ok().context("the sender panicked")?;
    fs::remove_file(&path)?;
    sent?;
    let (took, elapsed) = received?;
    Ok(Figures::of(took, PIECE_BYTES, elapsed))
}

fn send(mut link: Link, file: &mut File, count: u64) -> Result<()> {
    let mut piece = vec![0; PIECE_BYTES as usize];
    for number in 0..count {
        if number % CACHED_MIB == 0 {
            file.rewind()?;
        }
        file.read_exact(&mut piece)?;
        link.send(&mut piece)?;
    }
    Ok(())
}

fn receive(mut link: Link, count: u64) -> Result<(Vec<Duration>, Duration)> {
    let (mut took, mut piece, began) = (Vec::new(), vec![0; PIECE_BYTES as usize], Instant::now());
    for _ in 0..count {
        let began = Instant::now();
        link.receive(&mut piece)?;
        took.push(began.elapsed());
    }
    Ok((took, began.elapsed()))
}

fn connect(port: u16) -> Result<TcpStream> {
    let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}
