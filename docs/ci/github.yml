on:
  schedule: [cron: "17 2 * * *"]
  workflow_dispatch:
permissions: { actions: read, contents: read }
jobs:
  night:
    uses: YOUR-ORG/quorate/.github/workflows/night.yml@main
    with:
      workloads: consistency/*.toml
      known: known-findings.toml
