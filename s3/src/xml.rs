//! XML of requests and answers.

use gossamer_proto::limits::NAME_BYTES;
use roxmltree::{Document, Node};

use crate::error::S3Error;

/// Maximum number of prefixes for namespaces that a document declares. AWS has one in each of up to a hundred grants.
const MAX_NAMESPACE_PREFIXES: usize = 128;
const NAMESPACE: &str = "http://s3.amazonaws.com/doc/2006-03-01/";

/// Begins every document.
pub(crate) const DECLARATION: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// A document that is being written.
#[derive(Default)]
pub(crate) struct Xml(String);

impl Xml {
    /// Writes a document. Errors have no namespace.
    pub(crate) fn document(root: &str, has_namespace: bool, write: impl FnOnce(&mut Xml)) -> String {
        let mut xml = Xml(DECLARATION.to_owned());
        let namespace = if has_namespace { format!(" xmlns=\"{NAMESPACE}\"") } else { String::new() };
        xml.0 += &format!("<{root}{namespace}>");
        write(&mut xml);
        xml.0 += &format!("</{root}>");
        xml.0
    }

    pub(crate) fn within(&mut self, tag: &str, write: impl FnOnce(&mut Xml)) -> &mut Self {
        self.0.extend(["<", tag, ">"]);
        write(self);
        self.0.extend(["</", tag, ">"]);
        self
    }

    pub(crate) fn with_attributes(&mut self, tag: &str, attributes: &str, write: impl FnOnce(&mut Xml)) {
        self.0 += &format!("<{tag} {attributes}>");
        write(self);
        self.0 += &format!("</{tag}>");
    }

    pub(crate) fn text(&mut self, tag: &str, text: impl ToString) -> &mut Self {
        self.within(tag, |xml| text.to_string().chars().for_each(|letter| xml.letter(letter)))
    }

    /// Writes text that has no element of its own.
    pub(crate) fn content(&mut self, text: &str) {
        text.chars().for_each(|letter| self.letter(letter));
    }

    fn letter(&mut self, letter: char) {
        match letter {
            '&' => self.0 += "&amp;",
            '<' => self.0 += "&lt;",
            '>' => self.0 += "&gt;",
            '"' => self.0 += "&quot;",
            letter if letter.is_control() => self.0 += &format!("&#x{:X};", letter as u32),
            letter => self.0.push(letter),
        }
    }
}

/// Reads a document whose root has this name.
pub(crate) fn read<T>(
    body: &[u8],
    root: &str,
    read: impl FnOnce(Node<'_, '_>) -> Result<T, S3Error>,
) -> Result<T, S3Error> {
    let text =
        std::str::from_utf8(body).ok().filter(|text| !is_too_complex(text)).ok_or_else(S3Error::xml)?;
    let document = Document::parse(text).map_err(|_| S3Error::xml())?;
    let found = document.root_element();
    if found.tag_name().name() == root { read(found) } else { Err(S3Error::xml()) }
}

/// Whether the parser would need gigabytes or minutes for a document. For each element that declares a prefix, the parser copies all
/// prefixes in scope, and it compares each attribute with all others of its element. Attributes are counted by their equals signs, and the
/// limit is too high for any valid name to exceed it.
fn is_too_complex(text: &str) -> bool {
    text.matches("xmlns:").count() > MAX_NAMESPACE_PREFIXES
        || text.split('<').any(|part| part.matches('=').count() > NAME_BYTES)
}

/// The elements with this name in another one.
pub(crate) fn all<'a, 'input: 'a>(
    node: Node<'a, 'input>,
    tag: &'static str,
) -> impl Iterator<Item = Node<'a, 'input>> {
    node.children().filter(move |child| child.is_element() && child.tag_name().name() == tag)
}

/// The text of the first element with this name, if there is one.
pub(crate) fn text(node: Node<'_, '_>, tag: &'static str) -> Option<String> {
    all(node, tag).next().map(text_in)
}

/// All text in an element. Comments may divide it.
pub(crate) fn text_in(node: Node<'_, '_>) -> String {
    node.children().filter(Node::is_text).filter_map(|part| part.text()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Texts with spaces, quotes and entities survive a round trip. Malformed documents, and those with another root, are refused.
    #[test]
    fn there_and_back() {
        let keys = [" ", "a&b<c>\"'", "ü\n漢"];
        let xml = Xml::document("Delete", true, |xml| {
            for key in keys {
                xml.within("Object", |xml| {
                    xml.text("Key", key);
                });
            }
        });
        let found = read(xml.as_bytes(), "Delete", |root| {
            Ok(all(root, "Object").filter_map(|object| text(object, "Key")).collect::<Vec<_>>())
        });
        assert_eq!(found.unwrap(), keys);
        assert!(
            read(xml.as_bytes(), "Tagging", |_| Ok(())).is_err()
                && read(b"<Delete>", "Delete", |_| Ok(())).is_err()
        );
    }

    /// A comment within a key does not change the key.
    #[test]
    fn comments() {
        for key in ["a/b", "a<!-- x -->/b", "<!-- x -->a/b", "a<![CDATA[/]]>b"] {
            let document = format!("<Object><Key>{key}</Key></Object>");
            let found = read(document.as_bytes(), "Object", |root| Ok(text(root, "Key")));
            assert_eq!(found.unwrap().as_deref(), Some("a/b"), "{key}");
        }
    }

    /// Documents that would take the parser very long are refused at once. Those of other programs have fewer prefixes and attributes.
    #[test]
    fn tangled() {
        let is_read = |inner: &str| read(format!("<Tag>{inner}</Tag>").as_bytes(), "Tag", |_| Ok(())).is_ok();
        let attributes = |prefix: &str, count: usize| {
            let all: String = (0..count).map(|number| format!(" {prefix}a{number}='b'")).collect();
            format!("<a{all}/>")
        };
        assert!(is_read(&attributes("xmlns:", 100)) && is_read(&attributes("", 1000)));
        assert!(!is_read(&attributes("xmlns:", 200)) && !is_read(&attributes("", 2000)));
        assert!(is_read(&format!("<Key>{}</Key>", "=".repeat(NAME_BYTES))));
    }
}
