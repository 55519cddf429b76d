//! Settings that no bucket has here. Requests get what AWS answers for a bucket on which nobody has set them.

use std::fmt;

use hyper::StatusCode;
use roxmltree::Node;

use crate::body::{Content, document};
use crate::call::Call;
use crate::encryption::DeclaredEncryption;
use crate::error::S3Error;
use crate::gateway::Gateway;
use crate::xml::{self, Xml};

const ENCRYPTION: &str = "encryption";
const NOTIFICATION: &str = "notification";

/// One such setting.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Unset(&'static (&'static str, &'static str, Absence));

/// How a read shows that the setting is not set.
#[derive(PartialEq, Eq)]
enum Absence {
    /// By status 404 with this code.
    Error(&'static str),
    /// By a document with this root, and these elements with their texts.
    Document(&'static str, &'static [(&'static str, &'static str)]),
    /// By an empty list with this root. Its entries would have ids.
    List(&'static str),
}

/// The settings by their parameters, and by their names in the actions of policies.
const ALL: &[(&str, &str, Absence)] = &[
    ("accelerate", "AccelerateConfiguration", Absence::Document("AccelerateConfiguration", &[])),
    ("analytics", "AnalyticsConfiguration", Absence::List("ListBucketAnalyticsConfigurationResult")),
    (ENCRYPTION, "EncryptionConfiguration", Absence::Error("ServerSideEncryptionConfigurationNotFoundError")),
    (
        "intelligent-tiering",
        "IntelligentTieringConfiguration",
        Absence::List("ListBucketIntelligentTieringConfigurationsOutput"),
    ),
    ("inventory", "InventoryConfiguration", Absence::List("ListInventoryConfigurationsResult")),
    ("logging", "BucketLogging", Absence::Document("BucketLoggingStatus", &[])),
    ("metrics", "MetricsConfiguration", Absence::List("ListMetricsConfigurationsResult")),
    (NOTIFICATION, "BucketNotification", Absence::Document("NotificationConfiguration", &[])),
    ("replication", "ReplicationConfiguration", Absence::Error("ReplicationConfigurationNotFoundError")),
    (
        "requestPayment",
        "BucketRequestPayment",
        Absence::Document("RequestPaymentConfiguration", &[("Payer", "BucketOwner")]),
    ),
    ("website", "BucketWebsite", Absence::Error("NoSuchWebsiteConfiguration")),
];

impl Unset {
    pub(crate) fn named(parameter: &str) -> Option<Unset> {
        ALL.iter().find(|(name, ..)| *name == parameter).map(Unset)
    }

    /// What follows `s3:Get` and `s3:Put` in the actions on it.
    pub(crate) fn name_in_actions(self) -> &'static str {
        self.0.1
    }

    /// On encrypted disks, every bucket has the default of encryption.
    fn find_vouched(self, gateway: &Gateway) -> Option<DeclaredEncryption> {
        DeclaredEncryption::find(gateway).filter(|_| self.0.0 == ENCRYPTION)
    }

    pub(crate) async fn show(self, gateway: &Gateway, call: &Call) -> Result<String, S3Error> {
        gateway.buckets.settings(&call.bucket).await?;
        if let Some(vouched) = self.find_vouched(gateway) {
            return Ok(vouched.show_default());
        }
        let (name, _, absence) = self.0;
        let missing =
            |code| Err(S3Error::new(StatusCode::NOT_FOUND, code, format!("the bucket has no {name}")));
        let (root, elements) = match *absence {
            Absence::Error(code) => return missing(code),
            Absence::List(_) if call.query.has("id") => return missing("NoSuchConfiguration"),
            Absence::List(root) => (root, &[("IsTruncated", "false")][..]),
            Absence::Document(root, elements) => (root, elements),
        };
        Ok(Xml::document(root, true, |xml| {
            for (tag, text) in elements {
                xml.text(tag, text);
            }
        }))
    }

    /// Accepts only the document that a read returns. Programs send it to turn the feature off.
    pub(crate) async fn put(self, gateway: &Gateway, call: &Call, content: Content) -> Result<(), S3Error> {
        gateway.buckets.settings(&call.bucket).await?;
        if let Some(vouched) = self.find_vouched(gateway) {
            return document(gateway, call, content, move |document| vouched.check_default(document)).await;
        }
        let (name, _, absence) = self.0;
        if *name == ENCRYPTION {
            return Err(S3Error::no_encryption());
        }
        let Absence::Document(root, elements) = *absence else { return Err(S3Error::unsupported(name)) };
        let read = move |document: &[u8]| {
            let is_default =
                |node: Node<'_, '_>| elements.contains(&(node.tag_name().name(), &xml::text_in(node)));
            let is_off = xml::read(document, root, |root| {
                Ok(root.children().filter(Node::is_element).all(is_default))
            });
            if is_off.unwrap_or_default() {
                Ok(())
            } else if *name == NOTIFICATION {
                Err(S3Error::no_notifications())
            } else {
                Err(S3Error::unsupported(name))
            }
        };
        document(gateway, call, content, read).await
    }

    /// The bucket has no such setting, which is what the client asks for.
    pub(crate) async fn delete(self, gateway: &Gateway, call: &Call) -> Result<(), S3Error> {
        gateway.buckets.settings(&call.bucket).await?;
        match self.0 {
            (.., Absence::Document(..)) => Err(S3Error::not_allowed()),
            _ => Ok(()),
        }
    }
}

impl fmt::Debug for Unset {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.0)
    }
}
