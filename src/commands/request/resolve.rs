//! Turns a request into the workload of a test.

use std::collections::BTreeSet;

use anyhow::{Error, Result, bail};
use quorate_explain::Options;
use quorate_harness::support::rng::Seed;
use quorate_harness::world::WorldKind;
use quorate_run::judge::gate::Shortfall;
use quorate_workload::guarantee::{Requirements, Wanted};
use quorate_workload::{Aspect, File, Overrides, Workload};

use crate::prepare::worlds::{reject_unsupported, world_of};
use crate::request::Request;
use crate::request::connection::discover_for_test;
use crate::request::database::is_server_file;
use crate::request::latencies::{apply, measured};

/// A request as a workload.
#[derive(Debug, Clone)]
pub struct Resolved {
    pub workload: Workload,
    /// The whole cluster of a database, of which the run may only have the replicas of one key.
    pub cluster: Option<Options>,
    /// What the user has required, if anything. No test begins unless the settings meet that.
    pub stated: Option<Requirements>,
    /// The default requirement, with what the user has stated in its place, if the settings miss it.
    pub missed: Option<(Requirements, Shortfall)>,
    pub clients_in: Option<String>,
    /// The seed in its file, if any.
    pub seed: Option<Seed>,
    /// What neither its file nor an option has set, if Quorate starts a real system.
    pub open: BTreeSet<Aspect>,
    /// Whether its file or an option gives such a system a mode or a setting.
    pub has_mode_or_setting: bool,
}

impl Request {
    /// The faults for an external program without a workload file. `None` leaves the workload as it is.
    fn usual_faults(&self) -> Option<Vec<String>> {
        let faults: &[&str] = match (&self.cluster.system, &self.cluster.maelstrom) {
            _ if self.file.is_some() => return None,
            (Some(_), _) if self.cluster.upgrade_to.is_some() => &[],
            (Some(_), _) => &["partition", "crash"],
            // Nodes written for Maelstrom keep their state in memory.
            (_, Some(_)) if self.cluster.sizes.nodes != ["1"] => &["partition"],
            _ => return None,
        };
        Some(faults.iter().map(ToString::to_string).collect())
    }

    /// The model of a server of the user is tested for its guarantee, as that server is.
    fn usual_expectation(&self) -> Option<String> {
        (self.file.is_none() && self.cluster.like.as_deref().is_some_and(is_server_file))
            .then(|| "promise".to_owned())
    }

    /// The workload file, or else what the options begin with.
    fn first_file(&self) -> Result<File> {
        let location = self.cluster.containers.location.option();
        if let Some(option) = location
            && (self.cluster.system.is_some()
                || self.cluster.maelstrom.is_some()
                || self.cluster.like.is_some())
        {
            bail!("{option} names the cluster; expected no --system, --like or --maelstrom");
        }
        Ok(match &self.file {
            Some(file) => file.content.clone(),
            None if self.is_real() => File::default(),
            None => File::standard(),
        })
    }

    fn is_own_store(&self, file: &File) -> bool {
        self.cluster.maelstrom.is_some() || self.cluster.client.is_some() || file.has_own_store()
    }

    /// Applies the shares of reads and deletes.
    fn set_mix(&self, file: &mut File) -> Result<()> {
        let per_mille = |share: f64| (share * 1000.0).round() as u32;
        match (self.load.deletes, self.load.reads.map(per_mille)) {
            (None, None) => {}
            (None, Some(reads)) => file.set_mix("--read-fraction", reads, 1000 - reads),
            (Some(share), reads) if per_mille(share) + reads.unwrap_or(0) >= 1000 => bail!(
                "--delete-fraction {share}: no writes are left; expected reads and deletes to add up to less than 1"
            ),
            (Some(share), reads) => file.set_deletes(per_mille(share), reads),
        }
        Ok(())
    }

    /// Adds the options that only a real system has.
    fn set_up_system(&self, file: &mut File, has_system: bool) -> Result<()> {
        file.set_of_system(
            "program",
            "--program",
            self.cluster.program.as_ref().map(|path| path.to_string_lossy().into_owned()),
        );
        let promise =
            self.wanted.consistency.clone().filter(|_| has_system && self.is_own_store(file));
        file.set_of_system("client", "--client", self.cluster.client.clone());
        file.set_of_system("promise", "--consistency", promise);
        self.cluster.tls.set_up(file);
        if !has_system {
            self.cluster.allow_full.refuse()?;
        }
        self.cluster.allow_full.set_up(file);
        self.cluster.containers.set_up(file, &[], (self.cluster.start_timeout, self.is_dry_run))?;
        if let Some(version) = &self.cluster.upgrade_to {
            if !has_system {
                bail!("--upgrade-to needs a real system; expected --system as well");
            }
            file.upgrade_to(version);
        }
        Ok(())
    }

    /// What the user has required of a cluster whose guarantee follows from its settings; `None` if nothing.
    pub fn stated(&self, is_own_store: bool) -> Result<Option<Requirements>> {
        let consistency = self.wanted.consistency.clone().filter(|_| !is_own_store);
        if consistency.is_some() && self.expect.is_some() {
            bail!("--consistency and --expect both say what must hold; expected one of the two");
        }
        let wanted = Wanted { consistency, ..self.wanted.clone() };
        wanted.has_requirement_of_theory().then(|| wanted.alone()).transpose().map_err(Error::msg)
    }

    /// Its workload, which only has to do what is declared. A cluster that already runs is discovered.
    pub fn resolve(&self, world: Option<WorldKind>) -> Result<Resolved> {
        let (mut resolved, mut file) = self.resolve_offline(world)?;
        let Some(existing) = resolved.workload.existing() else { return Ok(resolved) };
        reject_unsupported(&resolved.workload, world_of(world, &resolved.workload)?)?;
        file.use_discovered(discover_for_test(
            existing,
            !resolved.workload.nemesis.is_empty(),
            self.is_dry_run,
        )?);
        resolved.workload = file.resolve_to_run()?;
        resolved.open.clear();
        let cluster = resolved
            .workload
            .existing()
            .map(|existing| self.cluster.database.discovered(existing))
            .transpose();
        // Without a rule for this cluster, the default requirement does not apply.
        resolved.cluster =
            if resolved.stated.is_some() { cluster? } else { cluster.unwrap_or_default() };
        Ok(resolved)
    }

    /// The same without discovery, so that whatever is wrong without the cluster is found before it is contacted. Also returns
    /// the file with all options.
    pub(crate) fn resolve_offline(&self, world: Option<WorldKind>) -> Result<(Resolved, File)> {
        let mut file = self.first_file()?;
        if let Some(system) = &self.cluster.system {
            file.make_real(system)?;
        }
        let has_system = self.cluster.containers.location.option().is_some()
            || self.cluster.system.is_some()
            || self.cluster.connect.is_some()
            || file.has_system();
        // With files, the options change the cluster that these describe, and only that goes into the workload.
        let starts_deployment =
            has_system && self.cluster.like.is_none() && !self.cluster.database.from.is_empty();
        let sizes = self.cluster.sizes.clone();
        let is_simulated =
            self.cluster.like.is_some() || !has_system && self.cluster.maelstrom.is_none();
        let mut cluster = match self.cluster.like.as_deref() {
            like if is_simulated => self.cluster.database.simulate(like, &sizes, &mut file)?,
            _ if starts_deployment => None,
            _ if has_system => self.cluster.database.set_up(&mut file).map(|()| None)?,
            _ => self.cluster.database.refuse().map(|()| None)?,
        };
        let is_deployment = is_simulated || starts_deployment;
        let of_system = |mode: &Option<String>| mode.clone().filter(|_| !is_deployment);
        let is_own = self.is_own_store(&file);
        let stated = self.stated(is_own)?;
        let expect = stated.as_ref().map(|_| "promise".to_owned());
        file.apply_overrides(Overrides {
            start_timeout: self.cluster.start_timeout,
            system: self.cluster.system.clone(),
            connect: self.cluster.connect.clone(),
            commands: self.faults.commands.clone(),
            read: of_system(&self.cluster.database.read),
            write: of_system(&self.cluster.database.write),
            maelstrom: self.cluster.maelstrom.clone(),
            maelstrom_workload: self.cluster.maelstrom_workload.clone(),
            condition: self.wanted.consistency.clone().filter(|_| !has_system && is_own),
            clients: self.load.clients,
            keys: self.load.keys,
            rate: self.load.rate,
            ops: self.load.ops,
            time_limit: self.load.time_limit,
            expect: self.expect.clone().or(expect).or(self.usual_expectation()),
            ..if is_deployment { Overrides::default() } else { sizes.overrides()? }
        });
        file.wanted.max_downtime = self.wanted.max_downtime.or(file.wanted.max_downtime);
        file.set_object(self.load.object.as_deref());
        let nemesis = self
            .faults
            .listed(&file, self.cluster.containers.location.option().is_some())?
            .or_else(|| self.usual_faults());
        file.apply_overrides(Overrides { nemesis, ..Overrides::default() });
        self.set_mix(&mut file)?;
        self.set_up_system(&mut file, has_system)?;
        if starts_deployment {
            cluster = Some(self.cluster.database.start(sizes.nodes, &mut file)?);
        }
        if self.cluster.latencies.is_some() && has_system {
            file.set_of_system("delay_links", "--latencies", Some(true));
        }
        let mut workload = file.resolve_to_run()?;
        if let Some(path) = &self.cluster.latencies {
            let world = world_of(world, &workload)?;
            if workload.script.is_some()
                || !has_system && matches!(world, WorldKind::Netns | WorldKind::Remote)
            {
                bail!(
                    "--latencies: these links cannot be delayed; expected --system, or --world sim or processes without a script"
                );
            }
            apply(&mut workload, path, &measured(path)?)?;
        }
        let mut open = workload.real().map_or_default(|real| file.open_aspects(real));
        open.retain(|aspect| *aspect != Aspect::Faults || self.faults.nemesis.is_none());
        let clients_in = self.wanted.clients_in.clone();
        Ok((
            Resolved {
                workload,
                cluster,
                stated,
                missed: None,
                clients_in,
                seed: file.seed(),
                open,
                has_mode_or_setting: starts_deployment || file.has_mode_or_setting(),
            },
            file,
        ))
    }
}
