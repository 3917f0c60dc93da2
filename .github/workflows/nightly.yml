# The long and statistical tests, with one job for each part of .ci/nightly. "Re-run failed jobs" repeats only those parts.
name: nightly
on:
  schedule: [cron: "43 1 * * *"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          parts=$(.ci/nightly --list | jq --raw-input . | jq --slurp --compact-output .)
          echo "parts=$parts" >> "$GITHUB_OUTPUT"

  part:
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    # The script needs root on Debian, and the tests create network namespaces, mounts and containers.
    container:
      image: rust:1-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - env:
          PART: ${{ matrix.part }}
        run: .ci/nightly "$PART"
