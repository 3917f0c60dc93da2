//! The steps of a simulated run or of a script, to be replayed as a script or drawn as a space-time diagram.

mod recording;
mod spacetime;

pub use recording::{LossReason, Moment, Recording};
pub use spacetime::{Ending, Incident, MessageSpan, OperationSpan, ReplicaValue, SpaceTime};
