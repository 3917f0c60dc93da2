# Fails a pull request with which one failed node stops a cluster or loses data, on GitHub Actions.
name: quorum safety
on: [pull_request]
permissions: { contents: read }

jobs:
  explain:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
      - uses: actions/checkout@v6
        with:
          ref: ${{ github.event.pull_request.base.sha }}
          path: .base
      - uses: YOUR-ORG/quorate/.github/actions/install@main
      - name: explain
        run: quorate explain --from . --against .base --annotations --markdown "$GITHUB_STEP_SUMMARY"
