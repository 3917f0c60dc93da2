//! The jobs of `quorate init` for GitLab. They must fit into the pipelines that the project has.

use quorate_manifests::yaml::yaml_list;
use serde_json::Value;

use crate::init::job::{
    ARCHIVE, INSTALL, Job, Source, TIME_LIMIT, TIMEOUT_MINUTES, VERSION, indented,
};

/// A schedule runs every job whose rules match, and the usual rule of a deployment only asks for the default branch.
pub(super) const OTHER_JOBS: &str = "The pipeline of a night also runs your other jobs, even one that deploys. Keep each one out with this first rule:
  - { if: $CI_PIPELINE_SCHEDULE_DESCRIPTION =~ /^quorate/i, when: never }
A job without rules needs this instead:
  except: { variables: [$CI_PIPELINE_SCHEDULE_DESCRIPTION =~ /^quorate/i] }";

/// In a new project, nobody may set pipeline variables, not even in a schedule. So its description marks a night.
pub(super) const SCHEDULE: &str = "Create a pipeline schedule with the description \"quorate, new archive YYYY-MM-DD\", with today's date in UTC, and run it once today. That starts the archive. It needs GitLab 17.8 or later.";

/// A job's token cannot list earlier pipelines, so only the user can tell a first night from a lost archive. The date keeps
/// a description that nobody has changed since from hiding a later loss.
const REQUIRE_ARCHIVE: &str = r#"new="new archive $(date -u +%F)"
if [ ! -f quorate-nights/archive.json ] && ! printenv CI_PIPELINE_SCHEDULE_DESCRIPTION | grep -qiF "$new"; then
  echo "error: the cache has no archive of earlier nights, so a worse night could pass. All runners must share the cache." >&2
  echo "To start a new archive, give the schedule the description \"quorate, $new\", and run it today." >&2
  exit 254
fi"#;

/// A job whose stage the project lacks makes all its pipelines invalid. A pipeline with only `.pre` and `.post` never runs.
fn stage(project: &str) -> String {
    let mut stages = yaml_list(project, "stages");
    stages.retain(|stage| !stage.is_empty() && !stage.starts_with('.'));
    let other = stages.first().filter(|_| stages.iter().all(|stage| stage != "test"));
    other.map_or("test".to_owned(), |stage| Value::from(stage.as_str()).to_string())
}

fn has_merge_request_pipelines(project: &str) -> bool {
    let mut lines = project.lines().map(|line| line.split('#').next().unwrap_or_default());
    lines
        .any(|line| line.to_lowercase().contains("merge_request") || line.contains("MergeRequest-"))
}

impl Job<'_> {
    /// If this job alone had a pipeline for merge requests, "Pipelines must succeed" would ignore the project's own tests.
    fn gitlab_gate(&self, project: &str) -> String {
        let (rule, base) = if has_merge_request_pipelines(project) {
            (
                r#"$CI_PIPELINE_SOURCE == "merge_request_event""#,
                "$CI_MERGE_REQUEST_TARGET_BRANCH_NAME",
            )
        } else {
            (
                r#"$CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH && $CI_COMMIT_BRANCH != $CI_DEFAULT_BRANCH"#,
                "$CI_DEFAULT_BRANCH",
            )
        };
        format!(
            r#"
quorate-explain:
  extends: .quorate
  rules:
    - if: {rule}
  variables:
    GIT_DEPTH: "0"
  script:
    - git fetch origin "{base}"
    - git worktree add --force --detach .base "$(git merge-base HEAD FETCH_HEAD)"
    - {} --junit quorate.xml --markdown quorate.md
"#,
            self.gate()
        )
    }

    pub fn gitlab(&self) -> String {
        let project =
            quorate_harness::support::text::read(".gitlab-ci.yml".as_ref()).unwrap_or_default();
        let source = match self.source {
            // A string of JSON is also one of YAML.
            Source::Url(url) => format!("  variables:\n    QUORATE_SOURCE: {}\n", Value::from(url)),
            Source::Variable | Source::Secret => String::new(),
        };
        let (name, script) = self.night("\"$CI_COMMIT_SHA\"", "quorate.md");
        let (path, rust, stage) =
            (self.service.path(), env!("CARGO_PKG_RUST_VERSION"), stage(&project));
        let [install, require, script] =
            [INSTALL, REQUIRE_ARCHIVE, &script].map(|text| indented(text, 6));
        let gate = if self.has_gate { self.gitlab_gate(&project) } else { String::new() };
        format!(
            r#".quorate:
  image: rust:{rust}
  stage: {stage}
  needs: []
  timeout: {TIMEOUT_MINUTES}m
  inherit:
    default: [tags]
{source}  cache:
    - &quorate-program
      key: {{ prefix: quorate-{VERSION}, files: [{path}] }}
      paths: [.quorate/bin]
      when: always
  before_script:
    - |
{install}  artifacts:
    when: always
    paths: [{ARCHIVE}, quorate.md]
    reports:
      junit: quorate.xml

quorate:
  extends: .quorate
  # The description keeps the night out of other schedules. To keep another job out of the night's pipeline, give it this
  # condition as its first rule, with `when: never`.
  rules:
    - if: $CI_PIPELINE_SCHEDULE_DESCRIPTION =~ /^quorate/i
  # Nights that overlap would drop each other from the archive.
  resource_group: {ARCHIVE}-$CI_COMMIT_REF_SLUG
  variables:
    TIME_LIMIT: {TIME_LIMIT}
  cache:
    - *quorate-program
    # Also after a red night. All runners must share this cache.
    - key: {ARCHIVE}-$CI_COMMIT_REF_SLUG
      paths: [{ARCHIVE}]
      when: always
  script:
    - |
{require}    # {name}
    - |
{script}{gate}"#
        )
    }
}
