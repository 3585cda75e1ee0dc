//! Output for programs: one JSON object per line on stdout.

use std::io::{self, Write};

use jiff::Timestamp;
use serde::Serialize;

use crate::run::event::{Event, Sink};
use crate::ui::report::words::sanitize_json;

/// Writes every event as one line of JSON, with the time in UTC.
pub struct Json {
    out: Box<dyn Write + Send>,
    clock: fn() -> Timestamp,
}

/// An event with its time.
#[derive(Serialize)]
struct Stamped<'a> {
    time: String,
    #[serde(flatten)]
    event: &'a Event,
}

impl Json {
    pub fn stdout() -> Self {
        Self::new(Box::new(io::stdout()), Timestamp::now)
    }

    pub fn new(out: Box<dyn Write + Send>, clock: fn() -> Timestamp) -> Self {
        Self { out, clock }
    }
}

impl Sink for Json {
    fn event(&mut self, event: &Event) -> anyhow::Result<()> {
        // Always with milliseconds: timestamps of equal length can be sorted as text.
        let time = format!("{:.3}", (self.clock)());
        // In one write, so that a reader never sees half a line. A reader that is gone (a broken pipe) is no reason
        // to stop a run.
        if let Ok(line) = serde_json::to_string(&Stamped { time, event }) {
            let line = sanitize_json(&line) + "\n";
            let _ = self.out.write_all(line.as_bytes()).and_then(|()| self.out.flush());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use super::super::writers::{Closed, SharedBuffer};
    use super::*;
    use crate::change::{Change, Risk};
    use crate::run::failure::Failure;

    fn failure() -> Event {
        Event::Failed(Failure {
            exit: 1,
            step: Some("mkfs".to_owned()),
            action: None,
            node: Some("node1".to_owned()),
            command: Some("mkfs.ocfs2 /dev/drbd0".to_owned()),
            code: Some(1),
            stderr: vec!["in use\u{1b}".to_owned()],
            what: "it holds something".to_owned(),
            next: "look".to_owned(),
            resume: None,
        })
    }

    #[test]
    fn one_object_per_line() {
        let kept = SharedBuffer::default();
        let mut json = Json::new(Box::new(kept.clone()), || Timestamp::UNIX_EPOCH);
        json.event(&Event::ActionStarting {
            step: "hosts".to_owned(),
            action: "1-file".to_owned(),
            node: Some("node1".to_owned()),
            title: "/etc/hosts".to_owned(),
            change: Change::new("write /etc/hosts").risk(Risk::DestroysData),
        })
        .unwrap();
        json.event(&failure()).unwrap();
        let text = kept.text();
        assert_eq!(
            text,
            concat!(
                r#"{"time":"1970-01-01T00:00:00.000Z","event":"action-starting","step":"hosts","action":"1-file","#,
                r#""node":"node1","title":"/etc/hosts","change":{"summary":"write /etc/hosts","diff":null,"#,
                r#""risk":"destroys-data","progress":null}}"#,
                "\n",
                r#"{"time":"1970-01-01T00:00:00.000Z","event":"failed","exit":1,"step":"mkfs","action":null,"#,
                r#""node":"node1","command":"mkfs.ocfs2 /dev/drbd0","code":1,"stderr":["in use\u001b"],"#,
                r#""what":"it holds something","next":"look","resume":null}"#,
                "\n"
            )
        );
    }

    #[test]
    fn a_broken_pipe_is_no_error() {
        let mut json = Json::new(Box::new(Closed), Timestamp::now);
        assert!(json.event(&failure()).is_ok());
    }
}
