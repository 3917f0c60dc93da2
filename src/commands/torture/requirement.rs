//! What a campaign must show. It has the requirement of `quorate run`, also if it draws its modes.

use std::cmp::Reverse;

use anyhow::Result;
use quorate_run::judge::gate::Shortfall;
use quorate_workload::guarantee::Requirements;
use quorate_workload::{Aspect, Expectation, Target, Workload};

use crate::request::Request;
use crate::request::resolve::Resolved;

/// The test of a request, with the aspects that the campaign may vary, and with what its settings miss.
pub(super) fn test(request: &Request) -> Result<Resolved> {
    let mut test = request.resolve(None)?;
    if request.file.is_some() || !matches!(test.workload.target, Target::Installed(_)) {
        // A file says itself what varies.
        let campaign = test.workload.clone();
        return if campaign.draws_modes() {
            of_drawn_modes(request, test, &campaign)
        } else {
            request.hold_to_requirement(test)
        };
    }
    if test.has_mode_or_setting {
        // That is the cluster under test, with the defaults that it has in a single run.
        test.open.retain(|aspect| *aspect != Aspect::Nodes && !Aspect::MODES.contains(aspect));
    }
    let mut campaign = test.workload.clone();
    campaign.vary(test.open.clone());
    if campaign.draws_modes() {
        test.workload.expect = Expectation::Promise;
        return of_drawn_modes(request, test, &campaign);
    }
    // A stated requirement or expectation is about the default modes, so none are drawn.
    if !test.has_mode_or_setting && campaign.varied.contains(&Aspect::Settings) {
        test.workload.use_durable_setting();
    }
    let mut test = request.hold_to_requirement(test)?;
    // If the guarantee meets the requirement, it is checked under all drawn faults that it should survive, and on all objects.
    if test.missed.is_none()
        && request.expect.is_none()
        && campaign.varied.contains(&Aspect::Faults)
    {
        test.workload.expect = Expectation::Promise;
    }
    if test.workload.expect != Expectation::Promise {
        test.open.remove(&Aspect::Object);
    }
    Ok(test)
}

/// Each run is held to the guarantee of its own modes. The strongest modes must also meet the requirement.
fn of_drawn_modes(request: &Request, mut test: Resolved, campaign: &Workload) -> Result<Resolved> {
    test.ensure_requirements_for_clients()?;
    let mut shortfalls: Vec<(Requirements, Shortfall)> = Vec::new();
    for mut workload in campaign.with_each_mode() {
        if campaign.varied.contains(&Aspect::Settings) {
            workload.use_durable_setting();
        }
        let run = Resolved { workload, ..test.clone() };
        // Modes without a rule show nothing.
        if run.deployment().is_err() {
            continue;
        }
        match request.hold_to_requirement(run)?.missed {
            Some(missed) => shortfalls.push(missed),
            None => return Ok(test),
        }
    }
    test.missed = shortfalls
        .into_iter()
        .min_by_key(|(_, shortfall)| (shortfall.unmet.len(), Reverse(shortfall.guaranteed)));
    Ok(test)
}

/// The settings that a campaign chooses in the place of the vendor's defaults, as a clause.
pub(super) fn durable_settings(test: &Resolved, campaign: &Workload) -> Option<String> {
    let settings: Vec<String> =
        if campaign.draws_modes() && campaign.varied.contains(&Aspect::Settings) {
            let of_modes =
                campaign.with_each_mode().into_iter().filter_map(|run| run.durable_setting());
            of_modes.take(1).map(|(name, value)| format!("{name}={value}")).collect()
        } else if !test.has_mode_or_setting
            && campaign.own_server().is_none()
            && !campaign.target.is_existing()
        {
            campaign
                .real()?
                .spec
                .settings
                .iter()
                .map(|(name, value)| format!("{name}={value}"))
                .collect()
        } else {
            Vec::new()
        };
    (!settings.is_empty()).then(|| {
        format!(
            "the servers have {}, which is safer than the vendor's default",
            settings.join(" and ")
        )
    })
}

#[cfg(test)]
mod tests {
    use quorate_databases::driver::Driver;

    use super::*;

    fn request(system: &Driver) -> Request {
        let mut request = Request::default();
        request.cluster.system = Some(system.facts().name.to_owned());
        request
    }

    #[derive(Debug, PartialEq)]
    enum Standing {
        Meets,
        Misses(String),
        /// No rule covers the cluster, so its runs must show this.
        Expects(Expectation),
        Refused,
    }

    fn standing(test: Result<Resolved>) -> Standing {
        let Ok(test) = test else { return Standing::Refused };
        match &test.missed {
            Some((_, shortfall)) => Standing::Misses(shortfall.why().to_owned()),
            None if test.deployment().is_ok() => Standing::Meets,
            None => Standing::Expects(test.workload.expect),
        }
    }

    #[test]
    fn run_and_torture_agree_on_every_mode_of_every_database() {
        let mut never_meet = Vec::new();
        for system in Driver::startable() {
            let name = system.facts().name;
            let mut has_safe_mode = false;
            let mut campaign = request(system).resolve(None).unwrap().workload;
            campaign.varied = Aspect::MODES.into();
            for run in campaign.with_each_mode() {
                let modes = run.real().unwrap().modes;
                // Each mode is tried with the vendor's defaults, and with the durable setting.
                let durable = run.durable_setting().map(|(name, value)| (name.to_owned(), value));
                for set in [Vec::new(), Vec::from_iter(durable)] {
                    let mut given = request(system);
                    given.cluster.database.read = Some(modes.read.to_owned());
                    given.cluster.database.write = Some(modes.write.to_owned());
                    given.cluster.database.set = set;
                    let of_run = standing(given.test(None));
                    assert_eq!(standing(test(&given)), of_run, "{name} {modes:?}");
                    has_safe_mode |= of_run == Standing::Meets;
                }
            }
            let without_options = standing(test(&request(system)));
            if system.internals.campaign.is_some() {
                assert_eq!(without_options == Standing::Meets, has_safe_mode, "{name}");
            } else {
                // Such a campaign draws no modes.
                assert_eq!(without_options, standing(request(system).test(None)), "{name}");
            }
            if !has_safe_mode {
                never_meet.push(name);
            }
        }
        // The servers of PostgreSQL have no failover. Apart from Redis, no rule covers the servers of the others.
        assert_eq!(
            never_meet,
            ["hdfs", "ovsdb", "postgresql", "rabbitmq", "redis", "redis-cluster"]
        );
    }
}
