//! Results of runs, checks, campaigns and reviews as text, JSON, HTML, SVG, CSV, JUnit XML and Markdown.

mod calibration;
mod campaign;

mod chart;
mod compare;
mod context;
mod data_centres;
mod deployment;
mod diagram;
mod downtime;
mod faults;
mod frame;
mod html;
mod keys;
mod nights;
mod outages;
mod plots;
mod probe;
mod promise;
mod quorum;
mod quorum_svg;
mod ranking;
mod recommend;
mod repository;
mod required;
mod review;
mod run;
mod run_gaps;
mod runs;
mod spacetime;
mod staleness;
mod tested;
mod text;

pub use crate::view::layout::{command_entry, entry, entry_at, set_columns, set_words, wrap};
pub use calibration::{calibrated, calibrated_json, detection_power};
pub use campaign::{
    campaign_facts, campaign_json, cut_off_facts, episodes_facts, groups_facts, near_misses_facts,
    scope_facts,
};
pub use compare::{ComparisonReport, HDR_HEADER, PageHead, hdr_lines};
pub use context::{Contexts, last_faults};
pub use data_centres::explained_by_data_centre;
pub use deployment::{Explained, steps_facts};
pub use diagram::Drawn;
pub(crate) use frame::Head;
pub(crate) use html::policy_of;
pub use html::{SpaceTimePicture, Subject, diagram_count, fingerprint, page, page_with, policy};
pub use keys::{documents_json, keys_json};
pub(crate) use nights::trend_policy;
pub use nights::{NightReport, known_entry, regressions_answer, regressions_junit, trend_page};
pub use outages::OutageTable;
pub use plots::{AxisUnit, Plot, plots};
pub use probe::ProbeReport;
pub use promise::{guarantee_json, guarantee_text, survival};
pub use quorate_run::support::fit::fit;
pub use quorate_run::trace::{Builder as TraceBuilder, FaultSpan, Faults, Operation, Trace};
pub use quorate_run::verdict::{
    ConditionResult, StalenessResult, VerdictFile, conditions, isolation_levels, key_of_consistency,
};
pub use quorate_workload::name::configuration;
pub use quorum::{explained, explained_json, figures_of_quorums, quorum_facts, quorum_headline};
pub use quorum_svg::drawing;
pub use recommend::{Background, RecommendationReport, measured_requirements};
pub use repository::Linted;
pub use required::Required;
pub use review::review;
pub(crate) use run::caveats_markup;
pub use run::{
    RunReport, cluster, judged, junit, junit_of, markdown, one_line, outcomes, stored_answer,
};
pub use run_gaps::gaps_of_run;
pub use runs::{ListedRun, href, runs_junit, runs_page};
pub use spacetime::{Diagram, behind, first_story, script_picture};
pub use staleness::staleness;
pub use text::{counted, explanation, hierarchy, isolation, other_violations, title};

use required::required;

/// The style sheet that all pages share.
pub const STYLE: &str = concat!(
    include_str!("style/theme.css"),
    include_str!("style/base.css"),
    include_str!("../view/page.css")
);
