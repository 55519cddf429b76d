//! Single requests to the S3 gateway of a host, made with curl on that host.

use super::{Hosts, Network};

/// A client of a host's gateway.
pub(crate) struct Gateway<'a, N> {
    pub(crate) hosts: &'a Hosts<N>,
    pub(crate) host: &'a str,
    /// `ID:SECRET`; `None` for requests without a signature.
    pub(crate) login: Option<String>,
}

impl<N: Network> Gateway<'_, N> {
    /// Returns the head and body of an answer that has to be a success. The query in `path` has to be in canonical form.
    #[track_caller]
    pub(crate) fn request(&self, method: &str, path: &str, options: &[&str]) -> String {
        let url = format!("http://127.0.0.1:4070/{path}");
        let mut curl = vec!["curl", "-sSi", "--fail-with-body", "--noproxy", "*", "-X", method, &url];
        if let Some(login) = &self.login {
            curl.extend(["--aws-sigv4", "aws:amz:us-east-1:s3", "-u", login]);
            curl.extend(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        }
        self.hosts.run(self.host, &[&curl, options].concat()).ok().text()
    }
}
