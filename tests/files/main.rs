//! Tests of the files that hapair reads and writes: answers, rendered files and generated pages. Rendered files are
//! checked with the parsers of the programs that read them.

mod answers;
mod blocks;
mod cib;
mod docs;
mod drbd_words;
mod guest_checks;
mod imports;
mod markers;
mod operate;
mod parsers;
mod period_parsers;
mod recover;
mod rejoin;
mod released;
mod render;
mod settings;
mod vmx;
mod walk_through;
