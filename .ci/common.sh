# shellcheck shell=bash
# What .ci/run and .ci/nightly share. A step is a function `step_NAME`.
set -euo pipefail
shopt -s inherit_errexit

cd "$(dirname "${BASH_SOURCE[0]}")/.."
# A test that lacks something fails, instead of being skipped.
export CI=true
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_QUIET=1 PYTHONDONTWRITEBYTECODE=1
export RUSTC_WRAPPER=${RUSTC_WRAPPER-$PWD/.ci/rustc}
unset CARGO_TARGET_DIR

# Relative to the root of the project: logs of steps, tools for Python, programs for the tests, and the optimised build.
logs=target/ci/logs
venv=target/ci/venv
bin=target/ci/bin
optimised=target/ci/optimised
quorate=$optimised/debug/quorate
clone=''
# The time limit of each attempt of `retry`.
attempt_seconds=1200
# The process of each lane of steps in the background, with `true` if the lane is idle.
declare -A lanes=()

## Running steps

# Forgets earlier logs. With `clone`, goes on in a clean clone of the last commit.
begin() {
    trap end EXIT
    if [ "${1-}" = clone ]; then
        clone=$(mktemp -d)
        git clone --quiet . "$clone/quorate"
        # The corpus of other projects' histories stands beside the project, if there is one.
        [ ! -d ../shared ] || ln -s "$(realpath ../shared)" "$clone/shared"
        cd "$clone/quorate"
        git log -1 --format='%h %s'
        export CARGO_INCREMENTAL=0
    fi
    rm -rf "$logs"
    mkdir -p "$logs" "$bin"
    export PATH=$PATH:$PWD/$bin
}

end() {
    local status=$? lane
    for lane in "${!lanes[@]}"; do
        # An interrupted apt-get would leave the machine broken.
        if "${lanes[$lane]}"; then kill -- "-$lane" 2> /dev/null || true; fi
        wait "$lane" || true
    done
    [ -z "$clone" ] || rm -rf "$clone"
    [ "$status" = 0 ] || printf '\nfailed after %s s\n' "$SECONDS"
}

fail() {
    echo "error: $*" >&2
    exit 1
}

# Runs a step. In `NAME:ARGUMENT`, the step gets an argument.
step() {
    local name=${1%%:*} begun=$SECONDS arguments=()
    [ "$name" = "$1" ] || arguments=("${1#*:}")
    printf '\n== %s\n' "$1"
    "step_$name" "${arguments[@]}" 2>&1 | tee "$logs/$1.log"
    printf '%5s s  %s\n' $((SECONDS - begun)) "$1" | tee -a "$logs/times"
}

steps() {
    local one lane
    for one; do
        # A failure in the background need not wait for all the rest.
        for lane in "${!lanes[@]}"; do kill -0 "$lane" 2> /dev/null || join_lane "$lane"; done
        step "$one"
    done
}

# Runs steps in the background, until `join`. With `--idle`, they only get the processor time that nothing else wants,
# so they must not depend on timing.
background() {
    local is_idle=false attempt_seconds=$attempt_seconds
    # An idle lane may wait for the processor during a whole build.
    [ "$1" != --idle ] || { is_idle=true attempt_seconds=3600; shift; }
    # A process group of its own, which can be killed.
    set -m
    (
        set +m
        lanes=()
        exec > "$logs/lane-$BASHPID" 2>&1
        if $is_idle; then
            chrt --idle --pid 0 "$BASHPID"
            ionice --class idle --pid "$BASHPID"
        fi
        steps "$@"
    ) < /dev/null &
    lanes[$!]=$is_idle
    set +m
}

join_lane() {
    local status=0
    wait "$1" || status=$?
    unset "lanes[$1]"
    cat "$logs/lane-$1"
    return "$status"
}

join() {
    local lane
    for lane in "${!lanes[@]}"; do join_lane "$lane"; done
}

# Prints the times of all steps, and the number of tests that cargo, pytest, Go and Maven have reported.
summary() {
    printf '\n== times\n'
    cat "$logs/times"
    printf '%5s s  in all\n\n' "$SECONDS"
    awk '/^test result: ok/ { sum += $4 }
        /^[0-9]+ passed.* in [0-9.]+s/ { sum += $1 }
        /^--- PASS/ { sum += 1 }
        /Tests run: [0-9]+, Failures: 0, Errors: 0, Skipped: 0$/ { sub(/.*Tests run: /, ""); sum += $0 }
        END { printf "%d passed, 0 failed\n", sum }' "$logs"/*.log
}

## Installing

# For downloads, which fail now and then. Never for a test.
retry() {
    local pause
    for pause in 5 20; do
        timeout --foreground "$attempt_seconds" "$@" && return
        echo "trying again in $pause s: $*"
        sleep "$pause"
    done
    timeout --foreground "$attempt_seconds" "$@" || fail "does not succeed in three attempts: $*"
}

apt_install() (
    missing=()
    for package; do
        # shellcheck disable=SC2016
        [ "$(dpkg-query --show --showformat '${db:Status-Status}' "$package" 2> /dev/null)" = installed ] \
            || missing+=("$package")
    done
    [ "${#missing[@]}" -gt 0 ] || exit 0
    [ "$(id -u)" = 0 ] || fail "only root can install packages: sudo apt-get install ${missing[*]}"
    # Only the tests may start servers.
    policy=/usr/sbin/policy-rc.d
    if [ ! -e "$policy" ]; then
        trap 'rm "$policy"' EXIT
        printf '#!/bin/sh\nexit 101\n' > "$policy"
        chmod +x "$policy"
    fi
    export DEBIAN_FRONTEND=noninteractive
    retry apt-get update -qq
    retry apt-get install --yes -qq --no-install-recommends -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=120 "${missing[@]}"
)

# The programs that tests use, besides the real systems.
step_packages() {
    apt_install chromium chromium-driver curl e2fsprogs faketime iproute2 jq nftables openssh-client openssh-server \
        strace xfsprogs
    command -v mvn > /dev/null || apt_install maven default-jdk-headless
}

step_venv() {
    [ -x "$venv/bin/pip" ] || python3 -m venv "$venv"
    retry "$venv/bin/pip" install --requirement .ci/requirements.txt
    ln -sf "$PWD/$venv/bin/moto_server" "$bin"
}

## Rust

# Prints the integration tests: of the program that `cargo test` leaves out (`program`), or of all other packages.
suites() {
    cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
for package in json.load(sys.stdin)["packages"]:
    is_program = package["name"] == "quorate"
    for target in package["targets"]:
        if target["kind"] == ["test"] and is_program == (sys.argv[1] == "program"):
            if not (is_program and target["test"]):
                print(target["name"])' "$1"
}

# Calls `cargo test` with an optimised program and libraries. They have a target directory of their own, so that other
# builds neither lock it nor replace the program during a test.
test_optimised() {
    QUORATE_CARGO_CONFIG=.ci/optimised.toml \
        cargo test --config .ci/optimised.toml --target-dir "$optimised" --workspace "$@"
}

# Dependencies are not optimised, so those that are built already can be copied to another target directory.
step_seed() {
    local target=target/ci/${1-optimised}
    [ -d target/debug/deps ] && [ ! -e "$target" ] || return 0
    mkdir -p "$target/debug"
    cp -a target/debug/{.fingerprint,build,deps} "$target/debug"
}

# Builds the optimised program and its integration tests.
step_build() {
    local names name targets=()
    names=$(suites program)
    for name in $names; do targets+=(--test "$name"); done
    test_optimised --no-run "${targets[@]}"
}

# The tests inside the checker, which `cargo test` leaves out; arguments go to their harness.
run_units() {
    cargo test --package quorate-checker --lib -- "$@"
    cargo test --package quorate-checker --doc
}

## Python

# Runs a command that builds a crate outside the workspace, and lets it use the dependencies that are there.
in_shared_target() {
    CARGO_TARGET_DIR=${CARGO_TARGET_DIR-$PWD/target} CARGO_PROFILE_DEV_DEBUG=false "$@"
}

step_module() {
    step_venv
    # The tests are small, and optimising the module would take minutes.
    MATURIN_PEP517_ARGS="--profile dev" in_shared_target retry "$venv/bin/pip" install './checker/python[test]'
}

# Tests the bindings and the queries of docs/exporting-histories.md; arguments go to pytest.
run_pytest() {
    local tests
    for tests in checker/python tests/analysts; do
        QUORATE=$PWD/$quorate "$venv/bin/python" -m pytest -q -rs -p no:cacheprovider "$tests" "$@" \
            | tee "$logs/pytest"
        ! grep -q '^SKIPPED' "$logs/pytest" || fail "no test is skipped in CI"
    done
}

# Tests `--connect` on clusters with their vendors' defaults; arguments go to pytest.
run_connect() {
    QUORATE=$PWD/$quorate "$venv/bin/python" -m pytest -q -p no:cacheprovider --tb=short "$@"
}

## Recipes for CI

# Installs programs from conda-forge into an environment of this name, and puts them on the PATH of the step.
conda_install() {
    local prefix=$PWD/target/ci/$1
    retry micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "${@:2}"
    PATH=$prefix/bin:$PATH
}

# Tests docs/ci; arguments go to pytest. PyYAML comes with moto.
run_recipes() {
    QUORATE=$PWD/$quorate "$venv/bin/python" -m pytest -q -p no:cacheprovider --tb=short "$@"
}
