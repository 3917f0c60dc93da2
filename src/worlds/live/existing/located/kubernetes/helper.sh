# shellcheck shell=sh
# Runs in a helper pod, which sees all processes of its host: `serve`, `renew`, or `ACTION POD CONTAINERS [PEER IPS]`.
# What a fault has changed is kept in a folder for each pod, so that the helper can undo it by itself.
state=/tmp/quorate
lease_seconds=30

# Some runtimes keep a monitor in a control group with the container's name, but that is in the network of the host.
processes() {
    for id in $1; do grep -ls "$id" /proc/[0-9]*/cgroup; done | cut -d/ -f3 | while read -r pid; do
        # shellcheck disable=SC3013
        [ "/proc/$pid/ns/net" -ef /proc/1/ns/net ] || echo "$pid"
    done
}

# The second round reaches what was forked during the first.
signal() {
    for _ in 1 2; do
        for pid in $(processes "$2"); do kill -s "$1" "$pid" 2> /dev/null; done
    done
    return 0
}

# The network of a pod outlives its containers.
remember() {
    mkdir -p "$pod"
    for pid in $(processes "$1"); do
        network=$(readlink "/proc/$pid/ns/net") || continue
        # Another action on this pod may be reading the file.
        echo "$network" > "$pod/network.$$" && mv "$pod/network.$$" "$pod/network"
        return
    done
    return 1
}

# Any process may end at any time, and its id may be reused. So the network is opened first, and identified afterwards.
in_network() (
    [ -s "$pod/network" ] || exit 0
    read -r network < "$pod/network" || exit
    # shellcheck disable=SC2010
    for link in $(ls -l /proc/[0-9]*/ns/net 2> /dev/null | grep -F "$network" | grep -o '/proc/[0-9]*/ns/net'); do
        { command exec 3< "$link"; } 2> /dev/null || continue
        [ "$(readlink /proc/self/fd/3)" != "$network" ] || exec nsenter -n/proc/self/fd/3 "$@"
    done
)

add_table() {
    touch "$pod/table.$1"
    printf 'table inet quorate-%s { chain input { type filter hook input priority -10\n%s\n}; }\n' "$1" "$2" | in_network nft -f -
}

remove_table() {
    [ -e "$pod/table.$1" ] || return 0
    echo "table inet quorate-$1; delete table inet quorate-$1" | in_network nft -f - && rm -f "$pod/table.$1"
}

resume() {
    [ -e "$pod/paused" ] || return 0
    signal CONT "$(cat "$pod/paused")"
    rm -f "$pod/paused"
}

start() {
    [ -e "$pod/killed" ] || return 0
    # After a failed liveness probe, the kubelet has already replaced the containers.
    [ -z "$(processes "$(cat "$pod/killed")")" ] || echo killed
    signal KILL "$(cat "$pod/killed")"
    remove_table down && rm -f "$pod/killed"
}

undo_all() {
    for pod in "$state"/pod.*; do
        resume
        start
        for table in "$pod"/table.*; do remove_table "${table##*/table.}"; done
    done
}

pod=$state/pod.${2-}
case $1 in
    serve)
        mkdir -p "$state"
        trap 'undo_all; exit 0' TERM INT
        idle=0
        while [ "$idle" -lt "$lease_seconds" ]; do
            sleep 1
            if rm "$state/lease" 2> /dev/null; then idle=0; else idle=$((idle + 1)); fi
        done
        undo_all
        ;;
    renew) touch "$state/lease" ;;
    exists)
        for program in nft nsenter; do
            command -v "$program" > /dev/null || { echo "the helper image has no $program" >&2; exit 1; }
        done
        remember "$3" || { echo "the helper pod finds no process of it on its host" >&2; exit 1; }
        in_network nft list tables
        ;;
    kill)
        # The kubelet would restart a dead container at once. Until `start`, this one only looks dead.
        remember "$3" || exit 0
        echo "$3" > "$pod/killed"
        signal STOP "$3"
        # The resets for connections from within the pod pass this chain, too.
        add_table down 'tcp flags & rst == 0 reject with tcp reset'
        ;;
    start) start ;;
    pause)
        remember "$3" || exit 0
        echo "$3" > "$pod/paused"
        signal STOP "$3"
        ;;
    resume) resume ;;
    cut)
        remember "$3" || exit 0
        add_table "from-$4" "$(for ip in $5; do
            case $ip in *:*) echo "ip6 saddr $ip counter drop" ;; *) echo "ip saddr $ip counter drop" ;; esac
        done)"
        ;;
    heal) remove_table "from-$4" ;;
    verify)
        in_network nft list table inet "quorate-from-$4" 2> /dev/null | grep -q 'packets [1-9]' && exit 0
        echo "$2 has dropped no packet from $4 yet" >&2
        exit 1
        ;;
esac
