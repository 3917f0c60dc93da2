//! The common parts of all pages. `maud` escapes all text, and `fit` makes it safe for display.

use maud::{Markup, PreEscaped, html};

use super::index::{Entry, RunState};
use crate::report::{Head, STYLE, fingerprint, fit};

/// Additional styles besides those of reports.
const OWN_STYLE: &str = include_str!("page.css");

pub(super) struct Page {
    title: String,
    body: Markup,
    script: &'static str,
}

impl Page {
    pub(super) fn new(title: &str, body: Markup) -> Self {
        Self { title: fit(title), body, script: "" }
    }

    /// Adds an inline script.
    pub(super) fn with_script(self, script: &'static str) -> Self {
        Self { script, ..self }
    }

    /// The content security policy: only the page's own style and script, and pictures and data of this site.
    pub(super) fn policy(&self) -> String {
        let script = match self.script {
            "" => "'none'".to_owned(),
            script => format!("'{}'", fingerprint(script)),
        };
        format!(
            "default-src 'none'; script-src {script}; style-src '{}'; img-src 'self'; connect-src 'self'; \
             form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
            fingerprint(&style())
        )
    }

    pub(super) fn html(&self) -> String {
        let body = html! {
            main { (self.body) }
            @if !self.script.is_empty() { script { (PreEscaped(self.script)) } }
        };
        Head { title: &format!("Quorate: {}", self.title), style: &style(), policy: None }
            .page(&body)
    }
}

fn style() -> String {
    format!("{STYLE}{OWN_STYLE}")
}

/// A link to the list of runs.
pub(super) fn way_back() -> Markup {
    html! { p.way { a href="/" { "‹ All runs" } } }
}

/// The coloured name of a run's state.
pub(super) fn badge(state: &RunState) -> Markup {
    let (mood, sign) = match state {
        RunState::Judged(result) => {
            (result.headline.standing().tone(), result.headline.mark.sign())
        }
        RunState::Running | RunState::Checking => ("live", '…'),
        RunState::Aborted => ("open", '?'),
        RunState::Unreadable(_) => ("open", '!'),
    };
    html! { span class={ "badge " (mood) } { span aria-hidden="true" { (sign) } " " (state.name()) } }
}

/// What the colours of the badges mean.
pub(super) fn legend() -> Markup {
    let moods = [
        ("good", "green", "The run passed."),
        (
            "open",
            "amber",
            "The run has a violation that was expected, or has no verdict that can be read.",
        ),
        ("bad", "red", "The run did not end as expected."),
    ];
    html! { ul.legend { @for (mood, colour, text) in moods { li { span class={ "badge " (mood) } { (colour) } " " (text) } } } }
}

/// The headline of a checked run, without its sign.
pub(super) fn headline(entry: &Entry) -> String {
    match &entry.state {
        RunState::Judged(result) => fit(&result.headline.text),
        RunState::Unreadable(why) => fit(why),
        RunState::Running | RunState::Checking | RunState::Aborted => String::new(),
    }
}
