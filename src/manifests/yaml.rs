//! Reads YAML into trees. Aliases share their values, and count with their full size.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use saphyr_parser::{Event, Parser, ScalarStyle};

use super::tree::{Kind, Tree};

const DEPTH_MAX: usize = 100;
/// What aliases may add to a file. The largest real ones have some thousand values.
const EXPANSION_MAX: usize = 500_000;

/// A list or a mapping that has not ended.
struct Open {
    is_map: bool,
    anchor: usize,
    line: usize,
    children: Vec<Tree>,
    size: Size,
}

#[derive(Clone, Copy, Default)]
struct Size {
    values: usize,
    depth: usize,
}

impl Open {
    fn close(self, path: &Arc<str>) -> Tree {
        let kind = if self.is_map {
            Kind::Map(entries(&self.children).into())
        } else {
            Kind::List(self.children.into())
        };
        Tree { path: Arc::clone(path), line: self.line, kind, deployer: None }
    }
}

/// Pairs names with values. What `<<` merges comes first, so that the mapping's own entries replace it.
fn entries(children: &[Tree]) -> Vec<(String, Tree)> {
    let (mut merged, mut own) = (Vec::new(), Vec::new());
    for [name, value] in children.as_chunks().0 {
        if name.text() == "<<" {
            merged.extend(value.each().iter().rev().flat_map(Tree::entries).cloned());
        } else {
            let is_nested = matches!(value.kind, Kind::Map(_) | Kind::List(_) | Kind::Missing);
            own.push((
                name.text().to_owned(),
                Tree { line: if is_nested { name.line } else { value.line }, ..value.clone() },
            ));
        }
    }
    let mut seen: BTreeSet<String> = own.iter().map(|(name, _)| name.clone()).collect();
    let mut merged: Vec<_> =
        merged.into_iter().rev().filter(|(name, _)| seen.insert(name.clone())).collect();
    merged.reverse();
    merged.extend(own);
    merged
}

fn is_word(text: &str) -> bool {
    text.ends_with(|it: char| it.is_ascii_alphanumeric())
        && text.bytes().all(|it| it.is_ascii_alphanumeric() || b"._+-".contains(&it))
}

/// A tree as YAML in one line. What is unknown becomes null.
pub(super) fn written(tree: &Tree) -> String {
    let quoted = |text: &str| serde_json::Value::from(text).to_string();
    match &tree.kind {
        Kind::Missing | Kind::Unknown => "null".to_owned(),
        Kind::Word(word) => word.to_string(),
        Kind::Text(text) | Kind::Block(text) => quoted(text),
        Kind::List(items) => {
            format!("[{}]", items.iter().map(written).collect::<Vec<_>>().join(", "))
        }
        Kind::Map(entries) => {
            let entries =
                entries.iter().map(|(name, it)| format!("{}: {}", quoted(name), written(it)));
            format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
        }
    }
}

/// The documents in a text that stands within another file.
pub fn embedded(text: &Tree) -> Result<Vec<Tree>, String> {
    fn moved(tree: &Tree, place: &Tree) -> Tree {
        place.with(match &tree.kind {
            Kind::List(items) => Kind::List(items.iter().map(|it| moved(it, place)).collect()),
            Kind::Map(entries) => Kind::Map(
                entries.iter().map(|(name, it)| (name.clone(), moved(it, place))).collect(),
            ),
            Kind::Block(text) => Kind::Text(Arc::clone(text)),
            other => other.clone(),
        })
    }
    let all = documents(&text.path, &("\n".repeat(text.line.saturating_sub(1)) + text.text()))?;
    // Only the lines of a block are those of its file.
    Ok(if matches!(text.kind, Kind::Block(_)) {
        all
    } else {
        all.iter().map(|it| moved(it, text)).collect()
    })
}

/// The last value with a name at any depth of a file, which may stand within another one. It is missing if the file is no YAML.
pub(crate) fn entry(file: &Tree, name: &str) -> Tree {
    let documents =
        file.text().contains(name).then(|| embedded(file).ok()).flatten().unwrap_or_default();
    let found = documents.iter().flat_map(Tree::descendants).rfind(|(own, _)| own == name);
    found.map_or_else(|| file.with(Kind::Missing), |(_, value)| value.clone())
}

/// The documents of a file. It may have what the standard forbids, but the programs that read such files accept.
pub fn documents(path: &str, text: &str) -> Result<Vec<Tree>, String> {
    const REPAIRS_MAX: usize = 200;
    let first = match strict(path, text) {
        Ok(documents) => return Ok(documents),
        // YAML 1.1 takes these for line breaks.
        Err(_) if text.contains(['\u{2028}', '\u{2029}']) => {
            return documents(path, &text.replace(['\u{2028}', '\u{2029}'], "\n"));
        }
        Err(why) => why,
    };
    let (mut lines, mut why) = (text.lines().map(str::to_owned).collect::<Vec<_>>(), first.clone());
    for _ in 0..REPAIRS_MAX {
        let number =
            why[path.len() + 1..].split(':').next().and_then(|it| it.parse::<usize>().ok());
        let Some(line) = number.and_then(|number| lines.get_mut(number.checked_sub(1)?)) else {
            break;
        };
        let margin = " ".repeat(DEPTH_MAX);
        if why.contains("invalid indentation") && !line.starts_with(&margin) {
            // Parsers that descend from libyaml ignore the indentation between brackets.
            line.insert_str(0, &margin);
        } else if line.contains(" @") {
            // Maven replaces `@NAME@` before Spring reads the file.
            *line = line.replacen(" @", " $@", 1);
        } else {
            break;
        }
        match strict(path, &lines.join("\n")) {
            Ok(documents) => return Ok(documents),
            Err(next) => why = next,
        }
    }
    Err(first)
}

fn strict(path: &str, text: &str) -> Result<Vec<Tree>, String> {
    let path: Arc<str> = path.into();
    let (mut documents, mut open) = (Vec::new(), Vec::<Open>::new());
    let (mut anchors, mut expanded) = (BTreeMap::<usize, (Tree, Size)>::new(), 0);
    for event in Parser::new_from_str(text.trim_start_matches('\u{feff}')) {
        let (event, span) = event.map_err(|error| {
            format!("{path}:{}: this is no valid YAML: {}", error.marker().line(), error.info())
        })?;
        let (line, is_map) = (span.start.line(), matches!(event, Event::MappingStart(..)));
        let too_deep =
            || Err(format!("{path}:{line}: YAML is nested more than {DEPTH_MAX} levels deep"));
        let (tree, size, anchor) = match event {
            Event::MappingStart(..) | Event::SequenceStart(..) if open.len() >= DEPTH_MAX => {
                return too_deep();
            }
            Event::MappingStart(anchor, _) | Event::SequenceStart(anchor, _) => {
                open.push(Open {
                    is_map,
                    anchor,
                    line,
                    children: Vec::new(),
                    size: Size::default(),
                });
                continue;
            }
            Event::MappingEnd | Event::SequenceEnd => {
                let Some(ended) = open.pop() else { continue };
                let mut names = ended.children.iter().step_by(2);
                if ended.is_map && names.any(|name| matches!(name.kind, Kind::Map(_))) {
                    return Err(format!("{path}:{line}: this is no valid YAML, but a template"));
                }
                let (size, anchor) = (
                    Size { values: ended.size.values + 1, depth: ended.size.depth + 1 },
                    ended.anchor,
                );
                (ended.close(&path), size, anchor)
            }
            Event::Scalar(text, style, anchor, _) => {
                let size = Size { values: 1 + text.len() / 64, depth: 0 };
                let kind = match style {
                    ScalarStyle::Plain if ["", "~", "null"].contains(&&*text) => Kind::Missing,
                    ScalarStyle::Plain if is_word(&text) => Kind::Word(text.into()),
                    ScalarStyle::Literal => Kind::Block(text.into()),
                    _ => Kind::Text(text.into()),
                };
                // The text of a block begins below its sign.
                let line = line + usize::from(style == ScalarStyle::Literal);
                (Tree { path: Arc::clone(&path), line, kind, deployer: None }, size, anchor)
            }
            Event::Alias(anchor) => {
                let (tree, size) = anchors
                    .get(&anchor)
                    .cloned()
                    .ok_or_else(|| format!("{path}:{line}: an alias refers to what contains it"))?;
                expanded += size.values;
                if expanded > EXPANSION_MAX {
                    return Err(format!(
                        "{path}:{line}: the aliases expand to more than {EXPANSION_MAX} values"
                    ));
                }
                if open.len() + size.depth > DEPTH_MAX {
                    return too_deep();
                }
                (tree, size, 0)
            }
            _ => continue,
        };
        if anchor > 0 {
            anchors.insert(anchor, (tree.clone(), size));
        }
        match open.last_mut() {
            Some(parent) => {
                parent.size = Size {
                    values: parent.size.values + size.values,
                    depth: parent.size.depth.max(size.depth),
                };
                parent.children.push(tree);
            }
            None => documents.push(tree),
        }
    }
    Ok(documents)
}

/// The items of a list at the top of a YAML file; none if the file has no such list, or cannot be parsed.
pub fn yaml_list(text: &str, name: &str) -> Vec<String> {
    let mut items = Vec::new();
    for document in documents("", text).unwrap_or_default() {
        items.extend(document.get(name).items().iter().map(|item| item.text().to_owned()));
    }
    items
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use super::*;

    #[test]
    fn values_know_their_lines_also_through_aliases_and_blocks() {
        let text = "base: &base\n  a: 1\n  b: 2\nown:\n  b: 3\n  <<: *base\nfile: |\n  x=1\n\n  y=2\n---\n- z\n";
        let all = documents("f", text).unwrap();
        let found = ["own", "own.a", "own.b", "own.c"].map(|path| all[0].at(path));
        assert_eq!(
            found.each_ref().map(|it| (it.text(), it.line)),
            [("", 4), ("1", 2), ("3", 5), ("", 4)]
        );
        assert_eq!(all[0].get("own").entries().len(), 2);
        assert!(all[0].get("file").lines().map(|it| it.line).eq([8, 10]));
        assert_eq!(all[1].items()[0].line, 12);
    }

    #[test]
    fn whatever_grows_without_bound_is_refused() {
        for width in 1..=10 {
            let mut text = "a0: &a0 [x]\n".to_owned();
            for level in 1..200 {
                let _ = writeln!(
                    text,
                    "a{level}: &a{level} [{}]",
                    format!("*a{},", level - 1).repeat(width)
                );
            }
            let error = documents("f", &text).unwrap_err();
            assert!(
                error.contains(if width == 1 { "levels deep" } else { "aliases expand" }),
                "{error}"
            );
        }
        for text in [
            "[".repeat(100_000),
            "{a: ".repeat(100_000),
            "- ".repeat(100_000),
            "&a [*a]".to_owned(),
        ] {
            assert!(documents("f", &text).is_err());
        }
    }
}
