//! From the bytes of a picture to those of its thumbnail. All calls compute for long, and a decoder may panic.
//!
//! - `jpeg`, `webp`, `raster` (PNG and GIF): read the headers, then the pixels; `scale`; `finish`: turns, converts colours, and encodes
//!
//! # Invariants
//! - The content decides the format, never the name.
//! - No memory for pixels is taken before the headers have shown that all steps together stay within [`MAX_WORK_BYTES`].

mod finish;
mod jpeg;
mod raster;
mod scale;
#[cfg(test)]
mod tests;
mod webp;

use std::sync::Arc;

use bytes::Bytes;
use gossamer_proto::budget::Budget;
use image::metadata::Orientation;
use image::{DynamicImage, ImageFormat};

use crate::resource_limit::ResourceLimit;
use crate::size::Dimensions;
use crate::{Size, Unsupported};

/// Memory for the pixels of the largest picture, on a machine without a memory limit.
const MAX_WORK_BYTES: u64 = Budget::FULL.picture_work_bytes as u64;
/// Memory for what a picture has besides pixels.
pub(crate) const MAX_HEADER_BYTES: u64 = 8 << 20;
/// The largest sensors of phones have 200 megapixels.
const MAX_PIXELS: u64 = 256_000_000;
/// As in a JPEG. The tables of the scaler grow with the sides.
const MAX_SIDE_PIXELS: u32 = 65_535;

/// A JPEG or, if it is transparent anywhere, a PNG.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Thumbnail {
    /// The encoded picture.
    pub content: Bytes,
}

impl Thumbnail {
    /// Its content type.
    pub fn media_type(&self) -> &'static str {
        if self.content.starts_with(b"\x89PNG") { "image/png" } else { "image/jpeg" }
    }
}

/// What the headers of a picture say.
struct Headers {
    dimensions: Dimensions,
    /// What its decoder will yield, which may be less.
    decoded: Dimensions,
    /// The memory that its decoder needs, with the result.
    decoder_bytes: u64,
    is_animated: bool,
}

/// A picture as its decoder has yielded it.
struct Decoded {
    pixels: DynamicImage,
    orientation: Option<Orientation>,
    /// Its ICC profile.
    profile: Option<Vec<u8>>,
}

/// A picture that is within the limits.
pub(crate) struct Plan {
    content: Bytes,
    format: ImageFormat,
    size: Size,
    /// The memory that carrying it out needs.
    pub(crate) work_bytes: u64,
}

impl Plan {
    pub(crate) fn new(
        content: Bytes,
        size: Size,
        resource_limit: &Arc<ResourceLimit>,
    ) -> Result<Self, Unsupported> {
        let format = image::guess_format(&content).map_err(|_| Unsupported::Format)?;
        let headers = match format {
            ImageFormat::Jpeg => jpeg::read_headers(&content, size, resource_limit)?,
            ImageFormat::WebP => webp::read_headers(&content, resource_limit)?,
            ImageFormat::Png | ImageFormat::Gif => raster::read_headers(&content, format, resource_limit)?,
            _ => return Err(Unsupported::Format),
        };
        check_dimensions(headers.dimensions)?;
        if headers.is_animated && size == Size::Preview {
            return Err(Unsupported::Animated);
        }
        let target = size.fit(headers.decoded);
        let scaling_bytes = scale::count_bytes(headers.decoded, target);
        let work_bytes = headers.decoder_bytes + scaling_bytes + finish::count_bytes(target);
        if work_bytes > MAX_WORK_BYTES {
            return Err(Unsupported::TooLarge);
        }
        Ok(Plan { content, format, size, work_bytes })
    }

    pub(crate) fn carry_out(self, resource_limit: &Arc<ResourceLimit>) -> Result<Thumbnail, Unsupported> {
        let Plan { content, format, size, .. } = self;
        let decoded = match format {
            ImageFormat::Jpeg => jpeg::decode(&content, size, resource_limit)?,
            ImageFormat::WebP => webp::decode(&content, resource_limit)?,
            _ => raster::decode(&content, format, resource_limit)?,
        };
        if resource_limit.must_stop() {
            return Err(Unsupported::TooLarge);
        }
        let pixels = scale::scale(decoded.pixels, size)?;
        finish::finish(Decoded { pixels, ..decoded }, size)
    }
}

fn check_dimensions(dimensions: Dimensions) -> Result<(), Unsupported> {
    match dimensions.pixels() {
        0 => Err(Unsupported::Broken),
        1..=MAX_PIXELS if dimensions.longer_side() <= MAX_SIDE_PIXELS => Ok(()),
        _ => Err(Unsupported::TooLarge),
    }
}

/// Makes a thumbnail on this thread, within the limits for one picture. For tests and fuzzers.
pub fn shrink(content: Bytes, size: Size) -> Result<Thumbnail, Unsupported> {
    let plan = Plan::new(content, size, &ResourceLimit::new(MAX_HEADER_BYTES, Arc::default()))?;
    let resource_limit = ResourceLimit::new(plan.work_bytes, Arc::default());
    plan.carry_out(&resource_limit)
}
