# A night of `quorate torture` for other repositories to call: see docs/ci/README.md.
name: night
on:
  workflow_call:
    inputs:
      workloads:
        description: Workload files or patterns, separated by spaces
        type: string
        required: true
      known:
        description: File of known findings
        type: string
      regressions:
        description: Folder of saved findings to run first
        type: string
      shards:
        description: Number of machines
        type: number
        default: 4
      time-limit:
        description: Time for each shard
        type: string
        default: 30m
      runs:
        description: Number of runs of all shards, which must fit the time limit
        type: string
      options:
        description: Further options of `quorate torture`, separated by spaces
        type: string
      setup:
        description: Shell commands to run before each shard, such as a build
        type: string
      sudo:
        description: Run the shards as root, as real systems need
        type: boolean
        default: false
      max-size:
        description: Size limit of the archive
        type: string
        default: 100MB
      max-age:
        description: Age limit of the archive's runs, such as 90d
        type: string
      name:
        description: Name of the archive, different for each call in a repository
        type: string
        default: quorate
      new-archive:
        description: Start a new archive if there is none, as the first run of a workflow does
        type: boolean
        default: false
      release:
        description: URL of the folder with the files of this version's release; without it, the source is built
        type: string
      sha256:
        description: Checksum of the release's .tar.gz
        type: string
      runs-on:
        description: Label of the Linux runners
        type: string
        default: ubuntu-24.04
      retention-days:
        description: Days to keep the report and the copy of the archive
        type: number
        default: 30
    secrets:
      token:
        description: Token that can read Quorate's repository, if that is private

permissions:
  actions: read
  contents: read

# Inputs reach scripts only as variables, so that no shell parses them.
env:
  NIGHT_WORKLOADS: ${{ inputs.workloads }}
  NIGHT_KNOWN: ${{ inputs.known }}
  NIGHT_REGRESSIONS: ${{ inputs.regressions }}
  NIGHT_SHARDS: ${{ inputs.shards }}
  NIGHT_TIME_LIMIT: ${{ inputs.time-limit }}
  NIGHT_RUNS: ${{ inputs.runs }}
  NIGHT_OPTIONS: ${{ inputs.options }}
  NIGHT_SETUP: ${{ inputs.setup }}
  NIGHT_SUDO: ${{ inputs.sudo }}
  NIGHT_MAX_SIZE: ${{ inputs.max-size }}
  NIGHT_MAX_AGE: ${{ inputs.max-age }}
  NIGHT_NAME: ${{ inputs.name }}
  NIGHT_LABEL: ${{ github.sha }}

jobs:
  prepare:
    runs-on: ${{ inputs.runs-on }}
    outputs:
      shards: ${{ steps.plan.outputs.shards }}
    steps:
      # The commit of this file; the context `github` is that of the caller.
      - uses: actions/checkout@v6
        with:
          repository: ${{ job.workflow_repository }}
          ref: ${{ job.workflow_sha }}
          token: ${{ secrets.token || github.token }}
          path: quorate-source
          persist-credentials: false
      - id: plan
        # A self-hosted runner keeps the files of earlier jobs.
        run: |
          rm -rf quorate-ci
          quorate-source/docs/ci/night.sh github_plan >> "$GITHUB_OUTPUT"
      - uses: ./quorate-source/.github/actions/install
        with:
          release: ${{ inputs.release }}
          sha256: ${{ inputs.sha256 }}
      - id: cache
        uses: actions/cache/restore@v5
        with:
          path: quorate-ci/archive
          key: ${{ inputs.name }}.archive.
          restore-keys: ${{ inputs.name }}.archive.
      - id: artifact
        name: Look for a copy of an evicted archive
        if: steps.cache.outputs.cache-matched-key == ''
        env:
          TOKEN: ${{ github.token }}
        run: quorate-source/docs/ci/night.sh github_find >> "$GITHUB_OUTPUT"
      - if: steps.artifact.outputs.run != ''
        uses: actions/download-artifact@v7
        with:
          name: ${{ inputs.name }}.archive
          run-id: ${{ steps.artifact.outputs.run }}
          github-token: ${{ github.token }}
          path: quorate-ci
      # Artifacts are tar files, since they would lose permissions and hidden files otherwise.
      - name: Prepare
        env:
          NIGHT_NEW_ARCHIVE: ${{ inputs.new-archive }}
          NIGHT_HOW_TO_START: run one night with the input new-archive
        run: |
          if [ "$GITHUB_RUN_NUMBER.$GITHUB_RUN_ATTEMPT" = 1.1 ]; then export NIGHT_NEW_ARCHIVE=true; fi
          quorate-source/docs/ci/night.sh prepare "$GITHUB_RUN_ID $GITHUB_RUN_ATTEMPT"
          tar -cf quorate-ci/kit.tar quorate-ci/kit
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.name }}.kit
          path: quorate-ci/kit.tar
          retention-days: 3
          overwrite: true

  shard:
    needs: prepare
    runs-on: ${{ inputs.runs-on }}
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.prepare.outputs.shards) }}
    env:
      SHARD: ${{ matrix.shard }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: ${{ inputs.name }}.kit
          path: quorate-ci
      - name: Torture
        run: |
          tar -xf quorate-ci/kit.tar
          quorate-ci/kit/night.sh shard "$SHARD" "$NIGHT_SHARDS"
      - name: Pack the shard
        if: always()
        run: test ! -d "quorate-ci/part-$SHARD" || tar -cf "quorate-ci/part-$SHARD.tar" "quorate-ci/part-$SHARD"
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.name }}.part.${{ matrix.shard }}
          path: quorate-ci/part-${{ matrix.shard }}.tar
          retention-days: 3
          overwrite: true

  merge:
    needs: [prepare, shard]
    if: ${{ !cancelled() && needs.prepare.result == 'success' }}
    runs-on: ${{ inputs.runs-on }}
    # One merge at a time, each into the latest archive, so that overlapping nights do not drop each other.
    concurrency: ${{ inputs.name }}.archive.${{ github.ref }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: ${{ inputs.name }}.kit
          path: quorate-ci
      - uses: actions/download-artifact@v7
        with:
          pattern: ${{ inputs.name }}.part.*
          merge-multiple: true
          path: quorate-ci
      - uses: actions/cache/restore@v5
        with:
          path: quorate-ci/archive
          key: ${{ inputs.name }}.archive.
          restore-keys: ${{ inputs.name }}.archive.
      - name: Merge
        run: |
          for file in quorate-ci/*.tar; do tar -xf "$file"; done
          quorate-ci/kit/night.sh merge
      # Also after a red night. A cache cannot be changed, so each merge saves a new one.
      - if: always() && hashFiles('quorate-ci/archive.tar.gz') != ''
        uses: actions/cache/save@v5
        with:
          path: quorate-ci/archive
          key: ${{ inputs.name }}.archive.${{ github.run_id }}.${{ github.run_attempt }}
      - if: always() && hashFiles('quorate-ci/archive.tar.gz') != ''
        uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.name }}.archive
          path: quorate-ci/archive.tar.gz
          retention-days: ${{ inputs.retention-days }}
          overwrite: true
      - id: report
        if: always() && hashFiles('quorate-ci/report/summary.md') != ''
        uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.name }}.report
          path: quorate-ci/report
          retention-days: ${{ inputs.retention-days }}
          overwrite: true
      - name: Summary
        if: always() && hashFiles('quorate-ci/report/summary.md') != ''
        env:
          URL: ${{ steps.report.outputs.artifact-url }}
        run: |
          cat quorate-ci/report/summary.md >> "$GITHUB_STEP_SUMMARY"
          printf '\n[Download the trend, the findings and JUnit XML](%s)\n' "$URL" >> "$GITHUB_STEP_SUMMARY"
