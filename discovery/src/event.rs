//! Events, for users who want to know why something is not found.

use std::fmt;
use std::net::SocketAddrV4;

use crate::found::Heard;
use crate::lan::{Interface, Purpose};

/// Something that happened on one interface. `Display` writes it as a line for the user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// The interface on which it happened.
    pub interface: Interface,
    /// What happened.
    pub what: What,
}

/// What happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum What {
    /// A socket was opened.
    Opened {
        /// What the socket is for.
        purpose: Purpose,
        /// The destination of broadcasts.
        broadcast: SocketAddrV4,
        /// Why the socket is bound only to the address, and not to the device.
        not_device: Option<String>,
    },
    /// A socket cannot be opened. Discovery keeps trying.
    NotOpened {
        /// What the socket is for.
        purpose: Purpose,
        /// The error.
        why: String,
    },
    /// The interface, or this address of it, no longer exists.
    Gone,
    /// A request for queue servers of the token's cluster was broadcast.
    AskedCluster(SocketAddrV4),
    /// A census was broadcast, which asks for all clusters.
    AskedAnybody(SocketAddrV4),
    /// The kernel did not accept a datagram.
    NotSent {
        /// Its destination.
        to: SocketAddrV4,
        /// The error.
        why: String,
    },
    /// Receiving failed. Discovery continues.
    NotReceived {
        /// The error.
        why: String,
    },
    /// A datagram arrived.
    Received {
        /// Its source.
        from: SocketAddrV4,
        /// What the datagram was.
        received: Received,
    },
}

/// The kind of a datagram that arrived.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Received {
    /// A machine of the cluster asks for queue servers.
    Request {
        /// Whether it was answered: only a process with a queue server answers.
        answered: bool,
        /// Whether the machine that asks has a queue server itself.
        serves: bool,
    },
    /// A queue server of the cluster answered.
    Answer {
        /// The queue server's address.
        queue_server: SocketAddrV4,
    },
    /// A machine that asked before has a queue server.
    Confirm {
        /// The queue server's address.
        queue_server: SocketAddrV4,
    },
    /// A machine asks for clusters.
    Census {
        /// Whether it was answered: only a process with a queue server answers.
        answered: bool,
    },
    /// A queue server of a cluster that the token does not fit.
    Foreign(Heard),
    /// The datagram was ignored.
    Ignored(Ignored),
}

/// Why a datagram was ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ignored {
    /// This process sent it.
    Own,
    /// The proof is of another token, or the datagram was changed in transit.
    BadMac,
    /// It has none of the known layouts.
    Malformed,
    /// Its nonce was seen before.
    Replayed,
    /// It comes from outside the subnet of the interface.
    OffLink,
    /// Its source was answered within the last second, or too many sources were.
    Limited,
    /// It answers nothing that was asked recently.
    Late,
    /// It is the token's own cluster's answer to a census. For that cluster, only answers to requests count.
    OwnCluster,
    /// There are more queue servers than discovery remembers.
    Full,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.interface)?;
        match &self.what {
            What::Opened { purpose, broadcast, not_device } => {
                match purpose {
                    Purpose::Listen(port) => write!(f, "listening on port {port}")?,
                    Purpose::Talk => write!(f, "asking at {broadcast}")?,
                }
                match not_device {
                    Some(why) => write!(f, ", bound to the address only ({why})"),
                    None => Ok(()),
                }
            }
            What::NotOpened { purpose: Purpose::Listen(port), why } => {
                write!(f, "cannot listen on port {port}: {why}")
            }
            What::NotOpened { purpose: Purpose::Talk, why } => write!(f, "cannot ask: {why}"),
            What::Gone => f.write_str("gone"),
            What::AskedCluster(to) => write!(f, "asked {to} for queue servers of this cluster"),
            What::AskedAnybody(to) => write!(f, "asked {to} which clusters are here"),
            What::NotSent { to, why } => write!(f, "could not send to {to}: {why}"),
            What::NotReceived { why } => write!(f, "could not receive: {why}"),
            What::Received { from, received } => write!(f, "heard {from}: {received}"),
        }
    }
}

impl fmt::Display for Received {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let silently =
            |answered: &bool| if *answered { "answered" } else { "no queue server here to tell of" };
        match self {
            Received::Request { answered, .. } => {
                write!(f, "a machine of this cluster asks; {}", silently(answered))
            }
            Received::Answer { queue_server } => write!(f, "answer: queue server at {queue_server}"),
            Received::Confirm { queue_server } => {
                write!(f, "who asked has a queue server too, at {queue_server}")
            }
            Received::Census { answered } => {
                write!(f, "asks which clusters are here; {}", silently(answered))
            }
            Received::Foreign(heard) => write!(f, "{heard}, which the token does not fit"),
            Received::Ignored(why) => write!(f, "ignored: {why}"),
        }
    }
}

impl fmt::Display for Ignored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Ignored::Own => "sent by this process",
            Ignored::BadMac => "its proof does not fit the token",
            Ignored::Malformed => "not a datagram of this protocol",
            Ignored::Replayed => "seen before",
            Ignored::OffLink => "its source is not in the subnet of this interface",
            Ignored::Limited => "its source was answered within the last second",
            Ignored::Late => "it answers nothing that was asked lately",
            Ignored::OwnCluster => "this cluster without a proof; its answers to requests count",
            Ignored::Full => "more queue servers than are remembered",
        })
    }
}
