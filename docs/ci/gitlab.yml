# A night of `quorate torture` for other projects to include: see README.md beside this file.
spec:
  inputs:
    project:
      description: Path of Quorate's project on this GitLab, as in the include
    ref:
      description: Its tag, branch or full commit, as in the include
    workloads:
      description: Workload files or patterns, separated by spaces
    known:
      description: File of known findings
      default: ""
    regressions:
      description: Folder of saved findings to run first
      default: ""
    shards:
      description: Number of machines; at most 49, unless your GitLab lets a job need more than 50 others
      type: number
      default: 4
    time-limit:
      description: Time for each shard
      default: 30m
    runs:
      description: Number of runs of all shards, which must fit the time limit
      default: ""
    options:
      description: Further options of `quorate torture`, separated by spaces
      default: ""
    setup:
      description: Shell commands to run before each shard, such as a build
      default: ""
    max-size:
      description: Size limit of the archive
      default: 100MB
    max-age:
      description: Age limit of the archive's runs, such as 90d
      default: ""
    name:
      description: Name of the archive and the jobs, different for each include in a project
      default: quorate
      regex: ^[A-Za-z0-9_-]+$
    release:
      description: URL of the folder with the files of this version's release; without it, the source is built
      default: ""
    sha256:
      description: Checksum of the release's .tar.gz
      default: ""
    keep:
      description: Where the archive is kept between nights
      options: [cache, package]
      default: cache
    image:
      description: Image with Bash, Git, curl and glibc, and with Rust unless there is a release
      default: rust:1.100
    stage:
      description: Stage of the jobs
      default: test
    timeout:
      description: Timeout of each job, which must exceed the time limit
      default: 2h
    rules:
      description: The pipelines that have a night
      type: array
      default:
        - if: $CI_PIPELINE_SOURCE == "schedule"
---
.$[[ inputs.name ]]-job:
  stage: $[[ inputs.stage ]]
  image: $[[ inputs.image ]]
  rules: $[[ inputs.rules ]]
  timeout: $[[ inputs.timeout ]]
  inherit:
    default: [tags]
  # Inputs reach scripts only as variables, so that no shell parses them.
  variables:
    QUORATE_PROJECT: $[[ inputs.project ]]
    QUORATE_REF: $[[ inputs.ref ]]
    QUORATE_RELEASE: $[[ inputs.release ]]
    QUORATE_SHA256: $[[ inputs.sha256 ]]
    NIGHT_WORKLOADS: $[[ inputs.workloads ]]
    NIGHT_KNOWN: $[[ inputs.known ]]
    NIGHT_REGRESSIONS: $[[ inputs.regressions ]]
    NIGHT_TIME_LIMIT: $[[ inputs.time-limit ]]
    NIGHT_RUNS: $[[ inputs.runs ]]
    NIGHT_OPTIONS: $[[ inputs.options ]]
    NIGHT_SETUP:
      value: $[[ inputs.setup ]]
      expand: false
    NIGHT_MAX_SIZE: $[[ inputs.max-size ]]
    NIGHT_MAX_AGE: $[[ inputs.max-age ]]
    NIGHT_NAME: $[[ inputs.name ]]
    NIGHT_KEEP: $[[ inputs.keep ]]
    NIGHT_LABEL: $CI_COMMIT_SHA

$[[ inputs.name ]]-prepare:
  extends: .$[[ inputs.name ]]-job
  needs: []
  cache:
    - key: $[[ inputs.name ]].binary
      paths: [quorate-ci/installed]
    - key: $[[ inputs.name ]].archive.$CI_COMMIT_REF_SLUG
      paths: [quorate-ci/archive]
      policy: pull
  script:
    # An include brings no other files.
    - git init --quiet quorate-ci/source
    - |
      # shellcheck disable=SC2016
      helper='!f() { echo username=gitlab-ci-token; echo "password=$CI_JOB_TOKEN"; }; f'
      git -C quorate-ci/source -c credential.helper="$helper" \
        fetch --quiet --depth 1 -- "$CI_SERVER_URL/$QUORATE_PROJECT.git" "$QUORATE_REF"
    - git -C quorate-ci/source checkout --quiet FETCH_HEAD
    - quorate-ci/source/docs/ci/install.sh quorate-ci/installed
    - quorate-ci/source/docs/ci/night.sh gitlab_download
    # A job's token cannot list earlier pipelines, so only the user can tell a first night from a lost archive. In a new
    # project, nobody may set pipeline variables. The date keeps an old description from hiding a later loss.
    - new="new archive $(date -u +%F)"
    - if printenv CI_PIPELINE_SCHEDULE_DESCRIPTION | grep -qiF "$new"; then export NIGHT_NEW_ARCHIVE=true; fi
    - export NIGHT_HOW_TO_START="give the schedule the description \"quorate, $new\", and run it today"
    - PATH=$PWD/quorate-ci/installed/bin:$PATH quorate-ci/source/docs/ci/night.sh prepare "$CI_PIPELINE_ID"
  artifacts:
    paths: [quorate-ci/kit]
    expire_in: 3 days

$[[ inputs.name ]]-shard:
  extends: .$[[ inputs.name ]]-job
  needs: ["$[[ inputs.name ]]-prepare"]
  parallel: $[[ inputs.shards ]]
  script:
    - quorate-ci/kit/night.sh shard "${CI_NODE_INDEX:-1}" "${CI_NODE_TOTAL:-1}"
  artifacts:
    when: always
    paths: [quorate-ci/part-*]
    expire_in: 3 days

$[[ inputs.name ]]-merge:
  extends: .$[[ inputs.name ]]-job
  needs: ["$[[ inputs.name ]]-prepare", "$[[ inputs.name ]]-shard"]
  when: always
  # One merge at a time, each into the latest archive, so that overlapping nights do not drop each other.
  resource_group: $[[ inputs.name ]].archive.$CI_COMMIT_REF_SLUG
  cache:
    - key: $[[ inputs.name ]].archive.$CI_COMMIT_REF_SLUG
      paths: [quorate-ci/archive]
      when: always
  script:
    - quorate-ci/kit/night.sh gitlab_download
    - status=0; quorate-ci/kit/night.sh merge || status=$?
    - quorate-ci/kit/night.sh gitlab_upload
    - echo "The trend is in $CI_JOB_URL/artifacts/file/quorate-ci/report/index.html"
    - exit "$status"
  artifacts:
    when: always
    paths: [quorate-ci/report, quorate-ci/archive.tar.gz]
    reports:
      junit: quorate-ci/report/junit.xml
    expire_in: 30 days
