//! Reads the credentials for an S3 target from a file of the AWS tools, of rclone, or with variables for a shell.

use serde::{Deserialize, Serialize};

/// An S3 key.
#[derive(Clone, Serialize, Deserialize)]
pub struct Credentials {
    pub(super) id: String,
    pub(super) secret: String,
    pub(super) session_token: Option<String>,
    pub(super) region: Option<String>,
}

impl Credentials {
    /// Reads lines of the form `NAME=VALUE`. Of several sections, `[default]` counts.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let has_default = text.lines().any(|line| line.trim() == "[default]");
        let (mut id, mut secret, mut session_token, mut region) = (None, None, None, None);
        let mut is_skipped = false;
        for line in text.lines().map(str::trim) {
            if line.starts_with('[') {
                is_skipped = has_default && line != "[default]";
            }
            let Some((name, value)) = line.split_once('=').filter(|_| !is_skipped) else { continue };
            let name = name.trim_start_matches("export ").trim().to_ascii_lowercase();
            let field = match name.trim_start_matches("aws_") {
                "access_key_id" => &mut id,
                "secret_access_key" => &mut secret,
                "session_token" => &mut session_token,
                "region" | "default_region" => &mut region,
                _ => continue,
            };
            let value = value.trim();
            let value = ['"', '\'']
                .iter()
                .find_map(|quote| value.strip_prefix(*quote)?.strip_suffix(*quote))
                .unwrap_or(value);
            if !value.is_empty() && field.replace(value.to_owned()).is_some_and(|former| former != value) {
                return Err("it has several keys or regions, and no section [default] with one of each");
            }
        }
        let (id, secret) =
            id.zip(secret).ok_or("it needs the lines AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=…")?;
        Credentials { id, secret, session_token, region }.check()
    }

    /// Takes the parts of a key. An empty region is derived from the address.
    pub fn new(id: String, secret: String, region: String) -> Result<Self, &'static str> {
        if id.is_empty() || secret.is_empty() {
            return Err("an S3 target needs an access key and its secret");
        }
        let region = Some(region).filter(|region| !region.is_empty());
        Credentials { id, secret, session_token: None, region }.check()
    }

    fn check(self) -> Result<Self, &'static str> {
        // These become parts of HTTP headers.
        let texts = self.session_token.iter().chain(&self.region).chain([&self.id]);
        if texts.flat_map(|text| text.bytes()).any(|byte| !byte.is_ascii_graphic()) {
            return Err("the key's id, session token or region contains a space or a non-ASCII character");
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The usual files are read. What is incomplete or ambiguous is refused.
    #[test]
    fn usual_files() {
        for text in [
            "AWS_ACCESS_KEY_ID=a\r\nAWS_SECRET_ACCESS_KEY=b=",
            "# AWS_ACCESS_KEY_ID=x\nexport AWS_ACCESS_KEY_ID='a'\nexport AWS_SECRET_ACCESS_KEY=\"b=\"",
            "[other]\naws_access_key_id = x\n[default]\naws_access_key_id = a\naws_secret_access_key = b=",
            "[far]\ntype = s3\naccess_key_id = a\nsecret_access_key = b=",
        ] {
            assert!(
                Credentials::parse(text).is_ok_and(|read| read.id == "a" && read.secret == "b="),
                "{text}"
            );
        }
        for id in ["", "access_key_id=", "access_key_id=a b", "[a]\naccess_key_id=a\n[b]\naccess_key_id=b"] {
            assert!(Credentials::parse(&format!("{id}\nsecret_access_key=b")).is_err(), "{id}");
        }
    }
}
