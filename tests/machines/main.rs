//! Tests on real kernels: each test starts its own User-Mode Linux machines.
#![allow(missing_docs)]

mod guards;
mod heartbeat;
