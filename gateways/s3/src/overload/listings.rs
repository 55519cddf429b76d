//! Limits the pages of listings in memory. A page counts until the last of its bytes has been sent.

use bytes::Bytes;
use gossamer_proto::serving::turns::Turn;
use gossamer_proto::transport::channel::Body;
use gossamer_world::network::BoxFuture;
use hyper::Response;

use crate::answer::typed;
use crate::call::Call;
use crate::error::S3Error;
use crate::gateway::Gateway;

/// A document that ends its turn when it is dropped.
struct CountedPage {
    xml: String,
    _turn: Turn,
}

impl AsRef<[u8]> for CountedPage {
    fn as_ref(&self) -> &[u8] {
        self.xml.as_bytes()
    }
}

/// Waits for a turn, and then answers with the page that `list` makes.
pub(crate) async fn list_in_turn(
    gateway: &Gateway,
    call: &Call,
    list: BoxFuture<'_, Result<String, S3Error>>,
) -> Result<Response<Body>, S3Error> {
    let turn = gateway.listing(call).await?;
    let page = CountedPage { xml: list.await?, _turn: turn };
    Ok(typed("application/xml", Bytes::from_owner(page)))
}
