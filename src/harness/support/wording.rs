//! Numbers, lists and names in sentences.

use std::fmt::Display;

use super::time::MILLISECOND;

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

/// Like [`list`] for a few names, and like [`some_of`] for many or none.
pub fn or_list(names: &[&str]) -> String {
    const LISTED_MAX: usize = 5;
    if (1..=LISTED_MAX).contains(&names.len()) { list(names) } else { some_of(names) }
}

/// At most `shown_max` names, and the number of the others: `a, b and 3 more`.
pub fn abridged(names: &[impl AsRef<str>], shown_max: usize) -> String {
    let shown: Vec<&str> = names.iter().take(shown_max).map(AsRef::as_ref).collect();
    and_more(shown.join(", "), names.len() - shown.len())
}

/// The first few names, and the number of the others.
pub fn some_of<S: AsRef<str>>(names: &[S]) -> String {
    const SHOWN: usize = 6;
    // One more name is no longer than `and 1 more`.
    abridged(names, if names.len() == SHOWN + 1 { SHOWN + 1 } else { SHOWN })
}

/// The start of a list, and the number of items that it leaves out, if any.
pub fn and_more(shown: String, left_out: usize) -> String {
    if left_out == 0 { shown } else { format!("{shown} and {left_out} more") }
}

/// The form of a word that agrees with a count, such as `is` or `are`.
pub fn plural<'a>(count: u64, one: &'a str, several: &'a str) -> &'a str {
    if count == 1 { one } else { several }
}

/// A count and its noun, in the plural unless it is one.
pub fn counted(count: u64, thing: &str) -> String {
    format!("{count} {thing}{}", plural(count, "", "s"))
}

/// A text with its first letter in upper case.
pub fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// Formats a list as `a, b and c`.
pub fn all_of(names: &[String]) -> String {
    match names.split_last() {
        Some((last, before @ [_, ..])) => format!("{} and {last}", before.join(", ")),
        _ => names.concat(),
    }
}

/// A clause as a sentence. A name at its start, such as `n1`, `etcd` or `--read`, keeps its spelling.
pub fn sentence(clause: &str) -> String {
    const NAMES: [&str; 6] = ["etcd", "acks", "nodetool", "fsync", "tmpfs", "appendfsync"];
    let first = clause.split(' ').next().unwrap_or_default();
    let word = first.trim_end_matches([',', ';']);
    let is_word = word.bytes().all(|byte| byte.is_ascii_lowercase()) && !NAMES.contains(&word);
    let start = if is_word { capitalised(clause) } else { clause.to_owned() };
    if clause.is_empty() || clause.ends_with(['.', '?']) { start } else { start + "." }
}

/// A measured or computed share, from 0 to 1, such as `12.50 %`.
pub fn percent(share: f64, decimals: usize) -> String {
    format!("{:.decimals$} %", 100.0 * share)
}

/// A measured share with about three digits, which only looks like none or all if it is: `<0.01%` or `99.97%`.
pub fn percent_in_table(share: f64) -> String {
    match share * 100.0 {
        0.0 => "0%".to_owned(),
        percent if percent < 0.005 => "<0.01%".to_owned(),
        percent if percent < 9.995 => format!("{percent:.2}%"),
        percent if percent < 99.95 => format!("{percent:.1}%"),
        percent if percent < 100.0 => format!("{percent:.2}%"),
        _ => "100%".to_owned(),
    }
}

/// A share that the user has chosen, as an option would spell it: `90%` or `0.5%`.
pub fn percent_as_option(share: f64) -> String {
    let percent = 100.0 * share;
    let decimals = match percent {
        _ if percent.fract() == 0.0 => 0,
        ..0.005 => 4,
        ..0.05 => 2,
        _ => 1,
    };
    format!("{percent:.decimals$}%")
}

/// The name of a quantile, such as `p99` or `p99.9`.
pub fn percentile(quantile: f64) -> String {
    format!("p{}", (quantile * 1e8).round() / 1e6)
}

/// Nanoseconds as a number of milliseconds, without the unit.
pub fn millis(nanos: f64, decimals: usize) -> String {
    format!("{:.decimals$}", nanos / MILLISECOND as f64)
}

/// Like [`millis`], with fewer decimals for longer times.
pub fn millis_in_table(nanos: f64) -> String {
    let decimals = match nanos / MILLISECOND as f64 {
        ..0.9995 => 3,
        ..999.995 => 2,
        _ => 0,
    };
    millis(nanos, decimals)
}

/// A time of an outage, such as `1.3 s` or `42 ms`.
pub fn short_time(nanos: u64) -> String {
    match nanos as f64 / MILLISECOND as f64 {
        time @ 499.5.. => format!("{:.1} s", time / 1000.0),
        time @ 9.95.. => format!("{time:.0} ms"),
        time => format!("{time:.1} ms"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: [&str; 8] = ["a", "b", "c", "d", "e", "f", "g", "h"];

    #[test]
    fn alternatives_end_in_or_unless_there_are_many() {
        let lists = [0, 1, 2, 3].map(|count| list(&NAMES[..count]));
        assert_eq!(lists, ["nothing", "a", "a or b", "a, b or c"]);
        let lists = [0, 1, 5, 6].map(|count| or_list(&NAMES[..count]));
        assert_eq!(lists, ["", "a", "a, b, c, d or e", "a, b, c, d, e, f"]);
    }

    #[test]
    fn a_long_list_counts_what_it_leaves_out() {
        let lists = [0, 2, 3, 8].map(|count| abridged(&NAMES[..count], 2));
        assert_eq!(lists, ["", "a, b", "a, b and 1 more", "a, b and 6 more"]);
        assert_eq!(some_of(&NAMES[..7]), "a, b, c, d, e, f, g");
        assert_eq!(some_of(&NAMES), "a, b, c, d, e, f and 2 more");
    }

    #[test]
    fn only_one_is_singular() {
        assert_eq!([0, 1, 2].map(|count| counted(count, "run")), ["0 runs", "1 run", "2 runs"]);
        assert_eq!([0, 1, 2].map(|count| plural(count, "is", "are")), ["are", "is", "are"]);
    }

    #[test]
    fn only_the_first_letter_becomes_a_capital() {
        let texts = ["", "stale read", "\u{e9}tcd", "G2"].map(capitalised);
        assert_eq!(texts, ["", "Stale read", "\u{c9}tcd", "G2"]);
    }

    #[test]
    fn numbers_are_rounded_to_their_decimals() {
        assert_eq!([0, 2].map(|decimals| percent(2.0 / 3.0, decimals)), ["67 %", "66.67 %"]);
        assert_eq!([0.9, 0.005].map(percent_as_option), ["90%", "0.5%"]);
        assert_eq!([0.5, 0.999].map(percentile), ["p50", "p99.9"]);
        assert_eq!([0, 3].map(|decimals| millis(1_234_567.0, decimals)), ["1", "1.235"]);
    }
}
