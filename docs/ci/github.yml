on:
  schedule: [cron: "17 2 * * *"]
  workflow_dispatch:
    inputs:
      new-archive: { description: Start a new archive if there is none, type: boolean }
permissions: { actions: read, contents: read }
jobs:
  night:
    uses: YOUR-ORG/quorate/.github/workflows/night.yml@main
    with:
      workloads: consistency/*.toml
      known: known-findings.toml
      new-archive: ${{ inputs.new-archive == true }}
