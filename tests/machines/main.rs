//! Real kernels: machines of User-Mode Linux that a test starts for itself.

mod guards;
mod heartbeat;
