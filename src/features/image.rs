//! The bootable image: `hapair image` builds it, `hapair live` runs in it, and `install --boot` attaches it to BMCs.
//! The steps that install the system from the image are part of the core.

pub mod build;
mod claim;
pub mod live;
pub mod media;
mod tree;
