//! Hides known secrets in what other programs have printed.
//!
//! Evidence gets a *mark* in the place of each secret: asterisks of the same length, with the number of that secret, such as
//! `**1*******`. Texts that differed still differ, and whoever judges them can restore what was said.

use std::borrow::Cow;
use std::fmt;
use std::io::{self, Read};
use std::ops::Range;
use std::sync::Arc;

use memchr::memmem;

/// Shorter secrets would also match ordinary numbers and words.
const SECRET_BYTES_MIN: usize = 6;
const WORD_BYTES_MAX: usize = 12;
const CHUNK_BYTES: u64 = 1 << 16;

/// The secrets to hide. It leaves out those that look like ordinary words: hiding the password `postgres` would garble a
/// log, and everybody could guess the word from its gaps.
#[derive(Clone, Default)]
pub struct Mask(Arc<[String]>);

impl fmt::Debug for Mask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Mask({} secrets)", self.0.len())
    }
}

/// Whether a text may be an ordinary word or number, such as `quorum`, `LOCAL_ONE` or `2`.
pub fn is_ordinary(text: &str) -> bool {
    let is_made_of = |is_letter: fn(&u8) -> bool| {
        text.starts_with(|first: char| first.is_ascii_alphabetic())
            && text.bytes().skip(1).all(|byte| is_letter(&byte) || byte == b'_')
    };
    text.len() < SECRET_BYTES_MIN
        || text.len() <= WORD_BYTES_MAX
            && (is_made_of(u8::is_ascii_lowercase) || is_made_of(u8::is_ascii_uppercase))
}

/// The places of the marks in a text. This needs no secret.
fn places_of_marks(text: &str) -> impl Iterator<Item = Range<usize>> {
    text.match_indices(|letter: char| letter.is_ascii_digit()).filter_map(|(at, _)| {
        let start = text[..at].strip_suffix("**")?.len();
        let after_number = text[at..].trim_start_matches(|letter: char| letter.is_ascii_digit());
        let end = text.len() - after_number.strip_prefix('*')?.trim_start_matches('*').len();
        (end - start >= SECRET_BYTES_MIN).then_some(start..end)
    })
}

pub fn has_mark(text: &str) -> bool {
    places_of_marks(text).next().is_some()
}

/// Whether a text with marks may have been this text, for secrets that are not known.
pub fn may_stand_for(marked: &str, text: &str) -> bool {
    let is_hidden = |at: usize| places_of_marks(marked).any(|place| place.contains(&at));
    let mut pairs = marked.bytes().zip(text.bytes()).enumerate();
    marked.len() == text.len() && pairs.all(|(at, (shown, said))| shown == said || is_hidden(at))
}

impl Mask {
    /// The same with a further secret.
    #[must_use]
    pub fn with(&self, secret: &str) -> Self {
        let mut all = self.0.to_vec();
        // A log may have the token of `Bearer TOKEN` alone, or the value of one cookie.
        let parts = secret.split([' ', ';', ',', '=', '"']).chain([secret]);
        all.extend(parts.filter(|part| !is_ordinary(part)).map(str::to_owned));
        // One secret may contain another.
        all.sort_by(|one, other| (other.len(), other).cmp(&(one.len(), one)));
        all.dedup();
        Self(all.into())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A message for people, with `***` for each secret and each mark.
    pub fn text(&self, text: &str) -> String {
        let said = self.restore(text).into_owned();
        self.0.iter().fold(said, |text, secret| text.replace(secret, "***"))
    }

    /// Each secret with its mark.
    fn marks(&self) -> impl Iterator<Item = (&str, String)> {
        self.0.iter().zip(1..).map(|(secret, number): (_, u32)| {
            (secret.as_str(), format!("{:*<1$}", format!("**{number}"), secret.len()))
        })
    }

    /// A text with a mark for each secret.
    pub fn hide<'t>(&self, text: &'t str) -> Cow<'t, str> {
        if !self.0.iter().any(|secret| text.contains(secret)) {
            return text.into();
        }
        self.marks()
            .fold(text.to_owned(), |text, (secret, mark)| text.replace(secret, &mark))
            .into()
    }

    /// What was said, before marks took the place of the secrets.
    pub fn restore<'t>(&self, text: &'t str) -> Cow<'t, str> {
        if self.is_empty() || !text.contains("**") {
            return text.into();
        }
        self.marks()
            .fold(text.to_owned(), |text, (secret, mark)| text.replace(&mark, secret))
            .into()
    }

    /// Overwrites each secret with its mark, so that offsets stay the same. Returns whether there was any.
    pub fn overwrite(&self, bytes: &mut [u8]) -> bool {
        let mut has_any = false;
        for (secret, mark) in self.marks() {
            let starts: Vec<usize> = memmem::find_iter(bytes, secret).collect();
            for start in starts {
                bytes[start..start + secret.len()].copy_from_slice(mark.as_bytes());
                has_any = true;
            }
        }
        has_any
    }

    /// Whether a file of any size has a secret.
    pub fn is_in(&self, mut file: impl Read) -> io::Result<bool> {
        let Some(longest) = self.0.first().map(String::len) else { return Ok(false) };
        let mut window = Vec::new();
        while file.by_ref().take(CHUNK_BYTES).read_to_end(&mut window)? > 0 {
            if self.overwrite(&mut window) {
                return Ok(true);
            }
            window.drain(..window.len().saturating_sub(longest));
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_hidden_wherever_they_stand_but_ordinary_words_are_not() {
        let mask = Mask::default().with("Bearer t0ken-1").with("postgres").with("42");
        let around = "postgres has 42 ";
        for place in 0..=around.len() {
            let with = |secret| [&around[..place], secret, &around[place..]].concat();
            assert_eq!(mask.text(&with("t0ken-1")), with("***"));
            let mut bytes = with("t0ken-1").into_bytes();
            assert!(mask.overwrite(&mut bytes));
            assert_eq!(bytes, with("**2****").as_bytes());
        }
        assert!(!mask.overwrite(&mut around.to_owned().into_bytes()));
        assert!(!is_ordinary("xKqPzLmw") && !is_ordinary("123456") && is_ordinary("LOCAL_QUORUM"));
    }

    #[test]
    fn marks_keep_texts_apart_and_give_back_what_was_said() {
        let secrets = ["read-index", "eu-west-1", "us-east-1", "read-index-2", "123456"];
        let mask = secrets.iter().fold(Mask::default(), |mask, secret| mask.with(secret));
        let words = [&secrets[..], &["", " ", "*", "**********", "7", "ä"]].concat();
        let mut hidden_texts = std::collections::BTreeMap::new();
        for said in
            words.iter().flat_map(|first| words.iter().map(move |last| format!("{first}{last}")))
        {
            let hidden = mask.hide(&said).into_owned();
            assert!(secrets.iter().all(|secret| !hidden.contains(secret)), "{hidden}");
            assert_eq!(mask.restore(&hidden), said);
            assert!(may_stand_for(&hidden, &said) && !may_stand_for(&hidden, &format!("{said}x")));
            assert_eq!(has_mark(&hidden), hidden != said, "{hidden}");
            assert_eq!(mask.text(&hidden), mask.text(&said));
            assert!(hidden_texts.insert(hidden, said.clone()).is_none_or(|other| other == said));
        }
    }

    #[test]
    fn the_value_of_a_cookie_is_found_anywhere_in_a_large_file() {
        let mask = Mask::default().with("session=t0ken-1; theme=dark");
        assert_eq!(mask.text("session t0ken-1 is dark"), "session *** is dark");
        let mut file = vec![0; 3 * CHUNK_BYTES as usize];
        assert!(!mask.is_in(&file[..]).unwrap());
        for start in (CHUNK_BYTES as usize - 8..).take(10) {
            file.fill(0);
            file[start..start + 7].copy_from_slice(b"t0ken-1");
            assert!(mask.is_in(&file[..]).unwrap(), "{start}");
        }
    }
}
