# Builds once, and then runs each part of .ci/nightly or .ci/weekly in a job of its own.
# "Re-run failed jobs" repeats only those parts.
name: nightly
on:
  schedule:
    - cron: "43 1 * * *"
    - cron: "43 9 * * 6"
    - cron: "43 9 * * 0"
  workflow_dispatch:
    inputs:
      script:
        description: The parts to run
        type: choice
        options: [nightly, nightly --extended, weekly]

permissions:
  contents: read
  actions: read

env:
  SCRIPT: >-
    ${{ inputs.script
    || github.event.schedule == '43 9 * * 6' && 'nightly --extended'
    || github.event.schedule == '43 9 * * 0' && 'weekly'
    || 'nightly' }}

defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    outputs:
      parts: ${{ steps.list.outputs.parts }}
      last-week: ${{ steps.last-week.outputs.result }}
    # The scripts need root on Debian, and the tests create network namespaces, mounts and containers.
    container:
      image: rust:1-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: .ci/nightly build
      - uses: actions/upload-artifact@v6
        with:
          name: build
          path: target/ci/nightly/build
          compression-level: 0
          retention-days: 3
      - id: list
        run: |
          read -ra command <<< ".ci/$SCRIPT"
          parts=$("${command[@]}" --list | cut -d ' ' -f 1 | grep -vx build | sed 's/.*/"&"/' | paste -sd ,)
          echo "parts=[$parts]" >> "$GITHUB_OUTPUT"
      # A cache expires after a week, so the trend passes from run to run as artifacts.
      - id: last-week
        uses: actions/github-script@v8
        with:
          result-encoding: string
          script: |
            const { data } = await github.rest.actions.listArtifactsForRepo({ ...context.repo, name: "trend-timing.jsonl" });
            return data.artifacts.find((artifact) => !artifact.expired)?.workflow_run.id ?? "";

  part:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.build.outputs.parts) }}
    container:
      image: rust:1-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - uses: actions/download-artifact@v7
        with:
          name: build
          path: target/ci/nightly/build
      - if: env.SCRIPT == 'weekly' && needs.build.outputs.last-week
        uses: actions/download-artifact@v7
        with:
          pattern: trend-*
          merge-multiple: true
          path: target/ci/nightly/trend
          run-id: ${{ needs.build.outputs.last-week }}
          github-token: ${{ github.token }}
      - env:
          PART: ${{ matrix.part }}
        run: '".ci/${SCRIPT% *}" "$PART"'
      - if: env.SCRIPT == 'weekly' && !cancelled()
        id: trend
        env:
          PART: ${{ matrix.part }}
        run: echo "file=${PART//:/-}.jsonl" >> "$GITHUB_OUTPUT"
      - if: env.SCRIPT == 'weekly' && !cancelled()
        uses: actions/upload-artifact@v6
        with:
          name: trend-${{ steps.trend.outputs.file }}
          path: target/ci/nightly/trend/${{ steps.trend.outputs.file }}
          overwrite: true
      # A real run cannot be replayed.
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: runs-${{ strategy.job-index }}
          path: |
            target/ci/nightly/stores
            target/ci/nightly/quorate/target/tmp
          if-no-files-found: ignore
          overwrite: true
