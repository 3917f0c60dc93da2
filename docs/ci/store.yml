# Tests your own store under faults at every push. quorate.toml says how to start a node: see docs/ci/README.md of
# Quorate.
name: consistency
on: [push]

jobs:
  consistency:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: YOUR-ORG/quorate/.github/actions/install@main
      # Build your store here.
      - name: run
        # Different faults each time; "Re-run jobs" repeats them.
        run: quorate run quorate.toml --seed "$GITHUB_RUN_ID" --store runs
      - name: report
        if: always()
        run: quorate report runs/* --junit consistency.xml --markdown "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: run
          path: |
            runs
            consistency.xml
