name: Install Quorate
description: Puts quorate on the PATH, from a release or built once and then cached.

inputs:
  release:
    description: URL of the folder with the files of this version's release. Without it, the source is built.
    default: ""
  sha256:
    description: Checksum of the release's .tar.gz. Without it, the one that is published beside that file.
    default: ""

runs:
  using: composite
  steps:
    - id: key
      shell: bash
      env:
        QUORATE_RELEASE: ${{ inputs.release }}
        QUORATE_SHA256: ${{ inputs.sha256 }}
      run: |
        key=$("$GITHUB_ACTION_PATH/../../../docs/ci/install.sh" --key)
        echo "key=$key" >> "$GITHUB_OUTPUT"
    - id: cache
      uses: actions/cache/restore@v5
      with:
        path: ${{ runner.temp }}/quorate
        key: ${{ steps.key.outputs.key }}
    - shell: bash
      env:
        QUORATE_RELEASE: ${{ inputs.release }}
        QUORATE_SHA256: ${{ inputs.sha256 }}
      run: |
        "$GITHUB_ACTION_PATH/../../../docs/ci/install.sh" "$RUNNER_TEMP/quorate"
        echo "$RUNNER_TEMP/quorate/bin" >> "$GITHUB_PATH"
    # At once, since actions/cache saves nothing in a job that fails.
    - if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v5
      with:
        path: ${{ runner.temp }}/quorate
        key: ${{ steps.key.outputs.key }}
