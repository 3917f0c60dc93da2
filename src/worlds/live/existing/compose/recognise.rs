//! Tells from their processes which containers are the nodes of a database, and which are its helpers.

use super::engine::Container;
use crate::cluster::setup::Helper;
use crate::databases::live::{Address, Existing, TestData};
use crate::databases::{HelperKind, Server};
use crate::support::wording::list;

const WAY_OUT: &str =
    "expected --connect with the services to test, as in etcd://SERVICE:PORT,SERVICE:PORT";

/// A cluster in containers.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Recognised {
    /// Its nodes have the names of their containers, and the addresses at which this machine reaches them.
    pub(super) existing: Existing,
    pub(super) helpers: Vec<Helper>,
    /// Whether clients use the containers' own addresses, which change.
    pub(super) is_direct: bool,
}

fn has(container: &Container, word: &str) -> bool {
    container.words.iter().any(|other| other == word)
}

fn helper_kind(server: &Server, container: &Container) -> Option<&'static HelperKind> {
    server.helpers.iter().find(|kind| kind.words.iter().any(|word| has(container, word)))
}

fn is_node(server: &Server, container: &Container) -> bool {
    let runs_it = server.programs.iter().any(|word| has(container, word));
    // A Sentinel is the same program as its servers, but an etcd may also run beside Patroni in one container.
    runs_it && helper_kind(server, container).is_none_or(|kind| kind.port.is_none())
}

/// The only database whose containers are not just the helpers of another one.
fn database(containers: &[Container]) -> Result<&'static Server, String> {
    let found: Vec<&Server> =
        Server::all().filter(|server| containers.iter().any(|it| is_node(server, it))).collect();
    let only_helps = |server: &Server| {
        let own = containers.iter().filter(|it| is_node(server, it));
        found.iter().any(|other| {
            !std::ptr::eq(*other, server) && own.clone().all(|it| helper_kind(other, it).is_some())
        })
    };
    match found.iter().copied().filter(|server| !only_helps(server)).collect::<Vec<_>>()[..] {
        [only] => Ok(only),
        [] => Err(format!("no container runs a database that Quorate knows; {WAY_OUT}")),
        ref several => {
            let names: Vec<&str> =
                several.iter().map(|server| server.system.facts().name).collect();
            Err(format!("it has several databases ({}); {WAY_OUT}", names.join(", ")))
        }
    }
}

/// Where this machine reaches a port of a container. If the usual port is not published, a single other one is taken for it.
fn outside(container: &Container, port: Option<u16>, usual: u16) -> (String, u16) {
    let only = container
        .published
        .values()
        .next()
        .filter(|_| port.is_none() && container.published.len() == 1);
    let port = port.unwrap_or(usual);
    let own = if container.ip.is_empty() { "127.0.0.1" } else { &container.ip };
    container.published.get(&port).or(only).cloned().unwrap_or_else(|| (own.to_owned(), port))
}

/// The containers of the nodes in a URL, each with its port if the URL has one. The URL of an earlier run has the names of
/// containers, with addresses that may be out of date.
fn listed<'c>(
    nodes: &[Address],
    containers: &'c [Container],
) -> Result<Vec<(&'c Container, Option<u16>)>, String> {
    let mut all = Vec::new();
    for node in nodes {
        let fitting = containers
            .iter()
            .filter(|it| it.pid != 0 && [&it.name, &it.service].contains(&&node.name));
        let inside = |container: &Container| match node.port {
            Some(port) if node.is_named() => {
                let published =
                    container.published.iter().find(|(_, (_, outside))| *outside == port);
                published
                    .map(|(inside, _)| *inside)
                    .or(container.published.is_empty().then_some(port))
            }
            port => port,
        };
        let before = all.len();
        all.extend(fitting.map(|container| (container, inside(container))));
        if all.len() == before {
            let mut services: Vec<&str> =
                containers.iter().filter(|it| it.pid != 0).map(|it| &*it.service).collect();
            services.dedup();
            return Err(format!(
                "the URL names {}, which is no service that runs; expected {}",
                node.name,
                list(&services)
            ));
        }
    }
    Ok(all)
}

/// The cluster in these containers. A URL, if given, names its system and its services.
pub(super) fn recognise(
    containers: &[Container],
    given: Option<&Existing>,
) -> Result<Recognised, String> {
    let (mut existing, nodes) = if let Some(given) = given {
        (given.clone(), listed(&given.nodes, containers)?)
    } else {
        let server = database(containers)?;
        let nodes = containers.iter().filter(|it| is_node(server, it)).map(|it| (it, None));
        (Existing::parse(&format!("{}://node", server.system.facts().name))?, nodes.collect())
    };
    let usual = existing.system.test_data().map_or(0, TestData::port);
    let address = |(container, port): &(&Container, Option<u16>)| {
        let (host, port) = outside(container, *port, usual);
        Address { name: container.name.clone(), host, port: Some(port) }
    };
    existing.nodes = nodes.iter().map(address).collect();
    existing.url = existing.parsed().to_string();
    let is_direct =
        nodes.iter().zip(&existing.nodes).all(|((container, _), node)| node.host == container.ip);
    let others = containers.iter().filter(|it| nodes.iter().all(|(node, _)| node.id != it.id));
    let helpers = others.filter_map(|container| {
        let kind = helper_kind(Server::of(existing.system)?, container)?;
        let (host, port) = outside(container, None, kind.port.unwrap_or_default());
        Some(Helper { name: container.name.clone(), host, port: kind.port.map(|_| port) })
    });
    Ok(Recognised { helpers: helpers.collect(), existing, is_direct })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Containers from lines of a service, its published ports as `OUTSIDE:INSIDE`, and its command.
    fn containers(lines: &str) -> Vec<Container> {
        let container = |(line, number): (&str, u64)| {
            let words: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
            let published = words.iter().filter_map(|word| {
                let (outside, inside) = word.split_once(':')?;
                Some((inside.parse().ok()?, ("127.0.0.1".to_owned(), outside.parse().ok()?)))
            });
            let (id, name, service) =
                (number.to_string(), format!("p-{}", words[0]), words[0].clone());
            Container {
                id,
                name,
                service,
                pid: number,
                has_pod: false,
                ip: format!("10.0.0.{number}"),
                published: published.collect(),
                words: words[1..].to_vec(),
            }
        };
        lines.lines().zip(1..).map(container).collect()
    }

    fn found(lines: &str, url: Option<&str>) -> Result<(String, Vec<String>), String> {
        let given = url.map(|url| Existing::parse(url).unwrap());
        let Recognised { existing, helpers, .. } = recognise(&containers(lines), given.as_ref())?;
        // The URL of a run leads to the same cluster again.
        assert_eq!(recognise(&containers(lines), Some(&existing))?.existing, existing);
        Ok((existing.url, helpers.iter().map(ToString::to_string).collect()))
    }

    #[test]
    fn a_database_is_told_from_its_helpers_and_from_other_services() {
        for (lines, url, helpers) in [
            (
                "a 1:2379 2:2380 etcd\nb 3:2379 etcd\nweb 80:80 nginx",
                "etcd://p-a=127.0.0.1:1,p-b=127.0.0.1:3",
                &[][..],
            ),
            (
                "a redis-server\ns redis-server [sentinel]",
                "redis://p-a=10.0.0.1:6379",
                &["p-s=10.0.0.2:26379"],
            ),
            ("a patroni postgres\ndcs etcd", "postgresql://p-a=10.0.0.1:5432", &["p-dcs=10.0.0.2"]),
            ("a patroni postgres etcd", "postgresql://p-a=10.0.0.1:5432", &[]),
            ("a 27018:27018 mongod", "mongodb://p-a=127.0.0.1:27018", &[]),
        ] {
            assert_eq!(
                found(lines, None),
                Ok((url.to_owned(), helpers.iter().map(ToString::to_string).collect()))
            );
        }
    }

    #[test]
    fn a_url_settles_what_the_processes_leave_open() {
        let two = "a 1:2379 etcd\nb 5:7000 6:7001 redis-server";
        assert!(
            found(two, None)
                .unwrap_err()
                .contains("several databases (etcd, redis); expected --connect")
        );
        assert!(found("web nginx", None).unwrap_err().contains("expected --connect"));
        assert_eq!(
            found(two, Some("redis://me@b:7001/2")).unwrap().0,
            "redis://me@p-b=127.0.0.1:6/2"
        );
        assert!(
            found(two, Some("redis://c"))
                .unwrap_err()
                .contains("names c, which is no service that runs; expected a or b")
        );
    }
}
