//! Results of runs, checks, campaigns and reviews as text, JSON, HTML, SVG, CSV, JUnit XML and Markdown.

mod calibration;
mod campaign;

mod chart;
mod ci;
mod compare;
mod context;
mod data_centres;
mod deployment;
mod diagram;
mod document;
mod downtime;
pub(crate) mod earlier;
mod faults;
mod frame;
mod html;
mod layout;
mod nights;
mod plots;
mod promise;
mod quorum;
mod quorum_svg;
mod recommend;
mod repository;
mod run_gaps;
mod runs;
mod spacetime;
mod staleness;
mod tested;
mod text;

pub(crate) use crate::runs::trace::Builder as TraceBuilder;
pub use crate::runs::trace::{FaultSpan, Faults, Operation, Trace};
pub use crate::runs::verdict::{
    ConditionResult, StalenessResult, VerdictFile, conditions, isolation_levels, key_of_consistency,
};
pub use crate::support::fit::fit;
pub use crate::workloads::name::configuration;
pub(crate) use calibration::calibrated;
pub use calibration::{calibrated_json, detection_power};
pub use campaign::{campaign_json, near_misses_text};
pub(crate) use campaign::{campaign_junit, campaign_markdown, campaign_text, scope_text};
pub(crate) use ci::skipped_junit;
pub use ci::{junit, markdown, one_line};
pub(crate) use compare::{Answer as PageAnswer, ComparisonReport, HDR_HEADER, hdr_lines};
pub(crate) use context::{Contexts, last_faults};
pub use data_centres::explained_by_data_centre;
pub(crate) use deployment::{Explained, assumed, required};
pub(crate) use diagram::Drawn;
pub(crate) use document::Document;
pub(crate) use frame::Head;
pub use html::{SpaceTimePicture, Subject, fingerprint, page, policy};
pub(crate) use html::{diagram_count, page_with, policy_of};
pub(crate) use layout::{command_entry, items};
pub use layout::{entry, entry_at, set_columns, wrap};
pub(crate) use nights::{
    NightReport, regressions_junit, regressions_markdown, regressions_text, trend_page,
    trend_policy,
};
pub use plots::{AxisUnit, Plot, Series, plots};
pub(crate) use promise::{guarantee_json, guarantee_text, survival};
pub(crate) use quorum::quorum_headline;
pub use quorum::{explained, explained_json};
pub use quorum_svg::drawing;
pub(crate) use recommend::{
    Background, RecommendationReport, measured_requirements, unmet_in_simulation,
};
pub(crate) use repository::Linted;
pub(crate) use run_gaps::gaps_of_run;
pub(crate) use runs::{ListedRun, href, runs_junit, runs_page};
pub use spacetime::Diagram;
pub(crate) use spacetime::{behind, script_picture};
pub use staleness::staleness;
pub(crate) use text::{RunText, judged, judged_with_timing, title};
pub use text::{counted, explanation, hierarchy, isolation, not_linearizable_either};

/// The style sheet that all pages share.
pub const STYLE: &str = concat!(include_str!("style/theme.css"), include_str!("style/base.css"));
