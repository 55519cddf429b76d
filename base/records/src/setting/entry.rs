//! The columns of the table of settings.

use std::ops::RangeInclusive;

/// The declaration of one setting, whose value is a [`Number`] or a [`Text`].
#[derive(Debug)]
pub struct Entry<V> {
    /// The name in commands, messages and the catalogue.
    pub key: &'static str,
    /// The heading under which the page shows it.
    pub group: &'static str,
    /// The first [level](crate::level) at which it can be set.
    pub level: u32,
    /// What it is for, in one plain line.
    pub help: &'static str,
    /// Which values it may have.
    pub value: V,
}

/// A value that is a number.
#[derive(Debug)]
pub struct Number {
    /// How it is typed and shown.
    pub unit: Unit,
    /// The value while none is set.
    pub default: u64,
    /// The values that it may have.
    pub allowed: Allowed,
    /// The message for any other value.
    pub refusal: &'static str,
}

/// What a number stands for.
#[derive(Clone, Copy, Debug)]
pub enum Unit {
    /// Itself.
    Count,
    /// A value of [`Copies`](crate::placement::Copies).
    Copies,
    /// Bytes per second.
    Rate,
    /// Bytes per second, but 0 is written `off`.
    RateOrOff,
    /// Milliseconds, written like `90s`.
    Duration,
    /// Milliseconds, written like `30d` or `off`.
    Retention,
}

/// A set of numbers.
#[derive(Clone, Copy, Debug)]
pub enum Allowed {
    /// This and all higher ones.
    AtLeast(u64),
    /// This and all lower ones.
    AtMost(u64),
    /// These, in ascending order.
    OneOf(&'static [u64]),
}

impl Allowed {
    pub(super) fn contains(self, number: u64) -> bool {
        match self {
            Allowed::OneOf(choices) => choices.contains(&number),
            Allowed::AtLeast(_) | Allowed::AtMost(_) => self.bounds().contains(&number),
        }
    }

    pub(super) fn bounds(self) -> RangeInclusive<u64> {
        match self {
            Allowed::AtLeast(lowest) => lowest..=u64::MAX,
            Allowed::AtMost(highest) => 0..=highest,
            Allowed::OneOf(choices) => choices[0]..=choices[choices.len() - 1],
        }
    }
}

/// A value that is a text.
#[derive(Debug)]
pub struct Text {
    /// How it is typed and stored.
    pub form: Form,
    /// The value while none is set.
    pub default: DefaultText,
    /// How much of it is shown.
    pub secrecy: Secrecy,
}

/// What a text stands for. Lists are stored with commas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// One of these words.
    Choice(&'static [&'static str]),
    /// A key that is read from a file, and stored as 64 hexadecimal digits.
    KeyFile,
    /// Names of the keys of clients.
    KeyNames,
    /// One [label](crate::name::is_label).
    Label,
    /// IP addresses and networks.
    Networks,
    /// At most one address of IPv4 and one of IPv6.
    FloatingAddresses,
    /// DNS names, in lower case and without a final dot.
    Domains,
    /// Like `Domains`, but only those for which a cluster may make certificates.
    ClusterNames,
    /// The address of a web page.
    Url,
    /// Origins of web pages, with `*` for any text.
    Origins,
    /// The address of a registry.
    Registry,
    /// [`Shares`](crate::share::Shares).
    Shares,
}

/// The value of a text that is not set.
#[derive(Clone, Copy, Debug)]
pub enum DefaultText {
    /// There is none.
    Empty,
    /// The same in every cluster.
    Always(&'static str),
    /// `new` in a cluster that was founded with a token at level 3 or later, and `upgraded` in any other. So an upgrade opens no port.
    #[allow(missing_docs, reason = "the variant describes its fields")]
    ByAge { new: &'static str, upgraded: &'static str },
    /// The name of the cluster, below `.local`.
    ClusterName,
}

/// What may be shown of a text. Only public ones reach the gateways and the list of changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Secrecy {
    /// All of it.
    Public,
    /// An address, without the password in it.
    Password,
    /// Only whether it is set.
    Secret,
}
