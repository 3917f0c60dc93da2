//! Keys and values with spaces around them, in tables with and without quotes and padding.

use quorate_checker::{ReadOptions, Verdict};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::{check, entries, reader};

type Row = [String; 7];

/// Writes and reads, one after the other. Keys and values get up to `spaces` spaces on each side.
fn rows(seed: u64, spaces: usize, trims_values: bool) -> Vec<Row> {
    let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
    let mut spaced = |text: String| {
        let [before, after] = [(); 2].map(|()| " ".repeat(rng.random_range(0..=spaces)));
        before + &text + &after
    };
    let header = ["process", "f", "key", "value", "start", "end", "status"].map(str::to_owned);
    let (mut rows, mut store) = (vec![header], std::collections::BTreeMap::new());
    for step in 0..80 {
        let key = spaced(format!("k{}", step % 3));
        let (f, value) = if step % 2 == 0 {
            let value = spaced(format!("v{step}"));
            store.insert(key.clone(), if trims_values { value.trim() } else { &value }.to_owned());
            ("put", value)
        } else {
            ("get", store.get(&key).cloned().unwrap_or_default())
        };
        let [start, end] = [10 * step, 10 * step + 5].map(|time| time.to_string());
        rows.push(["0".into(), f.into(), key, value, start, end, "ok".into()]);
    }
    rows
}

fn table(rows: &[Row], cell: impl Fn(&String) -> String) -> String {
    rows.iter().map(|row| row.each_ref().map(&cell).join(",") + "\n").collect()
}

#[test]
fn spaces_in_keys_and_values_never_lead_to_a_wrong_verdict() {
    let options = ReadOptions::default();
    for seed in 0..20 {
        for (trims_values, truth) in [(false, Verdict::Valid), (true, Verdict::Invalid)] {
            let rows = rows(seed, 1, trims_values);
            let quoted = table(&rows, |cell| format!("\"{cell}\""));
            assert_eq!(check(entries(&quoted, &options)), (truth, None), "{quoted}");
            let bare = table(&rows, String::clone);
            let error = reader(&bare, &options).entries().find_map(Result::err);
            assert!(error.is_some_and(|error| error.to_string().contains("spaces")), "{bare}");
        }
    }
}

#[test]
fn padding_is_no_part_of_a_value() {
    let layouts: [fn(&String) -> String; 4] = [
        |cell| format!(" {cell}"),
        |cell| format!("{cell:8}"),
        |cell| format!("\"{cell:>8}\""),
        |cell| if cell.starts_with('v') { format!("{cell:6}") } else { cell.clone() },
    ];
    for layout in layouts {
        let text = table(&rows(0, 0, false), layout);
        assert_eq!(
            check(entries(&text, &ReadOptions::default())),
            (Verdict::Valid, None),
            "{text}"
        );
    }
}
