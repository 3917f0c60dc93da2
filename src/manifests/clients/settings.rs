//! The settings of applications, whichever format they have. Names are in lower case, with dots between their words.

use crate::paths::{extension, file_name};
use crate::process::Process;
use crate::reader::Reader;
use crate::tree::Tree;

pub(crate) fn dotted(name: &str) -> String {
    let (mut dotted, mut previous) = (String::with_capacity(name.len()), ' ');
    for it in name.trim().trim_matches(['"', '[', ']']).chars() {
        if previous.is_ascii_lowercase() && it.is_ascii_uppercase() {
            dotted.push('.');
        }
        dotted.push(if "_-[".contains(it) { '.' } else { it.to_ascii_lowercase() });
        previous = it;
    }
    dotted
}

fn value(tree: &Tree, text: &str) -> Tree {
    tree.with_text(text.trim().trim_end_matches(',').trim_matches(['"', '\'']))
}

/// What a value stands for. A placeholder of Spring or HOCON, as in `${ACKS:all}` or `${?ACKS}`, has the values of its
/// variable, or else its default.
pub(crate) fn resolved(value: &Tree, variable: &dyn Fn(&str) -> Vec<Tree>) -> Vec<Tree> {
    let Some(inside) = value.text().strip_prefix("${").and_then(|it| it.strip_suffix('}')) else {
        return vec![value.clone()];
    };
    let (name, default) =
        inside.split_once(':').map_or((inside, None), |(name, it)| (name, Some(it)));
    match (variable(name.trim_start_matches('?')), default) {
        (given, _) if !given.is_empty() => given,
        (_, Some(default)) => resolved(&value.with_text(default), variable),
        _ => Vec::from_iter((!name.starts_with('?')).then(|| value.clone())),
    }
}

/// Whether a setting is one of the clients of a database, going by its default.
pub(crate) fn is_of_client(manifests: &Reader, name: &str, value: &Tree) -> bool {
    (manifests.is_of_client)(name, resolved(value, &|_| Vec::new()).first().unwrap_or(value))
}

/// Those in the variables and the command of a container.
pub(crate) fn of_process(process: &Process) -> Vec<(String, Tree)> {
    process
        .variables
        .iter()
        .flat_map(of_entry)
        .chain(process.words.iter().flat_map(of_options))
        .collect()
}

pub(crate) fn of_document(document: &Tree) -> Vec<(String, Tree)> {
    let of_entry = |(name, inner): &(String, Tree)| {
        let nested = of_document(inner)
            .into_iter()
            .map(|(rest, value)| (format!("{}.{rest}", dotted(name)), value));
        let own = Some(inner.text())
            .filter(|text| !text.is_empty())
            .map(|text| (dotted(name), value(inner, text)));
        own.into_iter().chain(nested).collect::<Vec<_>>()
    };
    document
        .entries()
        .iter()
        .flat_map(of_entry)
        .chain(document.items().iter().flat_map(of_document))
        .collect()
}

/// Those in an entry of a ConfigMap, or in a variable. Either may hold a whole file.
pub(crate) fn of_entry((name, value): &(String, Tree)) -> Vec<(String, Tree)> {
    if ["yml", "yaml", "json"].contains(&extension(name)) || name.ends_with("_JSON") {
        return crate::yaml::embedded(value).iter().flatten().flat_map(of_document).collect();
    }
    [of_file(name, value), of_options(value), vec![(dotted(name), value.clone())]].concat()
}

/// Those in the lists of variables anywhere in an object, and in the values of a release.
pub(crate) fn of_object(object: &Tree) -> Vec<(String, Tree)> {
    let lists = object
        .descendants()
        .into_iter()
        .filter(|(name, _)| name == "env" || name.starts_with("extraEnv"));
    let variables = lists
        .flat_map(|(_, it)| it.items())
        .map(|it| (it.get("name").text().to_owned(), it.get("value")));
    let values = object.at("spec.values").or(object.at("spec.source.helm.valuesObject"));
    variables.flat_map(|it| of_entry(&it)).chain(of_document(&values)).collect()
}

/// Those in options such as `-DNAME=VALUE` and `--NAME=VALUE`.
pub(crate) fn of_options(text: &Tree) -> Vec<(String, Tree)> {
    let setting = |word: &str| {
        let (name, own) = word.strip_prefix("-D").or(word.strip_prefix("--"))?.split_once('=')?;
        name.contains('.').then(|| (dotted(name), value(text, own)))
    };
    text.text().split_whitespace().filter_map(setting).collect()
}

/// Those of Java's properties, of a file of variables, or of HOCON with its blocks.
pub(crate) fn of_file(path: &str, file: &Tree) -> Vec<(String, Tree)> {
    let is_fit = ["properties", "conf", "env", "ini"].contains(&extension(path))
        || file_name(path).starts_with(".env");
    let (mut all, mut blocks) = (Vec::new(), Vec::<String>::new());
    for line in file
        .joined_lines()
        .into_iter()
        .take_while(|_| is_fit)
        .filter(|line| !line.text().starts_with("//"))
    {
        let text = line
            .text()
            .split(" #")
            .next()
            .unwrap_or_default()
            .split(" //")
            .next()
            .unwrap_or_default();
        let has_blocks = extension(path) == "conf" && !text.contains("${");
        for part in text.split_inclusive(|it| has_blocks && "{}".contains(it)) {
            if let Some(name) = part.strip_suffix('{').filter(|_| has_blocks) {
                blocks.push(dotted(name.trim().trim_end_matches(['=', ':'])));
                continue;
            }
            let entry = if has_blocks { part.trim_end_matches('}') } else { part };
            if let Some((name, text)) = entry.split_once(['=', ':']) {
                all.push((
                    blocks.iter().cloned().chain([dotted(name)]).collect::<Vec<_>>().join("."),
                    value(&line, text),
                ));
            }
            blocks.truncate(blocks.len().saturating_sub((entry != part).into()));
        }
    }
    all
}
