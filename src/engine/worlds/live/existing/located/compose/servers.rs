//! Tells the servers of a database from jobs and applications, while none of them runs.
//!
//! A seed job often has the image and the variables of its server, and names the server in its arguments, as in
//! `psql -h postgres`. So what counts is the program that a container starts. What is not recognised is not started.

use std::path::Path;

use serde_json::Value as Json;

use super::super::recognise::word;
use super::engine::{Engine, Inspected, run, texts};
use super::script::commands;
use crate::databases::live::{Existing, System, TestData};
use crate::databases::manifests::server_of_image;

/// Words that may stand before the program in a command of the shell.
const WRAPPERS: [&str; 18] = [
    "exec",
    "env",
    "sh",
    "bash",
    "ash",
    "dash",
    "tini",
    "dumb-init",
    "nohup",
    "nice",
    "python",
    "python3",
    "then",
    "else",
    "do",
    "{",
    "busybox",
    "setsid",
];
/// These take a user first, who is often named like the server.
const USER_SWITCHES: [&str; 4] = ["gosu", "su-exec", "su", "runuser"];
/// A job may start a server for a moment, to load data into its files.
const JOB_NAMES: [&str; 10] =
    ["init", "setup", "migrat", "load", "restore", "import", "job", "fixture", "reset", "backup"];
/// The files in a folder that only configures a server.
const CONFIGURATION: [&str; 17] = [
    "acl",
    "cfg",
    "cnf",
    "conf",
    "cql",
    "crt",
    "gitkeep",
    "hcl",
    "js",
    "key",
    "md",
    "pem",
    "properties",
    "sh",
    "sql",
    "yaml",
    "yml",
];

/// Whether a container runs a node or a helper of a database.
pub(super) fn is_server(engine: Engine, inspected: &Inspected, url: Option<&Existing>) -> bool {
    let Inspected { container, command, .. } = inspected;
    if url.is_some_and(|url| url.nodes.iter().any(|node| container.is_called(node))) {
        return true;
    }
    let service = container.service.to_lowercase();
    // Cassandra calls some of its nodes seeds, as in `cassandra-seed`.
    if service == "seed"
        || service
            .split(['-', '_', '.'])
            .any(|part| JOB_NAMES.iter().any(|job| part.starts_with(job)))
    {
        return false;
    }
    let serves_clients = System::all()
        .filter_map(|system| system.test_data.map(TestData::port))
        .any(|port| inspected.bound_ports.contains(&port));
    serves_clients
        || is_server_command(command, &|path| script(engine, inspected, path))
        || server_of_image(&inspected.image).is_some() && has_default_command(engine, inspected)
}

/// Whether a command of this script starts a server. `read` returns the text of a script that it calls.
fn starts_server(script: &str, read: &dyn Fn(&str) -> Option<String>) -> bool {
    let commands = commands(script);
    // A job may start a server in the background, load data, and exit.
    let waits =
        commands.last().is_some_and(|last| ["wait", "fg", "tail"].contains(&&*last.words[0]))
            && commands.iter().all(|command| command.words[0] != "kill");
    commands.iter().any(|command| {
        let detaches = command
            .words
            .windows(2)
            .any(|pair| pair[1] == "--fork" || pair == ["--daemonize", "yes"]);
        (waits || !command.is_in_background && !detaches) && is_server_command(&command.words, read)
    })
}

fn is_server_command(words: &[String], read: &dyn Fn(&str) -> Option<String>) -> bool {
    let [first, arguments @ ..] = words else { return false };
    let program = word(first);
    let is_option = |word: &str| word.starts_with('-');
    // Options only get here after a wrapper, as in `bash -ec SCRIPT`.
    if is_option(first) && !first.starts_with("--") && first.contains('c') {
        return arguments
            .iter()
            .find(|word| !is_option(word))
            .is_some_and(|script| starts_server(script, read));
    }
    if WRAPPERS.contains(&program) || is_option(first) || first.contains('=') {
        return is_server_command(arguments, read);
    }
    if USER_SWITCHES.contains(&program) {
        let user = arguments.iter().position(|word| !is_option(word));
        return user.is_some_and(|user| is_server_command(&arguments[user + 1..], read));
    }
    if program == "java" {
        return arguments.iter().any(|class| class.contains('.') && is_launcher(class, &[]));
    }
    if is_launcher(program, arguments) {
        return !arguments
            .iter()
            .any(|word| ["--version", "--help", "--single"].contains(&word.as_str()));
    }
    let Some(text) = read(first) else { return false };
    // An entry point such as `docker-entrypoint.sh psql` does what its arguments say, whatever else it could do.
    let obeys_arguments = ["exec \"$@\"", "exec $@", "case ", "$1\" =", "$1 ="]
        .iter()
        .any(|sign| text.contains(sign));
    if obeys_arguments && arguments.first().is_some_and(|word| !is_option(word)) {
        is_server_command(arguments, read)
    } else {
        starts_server(&text, &|_| None)
    }
}

fn is_launcher(program: &str, arguments: &[String]) -> bool {
    let mut launchers =
        System::all().flat_map(|system| system.launchers.unwrap_or(system.programs));
    launchers.any(|launcher| match launcher.split_once(' ') {
        Some((name, subcommand)) => {
            name == program && arguments.first().is_some_and(|first| first == subcommand)
        }
        None => *launcher == program.trim_end_matches(".sh").trim_end_matches(".py"),
    })
}

/// The text of a script in a container that does not run.
fn script(engine: Engine, inspected: &Inspected, name: &str) -> Option<String> {
    // Copying a compiled program would take long, and show nothing.
    const COPY: &str = r#""$0" cp "$1" - | tar -xOf - | head -c 65536"#;
    if !name.contains(['/', '.']) && inspected.command.first().is_none_or(|program| program != name)
    {
        return None;
    }
    let mut paths = [&inspected.folder, "/usr/local/bin", "/usr/bin", "/bin"]
        .map(|folder| Path::new("/").join(folder).join(name))
        .to_vec();
    paths.dedup();
    paths.iter().find_map(|path| {
        let source = format!("{}:{}", inspected.container.id, path.display());
        // Podman copies nothing from a file that is mounted into a stopped container.
        let of_host = || {
            let (_, file) = inspected.sources.iter().find(|(inside, _)| inside == path)?;
            std::fs::read_to_string(file).ok()
        };
        run(&["sh", "-c", COPY, engine.name], &[&source])
            .ok()
            .filter(|text| !text.is_empty())
            .or_else(of_host)
            .filter(|text| !text.is_empty() && !text.contains('\0'))
    })
}

/// Whether a container does what its image is made for, perhaps with other options.
fn has_default_command(engine: Engine, inspected: &Inspected) -> bool {
    let printed = run(&[engine.name, "image", "inspect"], &[&inspected.image]).unwrap_or_default();
    let Ok(image) = serde_json::from_str::<Json>(&printed) else { return false };
    let [entry_point, default] = ["Entrypoint", "Cmd"].map(|name| texts(&image[0]["Config"][name]));
    inspected.command.strip_prefix(&entry_point[..]).is_some_and(|arguments| {
        let before_options = |words: &[String]| {
            words.iter().take_while(|word| !word.starts_with('-')).cloned().collect::<Vec<_>>()
        };
        let given = before_options(arguments);
        let is_shell = inspected.command.iter().any(|argument| WRAPPERS.contains(&word(argument)));
        arguments == default || !is_shell && (given.is_empty() || given == before_options(&default))
    })
}

/// Whether a path that is mounted into a server may have data. What cannot be read from here may.
pub(super) fn may_have_data(path: &Path) -> bool {
    let is_configuration = |file: &walkdir::DirEntry| {
        let name = file.file_name().to_string_lossy();
        file.file_type().is_dir()
            || CONFIGURATION.contains(&name.rsplit('.').next().unwrap_or_default())
    };
    // The engine creates a missing folder.
    if path.try_exists().is_ok_and(|exists| !exists) {
        return false;
    }
    !path.is_file()
        && !walkdir::WalkDir::new(path)
            .into_iter()
            .all(|file| file.as_ref().is_ok_and(is_configuration))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_program_of_a_command_counts_however_it_is_wrapped() {
        let servers = [
            "etcd --name a",
            "/usr/bin/redis-sentinel s.conf",
            "consul agent -server",
            "java -cp x kafka.Kafka k",
            "postgres",
            "zkServer.sh start-foreground",
        ];
        let jobs = [
            "etcdctl --endpoints etcd put a 0",
            "psql -U postgres -h postgres",
            "consul kv put a 0",
            "echo mongod",
            "echo \"Waiting; postgres is not up\"",
            "redis-server & redis-cli flushall",
            "etcd --version",
            "cqlsh cassandra",
        ];
        let wrappers = [
            "CMD",
            "sh -c 'CMD'",
            "bash -ec 'sleep 5 && exec CMD'",
            "until nc -z \\\n etcd 1; do sleep 1; done\n# ; etcd\nA=1 CMD",
            "gosu postgres CMD",
            "su - postgres -c 'CMD'",
            "tini -- entrypoint.sh CMD",
            "/start.sh n1",
            "entrypoint.sh sh /start.sh",
        ];
        for wrapper in wrappers {
            for command in servers.iter().chain(&jobs) {
                let read = |path: &str| match path {
                    "entrypoint.sh" => Some("postgres -C port\nexec \"$@\"".to_owned()),
                    "/start.sh" => Some(format!("#!/bin/sh\nset -e\nexec {command} $1")),
                    _ => None,
                };
                let script = wrapper.replace("CMD", command);
                assert_eq!(
                    starts_server(&script, &read),
                    servers.contains(command),
                    "{script}: {command}"
                );
            }
        }
    }
}
