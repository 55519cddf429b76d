//! Where a connection or a request comes from. When there are too many of them, the source that has the most loses one.

use std::net::{IpAddr, Ipv4Addr};

use tonic::Request;

use crate::listener::Origin;

/// The source of connections and requests: the address that they come from. Clients behind one address share what it gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Source(IpAddr);

impl Source {
    /// The source of a gRPC request. Requests that came through none of our listeners have one source together.
    pub fn of<T>(request: &Request<T>) -> Self {
        let origin = request.extensions().get::<Origin>();
        origin.map_or_else(|| Source(Ipv4Addr::UNSPECIFIED.into()), |origin| Source::from(*origin))
    }
}

impl From<Origin> for Source {
    fn from(origin: Origin) -> Self {
        origin.addr.ip().into()
    }
}

impl From<IpAddr> for Source {
    fn from(addr: IpAddr) -> Self {
        Source(addr)
    }
}
