//! Tests on real kernels: each test starts its own User-Mode Linux machines.

mod guards;
mod heartbeat;
