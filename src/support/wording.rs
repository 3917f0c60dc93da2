//! Numbers, lists and names in sentences.

use std::fmt::Display;

/// Formats a list as `a, b or c`.
pub fn list(names: &[impl Display]) -> String {
    match names {
        [] => "nothing".to_owned(),
        [only] => only.to_string(),
        [before @ .., last] => {
            let before: Vec<String> = before.iter().map(ToString::to_string).collect();
            format!("{} or {last}", before.join(", "))
        }
    }
}
