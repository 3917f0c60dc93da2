//! `json.md`: the fields that sample commands print, with the meanings in `json.toml`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::page::{Page, code, codes};
use super::shape::Shape;
use super::{grouped, source};
use crate::Shell;
use crate::shell::read_json;

/// A table of `json.toml`, which explains these fields.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Document {
    title: String,
    about: String,
    samples: Vec<String>,
    maps: Vec<String>,
    closed: Vec<String>,
    repeats: Option<String>,
    unsampled: BTreeMap<String, String>,
    meanings: BTreeMap<String, String>,
}

fn documents() -> Vec<Document> {
    let mut file: BTreeMap<String, Vec<Document>> =
        toml::from_str(include_str!("json.toml")).expect("it is valid");
    file.remove("document").expect("there are documents")
}

fn sample(shell: &Shell, run: &str, call: &str) -> Value {
    if let Some(name) = call.strip_prefix("RUN/") {
        return shell.json(&format!("{run}/{name}"));
    }
    let called = shell.quorate(&format!("{} --json", call.replace("RUN", run)));
    // Most samples are too short for a verdict.
    assert!(matches!(called.code, Some(0..=2)), "{call}: {called:#?}");
    read_json(called.out.as_bytes())
}

impl Document {
    /// The current fields. Fails if the document names a field that the program lacks.
    fn shape(&self, samples: &[Value]) -> Shape {
        let (mut shape, title) = (Shape::default(), &self.title);
        for sample in samples {
            shape.add(sample, &self.maps);
        }
        for (file, paths) in &self.unsampled {
            let text = source(file);
            for path in paths.split_whitespace() {
                let name = path.rsplit('.').next().expect("a name");
                let is_declared =
                    text.contains(&format!(" {name}: ")) || text.contains(&format!("\"{name}\""));
                assert!(is_declared, "{title}: {file} has no field {name}");
                shape.insert(path);
            }
        }
        for path in &self.closed {
            shape.get(path).unwrap_or_else(|| panic!("{title} has no field {path}")).fields.clear();
        }
        if let Some(path) = &self.repeats {
            let names: Vec<String> = shape.fields[path].fields.keys().cloned().collect();
            shape
                .fields
                .retain(|name, _| !names.contains(name) || self.meanings.contains_key(name));
        }
        for path in self.meanings.keys() {
            assert!(shape.get(path).is_some(), "{title} has no field {path}");
        }
        for (path, meaning) in &self.meanings {
            for name in meaning.split('{').skip(1).filter_map(|rest| rest.split('}').next()) {
                assert!(
                    shape.get(&format!("{path}.{name}")).is_some(),
                    "{title} has no field {path}.{name}"
                );
            }
        }
        shape
    }
}

/// The rows of a document. Only objects and fields with a meaning get a row, and other fields stand in the row of their object.
struct Rows<'a> {
    meanings: &'a BTreeMap<String, String>,
    shown: Vec<(String, &'a Shape)>,
    cells: Vec<[String; 3]>,
}

impl<'a> Rows<'a> {
    fn add(&mut self, path: &str, shape: &'a Shape) {
        let name = if path.is_empty() { "top level".to_owned() } else { code(path) };
        let meaning = self.meanings.get(path).map(|it| it.replace(['{', '}'], "`"));
        let row = self.cells.len();
        self.cells.push([name, shape.kind(), meaning.unwrap_or_default()]);
        let mut inline = Vec::new();
        for (name, field) in &shape.fields {
            let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
            let is_explained =
                self.meanings.keys().any(|it| format!("{it}.").starts_with(&format!("{path}.")));
            // Two names, such as `reads` and `writes`, also occur with different types.
            let earlier =
                self.shown.iter().find(|it| field.fields.len() > 2 && it.1.is_like(field));
            match earlier {
                _ if is_explained => self.add(&path, field),
                Some((other, _)) => inline.push((format!("{} like `{other}`", field.kind()), name)),
                None if field.fields.is_empty() => inline.push((field.kind(), name)),
                None => self.add(&path, field),
            }
        }
        self.shown.push((path.to_owned(), shape));
        let group = |(kind, names): (String, Vec<&String>)| {
            if kind.is_empty() { codes(names) } else { format!("{} ({kind})", codes(names)) }
        };
        let inline: Vec<String> = grouped(inline).into_iter().map(group).collect();
        if !inline.is_empty() {
            let kind = shape.kind();
            let lead = if kind.is_empty() { "has the fields".to_owned() } else { kind + " with" };
            self.cells[row][1] = format!("{lead} {}", inline.join("; "));
        }
    }
}

#[test]
fn the_page_is_current() {
    let shell = Shell::new();
    shell.quorate("run stale-read --seed 2 --ops 300").ends(0);
    shell.quorate("init --examples").ends(0);
    let run = shell.only_run();
    let mut page = Page::new("JSON fields");
    page.text(
        "This page lists the fields of `--json` and of the [files of a run](../formats.md). They are collected from sample commands, so other \
         options may add fields. So may later releases: ignore the fields that you do not know. A field that does not apply is null or \
         omitted. Times are in nanoseconds, which are virtual in a simulation.",
    );
    page.text(
        "`a.b` is the field `b` of the object `a`, or of each element if `a` is a list. `*` stands for any name, and `string[]` is a list of \
         strings. A field has no type here if no sample has a value for it.",
    );
    for document in documents() {
        let samples: Vec<Value> =
            document.samples.iter().map(|call| sample(&shell, &run, call)).collect();
        let shape = document.shape(&samples);
        let mut rows = Rows { meanings: &document.meanings, shown: Vec::new(), cells: Vec::new() };
        rows.add("", &shape);
        // Such a row says nothing that the paths below it do not.
        rows.cells.retain(|[_, kind, meaning]| kind != "object" || !meaning.is_empty());
        page.section(&document.title);
        if !document.about.is_empty() {
            page.text(&document.about);
        }
        page.table(["Field", "Type", "Meaning"], rows.cells);
    }
    page.check("json.md");
}
