//! A container with all its instances, as a Compose file or a resource of Kubernetes describes it.

use std::collections::BTreeMap;

use quorate_databases::topology::Node;

use super::pods::Pods;
use super::storage::Mount;
use super::tree::{Tree, last};

#[derive(Debug, Clone, Default)]
pub struct Process {
    /// That of its service, or of its StatefulSet.
    pub name: String,
    pub place: Tree,
    /// Processes with the same scope reach each other: their Compose file, or their folder.
    pub scope: String,
    /// The names of its containers or pods.
    pub instances: Vec<String>,
    /// Where their number is.
    pub count: Tree,
    /// The other host names that lead to it.
    pub aliases: Vec<String>,
    /// Whether it is in the network of its host, where `localhost` leads to its neighbours, too.
    pub shares_host: bool,
    /// In lower case, and without its tag.
    pub image: String,
    /// Whether its image is built here. That is then named after its base, if this is a database.
    pub is_built: bool,
    /// The numbers with which that tag begins.
    pub version: Vec<u32>,
    pub variables: Vec<(String, Tree)>,
    /// The words of its command.
    pub words: Vec<Tree>,
    /// Its command, its checks of health, and the commands that prepare it.
    pub scripts: Vec<Tree>,
    /// The files that it gets, by their path in the container. One that is not in the repository is unknown.
    pub files: Vec<(String, Tree)>,
    /// The volumes with its data that other containers can mount, too.
    pub disks: Vec<String>,
    /// Where it can write, beginning with the root. Files that it only gets are not among these.
    pub mounts: Vec<Mount>,
    /// Empty if it is that of the image.
    pub working_directory: String,
    /// It only starts if the user asks for one of these.
    pub profiles: Tree,
    /// Why its description is incomplete.
    pub problem: Option<String>,
    /// `None` in a Compose file.
    pub pods: Option<Pods>,
}

/// The words of shell commands or of a configuration file, also those in quotes and in the formats of `printf`.
pub fn words(text: &Tree) -> Vec<Tree> {
    let of_line = |line: Tree| {
        let text = without_comments(line.text()).replace("\\\\n", " ").replace("\\n", " ");
        let words = text
            .split(|it: char| it.is_whitespace() || "\"'\\".contains(it))
            .map(|word| word.trim_end_matches(';'));
        words.filter(|word| !word.is_empty()).map(|word| line.with_text(word)).collect::<Vec<_>>()
    };
    text.each().iter().flat_map(Tree::lines).flat_map(of_line).collect()
}

/// A line without its comments. Quoted text is a script or a file in turn, so a comment in it ends with the quote, or with
/// a `\n` for `printf`.
fn without_comments(line: &str) -> String {
    let (mut code, mut quote, mut is_comment) = (String::new(), None, false);
    let mut letters = line.chars().peekable();
    while let Some(letter) = letters.next() {
        match letter {
            '#' if !is_comment && (code.ends_with([' ', '\t', ';']) || code.ends_with("\\n")) => {
                if quote.is_none() {
                    break;
                }
                is_comment = true;
            }
            '\\' => {
                let escaped = letters.next_if(|next| quote != Some('\'') || *next != '\'');
                is_comment &= escaped != Some('n');
                code.extend([Some(letter), escaped].into_iter().flatten().filter(|_| !is_comment));
                continue;
            }
            _ if quote == Some(letter) => (quote, is_comment) = (None, false),
            '"' | '\'' if quote.is_none() => quote = Some(letter),
            _ => {}
        }
        code.extend((!is_comment).then_some(letter));
    }
    code
}

/// Whether the usual images of databases keep their data at this path.
pub(super) fn is_for_data(path: &str) -> bool {
    let path = path.trim_end_matches('/');
    ["/data", "/data/db"].contains(&path)
        || ["/bitnami", "/var/lib/"].iter().any(|start| path.starts_with(start))
}

/// The host in `SCHEME://USER@HOST:PORT/PATH`, or in a part of that.
pub fn host(address: &str) -> &str {
    let rest =
        address.rsplit("://").next().unwrap_or(address).rsplit('@').next().unwrap_or(address);
    rest.split([':', '/']).next().unwrap_or(rest).trim()
}

impl Process {
    pub(super) fn set_image(&mut self, image: &Tree) {
        let name = image.text().split('@').next().unwrap_or_default().to_ascii_lowercase();
        let end = name.rfind('/').map_or(0, |slash| slash + 1);
        name[..name[end..].find(':').map_or(name.len(), |colon| end + colon)]
            .clone_into(&mut self.image);
        let tag = name[self.image.len()..].trim_start_matches(':');
        self.version = tag.split(['.', '-']).map_while(|number| number.parse().ok()).collect();
    }

    /// Whether the last part of its image's name is one of these.
    pub(crate) fn has_image(&self, names: &[&str]) -> bool {
        names.contains(&self.image.rsplit('/').next().unwrap_or_default())
    }

    /// Whether its image is somebody's own build, which need not have the directories and defaults of its namesake.
    pub(crate) fn has_foreign_image(&self) -> bool {
        const VENDORS: [&str; 14] = [
            "library",
            "localhost",
            "apache",
            "bitnami",
            "confluentinc",
            "coreos",
            "etcd",
            "google",
            "mongo",
            "redis",
            "scylladb",
            "valkey",
            "wurstmeister",
            "zalando",
        ];
        self.image.rsplit('/').nth(1).is_some_and(|owner| {
            !owner.contains(['.', ':']) && !VENDORS.iter().any(|it| owner.starts_with(it))
        })
    }

    /// Bitnami's images have variables of their own.
    pub(crate) fn is_of_bitnami(&self) -> bool {
        self.image.contains("bitnami")
    }

    /// Whether its command has one of these programs.
    pub(crate) fn runs(&self, programs: &[&str]) -> bool {
        self.words
            .iter()
            .any(|word| programs.contains(&word.text().rsplit('/').next().unwrap_or_default()))
    }

    /// Whether its command only has options, which its image passes to the server.
    pub(crate) fn has_usual_command(&self) -> bool {
        self.words.first().is_none_or(|word| word.text().starts_with('-'))
    }

    pub(crate) fn variable(&self, name: &str) -> Tree {
        last(&self.variables, name, &self.place)
    }

    /// The first of these variables that it has.
    pub(crate) fn any_variable(&self, names: &[&str]) -> Tree {
        names.iter().fold(self.variable(""), |found, name| found.or(self.variable(name)))
    }

    /// The value of `--NAME VALUE` or `--NAME=VALUE` in its command. One dash does, too.
    pub(crate) fn option(&self, name: &str) -> Tree {
        let value = |(place, word): (usize, &Tree)| match word
            .text()
            .strip_prefix('-')?
            .trim_start_matches('-')
            .strip_prefix(name)?
        {
            "" => Some(self.words.get(place + 1).cloned().unwrap_or_else(|| word.with_text(""))),
            rest => Some(word.with_text(rest.strip_prefix('=')?)),
        };
        self.words.iter().enumerate().rev().find_map(value).unwrap_or_else(|| self.variable(""))
    }

    /// The value in the last line of its files and scripts that is `NAME=VALUE`, `NAME: VALUE`, or a list of YAML with that name.
    pub(crate) fn configured(&self, name: &str) -> Tree {
        let is_yaml = |path: &str| path.contains(".y") || path.contains("mongo");
        let mut in_yaml = self
            .files
            .iter()
            .filter(|(path, _)| is_yaml(path))
            .map(|(_, file)| super::yaml::entry(file, name));
        if let Some(value) = in_yaml.rfind(Tree::exists) {
            let items: Vec<&str> = value.each().iter().map(Tree::text).collect();
            return value.with_text(&items.join(","));
        }
        let texts =
            self.files.iter().map(|(_, file)| file).chain(self.scripts.iter().flat_map(Tree::each));
        let lines: Vec<Tree> =
            texts.filter(|it| it.text().contains(name)).flat_map(Tree::lines).collect();
        let value = |(index, line): (usize, &Tree)| {
            let rest = line.text().trim_start_matches("export ").strip_prefix(name)?;
            let value = rest
                .trim_start()
                .strip_prefix(['=', ':'])?
                .split(" #")
                .next()?
                .trim_matches([' ', '[', ']']);
            let items: Vec<&str> =
                lines[index + 1..].iter().map_while(|it| it.text().strip_prefix("- ")).collect();
            Some(line.with_text(&if value.is_empty() { items.join(",") } else { value.to_owned() }))
        };
        lines.iter().enumerate().rev().find_map(value).unwrap_or_else(|| self.variable(""))
    }

    /// The value for the first of these words that its image's name has; empty if it has none.
    pub(crate) fn by_image(&self, values: &[(&str, &'static str)]) -> &'static str {
        values.iter().find(|(word, _)| self.image.contains(word)).map_or("", |(_, value)| value)
    }

    /// Its files whose name in the container fits.
    pub(crate) fn files_named(&self, fits: impl Fn(&str) -> bool) -> Result<Vec<&Tree>, String> {
        let fitting =
            self.files.iter().filter(|(path, _)| fits(path.rsplit('/').next().unwrap_or(path)));
        fitting
            .map(|(path, file)| {
                let missing = || {
                    file.wrong(format!("{} gets {path} from a file that is not here", self.name))
                };
                if file.is_unknown() { Err(missing()) } else { Ok(file) }
            })
            .collect()
    }

    /// Whether this host name leads to it, or to one of its instances.
    pub(crate) fn is_at(&self, host: &str) -> bool {
        let first = host.split('.').next().unwrap_or(host);
        let names = [&self.name].into_iter().chain(&self.aliases).chain(&self.instances);
        self.shares_host && quorate_databases::cluster::is_loopback(host)
            || names
                .into_iter()
                .any(|name| name.eq_ignore_ascii_case(host) || name.eq_ignore_ascii_case(first))
    }

    /// A voter for each instance.
    pub(crate) fn nodes(&self) -> Result<Vec<Node>, String> {
        let nodes = self.instances.iter().map(|name| Node::listed(name, self.count.origin()));
        self.problem.clone().map_or_else(|| Ok(nodes.collect()), Err)
    }
}

/// Groups processes that are in one scope, and have the same key.
pub fn grouped<'a>(
    processes: impl IntoIterator<Item = &'a Process>,
    key: impl Fn(&Process) -> String,
) -> Vec<Vec<&'a Process>> {
    let mut groups = BTreeMap::<_, Vec<&Process>>::new();
    for process in processes {
        groups.entry((&process.scope, key(process))).or_default().push(process);
    }
    groups.into_values().collect()
}

/// The kinds of objects that run a known number of pods.
pub(super) const WORKLOADS: [&str; 6] =
    ["StatefulSet", "Deployment", "ReplicaSet", "ReplicationController", "Job", "Pod"];

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_comment_adds_no_word(comment in "[a-c =#;-]{0,12}", quotes in "['\"]{0,2}") {
            let of = |text: &str| -> Vec<String> {
                words(&Tree::of_file("start.sh", text)).iter().map(|word| word.text().to_owned()).collect()
            };
            for (plain, commented) in [
                ("exec etcd --a=b#c", format!("exec etcd --a=b#c # {quotes}{comment}")),
                ("run '#a' b", format!("run '#a' b;#{comment}")),
                ("sh -c \"run --a\" b", format!("sh -c \"run --a # {comment}\" b")),
                ("printf 'a\\nb' > c", format!("printf 'a\\n# {comment}\\nb' > c")),
            ] {
                proptest::prop_assert_eq!(of(&commented), of(plain), "{}", commented);
            }
        }
    }
}
