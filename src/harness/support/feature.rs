//! The error for a cargo feature that this build lacks.

/// Something was requested that needs a cargo feature which was switched off.
#[derive(Debug, thiserror::Error)]
#[error(
    "this build lacks the cargo feature `{0}`; expected a build with the default features, or with `--features {0}`"
)]
pub struct MissingFeature(&'static str);

pub fn missing_feature(name: &'static str) -> MissingFeature {
    MissingFeature(name)
}
