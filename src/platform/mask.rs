//! Hides known secrets in what other programs have printed.

use std::fmt;
use std::io::{self, Read};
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

    /// A text with `***` for each secret.
    pub fn text(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, secret| text.replace(secret, "***"))
    }

    /// Overwrites each secret with as many asterisks, so that offsets stay the same. Returns whether there was any.
    pub fn overwrite(&self, bytes: &mut [u8]) -> bool {
        let mut has_any = false;
        for secret in self.0.iter().map(String::as_bytes) {
            let starts: Vec<usize> = memmem::find_iter(bytes, secret).collect();
            for start in starts {
                bytes[start..start + secret.len()].fill(b'*');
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
            assert_eq!(bytes, with("*******").as_bytes());
        }
        assert!(!mask.overwrite(&mut around.to_owned().into_bytes()));
        assert!(!is_ordinary("xKqPzLmw") && !is_ordinary("123456") && is_ordinary("LOCAL_QUORUM"));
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
