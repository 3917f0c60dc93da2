//! The staleness of reads as plain text.

use std::fmt::Write;

use quorate_checker::{Atomicity, Visibility};
use quorate_harness::support::statistics::quantile;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::{counted, percent};
use quorate_run::judge::OverallStaleness;

/// How many reads were stale, and how stale they were.
pub(super) fn stale_reads(staleness: &OverallStaleness) -> String {
    let most = staleness.times.as_ref().and_then(|times| times.ages.last());
    let most =
        most.map(|age| format!(" The oldest had been out of date for {}.", show_duration(*age)));
    let inversions = match (staleness.stale(), staleness.inversions) {
        (_, 0) => String::new(),
        (0, _) => " None missed an acknowledged write: each was only older than an earlier read."
            .to_owned(),
        (stale, _) => format!(" Of those, {stale} missed an acknowledged write."),
    };
    format!(
        "{} returned an old value.{}{inversions}",
        share(staleness.old(), staleness.reads, " reads"),
        most.unwrap_or_default()
    )
}

/// The further figures on stale reads, as sentences.
pub(super) fn in_detail(staleness: &OverallStaleness) -> Vec<String> {
    let ages = staleness.times.iter().map(|times| {
        format!("The old values had been out of date for: {}.", spread(&times.ages, show_duration))
    });
    let seen =
        staleness.times.iter().filter(|times| !times.visibility.is_perfect()).flat_map(|times| {
            times.visibility.buckets().map(|(from, to, bucket)| {
                format!(
                    "{} after a write, {} of reads saw it.",
                    span(from, to),
                    percent(bucket.share(), 2)
                )
            })
        });
    ages.chain([versions(staleness)]).chain(seen).collect()
}

/// Such as `3 of 100 reads (3.00 %)`.
fn share(part: u64, whole: u64, things: &str) -> String {
    let percent = 100.0 * part as f64 / whole.max(1) as f64;
    format!("{part} of {whole}{things} ({percent:.2} %)")
}

/// Median, 99th percentile and maximum.
fn spread<T: Copy>(rising: &[T], show: impl Fn(T) -> String) -> String {
    let at = |share| quantile(rising, share).map_or_default(&show);
    format!("p50 {}, p99 {}, max {}", at(0.5), at(0.99), at(1.0))
}

fn versions(staleness: &OverallStaleness) -> String {
    let most = staleness.behind.last().copied().unwrap_or(0);
    let most = counted(u64::from(most), "version");
    let k = staleness.atomicity.map(|k| format!(" The history is k-atomic for k = {}.", bounds(k)));
    format!("A read was at most {most} behind.{}", k.unwrap_or_default())
}

fn bounds(k: Atomicity) -> String {
    match k.exact() {
        Some(k) => k.to_string(),
        None => format!("{} to {}", k.least, k.most),
    }
}

fn span(from: Nanos, to: Option<Nanos>) -> String {
    match to {
        Some(to) => format!("{} to {}", show_duration(from), show_duration(to)),
        None => format!("{} or more", show_duration(from)),
    }
}

/// The share of reads that saw the latest acknowledged write, by the time since its acknowledgement.
fn seen(visibility: &Visibility) -> Vec<String> {
    if visibility.is_perfect() {
        return Vec::new();
    }
    let mut lines = vec!["reads that saw the latest acknowledged write, by time since:".to_owned()];
    lines.extend(visibility.buckets().map(|(from, to, bucket)| {
        let span = span(from, to);
        let (low, high) = bucket.interval();
        let [share, low, high] = [bucket.share(), low, high].map(|share| 100.0 * share);
        let of = counted(bucket.reads, "read");
        format!("{span}: {share:.2} % ({low:.2} to {high:.2} %) of {of}")
    }));
    lines
}

fn last_values(k: Option<Atomicity>) -> String {
    match k {
        None => "for no k: a read returned a value before its write began".to_owned(),
        Some(k) => {
            let so_many = bounds(k);
            format!("k = {so_many}: each read returned one of the last {so_many} values")
        }
    }
}

/// All staleness metrics, one per line.
pub fn staleness(staleness: &OverallStaleness) -> String {
    let mut out = "\nstaleness\n".to_owned();
    let mut figure = |name: &str, text: String| {
        let _ = writeln!(out, "  {name:17}{text}");
    };
    if staleness.open > 0 {
        let keys = counted(staleness.open, "key");
        figure("not measured", format!("{keys}: {}", staleness.why.unwrap_or_default()));
    }
    if staleness.reads > 0 {
        figure("stale reads", share(staleness.stale(), staleness.reads, ""));
    }
    if staleness.inversions > 0 {
        figure("inversions", share(staleness.inversions, staleness.reads, ""));
    }
    if staleness.old() > 0 {
        let behind = spread(&staleness.behind, |versions| versions.to_string());
        figure("versions behind", behind);
    }
    if staleness.atomicity != Some(Atomicity::ATOMIC) {
        figure("k-atomic", last_values(staleness.atomicity));
    }
    let Some(times) = &staleness.times else { return out };
    if staleness.old() > 0 {
        figure("age", spread(&times.ages, show_duration));
    }
    for (number, line) in seen(&times.visibility).into_iter().enumerate() {
        figure(if number == 0 { "t-visibility" } else { "" }, line);
    }
    if times.delta != Some(0) || times.gamma != 0 {
        let delta = times.delta.map_or("infinite".to_owned(), show_duration);
        figure("delta", format!("{delta}: how much earlier reads must begin to be atomic"));
        let gamma = show_duration(times.gamma);
        figure("gamma", format!("{gamma}: how much longer operations must take to be atomic"));
    }
    out
}
