//! How lists write names: percent-encoded if the client asks for it, or else as far as XML can carry them.

use crate::error::S3Error;
use crate::text::{Query, encode_path};
use crate::xml::Xml;

/// The characters that names can have and XML cannot, and what stands for them in the marker of the next page. No name has U+007F, so the
/// marker leads back to exactly its name.
const IN_MARKERS: [(&str, &str); 2] = [("\u{fffe}", "\u{fffd}\u{7f}e"), ("\u{ffff}", "\u{fffd}\u{7f}f")];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Encoding {
    Xml,
    Url,
}

impl Encoding {
    pub(crate) fn of(query: &Query) -> Result<Encoding, S3Error> {
        match query.value("encoding-type") {
            None => Ok(Encoding::Xml),
            Some(name) if name.eq_ignore_ascii_case("url") => Ok(Encoding::Url),
            Some(_) => Err(S3Error::invalid("encoding-type has to be url")),
        }
    }

    /// Tells the client how the names are written.
    pub(crate) fn declare(self, xml: &mut Xml) {
        if self == Encoding::Url {
            xml.text("EncodingType", "url");
        }
    }

    pub(crate) fn name(self, name: &str) -> String {
        if self == Encoding::Url { encode_path(name) } else { name.to_owned() }
    }

    /// A name that the client will send back to get the next page.
    pub(crate) fn marker(self, name: &str) -> String {
        IN_MARKERS.iter().fold(self.name(name), |name, (letter, escape)| name.replace(letter, escape))
    }
}

/// The name that the marker in this parameter stands for.
pub(crate) fn read_marker(query: &Query, parameter: &str) -> String {
    let marker = query.get(parameter).unwrap_or_default().to_owned();
    IN_MARKERS.iter().fold(marker, |marker, (letter, escape)| marker.replace(escape, letter))
}
