//! What theory, simulation, exploration and a real cluster do with each setting of a database.

use quorate_harness::uses::{Method, Omission, Use, Uses, is_same_name};

use quorate_harness::uses::Bearing;
use quorate_harness::uses::Use::{NotModelled, Used, WithoutBearing};

use super::{DatabaseSettings, Settings};

/// The option of a setting, and its uses, which may depend on the values of all settings.
pub type SettingUses = (&'static str, fn(&DatabaseSettings<'_>) -> Uses);

/// Commands on real nodes refuse such a setting.
pub(crate) const NOT_APPLIED: Use =
    NotModelled(Bearing::Safety, "Quorate cannot set it on real nodes");

pub(crate) const EVERYWHERE: Uses = [Used; 4];
pub const ONLY_IN_MODELS: Uses = [Used, Used, Used, NOT_APPLIED];
/// A setting that changes what can be advised or assumed, but not how the protocol works.
pub(crate) const ONLY_IN_THEORY: Uses = [Used, WithoutBearing, WithoutBearing, NOT_APPLIED];

/// A setting that only decides which failures stop operations. An exploration does not ask that.
pub(crate) const fn only_in_rule(instead: &'static str) -> Uses {
    [Used, NotModelled(Bearing::Availability, instead), WithoutBearing, NOT_APPLIED]
}

/// A level that the simulator replaces by another one if `is_replaced`.
pub(crate) const fn untimed_if(is_replaced: bool, instead: &'static str) -> Uses {
    [Used, if is_replaced { NotModelled(Bearing::Latency, instead) } else { Used }, Used, Used]
}

impl Settings {
    /// Stops the compilation if a setting lacks its uses.
    pub(crate) const fn assert_uses(&self) {
        assert!(self.uses.len() == self.settings.len(), "each setting needs its row in `uses`");
        let mut place = 0;
        while place < self.uses.len() {
            assert!(
                is_same_name(self.uses[place].0, self.settings[place].option),
                "`uses` needs the order of `settings`"
            );
            place += 1;
        }
    }
}

impl DatabaseSettings<'_> {
    /// The uses of the setting at this place of the table.
    pub fn uses(&self, place: usize) -> Uses {
        let behaviour = &self.system.behaviour;
        match behaviour.server {
            None => (self.system.uses[place].1)(self),
            // The file of a server says which settings its quorums depend on.
            Some(_) if behaviour.fixed.contains(&self.system.settings[place].option) => [
                WithoutBearing,
                NotModelled(Bearing::Latency, "[server.quorums] does not depend on it"),
                WithoutBearing,
                Used,
            ],
            Some(_) => EVERYWHERE,
        }
    }

    /// The settings that a method does not model. Its model stands for the defaults, so these do not count.
    pub fn omissions(&self, method: Method) -> Vec<Omission> {
        let mut all = Vec::new();
        for (place, (setting, value)) in self.system.settings.iter().zip(&self.values).enumerate() {
            if *value != setting.default_for(self.n()) {
                all.extend(method.of(self.uses(place)).omission(|| setting.change(*value)));
            }
        }
        all
    }

    /// Why the simulator's figures are not those of these settings, as a clause.
    pub fn untimed(&self, has_faults: bool) -> Option<&'static str> {
        let spoils =
            |bearing| bearing == Bearing::Latency || has_faults && bearing == Bearing::Availability;
        let mut all = self.omissions(Method::Simulation).into_iter();
        all.find(|omission| spoils(omission.bearing)).map(|omission| omission.why)
    }
}
