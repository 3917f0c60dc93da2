//! The frame of every HTML page.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use quorate_harness::support::escape;

/// What a page says about itself.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Head<'a> {
    pub(crate) title: &'a str,
    /// A style sheet of this program, which is not escaped.
    pub(crate) style: &'a str,
    /// The content security policy, unless a server sends it.
    pub(crate) policy: Option<&'a str>,
}

impl Head<'_> {
    /// The whole page with this body. Hidden characters are spelled out, so embedded JSON must have escaped its own.
    pub(crate) fn page(self, body: &Markup) -> String {
        let page = html! {
            (DOCTYPE) "\n"
            html lang="en" {
                head {
                    meta charset="utf-8";
                    @if let Some(policy) = self.policy {
                        meta http-equiv="Content-Security-Policy" content=(policy);
                    }
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (self.title) }
                    style { (PreEscaped(self.style)) }
                }
                "\n"
                body { (body) }
            }
            "\n"
        };
        escape::terminal(&page.0).into_owned()
    }
}

/// A script of this program, which is not escaped.
pub(super) fn script(code: &'static str) -> Markup {
    html! { script { (PreEscaped(code)) } }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_title_is_escaped_but_style_and_policy_stay_as_they_are() {
        // The policy names the style by its hash, and `serve` recognises a report by its policy.
        let head = Head { title: "<b>", style: "a > b {}", policy: Some("style-src 'sha256-+/='") };
        let page = head.page(&html! { p {} });
        for part in ["<title>&lt;b&gt;<", ">a > b {}<", "\"style-src 'sha256-+/='\"", "<body><p>"] {
            assert!(page.contains(part), "{part} is not in {page}");
        }
        assert!(!Head { policy: None, ..head }.page(&html! {}).contains("Policy"));
    }
}
