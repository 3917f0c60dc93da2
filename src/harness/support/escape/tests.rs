//! Whatever the text, a reader of each destination gets it back, and nothing else.

use std::path::Component;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use pulldown_cmark::{Event, Options, Parser, Tag};

use super::*;

/// Pieces that mean something to one destination or another.
const PIECES: [&str; 24] = [
    "'",
    "\"",
    "\"\"\"",
    "'''",
    "\\",
    "`",
    "```",
    "|",
    "<b>",
    "&amp;",
    "]]>",
    "$(id)",
    "../",
    "-",
    "=1+1",
    " ",
    "\n",
    "\r\n",
    "\u{1b}[31m",
    "\u{9b}",
    "\u{202e}",
    "\u{ffff}",
    "*a*",
    "[a](b)",
];

fn texts() -> impl Strategy<Value = String> {
    let piece = prop_oneof![
        3 => prop::sample::select(&PIECES[..]).prop_map(str::to_owned),
        3 => "[ -~]",
        1 => any::<char>().prop_map(String::from),
    ];
    prop::collection::vec(piece, 0..10).prop_map(|pieces| pieces.concat())
}

/// The text of a Markdown document, and the number of its elements.
fn rendered(document: &str) -> (String, usize) {
    let options = Options::ENABLE_TABLES | Options::ENABLE_STRIKETHROUGH | Options::ENABLE_MATH;
    let (mut text, mut elements) = (String::new(), 0);
    for event in Parser::new_ext(document, options) {
        match event {
            Event::Text(more) | Event::Code(more) => text += &more,
            Event::End(_) | Event::Start(Tag::Paragraph) => {}
            _ => elements += 1,
        }
    }
    (text, elements)
}

fn csv_row(row: &str) -> Vec<String> {
    let reader = csv::ReaderBuilder::new().has_headers(false).from_reader(row.as_bytes());
    let rows: Vec<Vec<String>> = reader.into_deserialize().map(Result::unwrap).collect();
    assert_eq!(rows.len(), 1, "{row}");
    rows.concat()
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 500,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_terminal_gets_no_control_character(text in texts()) {
        let shown = terminal(&text);
        let steers = |c: char| c.is_control() && c != '\n' && c != '\t' || c == '\u{202e}';
        prop_assert!(!shown.contains(steers));
        prop_assert_eq!(terminal(&shown), &*shown);
        prop_assert!(!line(&text).contains(char::is_control));
    }

    #[test]
    fn json_keeps_its_value(text in texts()) {
        let document = serde_json::to_string_pretty(&[&text]).unwrap();
        let document = json(&document);
        prop_assert_eq!(terminal(&document), &*document);
        prop_assert_eq!(serde_json::from_str::<[String; 1]>(&document).unwrap(), [text]);
    }

    #[test]
    fn markdown_shows_the_text_and_no_markup(text in texts()) {
        let (shown, escaped) = (line(&text), markdown(&text));
        let in_table = |cell: &str| format!("| {cell} |\n|---|\n");
        for (document, elements) in
            [(format!("# {escaped}\n"), 1), (in_table(&escaped), 3), (in_table(&markdown_code_cell(&format!("x{text}"))), 3)]
        {
            let (found, count) = rendered(&document);
            let expected = if document.starts_with("| `") { format!("x{shown}") } else { shown.to_string() };
            prop_assert_eq!((found.trim(), count), (expected.trim(), elements), "{}", document);
        }
        let (found, count) = rendered(&(markdown_block(&text) + "after"));
        prop_assert_eq!((found, count), (format!("{}\nafter", terminal(&text).trim_end()), 1));
    }

    #[test]
    fn csv_has_one_cell_and_no_formula(text in texts()) {
        let row = csv_row(&format!("{},{}\n", raw_csv_cell(&text), csv_cell(&text)));
        prop_assert_eq!(row.len(), 2);
        prop_assert_eq!(&row[0], &text);
        let shown = terminal(&text);
        prop_assert!(row[1] == shown || row[1].strip_prefix('\'') == Some(&shown));
        prop_assert!(!row[1].starts_with(['=', '+', '-', '@']) || text.parse::<f64>().is_ok());
    }

    #[test]
    fn a_file_name_is_short_visible_and_in_its_folder(text in texts(), times in 1..100_usize) {
        prop_assume!(!text.is_empty());
        let text = text.repeat(times);
        let made = file_name(&text);
        prop_assert!(is_file_name(&made), "{}", made);
        prop_assert_eq!(&file_name(&made), &made);
        for name in [made, text].iter().filter(|name| is_file_name(name)) {
            let parts: Vec<Component> = Path::new(name).components().collect();
            prop_assert_eq!(parts, [Component::Normal(name.as_ref())]);
            prop_assert!(!name.starts_with(['-', '.']) && !name.contains(is_hidden) && name.len() < 128);
        }
    }
}

#[cfg(unix)]
proptest! {
    #![proptest_config(ProptestConfig {
        cases: 10,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_shell_gives_back_the_words(
        words in prop::collection::vec(
            prop_oneof![9 => texts().prop_map(String::into_bytes), 1 => any::<Vec<u8>>()], 1..200),
    ) {
        use std::os::unix::ffi::OsStrExt as _;
        let echoed = |shell: &str, words: &[String]| {
            let script = format!("printf '%s\\0' {}", words.join(" "));
            std::process::Command::new(shell).args(["-c", &script]).output().unwrap().stdout
        };
        // No argument of a program has a zero byte.
        let words: Vec<Vec<u8>> = words.into_iter().map(|mut word| {
            word.retain(|byte| *byte != 0);
            word
        }).collect();
        let quoted: Vec<String> = words.iter().map(|word| shell_word(OsStr::from_bytes(word))).collect();
        prop_assert!(!quoted.concat().contains(is_hidden));
        prop_assert_eq!(echoed("bash", &quoted), [words.join(&0), vec![0]].concat());
        let words: Vec<Cow<str>> = words.iter().map(|word| String::from_utf8_lossy(word)).collect();
        let quoted: Vec<String> = words.iter().map(|word| sh_word(word)).collect();
        prop_assert_eq!(echoed("sh", &quoted), (words.join("\0") + "\0").into_bytes());
    }
}

#[test]
fn ordinary_words_stay_as_they_are() {
    for word in ["store/20260101T000000-raft-n5-7", "dc1=3,dc2=3", "me@host:22", "größe", "--seed"]
    {
        assert_eq!(shell_word(word), word);
        assert_eq!(terminal(word), word);
    }
    assert_eq!(markdown("R + W > N, -1"), "R + W > N, -1");
    assert_eq!(["-1", "-0.5", "-1e9", "a=b"].map(csv_cell), ["-1", "-0.5", "-1e9", "a=b"]);
}

#[test]
fn the_first_character_starts_nothing() {
    assert_eq!(["-x.toml", "my runs", "~"].map(shell_path), ["./-x.toml", "'my runs'", "'~'"]);
    assert_eq!(["=1+1", "-1+1", "@a", " =a"].map(csv_cell), ["'=1+1", "'-1+1", "'@a", "' =a"]);
    for text in ["- a", "+ a", "> a", "---", "# a", "    a"] {
        assert_eq!(rendered(&markdown(text)), (text.trim().to_owned(), 0));
    }
}

#[test]
fn names_that_would_vanish_or_be_cut_stay_apart() {
    let long = "a".repeat(300);
    let names = ["тест", "試験", "..", &long, &format!("{long}b")].map(file_name);
    assert_eq!(std::collections::BTreeSet::from(names).len(), 5);
}
