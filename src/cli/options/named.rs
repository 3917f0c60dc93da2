//! What a name on the command line stands for: a file, a built-in workload, a deployment or a database.

use std::path::Path;

use anyhow::{Result, bail};
use quorate_commands::request::database::is_server_file;
use quorate_commands::request::{NamedFile, Request};
use quorate_databases::MODELLED_SYSTEMS;
use quorate_databases::settings::{Settings, Variant};
use quorate_explain::is_deployment;
use quorate_harness::support::escape::shell_word;
use quorate_harness::support::wording::list;
use quorate_workload::File;

use crate::cli::builtin::BuiltIn;
use crate::cli::vocabulary;

/// The built-in workload with this name, if any.
pub(in crate::cli) fn built_in(name: &str) -> Result<Option<BuiltIn>> {
    match BuiltIn::named(name)[..] {
        [] => Ok(None),
        [one] => Ok(Some(one)),
        ref several => {
            let names: Vec<&str> = several.iter().map(|one| one.full_name()).collect();
            bail!("several built-in workloads are called {name}; expected {}", list(&names))
        }
    }
}

/// Reads a workload file or, if there is none, the built-in workload of that name.
pub(in crate::cli) fn load(path: &Path) -> Result<File> {
    let name = path.to_string_lossy();
    // Its path in a checkout names a built-in workload, too.
    let in_checkout = name
        .trim_start_matches("./")
        .strip_prefix("workloads/")
        .and_then(|it| it.strip_suffix(".toml"));
    if (!path.exists() || path.is_dir())
        && let Some(one) = built_in(in_checkout.filter(|it| it.contains('/')).unwrap_or(&name))?
    {
        if let Some(program) = one.program().filter(|program| !Path::new(program).is_file()) {
            bail!(
                "{name} starts {program}, which is not here; expected `quorate workloads --export .` first"
            );
        }
        let is_harmless = std::env::args_os().any(|it| {
            ["--connect", "--compose", "--kubernetes"]
                .iter()
                .any(|own| it.to_string_lossy().starts_with(own))
        });
        if !is_harmless && one.lacks_cluster() {
            bail!(
                "{name} has the fixed addresses of an example whose cluster does not run here; `quorate workloads --export .` writes the files that start it to workloads/existing"
            );
        }
        return Ok(one.parse()?);
    }
    let has_only_servers = Settings::named(&name).is_none() && Variant::named(&name).is_none();
    if !path.exists() && vocabulary::is_database(&name) && has_only_servers {
        let simulated = name.split_once('@').and_then(|(database, _)| Settings::named(database));
        let or_simulated = simulated
            .map_or_default(|database| format!(", or {} without a version", database.name));
        bail!(
            "{name} has no simulation, and a name alone starts no server; expected --system {}{or_simulated}",
            shell_word(&*name)
        );
    }
    let text = quorate_harness::support::text::read(path).map_err(|error| {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        let hint = match BuiltIn::named(&stem).first() {
            _ if path.exists() => String::new(),
            Some(one) => format!("; the built-in workload is called {}", one.unique_name()),
            None if path.extension().is_none() && !name.contains('/') => {
                let databases: Vec<&str> = MODELLED_SYSTEMS.iter().map(|system| system.name).collect();
                format!(
                    "; expected a file, a workload that `quorate workloads` lists, or one database of {}. For any other \
                     database, see docs/your-store.md",
                    list(&databases)
                )
            }
            None => String::new(),
        };
        let is_url = path.to_string_lossy().contains("://");
        let hint = if is_url { "; expected --connect before a URL".to_owned() } else { hint };
        anyhow::anyhow!("cannot read the workload {name}: {error}{hint}")
    })?;
    Ok(File::parse(path, &text)?)
}

pub(in crate::cli) fn named_file(path: &Path) -> Result<NamedFile> {
    Ok(NamedFile { path: path.to_owned(), content: load(path)? })
}

/// Gives a request the database, the deployment or the workload of this name.
pub(in crate::cli) fn add_named(request: &mut Request, name: &str) -> Result<()> {
    let path = Path::new(name);
    let is_file = path.exists() || name.contains(['/', '.']) || !BuiltIn::named(name).is_empty();
    let is_database =
        Settings::named(name).is_some() || Variant::named(name).is_some() && !path.exists();
    if !is_server_file(name) && (is_database || !is_file) {
        request.cluster.like = Some(name.to_owned());
        return Ok(());
    }
    // A pipe can only be read once, and so only as a workload.
    let text = path.is_file().then(|| quorate_harness::support::text::read(path).ok()).flatten();
    let is_blank = |line: &str| line.trim().is_empty() || line.trim().starts_with('#');
    match text {
        Some(text) if is_deployment(&text) => request.cluster.database.from.push(path.to_owned()),
        Some(text) if text.lines().all(is_blank) => {
            bail!("{name} is empty; expected a workload, such as one with a runbook")
        }
        _ => request.file = Some(named_file(path)?),
    }
    Ok(())
}
