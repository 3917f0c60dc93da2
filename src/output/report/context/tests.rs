use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::MILLISECOND;
use rand::RngExt as _;

use super::*;

#[test]
fn a_rare_line_and_a_line_with_the_value_are_found_wherever_they_are_among_many() {
    for seed in 0..10 {
        let mut rng = Seed(seed).fork("lines");
        let (rare, with_value) = (rng.random_range(0..10_000), rng.random_range(10_000..20_000));
        let line = |number: u64| {
            let text = match number {
                _ if number == rare => "truncating the log at 77".to_owned(),
                _ if number == with_value => "applied 654321 at n2".to_owned(),
                _ => format!("applied {number} at n{}", number % 3),
            };
            Line { at: number * MILLISECOND, number, source: "n1".to_owned(), text, message: None }
        };
        let write = Cited {
            text: "write 654321".to_owned(),
            is_read: false,
            process: 0,
            node: "n1".to_owned(),
            from: 10 * SECOND,
            to: 10 * SECOND + MILLISECOND,
            is_answered: true,
            has_failed: false,
            key: "0".to_owned(),
            value: Some("654321".to_owned()),
        };
        let (operations, mut frequencies) = ([write], Frequencies::default());
        let mut selection = Selection::new(&operations, 0..=20 * SECOND);
        (0..30_000).for_each(|number| frequencies.add(&line(number)));
        (0..30_000).map(line).for_each(|line| selection.offer(&line, frequencies.of(&line)));
        let selected = selection.finish();
        let numbers: Vec<u64> = selected.lines.iter().map(|line| line.number).collect();
        assert!([rare, with_value, 10_000].iter().all(|number| numbers.contains(number)), "{seed}");
        assert!(numbers.is_sorted() && numbers.len() < 400 && selected.total == 20_001);
    }
}
