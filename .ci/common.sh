# shellcheck shell=bash
# What .ci/run, .ci/nightly and .ci/weekly share. A step is a function `step_NAME`.
set -euo pipefail
shopt -s inherit_errexit

cd "$(dirname "${BASH_SOURCE[0]}")/.."
# A test that lacks something fails, instead of being skipped.
export CI=true
# Logs and tests get whole answers. The tests of screens and of the manual unset this.
export QUORATE_LINES=0
export PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_QUIET=1
export RUSTC_WRAPPER=${RUSTC_WRAPPER-$PWD/.ci/rustc}
unset CARGO_TARGET_DIR

# Relative to the root of the project: logs of steps, tools for Python, programs for the tests, and the program itself.
logs=target/ci/logs
venv=target/ci/venv
bin=target/ci/bin
quorate=target/debug/quorate
# The time limit of each attempt of `retry`.
attempt_seconds=1200
# The process of each lane of steps in the background, with `true` if the lane is idle.
declare -A lanes=()

## Running steps

# Goes on in a clean clone of the last commit, inside this folder. Its `target` stays, as the cache of later calls.
enter_clone() {
    local project=$PWD state=$1 wanted
    wanted=$(git rev-parse HEAD)
    mkdir -p "$state"
    exec {lock}> "$state/lock"
    # Calls on the same commit share the clone. Only a call that is alone may change it.
    if flock --nonblock "$lock"; then
        # No other compiler can use what is built there.
        [ "$(rustc --version)" = "$(cat "$state/rustc" 2> /dev/null)" ] || rm -rf "$state/quorate"
        [ -d "$state/quorate/.git" ] || git clone --quiet . "$state/quorate"
        rustc --version > "$state/rustc"
        # The corpus of other projects' histories stands beside the project, if there is one.
        [ ! -d ../shared ] || ln -sfn "$(realpath ../shared)" "$state/shared"
        git -C "$state/quorate" fetch --quiet "$project" HEAD
        git -C "$state/quorate" checkout --quiet --force --detach FETCH_HEAD
        git -C "$state/quorate" clean --quiet -dffx --exclude /target
        rm -rf "${state:?}/quorate/$logs"
    fi
    flock --shared "$lock"
    cd "$state/quorate"
    [ "$(git rev-parse HEAD)" = "$wanted" ] || fail "another call is using $state for another commit"
    git log -1 --format='%h %s'
}

# Forgets earlier logs.
begin() {
    trap end EXIT
    rm -rf "$logs"
    mkdir -p "$logs" "$bin"
    # The tests start thousands of Python programs, and the script of a version manager would take most of their time.
    PATH=$(python3 -c 'import os, sys; print(os.path.dirname(sys.executable))'):$PATH
    export PATH=$PATH:$PWD/$bin PYTHONPYCACHEPREFIX=$PWD/target/ci/pycache
}

# For a subshell that may start servers. One that stays behind must not keep the clone locked.
forget_lock() { [ -z "${lock-}" ] || exec {lock}>&-; }

end() {
    local status=$? lane
    for lane in "${!lanes[@]}"; do
        # An interrupted apt-get would leave the machine broken.
        if "${lanes[$lane]}"; then kill -- "-$lane" 2> /dev/null || true; fi
        wait "$lane" || true
    done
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
    (forget_lock; "step_$name" "${arguments[@]}") 2>&1 | tee "$logs/$1.log"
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

# Prints the times of all steps, and the number of tests that cargo, nextest, pytest, Go and Maven have reported.
summary() {
    printf '\n== times\n'
    cat "$logs/times"
    printf '%5s s  in all\n\n' "$SECONDS"
    awk '/^test result: ok/ { sum += $4 }
        /^[0-9]+ passed.* in [0-9.]+s/ { sum += $1 }
        /^ *Summary .* tests? run: / { sub(/.* run: /, ""); sum += $1 }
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
        procps strace xfsprogs
    command -v mvn > /dev/null || apt_install maven default-jdk-headless
}

step_venv() {
    [ -x "$venv/bin/pip" ] || python3 -m venv "$venv"
    retry "$venv/bin/pip" install --no-compile --requirement .ci/requirements.txt
    ln -sf "$PWD/$venv/bin/moto_server" "$bin"
}

## Rust

step_nextest() {
    local version=0.9.132
    [[ $("$bin/cargo-nextest" --version 2> /dev/null) != *" $version"* ]] || return 0
    # A download is quicker than a build.
    if command -v micromamba > /dev/null; then
        conda_install nextest "cargo-nextest=$version"
    else
        retry cargo install --locked --debug --root target/ci/nextest "cargo-nextest@$version"
    fi
    ln -sf "$PWD/target/ci/nextest/bin/cargo-nextest" "$bin"
}

# Lets the step compile for another platform, in a target directory of its own.
use_target() {
    export CARGO_TARGET_DIR=$PWD/target/ci/cross
    [ -d "$(rustc --print sysroot)/lib/rustlib/$1" ] || retry rustup target add "$1"
}

# Calls a command of cargo-nextest with the project's profiles.
nextest() { "$bin/cargo-nextest" nextest "$1" --config-file .ci/nextest.toml "${@:2}"; }

# The options of Cargo for all tests. `--tests` would skip the suites that `cargo test` leaves out.
# shellcheck disable=SC2034
all_tests=(--workspace --lib --test '*')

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

# For tests that skip themselves if a library is missing; arguments go to pytest.
run_pytest() {
    QUORATE=$PWD/$quorate "$venv/bin/python" -m pytest -q -rs -p no:cacheprovider "$@" | tee "$logs/pytest"
    ! grep -q '^SKIPPED' "$logs/pytest" || fail "no test is skipped in CI"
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

# The programs with which `explain --from` renders charts, overlays and Compose projects.
step_renderers() {
    if command -v micromamba > /dev/null; then
        conda_install renderers kubernetes-helm=4.2.0 kustomize=5.8.1 docker-compose=5.5.1
        ln -sf "$PWD"/target/ci/renderers/bin/{helm,kustomize,docker-compose} "$bin"
    else
        export GOBIN=$PWD/$bin
        retry go install helm.sh/helm/v3/cmd/helm@v3.19.0
        retry go install sigs.k8s.io/kustomize/kustomize/v5@v5.7.1
        retry go install github.com/docker/compose/v2/cmd@v2.40.3
        mv "$bin/cmd" "$bin/docker-compose"
    fi
}

# Tests docs/ci; arguments go to pytest. PyYAML comes with moto.
run_recipes() {
    QUORATE=$PWD/$quorate "$venv/bin/python" -m pytest -q -p no:cacheprovider --tb=short "$@"
}
