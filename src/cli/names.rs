//! Lets all options take names in any letter case, and lists with spaces around their commas. A repeated option takes its last value.
//!
//! Names that clap does not know are looked up by [`quorate_harness::protocol::named`] and [`find_named`], which are as lenient.

use std::convert::Infallible;

use clap::builder::ValueParser;
use clap::{Arg, Command};
use quorate_harness::protocol::find_by_name;

/// Options whose names are kept as text, and compared before they are looked up.
const IN_LOWER_CASE: [&str; 2] = ["protocol", "nemesis"];

/// Applies this to a command and all its subcommands.
pub(super) fn lenient(command: Command) -> Command {
    command.args_override_self(true).mut_args(lenient_option).mut_subcommands(lenient)
}

fn lenient_option(option: Arg) -> Arg {
    if !option.get_action().takes_values() {
        return option;
    }
    // A parser cannot be wrapped, so only the one for any text is replaced. The others trim their items themselves.
    let option = option.ignore_case(true);
    let is_text =
        || format!("{:?}", option.get_value_parser()) == format!("{:?}", ValueParser::string());
    if IN_LOWER_CASE.contains(&option.get_id().as_str()) && is_text() {
        option.value_parser(|name: &str| Ok::<_, Infallible>(name.trim().to_ascii_lowercase()))
    } else if option.get_value_delimiter().is_some() && is_text() {
        option.value_parser(|item: &str| Ok::<_, Infallible>(item.trim().to_owned()))
    } else {
        option
    }
}

/// Finds a value by its name. The error lists all names.
pub(super) fn find_named<T: Copy>(
    all: &[T],
    name_of: fn(T) -> &'static str,
    wanted: &str,
) -> Result<T, String> {
    find_by_name(wanted, all, name_of).ok_or_else(|| {
        let names: Vec<&str> = all.iter().map(|one| name_of(*one)).collect();
        format!("expected {}", names.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use clap::ArgMatches;

    use super::*;
    use crate::cli::help;

    /// The options of a command and of all its subcommands.
    fn options(command: &Command) -> Vec<Arg> {
        let own = command.get_arguments().filter(|it| it.get_action().takes_values()).cloned();
        own.chain(command.get_subcommands().flat_map(options)).collect()
    }

    /// Parses the value of one option, without those that it requires.
    fn parse(option: &Arg, text: &str) -> Result<ArgMatches, clap::Error> {
        let alone = Arg::new("it")
            .value_parser(option.get_value_parser().clone())
            .ignore_case(option.is_ignore_case_set())
            .value_delimiter(option.get_value_delimiter());
        Command::new("quorate").arg(alone).try_get_matches_from(["quorate", text])
    }

    fn texts(option: &Arg, text: &str) -> Option<Vec<String>> {
        let matches = parse(option, text).ok()?;
        Some(matches.try_get_many::<String>("it").ok()??.cloned().collect())
    }

    #[test]
    fn every_listed_value_is_taken_in_any_case() {
        let mut count = 0;
        for option in options(&help::command()) {
            for value in option.get_possible_values() {
                for name in value.get_name_and_aliases() {
                    for name in [name.to_uppercase(), name.to_lowercase()] {
                        assert!(parse(&option, &name).is_ok(), "{}: {name}", option.get_id());
                        count += 1;
                    }
                }
            }
        }
        assert!(count > 100, "{count}");
    }

    #[test]
    fn every_list_is_taken_with_spaces_around_its_commas() {
        let mut lists = options(&help::command());
        lists.retain(|option| option.get_value_delimiter().is_some());
        assert!(lists.len() > 20, "{}", lists.len());
        for option in lists {
            let id = option.get_id();
            let item =
                ["3", "Healthy", "Reuses-Version", "Process=client", "1/2", "Lease", "Election"]
                    .into_iter()
                    .find(|item| parse(&option, item).is_ok())
                    .unwrap_or_else(|| panic!("{id} needs an example here"));
            let spaced = format!("{item} , {item}");
            assert!(parse(&option, &spaced).is_ok(), "{id}: {spaced}");
            assert_eq!(texts(&option, &spaced), texts(&option, &format!("{item},{item}")), "{id}");
        }
    }

    #[test]
    fn other_texts_stay_as_typed() {
        let mut count = 0;
        for option in options(&help::command()) {
            let id = option.get_id().as_str();
            let typed = if option.get_value_delimiter().is_some() { "My Own" } else { " My, Own " };
            if let Some(texts) = texts(&option, typed).filter(|_| !IN_LOWER_CASE.contains(&id)) {
                assert_eq!(texts, [typed], "{id}");
                count += 1;
            }
        }
        assert!(count > 50, "{count}");
    }
}
