//! Turns a step as people type it into the words of its usual form.

/// What people write at the start of a step, and what it stands for. The longest match counts.
const PHRASES: [(&str, &str); 38] = [
    ("add", "add-member"),
    ("add data centre", "add-data-centre"),
    ("add member", "add-member"),
    ("add node", "add-member"),
    ("add-node", "add-member"),
    ("back up", "back-up"),
    ("backup", "back-up"),
    ("bootstrap", "add-member"),
    ("clean up", "cleanup"),
    ("clean-up", "cleanup"),
    ("crash", "kill"),
    ("cut off", "isolate"),
    ("cut-off", "isolate"),
    ("decommission", "remove-member"),
    ("drain", "stop"),
    ("empty restart", "empty-restart"),
    ("full repair", "repair"),
    ("move", "clients"),
    ("move clients", "clients"),
    ("power failure", "power-failure"),
    ("remove", "remove-member"),
    ("remove data centre", "remove-data-centre"),
    ("remove dead", "remove-dead"),
    ("remove member", "remove-member"),
    ("remove node", "remove-member"),
    ("removenode", "remove-dead"),
    ("replication factor", "replication-factor"),
    ("rf", "replication-factor"),
    ("serve for", "serve"),
    ("set replication factor to", "replication-factor"),
    ("set rf to", "replication-factor"),
    ("shut down", "stop"),
    ("shut-down", "stop"),
    ("shutdown", "stop"),
    ("sleep", "wait"),
    ("snapshot", "back-up"),
    ("wait for", "wait"),
    ("wipe", "empty-restart"),
];

/// The symbol of each unit of time, and its names in the singular.
const UNITS: [(&str, &[&str]); 5] = [
    ("ms", &["millisecond"]),
    ("s", &["second", "sec"]),
    ("m", &["minute", "min"]),
    ("h", &["hour", "hr"]),
    ("d", &["day"]),
];

/// Whether a word only numbers a line, or marks it as an item of a list.
fn is_marker(word: &str) -> bool {
    let number = word.strip_suffix(['.', ')', ':']).map(|it| it.trim_start_matches('('));
    ["-", "*", "step"].contains(&word) || number.is_some_and(|it| it.parse::<u32>().is_ok())
}

fn unit(word: &str) -> Option<&'static str> {
    let is_named = |names: &[&str]| names.contains(&word.strip_suffix('s').unwrap_or(word));
    UNITS
        .iter()
        .find(|(symbol, names)| *symbol == word || is_named(names))
        .map(|(symbol, _)| *symbol)
}

fn split(text: &str) -> impl Iterator<Item = &str> {
    let all =
        text.trim_end_matches('.').split(|letter: char| letter.is_whitespace() || letter == ',');
    all.filter(|word| !word.is_empty()).skip_while(|word| is_marker(word))
}

/// Applies a function to the words after `nodetool`; `None` if the text is no such command.
pub(super) fn of_nodetool<T>(text: &str, then: impl FnOnce(&[&str]) -> T) -> Option<T> {
    let text = text.to_lowercase();
    let words: Vec<&str> = split(&text).filter(|word| *word != "sudo").collect();
    let is_program = |word: &str| word.rsplit('/').next() == Some("nodetool");
    match words[..] {
        [program, ref rest @ ..] if is_program(program) => Some(then(rest)),
        ["ssh", host, program, ref rest @ ..] if is_program(program) => {
            Some(then(&[&["-h", host], rest].concat()))
        }
        _ => None,
    }
}

/// The step that a command of the vendor stands for; `None` if the text is no such command.
pub(super) fn of_vendor(text: &str) -> Option<Result<String, String>> {
    of_nodetool(text, super::nodetool::step)
}

/// The words of a step, in lower case. A duration is one word.
pub(super) fn of(text: &str) -> Vec<String> {
    let text = of_vendor(text).and_then(Result::ok).unwrap_or_else(|| text.to_lowercase());
    let text = text.replace("center", "centre").replace("datacentre ", "data centre ");
    let mut words: Vec<String> = Vec::new();
    for word in split(&text) {
        let (number, rest) = word.split_at(word.find(char::is_alphabetic).unwrap_or(word.len()));
        match (words.last_mut(), unit(rest)) {
            (_, Some(symbol)) if !number.is_empty() => words.push(format!("{number}{symbol}")),
            (Some(last), Some(symbol)) if last.parse::<f64>().is_ok() => last.push_str(symbol),
            _ => words.push(word.to_owned()),
        }
    }
    let length = |phrase: &str| phrase.split(' ').count();
    let begins = |phrase: &str| words.iter().take(length(phrase)).eq(phrase.split(' '));
    let phrases = PHRASES.iter().filter(|(phrase, _)| begins(phrase));
    if let Some((phrase, usual)) = phrases.max_by_key(|(phrase, _)| length(phrase)) {
        words.splice(..length(phrase), [(*usual).to_owned()]);
    }
    // These nouns only say what the name after them is.
    for noun in [&["node"][..], &["data", "centre"]] {
        if words.len() > noun.len() + 1 && words[1..=noun.len()] == *noun {
            words.drain(1..=noun.len());
        }
    }
    if words.get(1..3).is_some_and(|it| it == ["all", "nodes"]) {
        words.remove(2);
    }
    words
}

/// Whether a word that [`of`] has returned is this name.
pub(super) fn is_name(word: &str, name: &str) -> bool {
    word == name.to_lowercase().replace("center", "centre")
}

#[cfg(test)]
mod tests {
    use rand::RngExt as _;
    use rand::seq::IndexedRandom as _;

    use super::*;
    use crate::support::rng::Seed;

    #[test]
    fn numbers_case_spaces_and_units_do_not_matter() {
        let rng = &mut Seed(1).fork("words");
        for _ in 0..2000 {
            let (phrase, usual) = *PHRASES.choose(rng).unwrap();
            let (symbol, names) = *UNITS.choose(rng).unwrap();
            let mut pick = |all: &[&'static str]| *all.choose(rng).unwrap();
            let marker = pick(&["", "1. ", "12) ", "(3) ", "- ", "* ", "Step 4: "]);
            let time = ["5", pick(&["", " "]), pick(names), pick(&["", "s"])].concat();
            let text = format!("{marker}{phrase} n2 {time}{}", pick(&["", "."]));
            let text = text.replace(' ', pick(&[" ", "  ", "\t", "\u{a0}"]));
            let text = if rng.random() { text.to_uppercase() } else { text };
            assert_eq!(of(&text), [usual, "n2", &format!("5{symbol}")], "{text}");
        }
    }
}
