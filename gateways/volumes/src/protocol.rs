//! The requests of Docker's protocol for volume plugins, and two of our own. Each is a POST of JSON to a path.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::Error;
use crate::name::{ApplicationName, Volume, VolumeName};

pub(crate) const ATTEND: &str = "/Gossamer.Attend";
pub(crate) const RELEASE: &str = "/Gossamer.Release";

/// What the plugin is asked.
#[derive(Debug)]
pub enum Request {
    /// The first request of each Docker daemon.
    Activate,
    /// Asks for the scope of the volumes.
    Capabilities,
    /// Adds a volume to this machine's list.
    Create(Volume),
    /// Takes it from the list.
    Remove(VolumeName),
    /// Asks whether it is on the list.
    Get(VolumeName),
    /// Asks for its path.
    Path(VolumeName),
    /// Asks for the list.
    List,
    /// A container, or a copy, begins to use a volume. Docker's id for that may repeat.
    Mount(VolumeName, String),
    /// Such a use has ended.
    Unmount(VolumeName, String),
    /// A standby has got the application, and is about to start this project of Compose.
    Attend(ApplicationName, String),
    /// A standby needs the mount point.
    Release(ApplicationName),
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Body {
    name: String,
    #[serde(rename = "ID")]
    id: String,
    opts: Option<BTreeMap<String, String>>,
    project: String,
}

impl Request {
    /// Reads a request, and checks its names.
    pub fn parse(path: &str, body: &[u8]) -> Result<Request, Error> {
        let body = match body.trim_ascii() {
            b"" => None,
            json => serde_json::from_slice::<Option<Body>>(json)
                .map_err(|error| Error::Invalid(format!("the request is not understood: {error}")))?,
        };
        let Body { name, id, opts, project } = body.unwrap_or_default();
        Ok(match path {
            "/Plugin.Activate" => Request::Activate,
            "/VolumeDriver.Capabilities" => Request::Capabilities,
            "/VolumeDriver.Create" => Request::Create(Volume::new(name.parse()?, &opts.unwrap_or_default())?),
            "/VolumeDriver.Remove" => Request::Remove(name.parse()?),
            "/VolumeDriver.Get" => Request::Get(name.parse()?),
            "/VolumeDriver.Path" => Request::Path(name.parse()?),
            "/VolumeDriver.List" => Request::List,
            "/VolumeDriver.Mount" => Request::Mount(name.parse()?, id),
            "/VolumeDriver.Unmount" => Request::Unmount(name.parse()?, id),
            ATTEND => Request::Attend(name.parse()?, project),
            RELEASE => Request::Release(name.parse()?),
            _ => return Err(Error::Invalid(format!("there is no request {path:?}"))),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Component;

    use rand::rngs::SmallRng;
    use rand::seq::IndexedRandom;
    use rand::{RngExt, SeedableRng};
    use serde_json::json;

    use super::*;
    use crate::places;

    /// Whatever is accepted as name and folder, containers get a path below the plugin's folder.
    #[test]
    fn paths_stay_inside() {
        let pieces = ["shop", "shop", "volumes/shop/", "_", "/", ".", "..", "-", " ", "\0"];
        let mut random = SmallRng::seed_from_u64(1);
        let mut draw = || -> String {
            (0..random.random_range(1..5)).map(|_| *pieces.choose(&mut random).unwrap()).collect()
        };
        let mut accepted = 0;
        for _ in 0..20_000 {
            let body = json!({ "Name": draw(), "Opts": { "folder": draw() } }).to_string();
            let Ok(Request::Create(volume)) = Request::parse("/VolumeDriver.Create", body.as_bytes()) else {
                continue;
            };
            let path = places::path_of(&volume);
            let below = path.strip_prefix("/var/lib/gossamer-volumes").unwrap();
            assert!(below.components().all(|part| matches!(part, Component::Normal(_))), "{body}");
            assert!(below.to_str().unwrap().starts_with("shop"), "{body}");
            accepted += 1;
        }
        assert!(accepted > 100, "{accepted}");
    }
}
