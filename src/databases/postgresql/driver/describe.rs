//! What one server reports about itself, about the standbys that it feeds, and about the server that feeds it.
//!
//! Servers know each other only by addresses and application names. The application name of a member is its
//! [group](crate::topology::Node::group) until [`super::members`] has matched the views. Until then, too, a
//! receiver that cannot confirm a commit has the weight 0.

use std::io;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use tokio_postgres::{Error, SimpleQueryRow};

use super::members::{ELECTORS, UNMONITORED};
use super::patroni::{self, Patroni};
use super::session::{Session, column, text};
use super::{COMMIT, FACTS, FAILOVER, FSYNC, PORT, PRODUCT, STANDBYS};
use crate::cluster::view::{Peer, View};
use crate::driver::url::VIA;
use crate::driver::{Cluster, Member};
use crate::postgresql::patroni::NAME as PATRONI;
use crate::postgresql::standbys::Synchronous;
use crate::topology::Role;

const SERVER: &str = "SELECT pg_is_in_recovery(), pg_postmaster_start_time(), current_setting('cluster_name'), \
     host(inet_server_addr()), current_setting('synchronous_commit'), \
     current_setting('synchronous_standby_names'), current_setting('fsync'), quote_ident(current_user), \
     pg_has_role('pg_read_all_stats', 'USAGE'), inet_server_port()";
/// Anyone sees the names, but only some the addresses. Unlike a standby, a subscriber is connected to a database.
const SENDERS: &str = "SELECT r.application_name, host(r.client_addr), a.datid IS NULL AND r.application_name \
     NOT IN ('pg_basebackup', 'pg_receivewal', 'barman_receive_wal', 'barman_streaming_backup'), \
     r.pid, r.state IS NOT NULL AND r.flush_lsn IS NULL FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid) ORDER BY 1, r.client_addr";
/// The receivers that lack a position in the log, or are silent. An idle one replies every ten seconds by default.
const BEHIND: &str = "SELECT pid FROM pg_stat_replication WHERE state <> 'streaming' OR flush_lsn < '{position}' \
     OR reply_time < now() - interval '15 s'";
/// A receiver that does not have the last write after this time lags.
const CATCH_UP: Duration = Duration::from_secs(4);
/// Anyone sees whether there is a row.
const RECEIVER: &str = "SELECT sender_host, sender_port FROM pg_stat_wal_receiver";
/// The server picks the parts of the setting, which may also have a password.
const CONNINFO: &str = r"SELECT substring(setting from '(?:^|\s)host\s*=\s*''?([^''\s]+)'),
     substring(setting from '(?:^|\s)port\s*=\s*''?(\d+)'),
     substring(setting from '(?:^|\s)application_name\s*=\s*''?([^''\s]+)')
     FROM pg_settings WHERE name = 'primary_conninfo'";
const RIGHTS: &str = "SELECT quote_ident(current_database()), quote_ident(current_schema()), \
     has_schema_privilege(current_schema(), 'CREATE'), \
     current_setting('default_transaction_read_only') = 'on' AND NOT pg_is_in_recovery()";
const APPLICATIONS: &str = "SELECT DISTINCT lower(application_name) FROM pg_stat_activity";

/// The tools that promote standbys, by how the application names of their sessions begin.
const TOOLS: [(&str, &str); 4] = [
    ("patroni", PATRONI),
    ("repmgr", "repmgr"),
    ("pgautofailover", "pg_auto_failover"),
    ("cnpg", "CloudNativePG"),
];
/// The application name of a standby that has neither one of its own nor a `cluster_name`.
const NAMELESS: &str = "walreceiver";

pub(super) async fn describe(cluster: &Cluster, member: &Member) -> io::Result<View> {
    patroni::given_port(member)?;
    let mut session = Session::open(&member.endpoint(PORT), None).await?;
    let failed = |error| io::Error::other(text(&error));
    let (product, version) = product(&session.value("SELECT version()").await.map_err(failed)?);
    // A server does not know the standbys that are down.
    let mut view = View { is_partial: true, ..View::new(&product, &version, "") };
    if product != PRODUCT {
        view.notes.push(format!("The members and settings of {product} are not discovered."));
        return Ok(view);
    }
    session.verify(&member.access, None).await?;
    let mut asking = Asking { session, member, view };
    asking.ask(cluster.statements.get("create").is_none()).await.map_err(failed)?;
    Ok(asking.view)
}

/// The product and its version in the result of `version()`.
fn product(banner: &str) -> (String, String) {
    let mut words = banner.split([' ', ',']);
    let name = words.next().unwrap_or_default();
    let mut words = words.map(|word| word.trim_start_matches('v'));
    let version = words.find(|word| word.starts_with(|c: char| c.is_ascii_digit()));
    let (name, version) = match version.unwrap_or_default().split_once("-YB-") {
        Some((_, own)) => ("YugabyteDB", own),
        None => (name, version.unwrap_or_default()),
    };
    (name.to_owned(), version.to_owned())
}

/// Whether a name tells nodes apart. Debian calls all servers `15/main` or similar.
fn is_telling(name: &str) -> bool {
    !name.is_empty() && name != NAMELESS && !name.contains('/')
}

struct Asking<'a> {
    session: Session,
    member: &'a Member,
    view: View,
}

impl Asking<'_> {
    /// The rows of a query. If the server does not permit or know it, there are none, and a note says so.
    async fn rows(&mut self, what: &str, query: &str) -> Result<Vec<SimpleQueryRow>, Error> {
        let is_lasting = |error: &Error| {
            error.code().is_some_and(|code| matches!(code.code().get(..2), Some("42" | "0A")))
        };
        match self.session.rows(query).await {
            Err(error) if is_lasting(&error) => {
                self.view.notes.push(format!("{what} cannot be read: {}.", text(&error)));
                Ok(Vec::new())
            }
            result => result,
        }
    }

    async fn ask(&mut self, checks_rights: bool) -> Result<(), Error> {
        let Some(server) = self.rows("The settings", SERVER).await?.pop() else { return Ok(()) };
        let [is_standby, started, name, ip, commit, standbys, fsync, user, sees_all, port] =
            std::array::from_fn(|index| column(&server, index));
        let Some(synchronous) = Synchronous::parse(standbys) else {
            self.view.notes.push(format!("The value of {STANDBYS} is not understood: {standbys}."));
            return Ok(());
        };
        let is_standby = is_standby == "t";
        // Standbys are copies of the primary, so nothing on their disks tells them apart.
        self.view.own = format!("started at {started}");
        self.view.rule = Some(FACTS.name);
        self.view.write = FACTS.writes.iter().map(|mode| mode.name).find(|mode| *mode == commit);
        for (name, value) in
            [(COMMIT, commit), (STANDBYS, &synchronous.to_string()), (FSYNC, fsync)]
        {
            self.view.settings.insert(name.to_owned(), value.to_owned());
        }
        let query = "SELECT system_identifier FROM pg_control_system()";
        if let Some(row) = self.rows("The identifier of the cluster", query).await?.pop() {
            column(&row, 0).clone_into(&mut self.view.cluster);
        }
        self.find_failover().await?;
        let mut patroni = None;
        if self.view.settings.get(FAILOVER).is_some_and(|tool| tool == PATRONI) {
            patroni = Some(
                Patroni::ask(self.member, &mut self.session, &self.view.cluster, (ip, port)).await,
            );
        }
        // Patroni gives all its servers one `cluster_name`.
        let name =
            patroni.as_ref().map_or(name, |patroni| patroni.own.as_deref().unwrap_or_default());
        let shown = if is_telling(name) { name } else { &self.member.name };
        let mut own = Peer::new(&self.view.own, shown, &self.member.at(PORT).to_string());
        name.clone_into(&mut own.node.group);
        if is_standby {
            self.add_standby(own).await?;
        } else {
            own.node.roles = vec![Role::Primary];
            self.view.members.push(own);
        }
        let is_inspection = self.member.endpoint(PORT).access.is_inspection();
        let behind = if is_inspection && !is_standby { self.behind().await? } else { Vec::new() };
        self.add_receivers(ip, &synchronous, (is_standby, &behind)).await?;
        if sees_all != "t" {
            self.view.settings.insert(UNMONITORED.to_owned(), user.to_owned());
        }
        let known = self.view.members.len();
        if let Some(patroni) = patroni {
            patroni.add_to(&mut self.view);
            self.view
                .notes
                .extend(patroni::remarks(&self.view).into_iter().filter(|_| is_inspection));
        }
        if let Some(via) = self.member.access.option(VIA).filter(|_| !is_inspection) {
            self.view.notes.push(format!(
                "All clients connect to {via}, which chooses the server. The node that is named with an operation need not have served it."
            ));
        }
        self.add_electors();
        if sees_all != "t" && known > 1 && self.view.members.len() == known {
            self.view.notes.push(format!(
                "Only nodes in the URL are asked: the addresses of others need GRANT pg_monitor TO {user}."
            ));
        }
        if checks_rights { self.check_rights(user).await } else { Ok(()) }
    }

    /// Adds this standby, and the server that feeds it. That counts as the primary until it says otherwise.
    async fn add_standby(&mut self, mut own: Peer) -> Result<(), Error> {
        let receiver = self.rows("pg_stat_wal_receiver", RECEIVER).await?.pop();
        let configured = self.rows("primary_conninfo", CONNINFO).await?.pop();
        let given = configured.as_ref().map_or("", |row| column(row, 2));
        let name = [given, &own.node.group].into_iter().find(|name| !name.is_empty());
        own.node.group = name.unwrap_or(NAMELESS).to_owned();
        let has_host = |row: &&SimpleQueryRow| !column(row, 0).is_empty();
        let is_streaming = receiver.iter().any(|row| has_host(&row));
        let mut source = match receiver.iter().chain(&configured).find(has_host) {
            // Otherwise it is a socket, or a list of hosts.
            Some(row) if !column(row, 0).contains(['/', ',']) => Peer {
                port: Some(column(row, 1).parse().unwrap_or(PORT)),
                is_up: is_streaming.then_some(true),
                ..Peer::new("", "", column(row, 0))
            },
            _ => Peer { is_up: Some(receiver.is_some()), ..Peer::new("", "primary", "") },
        };
        source.node.roles = vec![Role::Primary];
        self.view.members.extend([own, source]);
        Ok(())
    }

    /// The process IDs of the senders whose receivers do not catch up with this primary in time.
    async fn behind(&mut self) -> Result<Vec<String>, Error> {
        let position =
            self.rows("The position in the log", "SELECT pg_current_wal_flush_lsn()").await?;
        let Some(position) = position.first().map(|row| column(row, 0)) else {
            return Ok(Vec::new());
        };
        let (query, begun) = (BEHIND.replace("{position}", position), Instant::now());
        loop {
            let rows = self.rows("The lag of standbys", &query).await?;
            if rows.is_empty() || begun.elapsed() > CATCH_UP {
                return Ok(rows.iter().map(|row| column(row, 0).to_owned()).collect());
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Adds the standbys that this server feeds, and other receivers of its log that commits may wait for. Those of a
    /// standby confirm none, since cascading replication is asynchronous.
    async fn add_receivers(
        &mut self,
        own_ip: &str,
        synchronous: &Synchronous,
        (cascades, behind): (bool, &[String]),
    ) -> Result<(), Error> {
        let rows = self.rows("pg_stat_replication", SENDERS).await?;
        let is_mute = |row: &SimpleQueryRow| {
            cascades || column(row, 4) == "t" || behind.iter().any(|pid| pid == column(row, 3))
        };
        // A standby that has connected again also has the row of its old connection, until that times out.
        let mut rows: Vec<&SimpleQueryRow> = rows.iter().collect();
        rows.sort_by_key(|row| (column(row, 0), column(row, 1), is_mute(row)));
        rows.dedup_by(|old, kept| {
            let is_same = [0, 1].iter().all(|index| column(old, *index) == column(kept, *index));
            is_same && is_mute(old) && is_telling(column(old, 0))
        });
        let are_mute: Vec<bool> = rows.iter().map(|row| is_mute(row)).collect();
        let rows: Vec<(&str, &str, bool)> = rows
            .iter()
            .map(|row| (column(row, 0), column(row, 1), column(row, 2) == "t"))
            .collect();
        let mut shares_host = false;
        for (&(name, ip, is_standby), is_mute) in rows.iter().zip(are_mute) {
            if !is_standby && !synchronous.lists(name) {
                continue;
            }
            // The port of a standby is unknown, so its address only identifies it if it is alone there.
            let is_shared = ip.parse().is_ok_and(|parsed: IpAddr| {
                let there =
                    rows.iter().filter(|(_, other, is_standby)| *is_standby && *other == ip);
                parsed.is_loopback() || ip == own_ip || there.count() > 1
            });
            shares_host |= is_standby && is_shared;
            let host = if is_standby && !is_shared { ip } else { "" };
            let is_unique = rows.iter().filter(|(other, ..)| *other == name).count() == 1;
            let shown = if host.is_empty() || is_unique && is_telling(name) { name } else { host };
            let mut peer = Peer { is_up: Some(true), ..Peer::new("", shown, host) };
            name.clone_into(&mut peer.node.group);
            peer.node.weight = (!is_mute).into();
            if !is_standby {
                peer.node.roles = vec![Role::Passive];
            }
            self.view.members.push(peer);
        }
        if shares_host {
            let note = "Servers that share a host are only asked if the URL has their ports.";
            self.view.notes.push(note.to_owned());
        }
        Ok(())
    }

    /// Notes the containers with Patroni's etcd, for `explain`.
    fn add_electors(&mut self) {
        let helpers = self
            .member
            .access
            .spec
            .as_ref()
            .filter(|spec| spec.is_read_only)
            .map_or(&[][..], |spec| &spec.site.helpers);
        if !helpers.is_empty() {
            let names: Vec<&str> = helpers.iter().map(|helper| &*helper.name).collect();
            self.view.settings.insert(ELECTORS.to_owned(), names.join(","));
        }
    }

    async fn find_failover(&mut self) -> Result<(), Error> {
        let rows = self.rows("pg_stat_activity", APPLICATIONS).await?;
        let is_there = |start: &str| rows.iter().any(|row| column(row, 0).starts_with(start));
        if let Some((_, tool)) = TOOLS.into_iter().find(|(start, _)| is_there(start)) {
            self.view.settings.insert(FAILOVER.to_owned(), tool.to_owned());
        }
        Ok(())
    }

    /// Notes it if the user cannot create the table. Only a run needs that.
    async fn check_rights(&mut self, user: &str) -> Result<(), Error> {
        let Some(row) = self.rows("The rights", RIGHTS).await?.pop() else { return Ok(()) };
        let problem = match [0, 1, 2, 3].map(|index| column(&row, index)) {
            [database, "", ..] => format!(
                "the search_path has no schema that {user} may use in the database {database}; expected \
                 ?search_path=SCHEMA in the URL"
            ),
            [database, schema, "f", _] => format!(
                "{user} may not create tables in the database {database}; expected another one in the URL, as in \
                 postgresql://HOST/DATABASE, or GRANT CREATE ON SCHEMA {schema} TO {user}"
            ),
            [.., "t"] => "default_transaction_read_only is on; expected off".to_owned(),
            _ => return Ok(()),
        };
        self.view.notes.push(format!("A run cannot create its table: {problem}."));
        self.view.read_only_reason = Some(problem);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn products_are_recognised() {
        for (banner, name, version) in [
            ("PostgreSQL 15.18 (Debian 15.18-0+deb12u1) on x86_64-pc-linux-gnu", PRODUCT, "15.18"),
            ("PostgreSQL 18.6, compiled by Visual C++ build 1944, 64-bit", PRODUCT, "18.6"),
            (
                "CockroachDB CCL v23.1.11 (x86_64-pc-linux-gnu, built 2023/09/27)",
                "CockroachDB",
                "23.1.11",
            ),
            ("PostgreSQL 11.2-YB-2.20.1.0-b0 on x86_64-pc-linux-gnu", "YugabyteDB", "2.20.1.0-b0"),
            ("Other", "Other", ""),
        ] {
            assert_eq!(product(banner), (name.to_owned(), version.to_owned()));
        }
    }
}
