//! What the API of Kubernetes says about a pod.

use serde_json::Value as Json;

use super::super::recognise::{Container, is_about_roles, word};
use crate::databases::Server;

#[derive(Debug, Clone)]
pub(super) struct Pod(pub(super) Json);

fn text(json: &Json) -> &str {
    json.as_str().unwrap_or_default()
}

fn items(json: &Json) -> impl Iterator<Item = &Json> {
    json.as_array().into_iter().flatten()
}

impl Pod {
    pub(super) fn name(&self) -> &str {
        text(&self.0["metadata"]["name"])
    }

    /// The machine on which it runs; empty until it is scheduled.
    pub(super) fn host(&self) -> &str {
        text(&self.0["spec"]["nodeName"])
    }

    pub(super) fn ips(&self) -> Vec<&str> {
        items(&self.0["status"]["podIPs"]).map(|entry| text(&entry["ip"])).collect()
    }

    /// The kind and the name of what has created it.
    pub(super) fn owner(&self) -> Option<(&str, &str)> {
        let owner =
            items(&self.0["metadata"]["ownerReferences"]).find(|it| it["controller"] == true)?;
        Some((text(&owner["kind"]), text(&owner["name"])))
    }

    pub(super) fn has_ended(&self) -> bool {
        matches!(text(&self.0["status"]["phase"]), "Succeeded" | "Failed")
    }

    pub(super) fn is_ready(&self) -> bool {
        let is_so =
            |condition: &Json| condition["type"] == "Ready" && condition["status"] == "True";
        self.0["metadata"]["deletionTimestamp"].is_null()
            && items(&self.0["status"]["conditions"]).any(is_so)
    }

    pub(super) fn uses_host_network(&self) -> bool {
        self.0["spec"]["hostNetwork"] == true
    }

    fn statuses(&self) -> impl Iterator<Item = &Json> {
        items(&self.0["status"]["containerStatuses"])
    }

    /// What the runtime calls its containers.
    pub(super) fn container_ids(&self) -> Vec<&str> {
        self.statuses()
            .filter_map(|status| Some(text(&status["containerID"]).split_once("://")?.1))
            .collect()
    }

    pub(super) fn has_restarted(&self) -> bool {
        self.statuses().any(|status| status["restartCount"].as_u64() > Some(0))
    }

    /// Why a container does not run, in the words of Kubernetes.
    pub(super) fn trouble(&self) -> Option<String> {
        let mut states = self.statuses().map(|status| &status["state"]["waiting"]);
        let waiting = states.find(|state| !state["message"].is_null())?;
        Some(format!("{}: {}", text(&waiting["reason"]), text(&waiting["message"])))
    }

    /// Why deleting it would do more than restart it, as a clause.
    pub(super) fn why_irreplaceable(&self) -> Option<&'static str> {
        let lasts = |volume: &Json| {
            !volume["persistentVolumeClaim"].is_null() || !volume["hostPath"].is_null()
        };
        if self.owner().is_none_or(|(kind, _)| kind != "StatefulSet") {
            Some("only a StatefulSet would create it again with its name")
        } else if !items(&self.0["spec"]["volumes"]).any(lasts) {
            Some("it has no persistent volume, so it would lose its data")
        } else {
            None
        }
    }

    /// Its containers, each with the name of the pod. Its owner stands for the service.
    pub(super) fn containers(&self) -> impl Iterator<Item = Container> {
        items(&self.0["spec"]["containers"]).map(|spec| Container {
            id: format!("{}/{}", self.name(), text(&spec["name"])),
            name: self.name().to_owned(),
            service: self.owner().map_or(self.name(), |(_, name)| name).to_owned(),
            is_running: !self.ips().is_empty(),
            ip: self.ips().first().copied().unwrap_or_default().to_owned(),
            words: if self.ips().is_empty() { Vec::new() } else { words(spec) },
            ..Container::default()
        })
    }
}

/// The words of a container's command. Most images hide that in a script, so its name and its ports stand in for it.
fn words(spec: &Json) -> Vec<String> {
    let command = items(&spec["command"])
        .chain(items(&spec["args"]))
        .flat_map(|it| text(it).split_whitespace());
    let image = word(text(&spec["image"]).split('@').next().unwrap_or_default()).split(':').next();
    let names = [image.unwrap_or_default(), text(&spec["name"])];
    let mut words: Vec<String> = command.map(word).chain(names).map(str::to_owned).collect();
    let variables =
        items(&spec["env"]).map(|it| format!("{}={}", text(&it["name"]), text(&it["value"])));
    words.extend(variables.filter(|variable| is_about_roles(variable)));
    let has_port = |port: u16| items(&spec["ports"]).any(|it| it["containerPort"] == port);
    for server in Server::all() {
        if names.contains(&server.system.facts().name)
            || server.system.test_data().is_some_and(|it| has_port(it.port()))
        {
            words.extend(server.programs.first().map(ToString::to_string));
        }
        let helpers = server.helpers.iter().filter(|kind| kind.port.is_some_and(has_port));
        words.extend(helpers.map(|kind| kind.words[0].to_owned()));
    }
    words
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::super::recognise::recognise;
    use super::*;

    fn pod(name: &str, owner: &str, spec: &Json) -> Pod {
        Pod(json!({
            "metadata": { "name": name, "ownerReferences": [{ "kind": owner, "name": "db", "controller": true }] },
            "spec": spec,
            "status": { "podIPs": [{ "ip": "10.0.0.1" }] },
        }))
    }

    #[test]
    fn a_database_is_recognised_by_its_command_its_name_or_its_port() {
        let port = |port: u16| json!({ "name": "x", "image": "r:5000/own:1", "ports": [{ "containerPort": port }] });
        for (containers, url, helpers) in [
            (
                json!([{ "name": "x", "command": ["sh", "-c", "exec /bin/etcd --name a"] }]),
                "etcd://db-0=10.0.0.1:2379",
                0,
            ),
            (
                json!([{ "name": "x", "image": "r.example/library/postgres:18@sha256:1" }]),
                "postgresql://db-0=10.0.0.1:5432",
                0,
            ),
            (
                json!([{ "name": "kafka" }, { "name": "metrics", "image": "kafka-exporter" }]),
                "kafka://db-0=10.0.0.1:9092",
                0,
            ),
            (json!([port(6379), port(26379)]), "redis://db-0=10.0.0.1:6379", 1),
        ] {
            let pod = pod("db-0", "StatefulSet", &json!({ "containers": containers }));
            let found = recognise(&pod.containers().collect::<Vec<_>>(), None).unwrap();
            assert_eq!((&*found.existing.url, found.helpers.len()), (url, helpers));
        }
    }

    #[test]
    fn only_a_pod_that_returns_with_its_name_and_its_data_may_be_deleted() {
        for owner in ["StatefulSet", "ReplicaSet"] {
            for volume in ["persistentVolumeClaim", "hostPath", "emptyDir", "configMap"] {
                let pod = pod("db-0", owner, &json!({ "volumes": [{ volume: {} }] }));
                let is_safe =
                    owner == "StatefulSet" && !["emptyDir", "configMap"].contains(&volume);
                assert_eq!(pod.why_irreplaceable().is_none(), is_safe, "{owner} {volume}");
            }
        }
    }
}
