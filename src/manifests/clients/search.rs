//! Searches any text file for the settings of clients. No language is parsed, so what it finds can accuse a client, but never
//! vouches for one.

use percent_encoding::percent_decode_str;

use super::table::{SETTINGS, Setting};
use super::{Claim, Evidence};
use crate::paths::{extension, is_documentation, is_test};
use crate::reader::Reader;
use crate::tree::Tree;

/// These may stand between a name and its level, as in `name="acks" value="1"`.
const FILLERS: &str = "value name key string prop to level consistency acks required concern w";
/// Other readers have the topics and schemas in these files.
const CONFIGURATION: &str =
    "json toml xml yml yaml properties conf cfg config ini env tf tfvars cql sql";

/// What a search has found.
#[derive(Debug, Clone, Default)]
pub struct Found {
    pub(crate) claims: Vec<Claim>,
    /// The lines of programs that a reader cares about, each with the name of its database.
    pub(crate) lines: Vec<(&'static str, Tree)>,
}

/// The text without comments, whatever its language. All lines keep their numbers.
pub(crate) fn without_comments(text: &str) -> String {
    const BLOCKS: [(&str, &str); 4] =
        [("/*", "*/"), ("<!--", "-->"), ("\"\"\"", "\"\"\""), ("\'\'\'", "\'\'\'")];
    let (mut kept, mut rest, mut quote) = (String::new(), text, None);
    while let Some(letter) = rest.chars().next() {
        let mut length = letter.len_utf8();
        if quote.is_none() && "/<\"'#;-".contains(letter) {
            let before = kept.rsplit('\n').next().unwrap_or_default();
            let is_first = before.trim_start().is_empty();
            let is_apart = is_first || before.ends_with([' ', '\t', ';', ',', '{', '}', ')', '>']);
            let begins = |starts: &[&str]| starts.iter().any(|start| rest.starts_with(start));
            let is_line = is_apart && begins(&["//", "#"]) && !begins(&["#define"])
                || is_first && begins(&[";", "-- "]);
            // Three quotes only begin documentation where they begin a statement.
            let mut block = BLOCKS.iter().filter(|_| is_first || is_apart && begins(&["/", "<"]));
            let end =
                block.find_map(|(start, end)| Some(rest.strip_prefix(start)?.split_once(end)?.1));
            if let Some(after) =
                end.or(is_line.then(|| &rest[rest.find('\n').unwrap_or(rest.len())..]))
            {
                kept.extend(rest[..rest.len() - after.len()].matches('\n'));
                rest = after;
                continue;
            }
        }
        // Quoted text may be a script in turn.
        if let Some(quote) = quote.filter(|_| rest.starts_with(" # ")) {
            rest = &rest[rest.find([quote, '\n', '\\']).unwrap_or(rest.len())..];
            continue;
        }
        match letter {
            '\\' if rest[1..].starts_with(['"', '\'', '\\']) => length += 1,
            '"' | '\'' if quote.is_none() => quote = Some(letter),
            _ if letter == '\n' || quote == Some(letter) => quote = None,
            _ => {}
        }
        kept += &rest[..length];
        rest = &rest[length..];
    }
    kept
}

/// A text in lower case, with only its letters and digits.
pub(crate) fn letters(text: &str) -> String {
    text.chars()
        .filter(char::is_ascii_alphanumeric)
        .map(|letter| letter.to_ascii_lowercase())
        .collect()
}

/// The words of a line, each as its start and its end. `ACKS_ALL`, `acksAll` and `acks-all` have two each, and `-1` is one.
fn words(line: &str) -> Vec<(usize, usize)> {
    let (bytes, mut all) = (line.as_bytes(), Vec::<(usize, usize)>::new());
    for (at, letter) in
        bytes.iter().enumerate().filter(|(_, letter)| letter.is_ascii_alphanumeric())
    {
        let before = at.checked_sub(1).map_or(b' ', |before| bytes[before]);
        let is_new = before.is_ascii_lowercase() && letter.is_ascii_uppercase()
            || before.is_ascii_digit() != letter.is_ascii_digit();
        match all.last_mut() {
            Some((_, end)) if *end == at && !is_new => *end += 1,
            _ => all.push((at - usize::from(before == b'-' && letter.is_ascii_digit()), at + 1)),
        }
    }
    all
}

/// The longest of some phrases with which these words begin, as its value and its number of words.
fn phrase<T: Copy>(
    line: &str,
    words: &[(usize, usize)],
    phrases: &[(String, T)],
) -> Option<(T, usize)> {
    (1..=words.len().min(4)).rev().find_map(|count| {
        let text: String = words[..count].iter().map(|(start, end)| &line[*start..*end]).collect();
        Some((phrases.iter().find(|(own, _)| own.eq_ignore_ascii_case(&text))?.1, count))
    })
}

impl Setting {
    /// Each spelling that has this prefix, with the rank of its level.
    fn spellings(&self, prefix: &str) -> Vec<(String, usize)> {
        let ranked = self
            .levels
            .iter()
            .enumerate()
            .flat_map(|(rank, level)| level.split(' ').map(move |word| (word, rank)));
        ranked
            .filter_map(|(word, rank)| Some((word.strip_prefix(prefix)?.replace('_', ""), rank)))
            .collect()
    }

    /// The rank of each level that a line gives this setting; `None` for a value such as a variable.
    pub(crate) fn mentions(&self, line: &str, names_database: bool) -> Vec<Option<usize>> {
        let long = self.names.split_whitespace().map(|name| (name.to_owned(), false));
        let short = self.short_names.split_whitespace().filter(|_| names_database);
        let names: Vec<_> = long.chain(short.map(|name| (name.to_owned(), true))).collect();
        let (levels, alone, words) = (self.spellings(""), self.spellings("!"), words(line));
        let mut all = Vec::new();
        for (first, (start, _)) in words.iter().enumerate() {
            all.extend(phrase(line, &words[first..], &alone).map(|(rank, _)| Some(rank)));
            let Some((is_short, count)) = phrase(line, &words[first..], &names) else { continue };
            let (head, tail) = line.split_at(words[first + count - 1].1);
            let rest = tail.trim_start_matches(['"', '\'', '\\', ']', ' ']);
            // The name may be the first argument of a call, or that of a method.
            let is_key = tail.starts_with(['"', '\'']) || head.ends_with("CONFIG");
            let is_setter = line[..*start].ends_with('.')
                || ["set", "with"].iter().any(|verb| letters(&line[..*start]).ends_with(verb));
            let is_assigned = rest.starts_with(['=', ':']) && !rest.starts_with("==")
                || is_key && rest.starts_with(',')
                || is_setter && rest.starts_with('(');
            let value = rest.trim_start_matches(|letter| is_assigned && letter == ',');
            let value = value
                .split([',', ';', '&', ')'])
                .next()
                .unwrap_or_default()
                .split(" --")
                .next()
                .unwrap_or_default();
            let (ranks, is_open) = levels_in(value, &levels, is_assigned && !is_short);
            if !is_short
                || is_assigned && !line[..*start].ends_with(|letter: char| letter.is_alphanumeric())
            {
                all.extend(
                    ranks.into_iter().map(Some).chain((is_open && names_database).then_some(None)),
                );
            }
        }
        let is_other = |other| letters(line).contains(other);
        all.retain(|_| !self.others.split_whitespace().any(is_other));
        all
    }
}

/// The levels in the text after a name, and whether it may also be another. Unless it `is_value`, it must begin with its level.
fn levels_in(text: &str, levels: &[(String, usize)], is_value: bool) -> (Vec<usize>, bool) {
    let (words, mut ranks, mut has_other, mut next) = (words(text), Vec::new(), false, 0);
    while let Some(&(start, end)) = words.get(next) {
        let level = phrase(text, &words[next..], levels);
        let is_filler =
            FILLERS.split(' ').any(|filler| filler.eq_ignore_ascii_case(&text[start..end]));
        // In `acks=all retries=1`, the 1 belongs to another setting.
        let is_next_setting = !ranks.is_empty()
            && (!is_value || text[..start].trim_end_matches(['"', '\'']).ends_with('='));
        if is_next_setting
            || !is_value && (level.is_none() && !is_filler || text[..start].contains(['[', '+']))
        {
            break;
        }
        ranks.extend(level.map(|(rank, _)| rank));
        has_other |= level.is_none() && !is_filler;
        next += level.map_or(1, |(_, count)| count);
    }
    let is_open = is_value
        && has_other
        && (ranks.is_empty() || text.contains(['?', '$']) || text.contains(" if "));
    (ranks, is_open)
}

impl Found {
    pub(crate) fn search(readers: &[&Reader], path: &str, text: &str) -> Self {
        let mut found = Self::default();
        if is_documentation(path) || is_test(path) || text.contains('\0') {
            return found;
        }
        let (lower, squeezed) = (format!("{path}\n{text}").to_ascii_lowercase(), letters(text));
        let lines = std::cell::LazyCell::new(|| {
            // In the shell, `${ACKS:-1}` has the default 1.
            let shell = |line: &str| {
                if line.contains("${") { line.replace(":-", ":") } else { line.to_owned() }
            };
            // A URL may have a setting among its options.
            let decoded = |line: &str| {
                percent_decode_str(line).decode_utf8_lossy().replace(['\n', '\r'], " ")
            };
            let plain: Vec<String> = without_comments(text)
                .replace("\\n", " ")
                .lines()
                .map(|line| shell(&decoded(line)))
                .collect();
            Tree::of_file(path, &plain.join("\n").replace("#define", ""))
                .lines()
                .collect::<Vec<_>>()
        });
        for reader in readers {
            let database = reader.name();
            let is_named =
                reader.words.iter().chain(reader.driver_words).any(|word| lower.contains(word));
            for (name, setting) in
                SETTINGS.iter().filter(|(_, setting)| setting.database == database)
            {
                let alone = setting.spellings("!");
                let mut names =
                    setting.names.split_whitespace().chain(alone.iter().map(|(word, _)| &**word));
                if is_named || names.any(|name| squeezed.contains(name)) {
                    found.add_claims((name, setting), &lines, is_named);
                }
            }
            if is_named && !CONFIGURATION.split(' ').any(|ending| ending == extension(path)) {
                let own = lines.iter().filter(|line| (reader.is_in_code)(line.text()));
                found.lines.extend(own.map(|line| (database, line.clone())));
            }
        }
        found
    }

    fn add_claims(
        &mut self,
        (name, setting): (&'static str, &'static Setting),
        lines: &[Tree],
        is_named: bool,
    ) {
        for (index, line) in lines.iter().enumerate() {
            // The value may be on the next line, as in a list of variables of Kubernetes.
            let is_cut = ["=", "(", "CONFIG,", "\","].iter().any(|end| line.text().ends_with(end));
            let goes_on = |next: &&Tree| is_cut || letters(next.text()).starts_with("value");
            let mut ranks = (line, setting.mentions(line.text(), is_named));
            if let Some(next) = lines.get(index + 1).filter(|_| ranks.1.is_empty()).filter(goes_on)
            {
                let closed = line.text().strip_suffix('>').and_then(|text| text.rsplit_once("</"));
                let name = closed.map_or(line.text(), |(before, _)| before);
                let name = name.trim_end_matches(['=', '(', ',', ' ']);
                ranks = (next, setting.mentions(&format!("{name} = {}", next.text()), is_named));
            }
            let has_level =
                ranks.1.iter().any(Option::is_some) && !ranks.0.text().contains(['?', '$']);
            for rank in ranks.1.into_iter().filter(|rank| rank.is_some() || !has_level) {
                let evidence =
                    rank.map_or(Evidence::Open, |rank| Evidence::Written(setting.levels()[rank]));
                self.claims.push(Claim::new(name, ranks.0, evidence));
            }
        }
        let compact = |line: &Tree| {
            line.text().to_ascii_lowercase().replace([' ', '\t'], "").replace('\'', "\"")
        };
        let compacted: Vec<String> =
            lines.iter().filter(|_| !setting.drivers.is_empty()).map(compact).collect();
        for driver in &setting.drivers {
            let find = |part| compacted.iter().position(|line| line.contains(part));
            let place = driver
                .signs
                .split(' ')
                .find_map(|sign| sign.split('+').map(find).collect::<Option<Vec<_>>>()?.pop());
            self.claims.extend(
                place.map(|place| Claim::new(name, &lines[place], Evidence::Driver(driver))),
            );
        }
    }

    pub fn append(&mut self, other: Self) {
        self.claims.extend(other.claims);
        self.lines.extend(other.lines);
    }
}
