//! The services of a Compose file, as processes.

use super::image::{self, Image};
use super::process::{Process, is_for_data, words};
use super::repository::{Repository, beside, file_name};
use super::tree::{Kind, Tree, last};

/// Services may extend each other in a circle.
const EXTENSIONS_MAX: usize = 10;

/// The services of a document; missing unless it is a Compose file. Its first format had them at the top.
pub(super) fn services(document: &Tree) -> Tree {
    let is_service = |(_, service): &(String, Tree)| {
        ["image", "build", "extends"].iter().any(|it| service.get(it).exists())
    };
    let is_old =
        file_name(&document.path).contains("compose") && !document.get("services").exists();
    let services = if is_old { document.clone() } else { document.get("services") };
    if services.entries().iter().any(is_service) { services } else { Tree::default() }
}

/// Replaces `${NAME}` and `${NAME:-DEFAULT}`. A variable without a value stays, so that nothing takes it for a number.
pub(super) fn interpolated(tree: &Tree, variables: &[(String, Tree)]) -> Tree {
    match &tree.kind {
        Kind::List(items) => {
            tree.with(Kind::List(items.iter().map(|item| interpolated(item, variables)).collect()))
        }
        Kind::Map(entries) => tree.with(Kind::Map(
            entries.iter().map(|(name, it)| (name.clone(), interpolated(it, variables))).collect(),
        )),
        _ if tree.text().contains('$') => {
            let (mut text, mut rest) = (String::new(), tree.text());
            while let Some((before, after)) = rest.split_once('$') {
                let is_name = |it: char| it.is_ascii_alphanumeric() || it == '_';
                let (inside, left) = match after.strip_prefix('{').and_then(|it| it.split_once('}'))
                {
                    Some(braced) => braced,
                    None => after.split_at(after.find(|it| !is_name(it)).unwrap_or(after.len())),
                };
                let (name, default) =
                    inside.split_at(inside.find(|it| !is_name(it)).unwrap_or(inside.len()));
                let known = Some(last(variables, name, tree)).filter(Tree::exists);
                let value = known
                    .as_ref()
                    .map(Tree::text)
                    .or(default.trim_start_matches(':').strip_prefix('-'));
                text += before;
                text += value.unwrap_or("$");
                rest =
                    if value.is_some() { left } else { after.strip_prefix('$').unwrap_or(after) };
            }
            tree.with_text(&(text + rest))
        }
        _ => tree.clone(),
    }
}

/// The variables in a mapping, or in a list or a file of `NAME=VALUE`. One without a value comes from the user's shell.
pub(super) fn variables(tree: &Tree) -> Vec<(String, Tree)> {
    let of_text = |item: Tree| match item.text().trim_start_matches("export ").split_once('=') {
        Some((name, value)) => {
            (name.trim().to_owned(), item.with_text(value.trim().trim_matches(['"', '\''])))
        }
        None => (item.text().to_owned(), item.with(Kind::Unknown)),
    };
    let of_entry = |(name, value): &(String, Tree)| {
        (name.clone(), value.clone().or(value.with(Kind::Unknown)))
    };
    tree.items()
        .iter()
        .cloned()
        .chain(tree.lines())
        .map(of_text)
        .chain(tree.entries().iter().map(of_entry))
        .collect()
}

/// The source of a volume, if a server keeps its data there.
fn disk(volume: &Tree) -> Option<String> {
    let long = [volume.get("source"), volume.get("target")];
    let parts: Vec<&str> = if long[0].exists() {
        long.iter().map(Tree::text).collect()
    } else {
        volume.text().split(':').collect()
    };
    let is_written = !parts.contains(&"ro") && !volume.get("read_only").is("true");
    (is_written && is_for_data(parts.get(1)?)).then(|| format!("{} {}", volume.path, parts[0]))
}

struct Project<'a> {
    repository: &'a Repository,
    document: Tree,
    variables: Vec<(String, Tree)>,
}

pub(super) fn processes(repository: &Repository, document: &Tree) -> Vec<Process> {
    let variables = repository
        .file(&beside(&document.path, ".env"))
        .map(|file| variables(&file))
        .unwrap_or_default();
    let project = Project { repository, document: interpolated(document, &variables), variables };
    let name = file_name(&document.path);
    let overrides = ["yml", "yaml"]
        .map(|end| format!("{}.override.{end}", name.rsplit_once('.').map_or(name, |it| it.0)));
    let overrides =
        overrides.iter().flat_map(|name| project.documents(&beside(&document.path, name)));
    let overrides: Vec<Tree> = overrides.map(|it| it.get("services")).collect();
    let all = services(&project.document);
    let process = |(name, service): &(String, Tree)| {
        let mut process = Process {
            name: name.clone(),
            place: service.clone(),
            scope: document.path.to_string(),
            ..Process::default()
        };
        let layers = project.layers(service, &project.document, 0).map(|mut layers| {
            layers.extend(overrides.iter().map(|services| services.get(name)).filter(Tree::exists));
            layers
        });
        let read =
            project.fill(&mut process, layers.as_deref().unwrap_or(std::slice::from_ref(service)));
        process.problem = layers.err().or(read.err());
        process
    };
    all.entries().iter().filter(|(name, _)| !name.starts_with("x-")).map(process).collect()
}

impl Project<'_> {
    fn documents(&self, path: &str) -> Vec<Tree> {
        let documents = self
            .repository
            .file(path)
            .and_then(|file| super::yaml::documents(path, file.text()).ok());
        documents.iter().flatten().map(|document| interpolated(document, &self.variables)).collect()
    }

    /// A service after those that it extends.
    fn layers(&self, service: &Tree, document: &Tree, depth: usize) -> Result<Vec<Tree>, String> {
        let extends = service.get("extends");
        if !extends.exists() {
            return Ok(vec![service.clone()]);
        }
        let file = extends.get("file");
        let document = if file.exists() {
            self.documents(&beside(&service.path, file.text())).pop().unwrap_or_default()
        } else {
            document.clone()
        };
        let base = document
            .get("services")
            .or(document.clone())
            .get(extends.get("service").or(extends.clone()).text());
        if !base.exists() || depth > EXTENSIONS_MAX {
            return Err(extends.wrong("the service that this extends is not here"));
        }
        Ok([self.layers(&base, &document, depth + 1)?, vec![service.clone()]].concat())
    }

    fn fill(&self, process: &mut Process, layers: &[Tree]) -> Result<(), String> {
        let place = process.place.clone();
        let get = |path: &str| {
            layers.iter().rev().fold(place.get(""), |found, layer| found.or(layer.at(path)))
        };
        let all = |name: &str| {
            layers.iter().flat_map(|layer| layer.get(name).each().to_vec()).collect::<Vec<_>>()
        };
        let image = self.image(process, &get("image"), get("build"));
        process.shares_host = get("network_mode").is("host");
        // Another entrypoint also removes the command of the image.
        let usual = if get("entrypoint").exists() { Tree::default() } else { image.command };
        process.scripts = vec![get("entrypoint").or(image.entrypoint), get("command").or(usual)];
        process.variables = image.variables;
        process.words = process.scripts.iter().flat_map(words).collect();
        process.scripts.push(get("healthcheck.test"));
        let networks = get("networks");
        let of_networks = networks
            .entries()
            .iter()
            .flat_map(|(_, it)| [it.get("aliases"), it.get("ipv4_address")]);
        let aliases = [get("hostname"), get("container_name")].into_iter().chain(of_networks);
        process.aliases =
            aliases.flat_map(|it| it.each().to_vec()).map(|it| it.text().to_owned()).collect();
        let mut missing = None;
        for entry in all("env_file") {
            match self
                .repository
                .file(&beside(&entry.path, entry.get("path").or(entry.clone()).text()))
            {
                Some(file) => process.variables.extend(variables(&file)),
                None => {
                    missing = Some(entry.wrong(format!(
                        "{} gets variables from a file that is not here",
                        process.name
                    )));
                }
            }
        }
        process
            .variables
            .extend(layers.iter().flat_map(|layer| variables(&layer.get("environment"))));
        process.files = all("volumes").iter().flat_map(|volume| self.mounted(volume)).collect();
        process.files.extend(all("configs").iter().map(|config| self.configured(config)));
        let is_hidden = |path: &str| process.files.iter().any(|(own, _)| own == path);
        let inherited: Vec<_> =
            image.files.into_iter().filter(|(path, _)| !is_hidden(path)).collect();
        process.files.splice(..0, inherited);
        process.disks = all("volumes").iter().filter_map(disk).collect();
        process.follow_scripts();
        process.count = get("deploy.replicas").or(get("scale"));
        process.instances = vec![process.name.clone()];
        if let Some(count) =
            process.count.count("the number of replicas")?.filter(|count| *count != 1)
        {
            process.instances =
                (1..=count).map(|number| format!("{}-{number}", process.name)).collect();
        }
        missing.map_or(Ok(()), Err)
    }

    /// Gives a process its image, and returns what a Dockerfile adds to that. Another service may build it.
    fn image(&self, process: &mut Process, name: &Tree, build: Tree) -> Image {
        process.set_image(name);
        let services = services(&self.document);
        let builders = services
            .entries()
            .iter()
            .filter(|(_, it)| name.exists() && it.get("image").is(name.text()));
        let build = builders.fold(build, |build, (_, service)| build.or(service.get("build")));
        // Patroni has no official image, so one without a vendor was built by hand, and the Dockerfile beside this file tells how.
        let is_local = !name.text().contains('/') && process.image.contains("patroni");
        let build = build.or(if is_local { name.with_text(".") } else { Tree::default() });
        let Some(image) = build.exists().then(|| image::built(self.repository, &build)).flatten()
        else {
            return Image::default();
        };
        process.is_built = true;
        if super::names_database(&image.base.text().to_ascii_lowercase()) {
            process.set_image(&image.base);
        }
        image
    }

    /// The files that a volume brings from the repository.
    fn mounted(&self, volume: &Tree) -> Vec<(String, Tree)> {
        let (source, target) = (volume.get("source"), volume.get("target"));
        let mut parts = volume.text().split(':');
        let (source, target) = if source.exists() {
            (source.text(), target.text())
        } else {
            (parts.next().unwrap_or_default(), parts.next().unwrap_or_default())
        };
        let source = ["$PWD", "${PWD}"]
            .iter()
            .fold(source.to_owned(), |source, here| source.replacen(here, ".", 1));
        if !source.starts_with(['.', '/', '~', '$']) {
            return Vec::new();
        }
        // An absolute path is one on its author's machine, and may end in a file of this repository.
        let ends = source
            .match_indices('/')
            .filter(|_| !source.starts_with('.'))
            .map(|(at, _)| beside(&volume.path, &source[at + 1..]));
        let known = ends
            .filter(|_| source.contains('.'))
            .find(|path| self.repository.texts().any(|(own, _)| own == path));
        let path = known.unwrap_or_else(|| beside(&volume.path, &source));
        let inside = self.repository.files_in(&path);
        if inside.is_empty() {
            return vec![(
                target.to_owned(),
                self.repository.file(&path).unwrap_or_else(|| volume.with(Kind::Unknown)),
            )];
        }
        inside
            .into_iter()
            .map(|file| (format!("{target}/{}", file_name(&file.path)), file))
            .collect()
    }

    fn configured(&self, config: &Tree) -> (String, Tree) {
        let name = config.get("source").or(config.clone());
        let source = self.document.get("configs").get(name.text());
        let file = self
            .repository
            .file(&beside(&config.path, source.get("file").text()))
            .unwrap_or_else(|| config.with(Kind::Unknown));
        (config.get("target").or(name).text().to_owned(), source.get("content").or(file))
    }
}
