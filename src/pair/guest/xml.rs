//! Parses untrusted XML, with limits that no real guest comes near.

use roxmltree::{Document, Error, ParsingOptions};

pub const MAX_BYTES: usize = 1 << 20;
/// Limit on elements, text nodes and comments combined.
const MAX_NODES: u32 = 9000;
const MAX_DEPTH: usize = 32;

/// The error is a clause to append to a message about the text.
pub(super) fn parse(text: &str) -> Result<Document<'_>, String> {
    if text.len() > MAX_BYTES {
        return Err("it is larger than 1 MiB".to_owned());
    }
    match Document::parse_with_options(text, ParsingOptions { nodes_limit: MAX_NODES, ..ParsingOptions::default() }) {
        Err(Error::NodesLimitReached) => Err(format!("it has more than {MAX_NODES} parts")),
        Err(error) => Err(error.to_string()),
        Ok(document) if document.descendants().any(|node| node.ancestors().nth(MAX_DEPTH).is_some()) => {
            Err(format!("it has more than {MAX_DEPTH} levels"))
        }
        Ok(document) => Ok(document),
    }
}

#[test]
fn what_is_too_large_too_long_or_too_deep_is_refused() {
    let nested = |levels: usize| "<a>".repeat(levels) + &"</a>".repeat(levels);
    assert!(parse(&nested(20)).is_ok());
    for (inner, why) in [(nested(40), "levels"), ("<b/>".repeat(20_000), "parts"), (" ".repeat(MAX_BYTES), "1 MiB")] {
        assert!(parse(&format!("<a>{inner}</a>")).unwrap_err().contains(why), "{why}");
    }
}
