//! Merges reads that one process can answer: `stat` of many files, `systemctl show` of many units.
//!
//! The caller does not notice: each read gets the output that it would have had on its own.

use super::{Cmd, Output};

/// Reads, some of which are merged.
pub(super) struct MergedReads {
    /// The commands to run.
    pub(super) asked: Vec<Cmd>,
    /// For each read: the index of the command in `asked` that answers it, and the index of its operand there.
    places: Vec<(usize, usize)>,
}

/// How the output of one command for many operands is split.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// One line per file, which begins with the file's name.
    Stat,
    /// One block per unit, in the order of the units.
    Show,
}

/// Splits a read into its command and its only operand, if it can be merged with others.
fn mergeable_parts(cmd: &Cmd) -> Option<(Kind, &[String], &str)> {
    let (operand, head) = cmd.argv.split_last()?;
    let words: Vec<&str> = head.iter().map(String::as_str).collect();
    let kind = match words.as_slice() {
        ["stat", "-c", _, "--"] => Kind::Stat,
        ["systemctl", "show", "-p", _, "--"] => Kind::Show,
        _ => return None,
    };
    (cmd.stdin.is_empty() && !operand.contains('\n')).then_some((kind, head, operand))
}

impl MergedReads {
    /// Merges the reads that can be merged.
    pub(super) fn new(reads: &[Cmd]) -> Self {
        let mut asked: Vec<Cmd> = Vec::new();
        let mut places = Vec::with_capacity(reads.len());
        // For each command in `asked`: the words before its operands, and the number of operands.
        let mut heads: Vec<(&[String], usize)> = Vec::new();
        for read in reads {
            let same =
                mergeable_parts(read).and_then(|(_, head, _)| heads.iter().position(|(known, _)| *known == head));
            if let (Some(index), Some(operand)) = (same, read.argv.last()) {
                asked[index].argv.push(operand.clone());
                places.push((index, heads[index].1));
                heads[index].1 += 1;
                continue;
            }
            places.push((asked.len(), 0));
            heads.push((mergeable_parts(read).map(|(_, head, _)| head).unwrap_or_default(), 1));
            asked.push(read.clone());
        }
        for (cmd, (head, count)) in asked.iter_mut().zip(&heads) {
            if *count > 1 && head[0] == "stat" {
                cmd.argv[2] = format!("%n\t{}", cmd.argv[2]);
            }
        }
        Self { asked, places }
    }

    /// The output of each read; `None` if it can't be separated from the others.
    pub(super) fn split_outputs(&self, reads: &[Cmd], outputs: &[Output]) -> Vec<Option<Output>> {
        let one = |(read, (index, operand)): (&Cmd, &(usize, usize))| {
            let output = outputs.get(*index)?;
            let count = self.places.iter().filter(|(other, _)| other == index).count();
            match mergeable_parts(read).filter(|_| count > 1) {
                Some((Kind::Stat, _, path)) if output.code <= 1 => Some(of_file(output, path)),
                Some((Kind::Show, ..)) if output.ok() => {
                    let text = output.text();
                    let blocks: Vec<&str> = text.trim_end().split("\n\n").collect();
                    let block = (blocks.len() == count).then(|| format!("{}\n", blocks[*operand]));
                    block.map(|block| Output { stdout: block.into_bytes(), ..output.clone() })
                }
                Some((Kind::Show, ..)) if output.code != Output::TIMED_OUT => None,
                _ => Some(output.clone()),
            }
        };
        reads.iter().zip(&self.places).map(one).collect()
    }
}

/// The output of `stat` for one of its files.
fn of_file(output: &Output, path: &str) -> Output {
    let text = output.text();
    match text.lines().find_map(|line| line.strip_prefix(path)?.strip_prefix('\t')) {
        Some(line) => Output { code: 0, stdout: format!("{line}\n").into_bytes(), stderr: Vec::new() },
        None => {
            let errors = output.errors();
            let own: String =
                errors.lines().filter(|line| line.contains(path)).map(|line| format!("{line}\n")).collect();
            Output { code: 1, stdout: Vec::new(), stderr: own.into_bytes() }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::scripted::{fails, succeeds};

    fn stat(path: &str) -> Cmd {
        Cmd::read(["stat", "-c", "%a %F", "--", path])
    }

    fn show(unit: &str) -> Cmd {
        Cmd::read(["systemctl", "show", "-p", "LoadState,ActiveState", "--", unit])
    }

    #[test]
    fn reads_that_one_process_can_answer_are_merged() {
        let reads = [stat("/a"), show("a.service"), stat("/b"), Cmd::read(["true"]), show("b.service"), stat("/a b")];
        let together = MergedReads::new(&reads);
        let asked: Vec<String> = together.asked.iter().map(|cmd| cmd.argv.join(" ")).collect();
        assert_eq!(
            asked,
            [
                "stat -c %n\t%a %F -- /a /b /a b",
                "systemctl show -p LoadState,ActiveState -- a.service b.service",
                "true"
            ]
        );
        let missing = "stat: cannot statx '/b': No such file or directory\n";
        let files =
            Output { code: 1, stderr: missing.into(), ..succeeds("/a\t644 regular file\n/a b\t755 directory\n") };
        let units = succeeds("LoadState=loaded\nActiveState=active\n\nLoadState=not-found\nActiveState=inactive\n");
        let apart = together.split_outputs(&reads, &[files, units, succeeds("")]);
        assert_eq!(
            apart.into_iter().map(Option::unwrap_or_default).collect::<Vec<_>>(),
            [
                succeeds("644 regular file\n"),
                succeeds("LoadState=loaded\nActiveState=active\n"),
                fails(1, missing),
                succeeds(""),
                succeeds("LoadState=not-found\nActiveState=inactive\n"),
                succeeds("755 directory\n"),
            ]
        );
    }

    #[test]
    fn a_single_read_is_unchanged_and_an_output_that_cannot_be_split_is_read_again() {
        let reads = [stat("/a"), show("a.service"), show("b.service")];
        let together = MergedReads::new(&reads);
        assert_eq!(together.asked[0], reads[0]);
        let apart = together.split_outputs(&reads, &[succeeds("644 regular file\n"), fails(1, "no bus")]);
        assert_eq!(apart, [Some(succeeds("644 regular file\n")), None, None]);
        let late = Output { code: Output::TIMED_OUT, ..Output::default() };
        assert_eq!(
            together.split_outputs(&reads, &[succeeds(""), late.clone()])[1..],
            [Some(late.clone()), Some(late)]
        );
    }
}
