//! Signature 4 for requests that somebody without the key sends later. `object_store` signs URLs only for its own clients, and no forms.

use std::time::Duration;

use data_encoding::{BASE64, HEXLOWER};
use gossamer_proto::input::date;
use ring::{digest, hmac};
use serde_json::json;

use crate::{Credentials, Endpoint, Error, Method, Request};

const ALGORITHM: &str = "AWS4-HMAC-SHA256";

/// Signs URLs and forms.
pub struct Presigner {
    /// The address of the store.
    pub endpoint: Endpoint,
    /// The key.
    pub credentials: Credentials,
    /// The region to sign for.
    pub region: String,
    /// The Unix time at which the signatures begin to be valid.
    pub now_ms: u64,
    /// How long they are valid. Stores accept up to seven days.
    pub validity: Duration,
}

/// The keys that a form may store.
#[derive(Clone, Copy)]
pub enum FormKeys<'a> {
    /// This one.
    One(&'a str),
    /// All that begin like this.
    Prefixed(&'a str),
}

impl Presigner {
    /// Returns a URL that downloads an object.
    pub fn sign_download(&self, bucket: &str, key: &str) -> Result<String, Error> {
        let time = self.format_time();
        // The parameters are added in the order in which they are signed.
        let mut request = Request::new(Method::GET, bucket, key)
            .query("X-Amz-Algorithm", ALGORITHM)
            .query("X-Amz-Credential", &self.format_credential())
            .query("X-Amz-Date", &time)
            .query("X-Amz-Expires", &self.validity.as_secs().to_string());
        if let Some(token) = &self.credentials.session_token {
            request = request.query("X-Amz-Security-Token", token);
        }
        let request = request.query("X-Amz-SignedHeaders", "host");
        let (path, query, host) = (&request.path, request.query.join("&"), self.endpoint.authority());
        let canonical = format!("GET\n{path}\n{query}\nhost:{host}\n\nhost\nUNSIGNED-PAYLOAD");
        let hash = HEXLOWER.encode(digest::digest(&digest::SHA256, canonical.as_bytes()).as_ref());
        let signature = self.sign(&format!("{ALGORITHM}\n{time}\n{}\n{hash}", self.format_scope()));
        request.query("X-Amz-Signature", &signature).url(&self.endpoint)
    }

    /// Returns the fields of a form that is posted to the bucket, except for `key` and `file`.
    pub fn sign_form(
        &self,
        bucket: &str,
        keys: FormKeys<'_>,
        content_type: Option<&str>,
    ) -> Vec<(&'static str, String)> {
        let mut fields = vec![
            ("bucket", bucket.to_owned()),
            ("x-amz-algorithm", ALGORITHM.to_owned()),
            ("x-amz-credential", self.format_credential()),
            ("x-amz-date", self.format_time()),
        ];
        fields.extend(self.credentials.session_token.clone().map(|token| ("x-amz-security-token", token)));
        fields.extend(content_type.map(|kind| ("Content-Type", kind.to_owned())));
        let mut conditions = vec![match keys {
            FormKeys::One(key) => json!(["eq", "$key", key]),
            FormKeys::Prefixed(prefix) => json!(["starts-with", "$key", prefix]),
        }];
        conditions.extend(fields.iter().map(|(name, value)| json!(["eq", format!("${name}"), value])));
        let end = date::of_ms(self.now_ms.saturating_add(self.validity.as_secs().saturating_mul(1000)));
        let expiration = end.strftime("%Y-%m-%dT%H:%M:%S.000Z").to_string();
        let policy = json!({ "expiration": expiration, "conditions": conditions }).to_string();
        let policy = BASE64.encode(policy.as_bytes());
        fields.extend([("x-amz-signature", self.sign(&policy)), ("policy", policy)]);
        fields
    }

    fn sign(&self, text: &str) -> String {
        let mut key = format!("AWS4{}", self.credentials.secret).into_bytes();
        for part in self.format_scope().split('/').chain([text]) {
            key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec();
        }
        HEXLOWER.encode(&key)
    }

    fn format_time(&self) -> String {
        date::of_ms(self.now_ms).strftime("%Y%m%dT%H%M%SZ").to_string()
    }

    fn format_scope(&self) -> String {
        format!("{}/{}/s3/aws4_request", date::of_ms(self.now_ms).strftime("%Y%m%d"), self.region)
    }

    fn format_credential(&self) -> String {
        format!("{}/{}", self.credentials.id, self.format_scope())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// MinIO's client has made this signature.
    #[test]
    fn signs_a_url_as_minio_does() {
        let (endpoint, key) = Endpoint::parse("http://main:main-secret-0123@127.0.0.1:9000").unwrap();
        let presigner = Presigner {
            endpoint,
            credentials: key.unwrap(),
            region: "eu-west-1".to_owned(),
            now_ms: date::read_rfc3339("2027-01-10T06:17:54Z").unwrap(),
            validity: Duration::from_secs(3600),
        };
        let url = presigner.sign_download("one", "d/a").unwrap();
        assert!(url.ends_with("=a4ff952ece0f0d8885897135f010f39fa15821f59951ec64dcc1a6ab4c2ea93c"), "{url}");
    }
}
