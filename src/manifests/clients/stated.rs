//! The levels that the user states in `quorate.toml`, as in `levels."tools/job.py".consistency = "QUORUM"`.

use std::collections::BTreeMap;
use std::path::Path;

use quorate_harness::support::wording::or_list;
use serde::Deserialize;
use toml::Spanned;

use super::table::SETTINGS;
use super::{Claim, Evidence, Found};
use crate::tree::Tree;

pub const FILE: &str = "quorate.toml";

#[derive(Deserialize)]
struct File {
    /// By path, and then by setting.
    #[serde(default)]
    levels: BTreeMap<String, BTreeMap<String, Spanned<toml::Value>>>,
    #[serde(flatten)]
    others: toml::Table,
}

/// The line that states a level. Without spaces, no terminal wraps it.
pub(super) fn line(path: &str, name: &str, level: &str) -> String {
    format!("levels.{}.{name}=\"{level}\"", serde_json::json!(path))
}

impl Found {
    /// What the file with this text states about the clients below `root`. The error names its line.
    pub fn stated(root: &Path, text: &str) -> Result<Self, String> {
        let file: File = toml::from_str(text).map_err(|error| format!("{FILE}: {error}"))?;
        if let Some((table, _)) =
            file.others.iter().find(|(_, inner)| inner.get("levels").is_some())
        {
            return Err(format!(
                "{FILE}: `levels` is inside [{table}]; expected it at the top, before all tables"
            ));
        }
        let mut found = Self::default();
        for (path, (name, value)) in
            file.levels.iter().flat_map(|(path, all)| all.iter().map(move |one| (path, one)))
        {
            let level =
                value.get_ref().as_str().map_or_else(|| value.get_ref().to_string(), str::to_owned);
            let line = Tree {
                line: text[..value.span().start].matches('\n').count() + 1,
                ..Tree::of_file(FILE, &level)
            };
            let (only, name) = name
                .strip_suffix("_consistency")
                .map_or((None, &**name), |only| (Some(only), "consistency"));
            let known = SETTINGS.get_key_value(name).filter(|(_, setting)| {
                only.is_none_or(|only| setting.options.iter().any(|own| own == only))
            });
            let names = || {
                or_list(
                    &SETTINGS
                        .keys()
                        .map(|name| &**name)
                        .chain(["read_consistency", "write_consistency"])
                        .collect::<Vec<_>>(),
                )
            };
            let (name, setting) = known.ok_or_else(|| line.unexpected("the setting", &names()))?;
            if !root.join(path).exists() {
                return Err(line.wrong(format!(
                    "{path} does not exist; expected a file or a folder with clients"
                )));
            }
            let level = line.choice(name, &setting.levels())?.unwrap_or_default();
            let only =
                setting.options.iter().find(|own| Some(own.as_str()) == only).map(|own| &**own);
            let evidence = Evidence::Stated(path.trim_start_matches("./").to_owned(), level);
            found.claims.push(Claim { only, ..Claim::new(name, &line, evidence) });
        }
        Ok(found)
    }
}
