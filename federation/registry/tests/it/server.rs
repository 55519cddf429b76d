//! A Redis server for one test.

use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::{Duration, Instant};

use redis::{Connection, FromRedisValue};

/// A Redis server that runs until it is dropped.
pub(crate) struct Server {
    pub(crate) port: u16,
    args: Vec<String>,
    process: Child,
    dir: tempfile::TempDir,
}

impl Server {
    pub(crate) fn start(args: &[&str]) -> Server {
        let port = free_port();
        let (args, dir) = (args.iter().map(|arg| (*arg).to_owned()).collect(), tempfile::tempdir().unwrap());
        let process = begin(port, &args, &dir);
        let server = Server { port, args, process, dir };
        drop(server.connect());
        server
    }

    /// Kills the server and starts it again; it has lost all its data.
    pub(crate) fn restart(&mut self) {
        self.stop();
        self.process = begin(self.port, &self.args, &self.dir);
        drop(self.connect());
    }

    /// Runs a command as administrator.
    #[track_caller]
    pub(crate) fn run_command<T: FromRedisValue>(&self, command: &str) -> T {
        let mut words = command.split_whitespace();
        let mut telling = redis::cmd(words.next().unwrap());
        words.for_each(|word| _ = telling.arg(word));
        telling.query(&mut self.connect()).unwrap()
    }

    fn connect(&self) -> Connection {
        let client = redis::Client::open(("127.0.0.1", self.port)).unwrap();
        wait("redis-server to listen", || client.get_connection().ok())
    }

    fn stop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.stop();
    }
}

/// A free port that was not returned before. It is below the range that the kernel assigns, because members of a Redis Cluster also use the
/// port 10000 higher. It is also below the ports of the testbed, whose servers reuse theirs after a restart.
pub(crate) fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
    loop {
        let port =
            11_000 + (std::process::id() as u16).wrapping_add(NEXT.fetch_add(1, Ordering::Relaxed)) % 1000;
        if is_free(port) && is_free(port + 10_000) {
            return port;
        }
    }
}

fn begin(port: u16, args: &Vec<String>, dir: &tempfile::TempDir) -> Child {
    let mut server = Command::new("redis-server");
    server.args(["--bind", "127.0.0.1", "--save", "", "--port", &port.to_string()]).args(args);
    server.current_dir(dir.path()).stdout(Stdio::null()).spawn().unwrap()
}

/// Polls until there is an answer.
#[track_caller]
pub(crate) fn wait<T>(what: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        if let Some(answer) = ask() {
            return answer;
        }
        assert!(began.elapsed() < Duration::from_secs(30), "waited for {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}
