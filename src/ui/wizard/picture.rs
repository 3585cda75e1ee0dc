//! Draws the pair as two boxes with their contents and the wires between them. Pure functions.

use console::measure_text_width;

use crate::ui::report::style::{Style, Tone};

/// One of the two machines.
#[derive(Debug, Clone, Default)]
pub(super) struct Side {
    pub(super) name: String,
    pub(super) lines: Vec<String>,
}

/// A link between the machines: its purpose, and the labels of its ends.
#[derive(Debug, Clone)]
pub(super) struct Wire {
    pub(super) what: String,
    pub(super) ends: [String; 2],
}

/// On fewer columns than this, the boxes are drawn one below the other.
const SIDE_BY_SIDE: usize = 74;

/// The picture in lines of at most `width` columns.
pub(super) fn picture(sides: &[Side; 2], wires: &[Wire], width: usize, style: Style) -> Vec<String> {
    let draw = if width < SIDE_BY_SIDE { below } else { beside };
    let lines = draw(sides, wires, width, style);
    if style.unicode {
        return lines;
    }
    let ascii = |character: char| match character {
        '─' => '-',
        '│' => '|',
        '┌' | '┐' | '└' | '┘' | '├' | '┤' | '┬' => '+',
        other => other,
    };
    lines.iter().map(|line| line.chars().map(ascii).collect()).collect()
}

fn fit(style: Style, text: &str, width: usize) -> String {
    let cut = style.line(Tone::Plain, text, width);
    let missing = width.saturating_sub(measure_text_width(&cut));
    cut + &" ".repeat(missing)
}

fn top(name: &str, inner: usize, style: Style) -> String {
    let name = style.line(Tone::Strong, name, inner.saturating_sub(4));
    let rest = inner.saturating_sub(measure_text_width(&name) + 3);
    format!("┌─ {name} {}┐", "─".repeat(rest))
}

fn beside(sides: &[Side; 2], wires: &[Wire], width: usize, style: Style) -> Vec<String> {
    let label = wires.iter().map(|wire| measure_text_width(&wire.what)).max().unwrap_or(0);
    let gap = (label + 4).clamp(12, width.saturating_sub(48).max(12));
    // 5: the leading space and the frames of both boxes.
    let inner = (width - gap - 5) / 2;
    let space = " ".repeat(gap);
    let mut lines = vec![format!(" {}{space}{}", top(&sides[0].name, inner, style), top(&sides[1].name, inner, style))];
    for n in 0..sides.iter().map(|side| side.lines.len()).max().unwrap_or(0) {
        let cell = |side: &Side| fit(style, side.lines.get(n).map_or("", String::as_str), inner - 2);
        lines.push(format!(" │ {} │{space}│ {} │", cell(&sides[0]), cell(&sides[1])));
    }
    for wire in wires {
        let text = fit(style, &wire.what, (gap - 4).min(measure_text_width(&wire.what)));
        let rest = gap - 2 - measure_text_width(&text);
        let cable = format!("{} {text} {}", "─".repeat(rest / 2), "─".repeat(rest - rest / 2));
        let left = fit(style, &wire.ends[0], inner - 2);
        let pad = left.len() - left.trim_end().len();
        let left = format!("{}{}", " ".repeat(pad), left.trim_end());
        let right = fit(style, &wire.ends[1], inner - 2);
        lines.push(format!(" │ {left} ├{}┤ {right} │", style.paint(Tone::Good, &cable)));
    }
    let bottom = format!("└{}┘", "─".repeat(inner));
    lines.push(format!(" {bottom}{space}{bottom}"));
    lines
}

fn below(sides: &[Side; 2], wires: &[Wire], width: usize, style: Style) -> Vec<String> {
    let inner = width.saturating_sub(3).max(10);
    let mut lines = Vec::new();
    for (n, side) in sides.iter().enumerate() {
        lines.push(format!(" {}", top(&side.name, inner, style)));
        lines.extend(side.lines.iter().map(|text| format!(" │ {} │", fit(style, text, inner - 2))));
        let plug = if n == 0 && !wires.is_empty() { '┬' } else { '─' };
        lines.push(format!(" └──{plug}{}┘", "─".repeat(inner - 3)));
        if n == 0 {
            for wire in wires {
                let text = format!("{}: {}, {}", wire.what, wire.ends[0], wire.ends[1]);
                lines.push(format!("    │ {}", style.line(Tone::Good, &text, width.saturating_sub(6))));
            }
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pair() -> ([Side; 2], Vec<Wire>) {
        let side = |name: &str, disk: &str| Side {
            name: name.to_owned(),
            lines: vec!["Debian 12, 16 GiB".to_owned(), disk.to_owned(), "runs vm01".to_owned()],
        };
        let wire = |what: &str, net: u8| Wire {
            what: what.to_owned(),
            ends: [1, 2].map(|n| format!("eth{net} 10.{net}.0.{n}")),
        };
        (
            [side("left", "sda3, 300 GiB"), side("right", "nvme0n1p3, 300 GiB")],
            vec![wire("DRBD, cluster", 1), wire("second link", 2)],
        )
    }

    #[test]
    fn two_boxes_and_their_wires() {
        let (sides, wires) = pair();
        let plain = Style { colour: false, unicode: false };
        let expected = "\x20+- left ----------------------+                 +- right ---------------------+
 | Debian 12, 16 GiB           |                 | Debian 12, 16 GiB           |
 | sda3, 300 GiB               |                 | nvme0n1p3, 300 GiB          |
 | runs vm01                   |                 | runs vm01                   |
 |               eth1 10.1.0.1 +- DRBD, cluster -+ eth1 10.1.0.2               |
 |               eth2 10.2.0.1 +-- second link --+ eth2 10.2.0.2               |
 +-----------------------------+                 +-----------------------------+";
        assert_eq!(picture(&sides, &wires, 80, plain).join("\n"), expected);
    }

    #[test]
    fn it_fits_every_width() {
        let (sides, wires) = pair();
        for width in 20..120 {
            for unicode in [false, true] {
                for line in picture(&sides, &wires, width, Style { colour: true, unicode }) {
                    assert!(measure_text_width(&line) <= width, "{width}: {line}");
                }
            }
        }
    }
}
