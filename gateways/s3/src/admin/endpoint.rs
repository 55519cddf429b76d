//! The calls of the API for administration, by their paths.

use hyper::StatusCode;
use hyper::http::request::Parts;

use crate::address::Address;
use crate::error::S3Error;
use crate::text::Query;
use Endpoint::*;

/// The version of the API that is served.
const VERSION: &str = "v3";

/// A call that the gateway carries out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Endpoint {
    AddUser,
    RemoveUser,
    ListUsers,
    ShowUser,
    SwitchUser,
    ChangeMembers,
    ListGroups,
    ShowGroup,
    SwitchGroup,
    AddPolicy,
    RemovePolicy,
    ListPolicies,
    ShowPolicy,
    SetPolicies,
    AttachPolicies,
    DetachPolicies,
    ListBindings,
    AddAccessKey,
    EditAccessKey,
    RemoveAccessKey,
    ListAccessKeys,
    ListAccessKeysByUser,
    ShowAccessKey,
    ShowServers,
    ControlService,
    SetConfig,
    SetQuota,
    GetQuota,
}

impl Endpoint {
    /// None unless the path is `/minio/admin/v3/…` or its like. With the bucket in the host name, such a path is a key as any other.
    pub(crate) fn parse(request: &Parts, address: &Address) -> Option<Result<Endpoint, S3Error>> {
        let mut parts = request.uri.path().splitn(5, '/').skip(1);
        let (Some("minio"), Some(api @ ("admin" | "kms")), Some(version)) =
            (parts.next(), parts.next(), parts.next())
        else {
            return None;
        };
        let is_version = version.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok());
        // A server is often called `minio`, too, so a host name may be taken for this bucket.
        (is_version && address.bucket == "minio").then(|| match (api, version) {
            ("admin", VERSION) => Endpoint::find(request.method.as_str(), parts.next().unwrap_or_default()),
            // By this status, newer clients go back to the former version.
            ("admin", _) => Err(S3Error::new(
                StatusCode::UPGRADE_REQUIRED,
                "XMinioAdminVersionMismatch",
                format!("Gossamer has only {VERSION} of the API for administration"),
            )),
            _ => Err(S3Error::unsupported("KMS")),
        })
    }

    fn find(method: &str, path: &str) -> Result<Endpoint, S3Error> {
        Ok(match (method, path) {
            ("PUT", "add-user") => AddUser,
            ("DELETE", "remove-user") => RemoveUser,
            ("GET", "list-users") => ListUsers,
            ("GET", "user-info") => ShowUser,
            ("PUT", "set-user-status") => SwitchUser,
            ("PUT", "update-group-members") => ChangeMembers,
            ("GET", "groups") => ListGroups,
            ("GET", "group") => ShowGroup,
            ("PUT", "set-group-status") => SwitchGroup,
            ("PUT", "add-canned-policy") => AddPolicy,
            ("DELETE", "remove-canned-policy") => RemovePolicy,
            ("GET", "list-canned-policies") => ListPolicies,
            ("GET", "info-canned-policy") => ShowPolicy,
            ("PUT", "set-user-or-group-policy") => SetPolicies,
            ("POST", "idp/builtin/policy/attach") => AttachPolicies,
            ("POST", "idp/builtin/policy/detach") => DetachPolicies,
            ("GET", "idp/builtin/policy-entities") => ListBindings,
            ("PUT", "add-service-account") => AddAccessKey,
            ("POST", "update-service-account") => EditAccessKey,
            ("DELETE", "delete-service-account") => RemoveAccessKey,
            ("GET", "list-service-accounts") => ListAccessKeys,
            ("GET", "list-access-keys-bulk") => ListAccessKeysByUser,
            ("GET", "info-service-account" | "info-access-key") => ShowAccessKey,
            ("GET", "info") => ShowServers,
            ("POST", "service") => ControlService,
            ("PUT", "set-config-kv") => SetConfig,
            ("PUT", "set-bucket-quota") => SetQuota,
            ("GET", "get-bucket-quota") => GetQuota,
            _ => {
                let offered = "only users, groups, policies, access keys, quotas and info; `gossamer config` has the settings";
                return Err(S3Error::unsupported(&format!("{path} for `mc admin`, {offered}")));
            }
        })
    }

    pub(super) fn is_about_access_keys(self) -> bool {
        matches!(
            self,
            AddAccessKey
                | EditAccessKey
                | RemoveAccessKey
                | ListAccessKeys
                | ListAccessKeysByUser
                | ShowAccessKey
        )
    }

    /// The action that policies have to allow.
    pub(super) fn action(self, query: &Query) -> &'static str {
        match self {
            AddUser => "admin:CreateUser",
            RemoveUser => "admin:DeleteUser",
            ListUsers => "admin:ListUsers",
            ShowUser => "admin:GetUser",
            SwitchUser if query.get("status") == Some("enabled") => "admin:EnableUser",
            SwitchUser => "admin:DisableUser",
            ChangeMembers => "admin:AddUserToGroup",
            ListGroups => "admin:ListGroups",
            ShowGroup => "admin:GetGroup",
            SwitchGroup if query.get("status") == Some("enabled") => "admin:EnableGroup",
            SwitchGroup => "admin:DisableGroup",
            AddPolicy => "admin:CreatePolicy",
            RemovePolicy => "admin:DeletePolicy",
            ListPolicies | ListBindings => "admin:ListUserPolicies",
            ShowPolicy => "admin:GetPolicy",
            SetPolicies => "admin:AttachUserOrGroupPolicy",
            AttachPolicies | DetachPolicies => "admin:UpdatePolicyAssociation",
            AddAccessKey => "admin:CreateServiceAccount",
            EditAccessKey => "admin:UpdateServiceAccount",
            RemoveAccessKey => "admin:RemoveServiceAccount",
            ListAccessKeys | ListAccessKeysByUser | ShowAccessKey => "admin:ListServiceAccounts",
            ShowServers => "admin:ServerInfo",
            ControlService => "admin:ServiceRestart",
            SetConfig => "admin:ConfigUpdate",
            SetQuota => "admin:SetBucketQuota",
            GetQuota => "admin:GetBucketQuota",
        }
    }
}
