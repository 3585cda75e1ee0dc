//! Parses a text after correcting its typos. Every position in the result still refers to the text as typed.

use super::typo::{Edit, Typo};
use crate::answers::tree::{self, At, Node, Tree, Value};

/// Parses the corrected text. Returns `None` if one of the typos can't be corrected.
pub(super) fn parse(source: &str, slips: &[Typo]) -> Option<Tree> {
    let edits: Option<Vec<&Edit>> = slips.iter().map(|slip| slip.edit.as_ref()).collect();
    let typed: Vec<char> = source.chars().collect();
    let (text, origins) = corrected(&typed, &edits?);
    let mut tree = tree::parse(&text);
    let places = PositionMap { typed: &typed, origins: &origins };
    if let Some(root) = &mut tree.root {
        places.node(root);
    }
    tree.flaws.iter_mut().for_each(|flaw| places.at(&mut flaw.at));
    Some(tree)
}

/// The corrected text, and for each of its characters (and its end) the original position.
fn corrected(typed: &[char], edits: &[&Edit]) -> (String, Vec<usize>) {
    let (mut text, mut origins, mut done) = (String::new(), Vec::new(), 0);
    for Edit { range, text: correct } in edits {
        // A typo inside another typo is corrected together with the outer one.
        if range.start < done {
            continue;
        }
        text.extend(&typed[done..range.start]);
        origins.extend(done..range.start);
        text.push_str(correct);
        origins.extend(correct.chars().map(|_| range.start));
        done = range.end;
    }
    text.extend(&typed[done..]);
    origins.extend(done..=typed.len());
    (text, origins)
}

struct PositionMap<'a> {
    typed: &'a [char],
    origins: &'a [usize],
}

impl PositionMap<'_> {
    fn at(&self, at: &mut At) {
        let origin = |index: usize| self.origins.get(index).copied().unwrap_or(self.typed.len());
        (at.start, at.end) = (origin(at.start), origin(at.end));
        let line = self.typed[..at.start].iter().rposition(|c| matches!(c, '\n' | '\r')).map_or(0, |end| end + 1);
        at.column = at.start - line + 1;
    }

    fn node(&self, node: &mut Node) {
        self.at(&mut node.at);
        if let Some(origin) = &mut node.origin {
            self.at(origin);
        }
        match &mut node.value {
            Value::List(items) => items.iter_mut().for_each(|item| self.node(item)),
            Value::Map(entries) => {
                for entry in entries {
                    self.at(&mut entry.at);
                    self.node(&mut entry.value);
                }
            }
            Value::Null | Value::Scalar(_) | Value::Flawed => {}
        }
    }
}
