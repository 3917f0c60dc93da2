# shellcheck shell=bash
# The parts of .ci/nightly and .ci/weekly, and how they are run. .ci/parts.txt says when each one runs.
script=.ci/$(basename "$0")
# shellcheck source=.ci/common.sh
source "$(dirname "$0")/common.sh"

# The tests of every commit, at their full size.
export QUORATE_FULL=1 QUORATE_HISTORIES=${QUORATE_HISTORIES:-1}
# The share of its tests that the current part runs, as K/N.
shard=1/1

# Each has workloads that are named after it; a test checks that against the program.
mapfile -t systems < <(git -C workloads/systems ls-files '*.toml' | cut -d - -f 1 | sort -u)

install_podman() {
    apt_install aardvark-dns iptables netavark podman runc uidmap
    retry "$venv/bin/pip" install podman-compose
    ln -sf "$PWD/$venv/bin/podman-compose" "$bin"
}

install_patroni() {
    # Images get a copy of this environment, so it has nothing else.
    python3 -m venv target/ci/patroni
    retry target/ci/patroni/bin/pip install 'patroni[etcd3,psycopg2-binary]==4.1.5' pymongo
    PATH=$PATH:$PWD/target/ci/patroni/bin
}

install_systems() {
    local system
    for system; do
        # Otherwise Consul is built from its source, which takes ten minutes.
        if [ "$system" = consul ] && command -v micromamba > /dev/null; then
            retry micromamba create --yes --quiet --prefix "$PWD/target/ci/conda" --channel conda-forge consul
            ln -sf "$PWD/target/ci/conda/bin/consul" "$bin"
        fi
        retry "$quorate" systems install "$system"
    done
}

# Builds the program and all tests into an archive, unless that exists for this commit, and unpacks it. Another machine
# can use the archive if its clone has the same path.
step_build() (
    archive=$state/build/$commit.tar.zst
    exec 9> "$state/build.lock"
    flock 9
    step_nextest
    [ "$(cat target/ci/unpacked 2> /dev/null)" != "$archive" ] || exit 0
    if [ ! -e "$archive" ]; then
        rm -rf "$state/build"
        mkdir "$state/build"
        nextest archive "${all_tests[@]}" --archive-file "$archive"
    fi
    nextest list --archive-file "$archive" --extract-to . --extract-overwrite > /dev/null
    mkdir -p target/tmp
    echo "$archive" > target/ci/unpacked
)

# Runs the tests that a filterset selects in a profile of nextest, and fails if there is none.
run_tests() {
    nextest run --profile "$1" --filterset "$2" --run-ignored all --partition "hash:$shard" "${@:3}" \
        --binaries-metadata target/nextest/binaries-metadata.json --cargo-metadata target/nextest/cargo-metadata.json
}

prepare_systems() {
    step_packages
    step_venv
    step_build
    install_podman
    if [[ " ${systems[*]} " = *" $1 "* ]]; then install_systems "$1"; else install_systems "${systems[@]}"; fi
}

# The tests of tests/systems that have this word in their name. Those that name no system are `other`.
step_systems() {
    local tests="test($1)"
    [ "$1" != other ] || tests="not test(/$(IFS='|' && echo "${systems[*]}")/)"
    prepare_systems "$1"
    run_tests night "binary(=systems) & $tests & not $lifecycle_tests"
}

# The losses of docs/lifecycle.md and their remedies on Cassandra, and drawn runbooks that check its model.
lifecycle_tests='test(/^lifecycle::cassandra_(shows|loses)/)'
step_lifecycle() {
    prepare_systems cassandra
    run_tests night "binary(=systems) & $lifecycle_tests"
}

# Passes the output of a part on, and adds its measurements to the trend.
record_trend() { python3 .ci/trend.py "$state/trend/${part//:/-}.jsonl" "$commit"; }

# How often the workloads of a system end as they expect.
step_workloads() {
    prepare_systems "$1"
    QUORATE_RUNS=${QUORATE_RUNS:-3} run_tests week "test(=at_length::$1)" --no-capture | record_trend
}

# Probes and default campaigns against the flawed stores of tests/live, and the guide's commands for Garage.
step_own_stores() {
    step_packages
    step_build
    apt_install curl openssl
    conda_install garage garage
    run_tests week 'binary(=live)' --no-capture | record_trend
}

# The examples that replace a Jepsen suite. Each object of Hazelcast 3.8.3 has three runs to show its published anomaly.
step_suites() {
    local program=$PWD/$quorate store=$PWD/target/ci/suites pair object
    step_packages
    step_build
    apt_install golang-github-canonical-go-dqlite-dev libdqlite-dev libraft-dev libsqlite3-dev libuv1-dev
    rm -rf "$store"
    cd examples/hazelcast
    retry sh build.sh
    for pair in register:lost- set:lost-write mutex:contradiction id-generator:duplicate-id queue:lost-element; do
        for _ in 1 2 3; do
            "$program" run hazelcast-3.toml --object "${pair%:*}" --store "$store" | tee "$store.txt" || true
            if grep -q '^✗ BUG' "$store.txt" && grep -q -- "${pair#*:}" "$store.txt"; then continue 2; fi
        done
        fail "Hazelcast 3.8.3 has not shown $pair"
    done
    for object in register counter fenced-mutex id-generator; do
        "$program" run hazelcast-5.toml --object "$object" --store "$store"
    done
    cd ../dqlite
    sh build.sh
    for object in list bank set; do
        "$program" run dqlite.toml --object "$object" --nemesis partition,pause --store "$store"
    done
}

# The CPU time of the clients, beside each database's own tool.
step_clients() {
    step_packages
    step_build
    install_systems cassandra postgresql redis
    apt_install libfontconfig-dev libssl-dev pkg-config
    retry cargo install latte-cli --version 0.29.0 --locked --root "$state/latte"
    PATH=$state/latte/bin:$PATH cargo bench --features bench --bench clients | record_trend
}

# The first minutes on etcd, HTTP templates beside wrk, the table of outages beside real servers, and a large store.
step_benches() {
    local bench
    step_packages
    step_installed
    install_systems cassandra etcd postgresql
    apt_install wrk
    for bench in first_minutes.py templates/main.py outages.py serve.py; do python3 "benches/$bench" "$quorate"; done | record_trend
}

# The tests that compare times. Nothing else may run beside them, not even each other.
step_timing() {
    local status=0
    prepare_systems postgresql
    install_systems cassandra etcd kafka mongodb redis
    QUORATE_RUNS=1 run_tests week "test(timed::) & test(${1-::})" --no-capture 2>&1 | tee "$logs/timing" || status=$?
    # nextest exits with 100 if a test has failed. On a noisy machine, that is only a measurement.
    [ "$status" = 0 ] || [ "$status" = 100 ] || exit "$status"
    awk '$1 ~ /^(PASS|FAIL|TIMEOUT)$/ && !seen[$NF]++ { print "measured: " $NF ": " ($1 == "PASS") " of 1" }' "$logs/timing" \
        | record_trend
    ! grep 'no test is skipped in CI' "$logs/timing" || fail "a test lacks what it needs"
    ! grep '✗ BUG' "$logs/timing" || fail "a comparison has accused a correct system"
}

# Clusters that Quorate did not start, from one file of tests/connect.
step_connect() {
    step_packages
    step_venv
    step_build
    apt_install etcd-client openssl
    if [[ $1 = plan_* ]]; then
        # Plans are followed on servers that systemd starts from Debian's units.
        apt_install etcd-server postgresql redis-sentinel redis-server systemd zookeeper
        install_patroni
    else
        install_systems cassandra galera kafka nats redis zookeeper
    fi
    if [[ $1 = probe ]]; then
        install_systems etcd
        retry "$venv/bin/pip" install cassandra-driver==3.30.1
    fi
    if [[ $1 = room ]]; then
        install_systems etcd mongodb
    fi
    if [[ $1 = settings || $1 = secrets ]]; then
        install_systems etcd mongodb postgresql
    fi
    run_connect "tests/connect/test_$1.py"
}

prepare_containers() {
    step_packages
    step_venv
    install_podman
    apt_install busybox-static containerd containernetworking-plugins curl docker.io etcd-client haproxy \
        mmdebstrap openssl pgbouncer procps socat
    install_systems etcd kafka mongodb postgresql redis
    conda_install pods coredns docker-compose kubernetes-client=1.34 kubernetes-node=1.34 kubernetes-server=1.34
    install_patroni
}

# `--compose`, `--kubernetes`, Patroni or the Dockerfile.
step_containers() {
    step_build
    prepare_containers
    run_connect "tests/connect/test_$1.py"
}

# Installs the optimised program as the README says. The rest of the part tests that program.
step_installed() {
    local root=target/ci/installed
    quorate=$root/bin/quorate
    [[ $("$quorate" --version 2> /dev/null) = *"(${commit:0:7})"* ]] \
        || flock "$state/build.lock" cargo install --locked --path . --root "$root"
}

# All files and command lines of earlier releases.
step_replay() {
    step_installed
    tests/stored/run "$quorate"
}

# One run of a workload with faults. Its system must keep the guarantee, and the run must have tested that.
step_once() {
    local system=${1%%-*} store=$state/stores/$1
    # Debian's ZooKeeper damages its data if a follower is interrupted while it catches up.
    [ "$system" != zookeeper ] || system=zookeeper@3.9.5
    step_packages
    step_installed
    install_systems "$system"
    rm -rf "$store"
    "$quorate" run "workloads/systems/$1.toml" --system "$system" --expect promise --seed 1 --store "$store"
    grep --quiet '"process":"nemesis"' "$store"/*/history.jsonl || fail "the run had no fault"
}

# The commands of the manual. They run without a network, so Go gets the modules of the example first.
step_manual() {
    local tests
    retry go -C examples/own-store mod download
    conda_install garage garage
    step_installed
    install_systems cassandra etcd@3.5.23
    prepare_containers
    tests=$(run_connect tests/connect/test_manual.py --collect-only | grep :: | split --number "r/$shard")
    mapfile -t tests <<< "$tests"
    run_connect "${tests[@]}" --durations 10
}

# The code for macOS, on Linux: the quick tests, and what tests/connect/test_portable.py tries.
step_portable() {
    step_packages
    step_venv
    step_renderers
    apt_install busybox-static docker.io etcd-server
    export QUORATE_PORTABLE=1 CARGO_TARGET_DIR=$PWD/target/ci/portable
    QUORATE_FULL='' cargo test --test quick --test transcripts
    quorate=target/ci/portable/debug/quorate run_connect tests/connect/test_portable.py
}

# All crates for macOS. The features need its C compiler, which the part `macos` has.
step_cross() {
    use_target aarch64-apple-darwin
    cargo check --locked --no-default-features --target aarch64-apple-darwin
}

# Zig has Apple's C library, but not its frameworks. This writes stubs with the symbols that our dependencies take from
# those, so only these symbols stay unchecked. The arguments are the folder of the libraries, and that of the stubs.
stub_frameworks() {
    local pair name symbols
    for pair in CoreFoundation:CF Security:Sec SystemConfiguration:SC; do
        name=${pair%:*}
        symbols=$(cat "$1"/*/*/out/lib{core_foundation,iana,objc2,rustls_platform,security,whoami}*.rlib | tr '\0' '\n' \
            | LC_ALL=C grep -axE "_k?${pair#*:}[A-Za-z0-9]+" | sort -u | paste -sd ,)
        mkdir -p "$2/$name.framework"
        printf '%s\n' '--- !tapi-tbd' 'tbd-version: 4' 'targets: [ arm64-macos ]' \
            "install-name: /System/Library/Frameworks/$name.framework/Versions/A/$name" \
            'exports:' '  - targets: [ arm64-macos ]' "    symbols: [ $symbols ]" ... > "$2/$name.framework/$name.tbd"
    done
}

# Links the program for macOS. Nothing here can run it.
step_macos() {
    local target=aarch64-apple-darwin
    step_venv
    retry "$venv/bin/pip" install --requirement .ci/zig.txt
    use_target "$target"
    export PATH=$PATH:$PWD/$venv/bin CARGO_ZIGBUILD_PYTHON_PATH=$PWD/$venv/bin/python
    cargo-zigbuild zigbuild --locked --target "$target" --lib
    stub_frameworks "$CARGO_TARGET_DIR/$target/debug/build" target/ci/frameworks
    cargo-zigbuild rustc --locked --target "$target" --bin quorate -- -L "framework=$PWD/target/ci/frameworks"
    # The first bytes of a Mach-O file for arm64.
    [ "$(od -An -N8 -tx4 "$CARGO_TARGET_DIR/$target/debug/quorate")" = ' feedfacf 0100000c' ]
}

step_slurm() {
    step_venv
    step_build
    apt_install munge redis-server slurm-client slurmctld slurmd
    run_recipes tests/recipes/test_slurm.py
}

# The job that `quorate init` writes, on a real etcd.
step_nights() {
    step_packages
    step_venv
    step_build
    install_systems etcd
    run_recipes tests/recipes/test_nights.py
}

step_kubernetes() {
    step_venv
    step_build
    apt_install openssl
    conda_install kubernetes etcd kubernetes-client=1.34 kubernetes-server=1.34
    run_recipes tests/recipes/test_kubernetes.py
}

step_doc() { RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps; }

# The lints and the messages of a build without features.
step_minimal() {
    export CARGO_TARGET_DIR=$PWD/target/ci/minimal
    cargo clippy --no-default-features -- -D warnings
    step_nextest
    nextest run --no-default-features --test command_line --test report missing_feature
}

step_python() {
    step_packages
    step_build
    step_module
    command -v java > /dev/null || apt_install default-jre-headless
    retry "$venv/bin/pip" install pyspark ray
    run_pytest checker/python
    run_pytest tests/analysts
}

# The tests inside the crates. They crash programs in six languages, and judge every store of src/cli/matrix.
step_units() {
    step_packages
    step_build
    apt_install default-jdk-headless g++ nodejs
    install_systems etcd
    QUORATE_MATRIX=each run_tests night "(kind(lib) | package(quorate-workload) | package(quorate-explain))${1:+ & test($1)}"
}

# Many more of the questions that `cargo test` puts to every command.
step_questions() {
    step_build
    QUORATE_QUESTIONS=50 run_tests night \
        'binary(=quick) & test(one_question::) | binary(=command_line) & test(/^(choices|sweep)::/)'
}

step_checker() {
    step_build
    run_tests night "package(=quorate-checker) & kind(test)${1:+ & test($1)}"
}

# Every store of src/cli/matrix under every guarantee.
step_matrix() {
    step_build
    QUORATE_MATRIX=all run_tests night 'test(cli::matrix::)'
}

# The examples of CONTRIBUTING.md, in a copy of the project.
step_contributing() {
    step_packages
    rm -rf target/ci/contributing
    git clone --quiet . target/ci/contributing
    # Its build takes gigabytes.
    trap 'rm -rf "$state/quorate/target/ci/contributing"' EXIT
    cd target/ci/contributing
    python3 tests/contributing.py
    RUSTFLAGS='-D warnings' cargo build --no-default-features
    target/debug/quorate explain logstore --failures 1 --consistency linearizable
    target/debug/quorate run --nemesis deafen --seed 1
    retry target/debug/quorate systems install etcd
    target/debug/quorate run --system etcd --nemesis delete-file --seed 1
    printf 'process,f,value,start,end\n0,set,,1,2\n1,is-set,true,3,4\n' | target/debug/quorate check - --model latch
}

# The published bugs of one version, or a campaign on a current release.
step_track_record() {
    local stores=$state/stores/$1
    step_packages
    step_build
    rm -rf "$stores"
    # Only the runs themselves explain a missed bug, an inconclusive run, or a finding on a current release.
    echo "the runs of the campaigns are in $stores"
    tests/track_record.py --keep "$stores" "$quorate" "$1" | record_trend
}

# The packaged crates, and the installation from Git. Optimising is left to the part `installed`.
step_install() { tests/install --debug; }

# An integration suite of the program.
step_suite() {
    step_packages
    step_venv
    step_build
    case $1 in
        command_line | live) retry "$quorate" systems install etcd postgresql redis ;;
    esac
    [ "$1" != command_line ] || step_renderers
    run_tests night "binary(=$1)${2:+ & test($2)}"
}

## Parts

# Prints the parts whose schedule matches a regular expression.
parts() { awk -v schedule="(^|,)($1)(,|\$)" '!/^#/ && $2 ~ schedule { print $1 }' .ci/parts.txt; }

# Prints the parts that a name stands for: `systems` is all of its kind, `long` all its shards, and `long:promises` a part
# with a filter.
parts_of() {
    grep -E "^$1($|:|\.[0-9]+of[0-9]+$)" <<< "$known_parts" && return
    [[ $1 = *:* ]] && grep -qE "^${1%%:*}($|[:.])" <<< "$known_parts" && echo "$1"
}

# Prints the last result of a part: `passed` or `failed`, its seconds, and its commit.
result_of() { awk -v part="$1" '$1 == part { last = $2 " " $3 " " $4 } END { print last }' "$results"; }

has_passed() {
    local outcome at
    read -r outcome _ at <<< "$(result_of "$1")"
    [ "$outcome" = passed ] && { [ "$at" = "$commit" ] || $keeps_earlier; }
}

# Prints the seconds of the last pass of a part on this machine.
measured_here() { awk -v part="$1" '$1 == part && $2 == "passed" { last = $3 } END { print last }' "$results"; }

# Prints each part with its time: the one of this machine, or else the one in the table.
print_list() {
    local part seconds origin sum=0 unknown=0
    for part in $all_parts; do
        seconds=$(measured_here "$part") origin='on this machine'
        [ -n "$seconds" ] || seconds=$(awk -v part="$part" '$1 == part { print $3 }' .ci/parts.txt) origin='on two cores'
        if [ -n "$seconds" ]; then
            printf '%-32s %5s s %s\n' "$part" "$seconds" "$origin"
            sum=$((sum + seconds))
        else
            printf '%-32s not measured\n' "$part"
            unknown=$((unknown + 1))
        fi
    done
    echo "minutes in all: $(((sum + 59) / 60)); parts that are not measured: $unknown" >&2
}

save_times() {
    local part seconds
    for part in $known_parts; do
        seconds=$(measured_here "$part")
        [ -n "$seconds" ] || continue
        awk -v part="$part" -v seconds="$seconds" '$1 == part { printf "%-31s %-17s %s\n", $1, $2, seconds; next } 1' \
            .ci/parts.txt > "$state/parts.txt"
        cp "$state/parts.txt" .ci/parts.txt
    done
}

print_status() {
    local part outcome seconds at
    for part in $all_parts; do
        read -r outcome seconds at <<< "$(result_of "$part")"
        printf '%-32s %-7s %s\n' "$part" "${outcome:-open}" "${seconds:+$seconds s at $at}"
    done
}

# Runs a part, and records its result. A failure ends only this part.
run_part() {
    local part=$1 whole=$1 shard=$shard begun=$SECONDS status outcome=passed
    if [[ $part =~ (.*)\.([0-9]+)of([0-9]+)$ ]]; then whole=${BASH_REMATCH[1]} shard=${BASH_REMATCH[2]}/${BASH_REMATCH[3]}; fi
    local name=${whole%%:*}
    local call=("step_$name")
    declare -F "${call[0]}" > /dev/null || call=(step_suite "$name")
    [ "$name" = "$whole" ] || call+=("${whole#*:}")
    printf '\n== %s\n' "$part"
    # In a condition, the shell would ignore failures inside the part.
    set +e
    (set -e; forget_lock; "${call[@]}") 2>&1 | tee "$state/logs/$part.log"
    status=${PIPESTATUS[0]}
    set -e
    [ "$status" = 0 ] || { outcome=failed; failed+=("$part"); }
    echo "$part $outcome $((SECONDS - begun)) $commit" | tee -a "$results"
}

usage() {
    sed -n '2,/^# shellcheck/s/^#\( \|$\)//p' "$script" | sed '$d'
    echo "parts: $(xargs <<< "$known_parts")" | fold --spaces
}

state=$(realpath --canonicalize-missing "${QUORATE_NIGHTLY:-target/ci/nightly}")
results=$state/results
# The length of `--short` differs between clones, which would then not share results or builds.
commit=$(git rev-parse HEAD | cut -c 1-8)
all_parts=$(parts "${schedule:?}")
known_parts=$(parts "${schedules:?}")
keeps_earlier=false
mkdir -p "$state/logs"
touch "$results"
case ${1-} in
    --help) usage; exit ;;
    --list) print_list; exit ;;
    --save-times) save_times; exit ;;
    --status) print_status; exit ;;
    --again) : > "$results"; shift ;;
    --after-fix) keeps_earlier=true; shift ;;
esac

chosen=()
for name; do
    found=$(parts_of "$name") || { usage; exit 2; }
    mapfile -t -O "${#chosen[@]}" chosen <<< "$found"
done
if [ $# = 0 ]; then
    for part in $all_parts; do has_passed "$part" || chosen+=("$part"); done
fi

enter_clone "$state"
logs=$logs/$$
begin
failed=()
for part in "${chosen[@]}"; do run_part "$part"; done
printf '\n== all parts\n'
print_status
[ "${#failed[@]}" = 0 ] || fail "these parts have failed: ${failed[*]}; their logs are in $state/logs"
