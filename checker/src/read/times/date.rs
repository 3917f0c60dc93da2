//! Dates with a time of day, as in ISO 8601 and RFC 3339, and as databases and languages print them.

use super::{Moment, Notation, UNIT, fraction};

/// Parses text such as `2026-12-25T18:00:00.001Z` or `2026-12-25 19:00:00,001 +01:00`.
///
/// A leap second is refused: there is no place for it between its neighbours.
pub(super) fn parse(text: &str) -> Option<Moment> {
    let mut rest = Rest(text);
    let year = rest.number(4, 9999)?;
    let month = rest.skip(&['-', '/']).number(2, 12)?;
    let day = rest.skip(&['-', '/']).number(2, 31)?;
    rest.0 = rest.0.strip_prefix(['T', 't', ' '])?;
    let hour = rest.number(2, 23)?;
    let minute = rest.skip(&[':']).number(2, 59)?;
    // Java omits seconds that are zero.
    let has_seconds = rest.0.starts_with(|next: char| next == ':' || next.is_ascii_digit());
    let second = if has_seconds { rest.skip(&[':']).number(2, 59)? } else { 0 };
    let mut part = 0;
    if let Some(after) = rest.0.strip_prefix(['.', ',']).filter(|_| has_seconds) {
        let digits;
        (digits, rest.0) = after.split_at(after.bytes().take_while(u8::is_ascii_digit).count());
        part = fraction(digits).filter(|_| !digits.is_empty())?;
    }
    let (offset, notation) = match rest.0.trim_start() {
        "" => (0, Notation::Local),
        zone => (offset(zone)?, Notation::Zoned),
    };
    let seconds = ((days(year, month, day)? * 24 + hour) * 60 + minute - offset) * 60 + second;
    Some(Moment { units: i128::from(seconds) * UNIT + part, notation })
}

/// Minutes ahead of UTC.
fn offset(zone: &str) -> Option<i64> {
    // Java adds the name of the zone in brackets, and Go after a space.
    let (zone, name) = zone.split_at(zone.find(['[', ' ']).unwrap_or(zone.len()));
    if name.starts_with(' ') && !name[1..].starts_with(|first: char| first.is_ascii_uppercase()) {
        return None;
    }
    if matches!(zone, "Z" | "z" | "UTC" | "GMT") {
        return Some(0);
    }
    let mut rest = Rest(zone.strip_prefix(['+', '-'])?);
    let hours = rest.number(2, 23)?;
    let minutes = if rest.0.is_empty() { 0 } else { rest.skip(&[':']).number(2, 59)? };
    let sign = if zone.starts_with('-') { -1 } else { 1 };
    rest.0.is_empty().then_some(sign * (hours * 60 + minutes))
}

/// Days since 1970 in the Gregorian calendar; `None` if there is no such date.
fn days(year: i64, month: i64, day: i64) -> Option<i64> {
    let leap_years = |until: i64| until / 4 - until / 100 + until / 400;
    let february = 28 + leap_years(year) - leap_years(year - 1);
    let lengths = [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let (length, before) = lengths[..month as usize].split_last()?;
    let years = 365 * (year - 1970) + leap_years(year - 1) - leap_years(1969);
    (year > 0 && (1..=*length).contains(&day)).then(|| years + before.iter().sum::<i64>() + day - 1)
}

/// The unparsed rest of a text.
struct Rest<'t>(&'t str);

impl Rest<'_> {
    /// Skips a separator, if one comes next.
    fn skip(&mut self, separators: &[char]) -> &mut Self {
        self.0 = self.0.strip_prefix(separators).unwrap_or(self.0);
        self
    }

    fn number(&mut self, length: usize, max: i64) -> Option<i64> {
        let digits;
        (digits, self.0) = self.0.split_at_checked(length)?;
        let is_plain = digits.bytes().all(|byte| byte.is_ascii_digit());
        digits.parse().ok().filter(|number| is_plain && *number <= max)
    }
}
