//! MinIO's environment variables. Each is taken out when it is used, so those that are left have no effect.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};

use gossamer_actions::settings;
use gossamer_proto::input::public_url::PublicUrl;
use gossamer_proto::input::{address, domain};
use gossamer_proto::rights;
use gossamer_proto::setting::TextSetting;
use gossamer_s3::StartFiles;
use gossamer_world::{env_file, text_file};

use super::RootUser;

/// Where Docker puts secrets. A variable that ends with `_FILE` may name a file there.
const SECRETS_DIR: &str = "/run/secrets";
/// The variables for user and password. The first complete pair counts.
const ROOT_VARIABLES: [[&str; 2]; 2] =
    [["MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"], ["MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"]];
/// Secrets that MinIO's image reads without being told.
const DEFAULT_SECRETS: [(&str, &str); 3] = [
    ("MINIO_ROOT_USER_FILE", "access_key"),
    ("MINIO_ROOT_PASSWORD_FILE", "secret_key"),
    ("MINIO_KMS_SECRET_KEY_FILE", "kms_master_key"),
];
/// The values that MinIO's images, also former ones, give to variables for files. Tools that recreate a container copy them to the new one.
const IMAGE_FILES: [&str; 5] = ["access_key", "secret_key", "kms_master_key", "sse_master_key", "config.env"];
/// The first one that is set counts.
const REGION_VARIABLES: [&str; 3] = ["MINIO_SITE_REGION", "MINIO_REGION", "MINIO_REGION_NAME"];
const ENCRYPTION_PREFIXES: [&str; 2] = ["MINIO_KMS_", "MINIO_SSE_"];
/// Variables with which MinIO asks another program about each request.
const POLICY_PLUGINS: [&str; 3] = ["MINIO_POLICY_PLUGIN_URL", "MINIO_POLICY_OPA_URL", "MINIO_IAM_OPA_URL"];

/// Why a variable is refused.
#[derive(Debug, thiserror::Error)]
pub enum VariableError {
    /// Its value is wrong.
    #[error("{name}: {why}")]
    Invalid {
        /// The name of the variable.
        name: String,
        /// What is wrong.
        why: String,
    },
    /// It asks for a protection that Gossamer does not have.
    #[error("{name}: {why}")]
    Unsupported {
        /// The name of the variable.
        name: String,
        /// What is missing.
        why: &'static str,
    },
}

/// The variables that begin with `MINIO_` and are not empty.
pub struct Environment {
    variables: BTreeMap<String, String>,
    /// The files from which they were read.
    pub files: StartFiles,
    warn: fn(&str),
}

impl Environment {
    /// The variables of this process, and over them those in `MINIO_CONFIG_ENV_FILE`. `warn` receives all warnings.
    pub fn read(warn: fn(&str)) -> Result<Self, VariableError> {
        let mut all = Environment { variables: BTreeMap::new(), files: StartFiles::default(), warn };
        for (name, file) in DEFAULT_SECRETS {
            if Path::new(SECRETS_DIR).join(file).exists() {
                all.set(name, file);
            }
        }
        for (name, value) in std::env::vars_os() {
            let Some(name) = name.to_str().filter(|name| name.starts_with("MINIO_")) else { continue };
            all.set(name, value.to_str().ok_or_else(|| invalid(name, "it is not UTF-8"))?);
        }
        all.variables.retain(|name, file| {
            !(name.ends_with("_FILE") && IMAGE_FILES.contains(&file.as_str())) || find_secret(file).exists()
        });
        if let Some(file) = all.take("MINIO_CONFIG_ENV_FILE") {
            all.files.add(Path::new(&file));
            if let Ok(false) = Path::new(&file).try_exists() {
                warn(&format!("MINIO_CONFIG_ENV_FILE is ignored, because there is no {file}"));
                return Ok(all);
            }
            let named = format!("MINIO_CONFIG_ENV_FILE: {file}");
            let text = text_file::read(Path::new(&file)).map_err(|error| invalid(&named, error))?;
            for (name, value) in env_file::parse(&text).map_err(|error| invalid(&named, error))? {
                all.set(name, value);
            }
        }
        Ok(all)
    }

    fn set(&mut self, name: &str, value: &str) {
        if name.starts_with("MINIO_") && !value.is_empty() {
            self.variables.insert(name.to_owned(), value.to_owned());
        }
    }

    /// Sets a variable unless it has a value.
    pub fn set_default(&mut self, name: &str, value: &str) {
        self.variables.entry(name.to_owned()).or_insert_with(|| value.to_owned());
    }

    /// Whether a variable is set, and has not been taken.
    pub fn has(&self, name: &str) -> bool {
        self.variables.contains_key(name)
    }

    /// Removes a variable, and returns its value.
    pub fn take(&mut self, name: &str) -> Option<String> {
        self.variables.remove(name)
    }

    /// Takes a variable, and returns whether it disables something.
    pub fn take_is_off(&mut self, name: &str) -> bool {
        self.take(name).is_some_and(|value| is_off(&value))
    }

    /// Takes a variable, and returns whether it enables something.
    pub fn take_is_on(&mut self, name: &str) -> bool {
        self.take(name).is_some_and(|value| !is_off(&value))
    }

    /// Refuses variables that ask for a protection which would silently be missing.
    pub fn check_protections(&mut self) -> Result<(), VariableError> {
        let is_encryption = |name: &str| ENCRYPTION_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        if let Some((name, _)) =
            self.variables.iter().find(|(name, value)| is_encryption(name) && !is_off(value))
        {
            let why =
                "gossamer has no server-side encryption; use an encrypted disk, and remove the variable";
            return Err(VariableError::Unsupported { name: name.to_owned(), why });
        }
        if let Some(name) = POLICY_PLUGINS.into_iter().find(|name| self.has(name)) {
            let why = "gossamer asks no other program about requests; give users policies with `mc admin policy`, and remove the variable";
            return Err(VariableError::Unsupported { name: name.to_owned(), why });
        }
        if self.take_is_off("MINIO_API_ROOT_ACCESS") {
            return Err(VariableError::Unsupported {
                name: "MINIO_API_ROOT_ACCESS".to_owned(),
                why: "the root user cannot be turned off",
            });
        }
        Ok(())
    }

    /// Takes the root user and its password.
    pub fn take_root(&mut self) -> Result<Option<RootUser>, VariableError> {
        let mut incomplete = None;
        for [user, secret] in ROOT_VARIABLES {
            let (missing, given) = match (self.take_secret(user)?, self.take_secret(secret)?) {
                (Some(id), Some(_)) if !rights::is_id(&id) => {
                    return Err(invalid(
                        user,
                        "it needs 3 to 128 ASCII characters, without spaces, '/', ',' and '='",
                    ));
                }
                (Some(_), Some(password)) if !rights::is_salted_secret(&password) => {
                    return Err(invalid(secret, "it needs 8 to 1024 characters, without control characters"));
                }
                (Some(id), Some(password)) => {
                    if password.len() < *rights::LOGIN_SECRET_BYTES.start() {
                        (self.warn)(&format!(
                            "{secret} is short and may be guessed; use 16 characters or more"
                        ));
                    }
                    return Ok(Some(RootUser { id, password }));
                }
                (Some(_), None) => (secret, user),
                (None, Some(_)) => (user, secret),
                (None, None) => continue,
            };
            incomplete.get_or_insert_with(|| invalid(missing, format!("it is not set, although {given} is")));
        }
        incomplete.map_or(Ok(None), Err)
    }

    /// The content of the file in `NAME_FILE`, or else the value of `NAME`.
    fn take_secret(&mut self, name: &str) -> Result<Option<String>, VariableError> {
        let (value, name) = (self.take(name), format!("{name}_FILE"));
        let Some(file) = self.take(&name) else { return Ok(value) };
        let path = find_secret(&file);
        self.files.add(&path);
        if value.is_some() && !path.exists() {
            (self.warn)(&format!("{name} is ignored, because there is no {}", path.display()));
            return Ok(value);
        }
        let text =
            text_file::read(&path).map_err(|error| invalid(&name, format!("{}: {error}", path.display())))?;
        // As in MinIO, an empty file leaves the variable in force.
        Ok(Some(text.trim().to_owned()).filter(|text| !text.is_empty()).or(value))
    }

    /// Takes the variables that stand for settings of the cluster.
    pub fn take_settings(&mut self) -> Result<Vec<(TextSetting, String)>, VariableError> {
        let (domains, origins) = (self.take_domains().join(","), "MINIO_API_CORS_ALLOW_ORIGIN");
        let given = [
            (TextSetting::S3Domains, "MINIO_DOMAIN", domains),
            (TextSetting::S3Origins, origins, self.take(origins).unwrap_or_default()),
        ];
        let given = given.into_iter().filter(|(.., typed)| !typed.trim().is_empty());
        let checked = given.map(|(setting, name, typed)| {
            Ok((
                setting,
                settings::parse_text(setting, &typed).map_err(|failure| invalid(name, failure.message))?,
            ))
        });
        checked.chain(self.take_region().map(|region| Ok((TextSetting::S3Region, region)))).collect()
    }

    /// A wrong region does not stop the server, because S3 accepts requests for any.
    fn take_region(&mut self) -> Option<String> {
        let given = REGION_VARIABLES.map(|name| self.take(name).map(|typed| (name, typed)));
        let (name, typed) = given.into_iter().flatten().next()?;
        let region = settings::parse_text(TextSetting::S3Region, &typed);
        let region =
            region.inspect_err(|error| (self.warn)(&format!("{name} has no effect: {}", error.message)));
        region.ok().filter(|region| !region.is_empty())
    }

    fn take_domains(&mut self) -> Vec<String> {
        let mut domains = Vec::new();
        for typed in address::each(&self.take("MINIO_DOMAIN").unwrap_or_default()) {
            match domain::parse(typed) {
                Ok(domain) => domains.push(domain),
                // No host is below such a name, so it has no effect in MinIO either.
                Err(why) => (self.warn)(&format!("MINIO_DOMAIN has no effect: {why}")),
            }
        }
        // A listed host is never taken for a bucket, not even `files.example.org` beside a bucket `files`.
        let url = self.take("MINIO_SERVER_URL").and_then(|url| url.parse::<PublicUrl>().ok());
        let host = url.and_then(|url| domain::parse(url.authority().split(':').next()?).ok());
        domains.extend(host.filter(|host| host.contains('.') && !domains.contains(host)));
        domains
    }

    /// Names the variables that were not used. Their values may be secrets.
    pub fn warn_of_rest(mut self) {
        // This program never looks for updates.
        self.take("MINIO_UPDATE");
        self.take("MINIO_UPDATE_MINISIGN_PUBKEY");
        if self.variables.keys().any(|name| name.starts_with("MINIO_NOTIFY_")) {
            (self.warn)(
                "no bucket notifications are sent; `gossamer hook add` posts changes to a URL, in a format of its own",
            );
        }
        if !self.variables.is_empty() {
            (self.warn)(&format!(
                "these variables have no effect: {}",
                Vec::from_iter(self.variables.into_keys()).join(", ")
            ));
        }
    }
}

/// The path of a file that a variable names.
fn find_secret(file: &str) -> PathBuf {
    if Path::new(file).exists() { file.into() } else { Path::new(SECRETS_DIR).join(file) }
}

fn is_off(value: &str) -> bool {
    ["off", "no", "false", "0", "disabled"].iter().any(|off| value.trim().eq_ignore_ascii_case(off))
}

/// The error for a variable with a wrong value.
pub fn invalid(name: &str, why: impl Display) -> VariableError {
    VariableError::Invalid { name: name.to_owned(), why: why.to_string() }
}
