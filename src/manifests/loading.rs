//! Parses and renders the files of a repository, once.

use std::path::PathBuf;

use std::collections::{BTreeMap, BTreeSet};

use quorate_databases::files::file::without_colours;
use rayon::prelude::*;

use crate::clients::{Found, settings};
use crate::paths::{beside, extension, file_name, folder, is_documentation, is_test};
use crate::process::Process;
use crate::render::files::{Documents, Files};
use crate::render::helm::CHART;
use crate::render::{Rendered, is_object, objects_in, render};
use crate::repository::{Repository, is_namesake, is_of_tests, type_of};
use crate::terraform::Source;
use crate::tree::Tree;
use crate::{compose, kubernetes, signs, terraform, yaml};

/// Standard input and files with other names may be YAML, too.
pub(crate) fn is_yaml(path: &str, text: &str, is_listed: bool) -> bool {
    let starts = ["apiVersion:", "services:", "scope:"];
    ["yml", "yaml"].contains(&extension(path))
        || file_name(path) == "Kustomization"
        || extension(path) == "json" && text.contains("\"apiVersion\"")
        || extension(path) == "conf" && text.lines().any(|line| line.trim_end() == "bootstrap:")
        || is_listed && text.lines().any(|line| starts.iter().any(|it| line.starts_with(it)))
}

/// The words of files that name no database, but may change one.
pub(crate) const INDIRECT: [&str; 9] = [
    "kind: poddisruptionbudget",
    "kind: configmap",
    "kind: secret",
    "scaletargetref",
    "kustomization",
    "fluxcd.io",
    "argoproj.io",
    "services:",
    "compose",
];

impl Repository {
    pub(super) fn new(mut texts: BTreeMap<String, String>, input: Input) -> Self {
        // The output of a tool may have been copied from a terminal or a web page.
        for (_, text) in
            texts.iter_mut().filter(|(path, _)| ["txt", "out", ""].contains(&extension(path)))
        {
            *text = without_colours(text).replace('\u{a0}', " ");
        }
        let is_listed = input.root.is_none();
        let of_tests =
            texts.keys().filter(|path| !is_listed && is_of_tests(path, &texts)).cloned().collect();
        let mut all =
            Self { readers: &crate::readers::ALL, texts, is_listed, of_tests, ..Self::default() };
        let parsed = all.parse();
        let or_empty = |(path, own): (&String, &Documents)| {
            own.clone().unwrap_or_else(|_| vec![Tree::of_file(path, "")])
        };
        let mut documents: Vec<Tree> = parsed.iter().flat_map(or_empty).collect();
        all.broken = parsed
            .iter()
            .filter_map(|(path, it)| Some((path.clone(), it.as_ref().err()?.clone())))
            .collect();
        let unparsed: Vec<String> = all
            .candidates()
            .map(|it| it.0.to_owned())
            .filter(|it| !parsed.contains_key(it))
            .collect();
        let files = Files {
            root: &input.root.unwrap_or_default(),
            texts: &all.texts,
            parsed: parsed.into(),
        };
        let Rendered { mut objects, projects, unread, consumed } =
            render(files, &documents, input.may_fetch);
        all.broken.retain(|path, _| !consumed.contains(path));
        documents.retain(|it| !consumed.contains(&*it.path));
        // A patch that its kustomization does not list is no object.
        let is_leftover = |own: &Tree| {
            all.texts.contains_key(&beside(&own.path, "kustomization.yaml"))
                && objects.iter().any(|it| {
                    is_namesake(it, own)
                        && type_of(it) == type_of(own)
                        && folder(it.home()) == folder(&own.path)
                })
        };
        let plain: Vec<Tree> =
            objects_in(documents.clone()).into_iter().filter(|it| !is_leftover(it)).collect();
        objects.extend(plain);
        for object in objects {
            all.objects.entry(object.get("kind").text().to_owned()).or_default().push(object);
        }
        documents.retain(|it| !is_object(it) && all.is_relevant(it));
        let of_objects = all
            .objects
            .values()
            .flatten()
            .filter(|it| all.is_relevant(it))
            .flat_map(|it| kubernetes::processes(&all, it));
        let processes =
            projects.iter().flat_map(|it| compose::processes(&all, it)).chain(of_objects);
        let processes: Vec<Process> = processes.filter(|it| !it.instances.is_empty()).collect();

        let unparsed = unparsed.iter().filter(|it| !consumed.contains(*it));
        let mut found: Vec<_> = unparsed
            .flat_map(|it| settings::of_file(it, &Tree::of_file(it, &all.texts[it])))
            .collect();
        found.extend(documents.iter().flat_map(settings::of_document));
        found.extend(all.settings_of_objects(&processes));
        found.retain(|(name, value)| {
            !name.starts_with("%test")
                && (is_listed || !is_documentation(&value.path) && !is_test(&value.path))
                && super::readers::all().any(|it| settings::is_of_client(it, name, value))
        });
        let deployers = all
            .objects
            .values()
            .flatten()
            .filter_map(|it| Some(it.deployer.as_ref()?.path.clone()));
        // A plain Compose file is only used if a reader takes one of its services.
        let is_part = |path: &String| {
            projects.iter().all(|it| it.document.deployer.is_some() || *it.document.path != **path)
        };
        all.used.get_mut().extend(consumed.into_iter().filter(is_part).chain(deployers));
        all.add_modules();
        Self { documents, processes, settings: found, unread, ..all }
    }

    fn is_relevant(&self, document: &Tree) -> bool {
        self.is_listed || document.deployer.is_some() || self.relevant.contains(&*document.path)
    }

    /// The settings that these processes, and all other objects, may have for their clients.
    fn settings_of_objects(&self, processes: &[Process]) -> Vec<(String, Tree)> {
        let mut found = Vec::new();
        let mut add = |owner: &Tree, own: Vec<(String, Tree)>| {
            found.extend(
                own.into_iter()
                    .map(|(name, it)| (name, Tree { deployer: owner.deployer.clone(), ..it })),
            );
        };
        for process in processes {
            add(&process.place, settings::of_process(process));
        }
        // Any other kind may have the variables of a client, as a CronJob and the values of a release do.
        let others = self
            .objects
            .iter()
            .filter(|(kind, _)| !crate::process::WORKLOADS.contains(&kind.as_str()))
            .flat_map(|it| it.1);
        for object in others.filter(|it| self.is_relevant(it)) {
            add(object, settings::of_object(object));
        }
        for map in self.objects("ConfigMap").filter(|it| self.is_relevant(it)) {
            add(map, map.get("data").entries().iter().flat_map(settings::of_entry).collect());
        }
        found
    }

    /// Notes which files name a database. Returns the documents of these, and of the files that may change them.
    fn parse(&mut self) -> BTreeMap<String, Documents> {
        let (is_listed, of_tests) = (self.is_listed, &self.of_tests);
        let has_charts = self.texts.keys().any(|path| file_name(path) == CHART);
        let parsed = self.texts.par_iter().map(|(path, text)| {
            let lower = format!("{path}\n{text}").to_ascii_lowercase();
            let is_yaml = is_yaml(path, text, is_listed);
            let is_relevant = super::readers::names_database(&lower)
                || extension(path) != "js" && signs::may_name_product(&lower);
            let is_wanted = || {
                is_listed
                    || is_relevant
                    || has_charts
                    || INDIRECT.iter().any(|it| lower.contains(it))
            };
            (
                path,
                is_relevant,
                (is_yaml && !of_tests.contains(path) && is_wanted())
                    .then(|| yaml::documents(path, text)),
            )
        });
        let parsed: Vec<_> = parsed.collect();
        self.relevant = parsed.iter().filter(|it| it.1).map(|it| it.0.clone()).collect();
        parsed
            .into_iter()
            .filter_map(|(path, _, documents)| Some((path.clone(), documents?)))
            .collect()
    }

    fn add_modules(&mut self) {
        let is_of_terraform = |path: &&String| {
            ["tf", "tfvars"].contains(&extension(path)) && !self.of_tests.contains(*path)
        };
        let mut folders: BTreeSet<&str> =
            self.relevant.iter().filter(is_of_terraform).map(|path| folder(path)).collect();
        // The caller of a module need not name its database.
        let has_any = !folders.is_empty();
        let may_call = |(path, text): &(&String, &String)| {
            has_any
                && extension(path) == "tf"
                && text
                    .lines()
                    .any(|line| line.trim_start().starts_with("source") && line.contains("\"."))
        };
        folders.extend(self.texts.iter().filter(may_call).map(|(path, _)| folder(path)));
        let mut modules = BTreeMap::<&str, Vec<Source<'_>>>::new();
        for (path, text) in self
            .texts
            .iter()
            .filter(|(path, _)| is_of_terraform(path) && folders.contains(folder(path)))
        {
            match Source::parse(path, text) {
                Ok(source) => modules.entry(folder(path)).or_default().push(source),
                Err(why) => drop(self.broken.insert(path.clone(), why)),
            }
        }
        self.resources = terraform::resources(&modules, |kind| {
            signs::product(kind).is_some() || signs::is_hosted_cluster(kind)
        });
    }
}

/// Where files come from.
#[derive(Debug, Clone, Default)]
pub struct Input {
    /// The folder in which their paths begin; `None` if the user has listed each.
    pub root: Option<PathBuf>,
    /// Whether renderers may download charts and bases.
    pub may_fetch: bool,
    /// What a search has found in the folder, and what the user states about its clients.
    pub found: Found,
}
