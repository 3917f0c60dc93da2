//! What the arguments of `quorate explain` name: a database, a workload or a quorum system.

use anyhow::{Result, bail};
use quorate_harness::quorum::ReadWriteSystem;
use quorate_nodes::running::{Members, discover};
use quorate_workload::File;

use crate::explain::Explain;
use crate::explain::quorums::QuorumOptions;
use crate::request::database::is_server_file;
use crate::request::sizes::Sizes;
use crate::request::subject::Subject;
use crate::request::{Cluster, NamedFile};

impl Explain {
    /// Whether all clusters after `--from` are to be judged. Any option about one cluster says no.
    pub fn is_about_all_clusters(&self) -> Result<bool> {
        let QuorumOptions { n, r, w, f, reads, quorums, system, nodes, .. } = &self.system;
        let has_quorums = n.is_some()
            || !nodes.is_empty()
            || [r, w, f, reads, quorums, system].iter().any(|it| it.is_some());
        let is_named = self.is_named()
            || self.request.cluster.sizes.protocol.is_some()
            || self.request.cluster.containers.location.option().is_some()
            || !self.search.search.is_empty();
        let about_one = (self
            .request
            .cluster
            .database
            .about_one()
            .or(self.about_one())
            .or(self.about_quorums()))
        .or((has_quorums || is_named).then_some("a database or its size"));
        match (self.repository.given(), about_one) {
            (Some(all), Some(one)) => bail!(
                "{all} is about all clusters in the files, and {one} about one; expected one of the two"
            ),
            (None, Some(_)) => Ok(false),
            (all, None) => {
                let is_about_all =
                    all.is_some() || self.request.cluster.database.may_have_several()?;
                is_about_all.then(|| self.request.cluster.tls.refuse()).transpose()?;
                Ok(is_about_all)
            }
        }
    }

    /// Whether nothing is asked but the figures of a quorum system, or a search for one.
    pub fn is_about_figures(&self) -> bool {
        let is_named = self.is_named()
            || self.request.cluster.connect.is_some()
            || self.request.cluster.containers.location.option().is_some();
        !is_named
            && !self.request.cluster.database.is_any()
            && !self.has_question()
            && self.request.faults.nemesis.is_none()
            && self.request.cluster.sizes.protocol.is_none()
            && !self.system.has_spare_nodes()
    }

    pub fn refuse_contradictions(&self) -> Result<()> {
        if let Some(system) = &self.system.system
            && (ReadWriteSystem::named(system).is_err()
                || self.system.n.is_some()
                || self.system.reads.is_some()
                || !self.search.search.is_empty())
        {
            let database = system.split('@').next().unwrap_or(system);
            bail!(
                "--system {system}: expected `quorate explain {database}` for a database, or --quorums {system} for a \
                 quorum system"
            );
        }
        if let Some(option) = self.request.cluster.containers.location.option()
            && (self.is_named()
                || self.request.cluster.database.is_named(None)
                || self.system.n.is_some()
                || !self.search.search.is_empty())
        {
            bail!(
                "{option} names the cluster; expected no other database, file or number of nodes"
            );
        }
        if self.request.cluster.connect.is_some()
            || self.request.cluster.containers.location.option().is_some()
        {
            self.system.refuse_quorums("the cluster")?;
            if self.request.cluster.sizes.protocol.is_some() {
                bail!("--protocol does not apply to a database; expected --read and --write");
            }
        } else {
            self.request.cluster.tls.refuse()?;
        }
        if !self.search.search.is_empty() && !self.is_about_figures() {
            bail!(
                "--search finds quorums; expected no database, faults or requirements, which need given ones"
            );
        }
        Ok(())
    }

    pub fn subject(&self, prefers_database: bool) -> Result<Subject> {
        let Cluster { connect, tls, containers, database, like, sizes, .. } = &self.request.cluster;
        let listed = connect.as_ref().map(|url| tls.cluster(url)).transpose()?;
        let url = listed.as_ref();
        let discovered =
            match containers.location.cluster(url, tls, |found| found.inspect(url.is_some()))? {
                None => url.map(|url| discover(url, Members::Answering)).transpose()?,
                in_containers => in_containers,
            };
        if let Some(existing) = discovered {
            return self.request.of_options(database.discovered(&existing)?);
        }
        let is_named = self.is_named() || database.is_named(None);
        if is_named {
            let path = self.request.file.as_ref().map(|file| file.path.display().to_string());
            self.system
                .refuse_quorums(like.as_deref().or(path.as_deref()).unwrap_or("the database"))?;
        }
        let (mut file, mut request) = (File::default(), self.request.clone());
        request.cluster.sizes =
            Sizes { protocol: sizes.protocol.clone(), ..self.system.sizes(is_named, &mut file)? };
        if !is_named {
            return request.of_simulated(file, prefers_database);
        }
        // The answer for a server has a table of all its settings, so a list is only explained in full for its first value.
        if let Some(NamedFile { path, content }) = &self.request.file
            && is_server_file(&path.to_string_lossy())
            && !self.has_question()
            && !content.has("runbook")
        {
            let mut file = content.clone();
            database.choose_settings(&mut file);
            file.described_store()?;
            request.cluster.database = database.with_first_values();
        }
        request.subject(prefers_database)
    }

    /// Whether the user has named a database or a workload.
    fn is_named(&self) -> bool {
        self.request.file.is_some() || self.request.cluster.like.is_some()
    }
}
