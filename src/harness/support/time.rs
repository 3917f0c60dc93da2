//! Times of a run in whole nanoseconds since its start, simulated or real.

use std::time::Duration;

/// A duration, or a time since the start of the run, in nanoseconds.
pub type Nanos = u64;

/// One millisecond.
pub const MILLISECOND: Nanos = 1_000_000;
/// One second.
pub const SECOND: Nanos = 1_000_000_000;

/// Parses a duration such as `1.5s`, `20ms` or `2m 30s`.
pub fn parse_duration(text: &str) -> Result<Nanos, String> {
    let text = text.trim();
    let duration = humantime::parse_duration(text).map_err(|error| match error {
        humantime::DurationError::NumberOverflow => {
            format!("`{text}` is too long, or has too many decimals")
        }
        _ => format!(
            "`{text}` is not a duration; expected a number with a unit, such as 20ms, 1.5s or 2m"
        ),
    })?;
    Nanos::try_from(duration.as_nanos()).map_err(|_| format!("`{text}` is too long"))
}

/// Formats a duration exactly, in the largest unit that needs no fraction.
pub fn exact_duration(nanos: Nanos) -> String {
    let units = [(SECOND, "s"), (MILLISECOND, "ms"), (1_000, "us")];
    match units.into_iter().find(|(unit, _)| nanos > 0 && nanos.is_multiple_of(*unit)) {
        Some((unit, name)) => format!("{}{name}", nanos / unit),
        None => format!("{nanos}ns"),
    }
}

/// Formats a duration for people, rounded down.
pub fn show_duration(nanos: Nanos) -> String {
    let unit = match nanos {
        0..1_000 => 1,
        1_000..MILLISECOND => 10,
        MILLISECOND..SECOND => 10_000,
        _ => 10 * MILLISECOND,
    };
    let rounded = nanos / unit * unit;
    match rounded {
        0..1_000 => format!("{rounded}ns"),
        1_000..MILLISECOND => format!("{}us", decimal(rounded, 1_000)),
        MILLISECOND..SECOND => format!("{}ms", decimal(rounded, MILLISECOND)),
        _ if rounded < 60 * SECOND => format!("{}s", decimal(rounded, SECOND)),
        _ => humantime::format_duration(Duration::from_secs(rounded / SECOND)).to_string(),
    }
}

/// `number / unit` with at most two decimals and no trailing zeros.
fn decimal(number: Nanos, unit: Nanos) -> String {
    let hundredths = number * 100 / unit;
    let text = format!("{}.{:02}", hundredths / 100, hundredths % 100);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_read_as_they_are_written() {
        for text in ["0ns", "1ns", "250us", "20ms", "1.5s", "59.99s", "2m 30s", "1h"] {
            let nanos = parse_duration(text).unwrap();
            assert_eq!(show_duration(nanos), text);
            assert_eq!(parse_duration(&exact_duration(nanos)), Ok(nanos));
        }
        assert_eq!(parse_duration("0.25ms"), Ok(250_000));
        assert_eq!(show_duration(1_234_567), "1.23ms");
    }

    #[test]
    fn the_parts_of_a_duration_add_up() {
        let parts = [
            ("1.5h", 5_400_000),
            ("2h", 7_200_000),
            ("30m", 1_800_000),
            ("0.5m", 30_000),
            ("30.5s", 30_500),
            ("7ms", 7),
        ];
        for (one, first) in parts {
            for (other, second) in parts {
                for text in [format!("{one}{other}"), format!("{one} {other}")] {
                    assert_eq!(parse_duration(&text), Ok((first + second) * MILLISECOND), "{text}");
                }
            }
        }
    }

    #[test]
    fn what_is_no_duration_is_refused() {
        for text in ["", "5", "ms", "1.2.3s", "-1s", "1 lightyear", "99999999999999h", "."] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
    }
}
