//! An XML document that can be edited, with elements and attributes addressed by their plain names.

use xot::output::xml::Parameters;
use xot::{Error, Node, Xot};

#[derive(Default)]
pub(super) struct Tree(Xot);

impl Tree {
    /// Parses XML into a detached element.
    pub(super) fn element(&mut self, xml: &str) -> Result<Node, Error> {
        let document = self.0.parse(xml)?;
        self.0.remove_insignificant_whitespace(document);
        let element = self.0.document_element(document)?;
        Ok(self.0.clone_node(element))
    }

    /// A new element with this text in it.
    pub(super) fn leaf(&mut self, name: &str, attributes: &[(&str, &str)], text: &str) -> Result<Node, Error> {
        let name = self.0.add_name(name);
        let element = self.0.new_element(name);
        for (name, value) in attributes {
            self.set(element, name, value);
        }
        if !text.is_empty() {
            self.0.append_text(element, text)?;
        }
        Ok(element)
    }

    /// The name of an element; empty for anything else.
    pub(super) fn name(&self, node: Node) -> &str {
        self.0.element(node).map_or("", |element| self.0.local_name_str(element.name()))
    }

    /// The children with one of these names.
    pub(super) fn children(&self, parent: Node, names: &[&str]) -> Vec<Node> {
        self.0.children(parent).filter(|child| names.contains(&self.name(*child))).collect()
    }

    pub(super) fn child(&self, parent: Node, name: &str) -> Option<Node> {
        self.0.children(parent).find(|child| self.name(*child) == name)
    }

    pub(super) fn get(&self, element: Node, attribute: &str) -> Option<&str> {
        self.0.get_attribute(element, self.0.name(attribute)?)
    }

    pub(super) fn set(&mut self, element: Node, attribute: &str, value: &str) {
        let name = self.0.add_name(attribute);
        self.0.set_attribute(element, name, value);
    }

    pub(super) fn remove(&mut self, nodes: impl IntoIterator<Item = Node>) -> Result<(), Error> {
        nodes.into_iter().try_for_each(|node| self.0.remove(node))
    }

    /// Removes the children with these names.
    pub(super) fn prune(&mut self, parent: Node, names: &[&str]) -> Result<(), Error> {
        self.remove(self.children(parent, names))
    }

    /// Puts an element in the place of the child with the same name, or else at the end.
    pub(super) fn put(&mut self, parent: Node, element: Node) -> Result<(), Error> {
        match self.child(parent, self.name(element)) {
            Some(old) => self.0.replace(old, element),
            None => self.0.append(parent, element),
        }
    }

    /// The child with this name, which is added if there is none.
    pub(super) fn ensure(&mut self, parent: Node, name: &str) -> Result<Node, Error> {
        if let Some(child) = self.child(parent, name) {
            return Ok(child);
        }
        let child = self.leaf(name, &[], "")?;
        self.append(parent, child)?;
        Ok(child)
    }

    /// Moves the child elements of `old`, except for those named, into `new`, which then takes its place.
    pub(super) fn inherit(&mut self, old: Node, new: Node, except: &[&str]) -> Result<(), Error> {
        let kept =
            self.0.children(old).filter(|child| self.0.is_element(*child) && !except.contains(&self.name(*child)));
        let kept: Vec<Node> = kept.collect();
        let names: Vec<String> = kept.iter().map(|child| self.name(*child).to_owned()).collect();
        self.prune(new, &names.iter().map(String::as_str).collect::<Vec<_>>())?;
        kept.into_iter().try_for_each(|child| self.0.append(new, child))?;
        self.0.replace(old, new)
    }

    pub(super) fn append(&mut self, parent: Node, element: Node) -> Result<(), Error> {
        self.0.append(parent, element)
    }

    /// Serializes an element, with each nested element on its own line.
    pub(super) fn text(&self, element: Node) -> Result<String, Error> {
        let indented = Parameters { indentation: Some(xot::output::Indentation::default()), ..Parameters::default() };
        self.0.serialize_xml_string(indented, element)
    }
}
