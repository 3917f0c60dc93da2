//! An application shares a server with Quorate, and only ten connections are free.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use super::is_there;
use super::one_server::Server;
use super::shell::Shell;

/// How a database starts with ten free connections, and how its application connects.
struct Database {
    start: &'static str,
    /// Also shows that the server is ready.
    set_up: &'static str,
    application: &'static str,
    url: &'static str,
    limit: &'static str,
}

const REDIS: Database = Database {
    start: "exec redis-server --bind 127.0.0.1 --port $PORT --save '' --maxclients 10",
    set_up: "true",
    application: r#"[ "$(redis-cli -p $PORT ping)" = PONG ]"#,
    url: "redis://127.0.0.1",
    limit: "10 (maxclients)",
};

const POSTGRESQL: Database = Database {
    start: "$AS_USER initdb --no-sync --auth trust --username postgres data
            exec $AS_USER postgres -D data -h 127.0.0.1 -p $PORT -k '' -c max_connections=13",
    set_up: "psql -h 127.0.0.1 -p $PORT -U postgres -c 'CREATE USER app' -c 'CREATE DATABASE app OWNER app'",
    application: "psql -h 127.0.0.1 -p $PORT -U app -c 'SELECT 1'",
    url: "postgresql://app@127.0.0.1",
    limit: "10 (max_connections)",
};

const MARIADB: Database = Database {
    start: "$AS_USER mariadb-install-db --no-defaults --datadir=$PWD/data --auth-root-authentication-method=normal --skip-test-db
            exec $AS_USER mariadbd --no-defaults --datadir=$PWD/data --socket=$PWD/socket --bind-address=127.0.0.1 --port=$PORT \
                --max-connections=10",
    set_up: "mariadb -h 127.0.0.1 -P $PORT -u root -e 'CREATE DATABASE app; CREATE USER app; GRANT ALL ON app.* TO app'",
    application: "mariadb -h 127.0.0.1 -P $PORT -u app -e 'SELECT 1'",
    url: "mariadb://app@127.0.0.1",
    limit: "10 (max_connections)",
};

/// Only their lengths are not the defaults.
const LOADS: [&str; 3] = [
    "run --duration 2s",
    "torture --runs 2 --duration 1s",
    "compare --duration 1s --warm-up 0s --rounds 1",
];

fn assert_the_application_is_served(database: &Database) {
    let shell = Shell::new();
    let server = Server::start(&shell, database.start, database.set_up);
    let path = if database.url.starts_with("redis") { "" } else { "/app" };
    let connect = format!("--connect {}:{}{path}", database.url, server.port);
    for load in LOADS {
        let plan = shell.quorate(&format!("{load} {connect} --dry-run")).ends(0).flat();
        assert!(plan.contains("connections at most") && plan.contains(database.limit), "{plan}");
        let refusal = shell.quorate(&format!("{load} {connect} --clients 4")).ends(254).err;
        assert!(refusal.contains("half of the free"), "{refusal}");

        let is_over = AtomicBool::new(false);
        let (called, answers) = thread::scope(|scope| {
            let application = scope.spawn(|| {
                let mut answers = Vec::new();
                while !is_over.load(Ordering::Relaxed) {
                    answers.push(server.call(&shell, database.application));
                    thread::sleep(Duration::from_millis(20));
                }
                answers
            });
            let called = shell.quorate(&format!("{load} {connect}"));
            is_over.store(true, Ordering::Relaxed);
            (called, application.join().expect("it does not panic"))
        });
        // The verdict depends on the database, and on a busy machine also on chance.
        assert!(matches!(called.code, Some(0..=2)), "{called:#?}");
        assert!(answers.len() > 1, "{load}");
        for answer in answers {
            answer.ends(0);
        }
    }
}

#[test]
fn the_application_of_a_mariadb_without_galera_is_never_refused() {
    if is_there("galera") {
        assert_the_application_is_served(&MARIADB);
    }
}

mod sample {
    use super::*;

    #[test]
    fn the_application_of_a_redis_is_never_refused() {
        if is_there("redis") {
            assert_the_application_is_served(&REDIS);
        }
    }

    #[test]
    fn the_application_of_a_postgresql_is_never_refused() {
        if is_there("postgresql") {
            assert_the_application_is_served(&POSTGRESQL);
        }
    }

    #[test]
    fn postgresql_is_reached_as_psql_reaches_it() {
        if !is_there("postgresql") {
            return;
        }
        let shell = Shell::new();
        let server = Server::start(&shell, POSTGRESQL.start, POSTGRESQL.set_up);
        let with = |variables: &[(&str, &str)]| {
            let mut command =
                shell.command("run --connect postgresql://app@127.0.0.1/app --dry-run");
            Shell::called(
                command.env("PGPORT", server.port.to_string()).envs(variables.iter().copied()),
            )
        };
        assert!(with(&[]).ends(0).flat().contains(&format!("127.0.0.1:{}", server.port)));
        for name in ["PGSSLCRL", "PGHOSTADDR", "PGSERVICE"] {
            assert!(with(&[(name, "127.0.0.1")]).ends(254).err.contains(name));
        }
    }
}
