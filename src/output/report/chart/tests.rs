use maud::html;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_harness::support::escape;

use super::svg::{self, Picture, Px};
use super::*;

pub(crate) fn seeded(cases: u32) -> ProptestConfig {
    let rng_seed = RngSeed::Fixed(1);
    ProptestConfig { cases, rng_seed, failure_persistence: None, ..ProptestConfig::default() }
}

/// Names made of markup, and of characters that XML forbids.
pub(crate) fn hostile_names() -> impl Strategy<Value = String> {
    const PIECES: [&str; 12] = [
        "<b>", "</svg>", "&nbsp;", "&", "]]>", "<!--", "\"", "'", "\0", "\u{1b}", "\u{ffff}",
        "\r\n",
    ];
    let piece = prop_oneof![
        3 => prop::sample::select(&PIECES[..]).prop_map(str::to_owned),
        1 => any::<char>().prop_map(String::from),
    ];
    prop::collection::vec(piece, 1..6).prop_map(|pieces| pieces.concat())
}

/// The texts of an SVG file, which must be well-formed, and have neither foreign elements nor broken numbers.
pub(crate) fn texts(file: &str) -> Vec<String> {
    let document = roxmltree::Document::parse(file).unwrap_or_else(|why| panic!("{why}: {file}"));
    let known = ["svg", "style", "title", "g", "text", "path", "line", "circle", "rect"];
    for element in document.descendants().filter(roxmltree::Node::is_element) {
        assert_eq!(element.tag_name().namespace(), Some("http://www.w3.org/2000/svg"));
        assert!(known.contains(&element.tag_name().name()), "{file}");
        for attribute in element.attributes().filter(|it| it.name() != "aria-label") {
            assert!(!["NaN", "inf"].iter().any(|it| attribute.value().contains(it)), "{file}");
        }
    }
    let texts = document.descendants().filter(|node| node.has_tag_name("text"));
    texts.map(|node| node.text().unwrap_or_default().to_owned()).collect()
}

fn labels(axis: &Axis) -> String {
    axis.ticks.iter().map(|(_, label)| label.as_str()).collect::<Vec<_>>().join(" ")
}

#[test]
fn ticks_are_round() {
    let suiting = |values: &[f64]| labels(&Axis::suiting(values));
    assert_eq!(suiting(&[0.21, 0.7]), "0 0.2 0.4 0.6 0.8");
    assert_eq!(suiting(&[0.4, 23.0]), "0.3 1 3 10 30");
    assert_eq!(suiting(&[100.0, 51_200.0]), "100 1000 10k 100k");
    assert_eq!(suiting(&[1.0, 2e8]), "1 100 10k 1M 100M 10000M");
    assert_eq!(suiting(&[0.0]), "0 0.2 0.4 0.6 0.8 1");
    let covering = |values: &[f64], scale| labels(&Axis::covering(values, scale));
    assert_eq!(covering(&[2.0], Scale::Whole), "0 1 2");
    assert_eq!(covering(&[-120.0, 30.0], Scale::Whole), "-150 -100 -50 0 50");
    assert_eq!(covering(&[10.0], Scale::Logarithmic), "10 30");
    assert_eq!(labels(&Axis::between(3, 47, 5)), "10 20 30 40");
    assert_eq!(labels(&Axis::between(3, 3, 5)), "3 4");
}

#[test]
fn values_are_placed_by_the_scale_and_never_beyond_the_ends() {
    let axis = Axis::covering(&[1.0, 100.0], Scale::Logarithmic).placed([200.0, 0.0]);
    let values = [-1.0, 0.0, 1.0, 10.0, 100.0, f64::INFINITY];
    assert_eq!(
        values.map(|it| Px(axis.at(it)).to_string()),
        ["200", "200", "200", "100", "0", "0"]
    );
    assert_eq!(Px(Axis::between(10, 30, 2).placed([0.0, 100.0]).at(15.0)).to_string(), "25");
}

proptest! {
    #![proptest_config(seeded(500))]

    #[test]
    fn a_few_ticks_cover_any_values(
        values in prop::collection::vec(prop_oneof![-1e3..1e3_f64, 0.0..1e12_f64, prop::num::f64::ANY], 0..4),
        scale in prop::sample::select(&[Scale::Linear, Scale::Whole, Scale::Logarithmic][..]),
    ) {
        let axis = Axis::covering(&values, scale);
        prop_assert!((2..=10).contains(&axis.ticks.len()), "{axis:?}");
        prop_assert!(axis.ticks.is_sorted_by(|a, b| a.0 < b.0), "{axis:?}");
        for value in values {
            prop_assert!((0.0..=1.0).contains(&axis.at(value)));
            let is_shown = (1e-20..1e20).contains(&value.abs()) && scale.position(value).is_finite();
            prop_assert!(!is_shown || (axis.range[0]..=axis.range[1]).contains(&value), "{axis:?}");
        }
    }

    #[test]
    fn ticks_stay_between_the_ends(from in any::<i64>(), span in any::<i64>(), shift in 0..64_u32) {
        let axis = Axis::between(from >> shift, (from >> shift).saturating_add(span >> shift), 10);
        prop_assert!((1..=11).contains(&axis.ticks.len()), "{axis:?}");
        prop_assert!(axis.ticks.iter().all(|(at, _)| (axis.range[0]..=axis.range[1]).contains(at)));
    }

    #[test]
    fn a_file_is_well_formed_and_shows_any_name_as_text(name in hostile_names()) {
        let (at, colour) = ((1.0, 2.0), Colour::Blue);
        let content = html! {
            (svg::moved(at, &svg::text("a", at, &name))) (svg::line("", at, at)) (svg::cross(at, 1.0))
            (svg::circle("", at, 1.0)) (svg::rect("", at, at, 1))
            (Shape::note(at, Anchor::End, &name)) (Shape::rule(at, at, colour))
            (Shape::Dots { centres: vec![at], radius: 1.0, colour, opacity: 0.5 })
            (Shape::Rectangle { corner: at, size: at, colour, opacity: 0.5 })
        };
        let file = Picture { class: "a", label: name.clone(), size: at, content }.file("a > b { & c {} }");
        prop_assert_eq!(texts(&file), [escape::terminal(&name), escape::terminal(&name)]);
    }
}

#[test]
fn the_theme_has_every_colour_in_light_and_dark() {
    for colour in Colour::ALL {
        for value in [colour.light(), colour.dark()] {
            assert!(
                u32::from_str_radix(value.strip_prefix('#').unwrap(), 16).is_ok(),
                "{colour:?}"
            );
        }
        // The dark style finds a colour by its light value.
        assert_eq!(Colour::ALL.iter().filter(|other| other.light() == colour.light()).count(), 1);
    }
}

#[test]
fn the_dark_style_has_the_colours_that_are_used() {
    let markup = html! { (Shape::rule((0.0, 0.0), (1.0, 1.0), Colour::Blue)) };
    let rule = "[stroke='#1468ad'] { stroke: #6cb4f0; }";
    assert_eq!(
        dark_style(&markup.0),
        format!("@media (prefers-color-scheme: dark) {{\n  {rule}\n}}\n")
    );
}

#[test]
fn paths_are_written_to_a_tenth_of_a_pixel() {
    assert_eq!(svg::steps(&[(-0.01, 1.26), (3.0, 4.5)]), "M0 1.3L3 4.5");
    assert_eq!(svg::steps(&[(1.0, 2.0)]), "M1 2h0");
    assert_eq!(svg::steps(&[]), "");
}

#[test]
fn a_long_name_keeps_its_end() {
    assert_eq!([name_within("äbcd", 4), name_within("äbcde", 4)], ["äbcd", "…cde"]);
}
