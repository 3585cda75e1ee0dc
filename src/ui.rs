//! The user interface: the wizard and the progress display.

pub mod report;
pub mod theme;
pub mod wizard;
