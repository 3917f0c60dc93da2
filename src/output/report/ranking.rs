//! What `compare` and `recommend` both say about their ranking.

use quorate_checker::Anomaly;
use quorate_compare::ClientStats;
use quorate_compare::ranking::{self, Entry, Loss};
use quorate_harness::promise::Condition;
use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::wording::{all_of, millis_in_table, percent_in_table};
use quorate_run::answer::{Facts, Rank};

/// For a reader who has not chosen the requirements that a setting misses.
pub(super) const OWN_REQUIREMENTS: &str =
    "To state your own requirements, use --consistency, --failures and --may-lose-writes.";

/// Medians that are nearer to each other than this share stand for all zones.
const ZONES_ALIKE: f64 = 0.1;

pub(super) const UPPER_BOUND: &str =
    "After <, no stale read was seen, and the figure is an upper bound.";

/// The share of stale reads. "never" needs a guarantee. Without one, none seen is an upper bound.
pub(super) fn stale_share(seen: &ClientStats, guaranteed: Condition) -> String {
    share_of_stale(seen.stale_reads(), guaranteed)
}

pub(super) fn share_of_stale(share: Option<Estimate>, guaranteed: Condition) -> String {
    match share {
        Some(share) if share.value > 0.0 => percent_in_table(share.value),
        _ if guaranteed.forbids(Anomaly::StaleRead) => "never".to_owned(),
        Some(share) => {
            // Rounded up, to two digits.
            let decimals = (1 - libm::log10(share.high * 100.0).floor() as i32).max(0);
            let scale = 10_f64.powi(decimals);
            format!("<{:.*}%", decimals as usize, (share.high * 100.0 * scale).ceil() / scale)
        }
        None => "-".to_owned(),
    }
}

/// The lowest and the highest of the medians of several zones, if they differ.
pub(super) fn spread_of_zones(medians: impl Iterator<Item = u64> + Clone) -> Option<[f64; 2]> {
    let [least, most] = [medians.clone().min()?, medians.max()?].map(|time| time as f64);
    (most > least * (1.0 + ZONES_ALIKE)).then_some([least, most])
}

/// What the first of a ranking gives up, and which others could have come first.
pub(super) fn trade_offs(entries: &[Entry], name: &dyn Fn(usize) -> String) -> Facts {
    let mut facts = Facts::default();
    let (Some(first), Some([fastest, safest])) =
        (ranking::rivals(entries).first().copied(), ranking::extremes(entries))
    else {
        return facts;
    };
    let own = &entries[first];
    let is_faster = entries[fastest].wait.zip(own.wait).is_some_and(|(it, own)| it.high < own.low);
    for (label, place, is_worth_it) in [("safer", safest, true), ("faster", fastest, is_faster)] {
        let other = &entries[place];
        if let Some(difference) = other.safety.difference(&own.safety).filter(|_| is_worth_it) {
            let text = format!("{} {difference}. With it, {}.", name(place), speed(other, own));
            facts.entry(Rank::Decides, label, &text);
        }
    }
    let ties: Vec<String> = ranking::ties(entries).into_iter().map(name).collect();
    if !ties.is_empty() {
        let text =
            format!("Another measurement may prefer {}.", all_of(&ties).replace(" and ", " or "));
        facts.entry(Rank::Weakens, "tie", &text);
    }
    facts
}

/// How fast settings are beside others, as a clause.
fn speed(own: &Entry, other: &Entry) -> String {
    if own.capacity.total_cmp(&other.capacity).is_ne() {
        return format!(
            "the highest rate is {:.0}/s instead of {:.0}/s",
            own.capacity, other.capacity
        );
    }
    let [own, other] =
        [own, other].map(|it| millis_in_table(it.wait.map_or(0.0, |wait| wait.value)));
    format!("a typical operation takes {own} ms instead of {other} ms")
}

/// Why settings that are as near to the requirements as the first come after them, as a clause.
pub(super) fn why_behind(own: &Entry, first: &Entry) -> String {
    match (own.loss(first), own.safety.difference(&first.safety)) {
        (Loss::Untimed, _) => "its speed is unknown".to_owned(),
        (Loss::Slower, _) => format!("it was slower: {}", speed(own, first)),
        (_, Some(_)) if own.safety > first.safety => {
            "it is safer, but measurably slower than the fastest row".to_owned()
        }
        (_, Some(difference)) => format!("it is about as fast, but {difference}"),
        _ if own.is_down_longer(first) => {
            "it is about as fast, but its failovers take longer".to_owned()
        }
        _ if own.is_staler(first) => "it is about as fast, but had more stale reads".to_owned(),
        _ if own.changes > first.changes => {
            "it is as good within the noise, but further from the database's defaults".to_owned()
        }
        _ => "it is as good within the noise".to_owned(),
    }
}

/// Why the first of a ranking won among those that are `so_near` to the requirements, as a clause; `None` if it is alone.
pub(super) fn why_first(entries: &[Entry], so_near: &str) -> Option<String> {
    let rivals = ranking::rivals(entries);
    let ([first, others @ ..], 2..) = (&rivals[..], rivals.len()) else { return None };
    let own = &entries[*first];
    let tied =
        || others.iter().map(|place| &entries[*place]).filter(|it| it.loss(own) == Loss::Tied);
    let as_fast = || {
        tied()
            .filter(|other| other.wait.zip(own.wait).is_none_or(|(it, own)| it.value <= own.value))
    };
    let why = if tied().any(|other| other.is_down_longer(own)) {
        "none is measurably faster, and its failovers are shorter"
    } else if as_fast().next().is_none() {
        "it is the fastest"
    } else if as_fast().any(|other| other.safety < own.safety) {
        "none is measurably faster, and it is the safest of those that are as fast"
    } else {
        "none is measurably faster"
    };
    Some(format!("of the settings that {so_near}, {why}"))
}
