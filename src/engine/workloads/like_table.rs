//! The table `[like]` of a workload file, which names a database to simulate as `--like` does.

use serde::Deserialize;
use toml::Value;

use super::cluster_fields::text;
use super::file::{Field, File, WorkloadError};
use crate::databases::settings::DatabaseConfig;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LikeTable {
    database: Field<Value>,
    rf: Option<Field<Value>>,
    #[serde(default)]
    settings: toml::Table,
}

/// The settings of a table. TOML takes a name with dots, such as `min.insync.replicas`, for nested tables.
fn flattened(prefix: &str, table: &toml::Table) -> Vec<(String, String)> {
    let settings = table.iter().flat_map(|(name, value)| match value.as_table() {
        Some(inner) => flattened(&format!("{prefix}{name}."), inner),
        None => vec![(format!("{prefix}{name}"), text(value))],
    });
    settings.collect()
}

impl File {
    /// Makes the cluster the model of the database of a table.
    pub(super) fn apply_like_table(
        &mut self,
        LikeTable { database, rf, settings }: &LikeTable,
    ) -> Result<(), WorkloadError> {
        let is_other_cluster = |name: &str| {
            ["cluster.", "system.", "server.", "maelstrom.", "http."]
                .iter()
                .any(|it| name.starts_with(it))
        };
        if let Some((name, place)) = self.given().find(|(name, _)| is_other_cluster(name)) {
            return Err(self.source.error(
                place,
                name,
                "conflicts with [like], which describes the cluster; expected one of the two",
            ));
        }
        let replicas = rf.as_ref().map(|Field { value, place }| {
            text(value)
                .parse()
                .map_err(|problem: String| self.source.error(place, "like.rf", problem))
        });
        let replicas = replicas.transpose()?.unwrap_or_default();
        let config = DatabaseConfig {
            system: text(&database.value),
            replicas,
            settings: flattened("", settings),
        };
        let source = self.source.clone();
        self.like(&config)
            .map(drop)
            .map_err(|error| source.error(&database.place, "like", error.to_string()))
    }

    /// The database that the cluster models, if any.
    #[doc(hidden)]
    pub fn database(&self) -> Option<&DatabaseConfig> {
        self.terms.as_ref()
    }
}
