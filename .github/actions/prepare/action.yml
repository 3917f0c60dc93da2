name: Prepare for the scripts in .ci
description: Adds Go, Python and micromamba to a Debian image with Rust. The scripts install the rest.

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory '*'
        apt-get update -qq
        apt-get install --yes -qq --no-install-recommends python3-dev python3-venv
        rustup component add clippy rustfmt
    - uses: actions/setup-go@v6
      with:
        go-version: stable
        cache: false
    - uses: mamba-org/setup-micromamba@v2
