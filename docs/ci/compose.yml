# Tests the cluster of a Compose file under faults, on GitHub Actions.
name: consistency
on: [push]

jobs:
  test:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: YOUR-ORG/quorate/.github/actions/install@main
      - run: docker compose -f workloads/existing/compose.yaml up --detach
      - name: test
        run: sudo "$(command -v quorate)" run workloads/existing/redis.toml --seed "$GITHUB_RUN_ID" --store runs
      - name: report
        if: always()
        run: sudo "$(command -v quorate)" report runs/* --junit consistency.xml --markdown summary.md
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: runs
          path: |
            runs
            consistency.xml
            summary.md
