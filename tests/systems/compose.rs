//! `--compose`, on projects as people write them: names of services, no fixed addresses, and restart policies.

use std::fmt::Write as _;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::attempts::until_shown;
use super::containers::Docker;
use super::is_there;

const RUN: &str = "./quorate run --compose compose.yaml";

/// A project of these services, each with its command and further lines. Its name is that of its network, too.
fn project(system: &str, name: &str, services: &[(String, String, String)]) -> Option<Docker> {
    let docker = is_there(system).then(Docker::new)??;
    let server = if system == "etcd" { "etcd" } else { "redis-server" };
    docker.build_image("localhost/db", &[server, "sh", "nft"])?;
    let mut text = format!("name: {name}\nservices:\n");
    for (service, command, more) in services {
        let _ = writeln!(
            text,
            "  {service}:\n    image: localhost/db\n    restart: always\n    command: [sh, -c, \"{command}\"]\n    {more}"
        );
    }
    docker.0.write("compose.yaml", text);
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_quorate"), docker.0.path("quorate"))
        .expect("the link can be made");
    Some(docker)
}

/// Three members, at ports that the engine chooses, or at none.
fn etcd(name: &str, is_published: bool) -> Option<Docker> {
    let member = |host: &str| {
        let command = format!(
            "exec etcd --name {host} --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{host}:2379 \
             --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://{host}:2380 \
             --initial-cluster a=http://a:2380,b=http://b:2380,c=http://c:2380"
        );
        let ports = if is_published { "ports: ['127.0.0.1::2379']" } else { "" };
        (host.to_owned(), command, ports.to_owned())
    };
    project("etcd", name, &["a", "b", "c"].map(member))
}

fn containers(docker: &Docker) -> usize {
    docker.run("docker ps -a -q").lines().count()
}

#[test]
fn etcd_passes_with_a_failover_and_its_project_is_removed() {
    let Some(docker) = etcd("published", true) else { return };
    docker.0.write(
        "leader.toml",
        "[[nemesis]]\nfault = 'partition'\nshapes = ['leader']\n[[nemesis]]\nfault = 'kill'\n",
    );
    let called = until_shown(|| docker.call(&format!("{RUN} leader.toml")).shows(0));
    assert!(
        called.out.starts_with("✓ Linearizable") && !called.out.contains("changed 0"),
        "{called:#?}"
    );
    assert!(called.out.contains("\nleader       The leader changed "), "{called:#?}");
    assert_eq!(containers(&docker), 0);
}

#[test]
fn a_project_that_is_up_stays_up_and_its_nodes_are_followed_to_new_addresses() {
    let Some(docker) = etcd("direct", false) else { return };
    docker.run("docker compose -f compose.yaml up -d");
    let run =
        format!("{RUN} --nemesis partition,kill --helper-image localhost/db --time-limit 90s");
    until_shown(|| docker.call(&run).shows(0));
    assert_eq!((containers(&docker), docker.faulty()), (3, String::new()));
    for option in ["--compose", "--from"] {
        docker.call(&format!("./quorate explain {option} compose.yaml --failures 1")).ends(0);
        docker.call(&format!("./quorate explain {option} compose.yaml --failures 2")).ends(1);
    }
    // Containers that were only stopped have the user's data.
    docker.run("docker compose -f compose.yaml stop");
    docker.call(&format!("{RUN} --time-limit 3s")).ends(0);
    assert_eq!(docker.faulty().lines().count(), 3);
}

#[test]
fn sentinels_in_their_own_containers_fail_over_and_lose_writes() {
    let server = |(name, role): (&str, &str)| {
        let command = format!(
            "[ -e r.conf ] || echo {role} > r.conf; exec redis-server r.conf --appendonly yes --protected-mode no"
        );
        (name.to_owned(), command, String::new())
    };
    let sentinel = |name: &str| {
        let command = "echo sentinel resolve-hostnames yes > s.conf; echo sentinel monitor m r1 6379 2 >> s.conf; \
                       echo sentinel down-after-milliseconds m 2000 >> s.conf; echo sentinel failover-timeout m 5000 >> s.conf; \
                       exec redis-server s.conf --sentinel";
        (name.to_owned(), command.to_owned(), "depends_on: [r1]".to_owned())
    };
    let servers =
        [("r1", ""), ("r2", "replicaof r1 6379"), ("r3", "replicaof r1 6379")].map(server);
    let Some(docker) =
        project("redis", "watched", &[servers, ["s1", "s2", "s3"].map(sentinel)].concat())
    else {
        return;
    };
    let called = until_shown(|| {
        docker.call(&format!("{RUN} --nemesis partition --expect lost-write")).shows(0)
    });
    assert!(called.err.contains("is also cut off from"), "{called:#?}");
    assert_eq!(containers(&docker), 0);
}

#[test]
fn a_killed_harness_leaves_no_container() {
    let Some(docker) = etcd("killed", true) else { return };
    let mut command =
        docker.0.command("run --compose compose.yaml --nemesis kill,pause --time-limit 1h");
    let mut harness = command.env("PATH", docker.search_path()).spawn().unwrap();
    let deadline = Instant::now() + Duration::from_secs(300);
    let wait_until = |what: &str, is_so: &dyn Fn() -> bool| {
        while !is_so() {
            assert!(Instant::now() < deadline, "{what}: {}", docker.run("docker ps -a"));
            sleep(Duration::from_millis(200));
        }
    };
    wait_until("there is no fault", &|| !docker.faulty().is_empty());
    harness.kill().unwrap();
    harness.wait().unwrap();
    wait_until("containers are left", &|| containers(&docker) == 0);
}
