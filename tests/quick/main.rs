//! Tests that take seconds, even without optimisation. They are one program, since each program links the whole library.

mod architecture;
mod connect;
mod deployments;
mod durability;
mod invariants;
mod judgement;
mod objects;
mod ordered;
mod protocol;
mod quorum;
mod random_quorum;
mod simulator;
mod variants;
mod versions;
