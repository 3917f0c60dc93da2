//! Real processes show an anomaly only if their timing allows it, so a test that needs one has three attempts.
//! A guarantee has no second attempt: it is asserted, and a panic ends the test at once.

use std::fmt::Display;

use super::shell::{Called, read_json};

const ATTEMPTS: usize = 3;

/// Parts of the reasons for which a run is inconclusive if the cluster did not come back after its last fault.
const NO_RECOVERY: [&str; 2] = ["after the last fault", "could not be read at the end"];

/// What an attempt has found, or why it has missed the anomaly.
pub(crate) type Attempt<T = ()> = Result<T, String>;

/// Repeats an attempt until it shows its anomaly.
#[track_caller]
pub(crate) fn until_shown<T>(mut attempt: impl FnMut() -> Attempt<T>) -> T {
    let mut misses = Vec::new();
    for _ in 0..ATTEMPTS {
        match attempt() {
            Ok(shown) => return shown,
            Err(miss) => misses.push(miss),
        }
    }
    panic!("the anomaly does not show in {ATTEMPTS} attempts:\n{}", misses.join("\n"));
}

/// Misses unless a sign of the anomaly is there.
pub(crate) fn or_miss(is_shown: bool, found: impl Display) -> Attempt {
    if is_shown { Ok(()) } else { Err(found.to_string()) }
}

impl Called {
    /// Like `ends`, for a run that needs an anomaly to end with this code. A run without one, or with another one that
    /// the system allows, is a miss. Any other end is a failure: a violated guarantee, no recovery, or an error.
    #[track_caller]
    pub(crate) fn shows(self, code: i32) -> Attempt<Self> {
        let (mark, text) = self.headline();
        let is_allowed = ["Expected, but not observed", "Not "].iter().any(|s| text.starts_with(s));
        let is_harmless = ["holds", "inconclusive"].contains(&mark.as_str()) || is_allowed;
        // The terminal wraps a long headline.
        let whole =
            self.out.split("\n\n").next().filter(|_| !self.out.starts_with('{')).unwrap_or(&text);
        let whole = whole.split_whitespace().collect::<Vec<_>>().join(" ");
        let has_recovered =
            mark != "inconclusive" || !NO_RECOVERY.iter().any(|it| whole.contains(it));
        if self.code != Some(code)
            && matches!(self.code, Some(0..=2))
            && is_harmless
            && has_recovered
        {
            return Err(text);
        }
        Ok(self.ends(code))
    }

    /// The mark and the text of the headline, which is printed as text or JSON.
    fn headline(&self) -> (String, String) {
        if self.out.starts_with('{') {
            let headline = &read_json(self.out.as_bytes())["headline"];
            let field = |name: &str| headline[name].as_str().unwrap_or_default().to_owned();
            return (field("mark"), field("text"));
        }
        let (sign, text) = self.out.split_once(' ').unwrap_or_default();
        let mark = match sign {
            "✓" => "holds",
            "?" => "inconclusive",
            _ => "violated",
        };
        (mark.to_owned(), text.lines().next().unwrap_or_default().to_owned())
    }
}
