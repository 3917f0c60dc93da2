#!/bin/sh
# Three nodes of etcd that Quorate did not start. Call it in new network, mount and PID namespaces, which remove all traces.
#
#   etcd.sh with COMMAND...   starts the nodes, and runs a command
#   etcd.sh start NODE        starts a node, unless it runs
set -eu

start() {
    [ -e "$1.pid" ] && kill -0 "$(cat "$1.pid")" 2> /dev/null && return
    url=http://10.91.0.${1#n}
    setsid ip netns exec "$1" etcd --name "$1" --data-dir "$1.data" \
        --listen-client-urls "$url:2379" --advertise-client-urls "$url:2379" \
        --listen-peer-urls "$url:2380" --initial-advertise-peer-urls "$url:2380" \
        --initial-cluster n1=http://10.91.0.1:2380,n2=http://10.91.0.2:2380,n3=http://10.91.0.3:2380 \
        < /dev/null >> "$1.log" 2>&1 &
    echo $! > "$1.pid"
}

if [ "$1" = start ]; then
    start "$2"
    exit
fi

shift
mkdir -p /run/netns
mount -t tmpfs none /run/netns
ip link set lo up
ip link add nodes up type bridge
ip address add 10.91.0.254/24 dev nodes
for node in n1 n2 n3; do
    ip netns add "$node"
    ip link add "to-$node" up master nodes type veth peer name eth0 netns "$node"
    ip -n "$node" address add "10.91.0.${node#n}/24" dev eth0
    ip -n "$node" link set eth0 up
    ip -n "$node" link set lo up
    start "$node"
done
for node in n1 n2 n3; do
    timeout 60 sh -c "until grep -q 'ready to serve client requests' $node.log; do sleep 0.1; done"
done
"$@"
