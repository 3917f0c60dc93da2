//! Numbers with a decimal point or comma, and with separators between thousands.

/// What separates the whole part of a number from its fraction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DecimalMark {
    /// `1,234.5`
    Point,
    /// `1.234,5`
    Comma,
}

/// Why a cell is not a number.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NumberError {
    /// It is no number with any decimal mark.
    #[error("found `{0}`; expected a number")]
    NotANumber(String),
    /// Its value depends on the decimal mark.
    #[error(
        "`{found}` may have a decimal mark or a separator of thousands; expected `{fraction}0` or `{whole}`"
    )]
    Ambiguous {
        /// The cell.
        found: String,
        /// Its value if it has a decimal mark.
        fraction: String,
        /// Its value otherwise.
        whole: String,
    },
}

impl DecimalMark {
    /// The decimal mark of a table, if some of its numbers can have only this one, and none only the other.
    pub fn of<'a>(cells: impl IntoIterator<Item = &'a str>) -> Option<Self> {
        let mut marks = cells.into_iter().filter_map(|cell| {
            match (Self::Point.plain(cell), Self::Comma.plain(cell)) {
                (Some(_), None) => Some(Self::Point),
                (None, Some(_)) => Some(Self::Comma),
                _ => None,
            }
        });
        let first = marks.next()?;
        marks.all(|mark| mark == first).then_some(first)
    }

    /// Writes a number with a decimal point and without separators, so that it can be parsed with any precision.
    /// `mark` settles what is ambiguous, such as `1,234`.
    ///
    /// # Errors
    /// If the cell is no number, or is ambiguous and there is no `mark`.
    pub fn read(mark: Option<Self>, cell: &str) -> Result<String, NumberError> {
        match (Self::Point.plain(cell), Self::Comma.plain(cell), mark) {
            (None, None, _) => Err(NumberError::NotANumber(crate::datum::brief(cell))),
            (Some(only), None, _) | (None, Some(only), _) => Ok(only),
            (Some(point), Some(_), Some(Self::Point)) => Ok(point),
            (Some(_), Some(comma), Some(Self::Comma)) => Ok(comma),
            (Some(point), Some(comma), None) if point == comma => Ok(point),
            (Some(point), Some(comma), None) => {
                let (fraction, whole) =
                    if point.contains('.') { (point, comma) } else { (comma, point) };
                Err(NumberError::Ambiguous { found: cell.trim().to_owned(), fraction, whole })
            }
        }
    }

    /// The number in plain notation, if it is well formed with this mark.
    fn plain(self, cell: &str) -> Option<String> {
        let (mark, thousands) = if self == Self::Point { ('.', ',') } else { (',', '.') };
        let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        let cell = cell.trim();
        let negative = cell.strip_prefix(['-', '\u{2212}']);
        let sign = if negative.is_some() { "-" } else { "" };
        let unsigned = negative.or(cell.strip_prefix('+')).unwrap_or(cell);
        let (mantissa, exponent) =
            unsigned.split_at(unsigned.find(['e', 'E']).unwrap_or(unsigned.len()));
        if !exponent.is_empty() {
            exponent[1..].parse::<i32>().ok()?;
        }
        let (whole, fraction) = mantissa.split_once(mark).unwrap_or((mantissa, ""));
        let separators = [thousands, ' ', '\u{a0}', '\u{202f}', '\'', '\u{2019}'];
        let groups: Vec<&str> = whole.split(separators).collect();
        let is_grouped = match groups[..] {
            [] | [_] => true,
            [first, ref others @ ..] => {
                (1..=3).contains(&first.len())
                    && !first.starts_with('0')
                    && others.iter().all(|group| group.len() == 3)
                    && exponent.is_empty()
            }
        };
        let whole = groups.concat();
        let is_number =
            is_digits(&whole) && is_digits(fraction) && whole.len() + fraction.len() > 0;
        let point = if fraction.is_empty() { "" } else { "." };
        let zero = if whole.is_empty() { "0" } else { "" };
        (is_grouped && is_number).then(|| format!("{sign}{zero}{whole}{point}{fraction}{exponent}"))
    }
}

/// [`DecimalMark::read`] for a cell by itself: `1.234` has a decimal point, as programs write it, and `1,234` is
/// ambiguous.
///
/// # Errors
/// If the cell is no number, or is ambiguous.
pub fn number(cell: &str) -> Result<String, NumberError> {
    DecimalMark::read((!cell.contains(',')).then_some(DecimalMark::Point), cell)
}
