//! What each combination of the settings of a user's own server guarantees.

use quorate_harness::promise::Condition;
use quorate_knowledge::explain::Question;
use serde_json::{Value, json};

use super::Explained;
use super::blocks::Block;

/// More rows than this are only listed with all details.
const ROWS_LISTED: usize = 16;

struct Combination {
    settings: String,
    r: u16,
    w: u16,
    guaranteed: Condition,
    failures_survived: usize,
}

impl Explained<'_> {
    /// On the same nodes, and without the faults that the answer assumes; empty for a built-in database.
    fn combinations(&self) -> Vec<Combination> {
        let own = self.review.groups[0]
            .answer
            .guarantee
            .config
            .choice()
            .ok()
            .filter(|it| it.declared_quorums().is_some());
        let all = own.iter().flat_map(|own| own.variations(|_| true)).filter_map(|choice| {
            let (r, w) = choice.declared_quorums()?;
            let answer = self
                .deployment
                .answer(&self.deployment.datasets[0], &choice, &Question::default())
                .ok()?;
            let (reads, writes) = answer.tolerance.survived();
            let guaranteed = answer.guarantee.promise.condition;
            Some(Combination {
                settings: choice.settings(),
                r,
                w,
                guaranteed,
                failures_survived: reads.min(writes),
            })
        });
        all.collect()
    }

    pub(super) fn combinations_json(&self) -> Vec<Value> {
        let one = |Combination { settings, r, w, guaranteed, failures_survived }| {
            json!({
                "settings": settings,
                "r": r,
                "w": w,
                "guaranteed": guaranteed,
                "failures_survived": failures_survived,
            })
        };
        self.combinations().into_iter().map(one).collect()
    }

    pub(super) fn table_of_settings(&self) -> Vec<Block> {
        let mut all = self.combinations();
        if all.len() < 2 {
            return Vec::new();
        }
        let more = all
            .split_off(if self.is_detailed { all.len() } else { all.len().min(ROWS_LISTED) })
            .len();
        let row = |it: Combination| {
            vec![
                it.settings,
                it.r.to_string(),
                it.w.to_string(),
                it.guaranteed.name().to_owned(),
                it.failures_survived.to_string(),
            ]
        };
        let header =
            ["settings", "R", "W", "guaranteed", "failures survived"].map(str::to_owned).to_vec();
        vec![
            Block::Heading("All settings, if clocks agree and disks keep their data".to_owned()),
            Block::Table([header].into_iter().chain(all.into_iter().map(row)).collect()),
            Block::entry(
                "more",
                (more > 0).then(|| format!("--details lists {more} further combinations")),
            ),
        ]
    }
}
