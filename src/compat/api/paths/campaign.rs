//! Many runs that answer one question.

pub use crate::campaigns::*;
pub mod calibrate;
pub mod compare;
pub mod prove;
pub mod recommend;
pub mod shrink;
pub mod torture;
