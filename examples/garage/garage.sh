#!/bin/sh
# Starts, sets up or repairs a node of Garage. All keys are public, so this is only good for a test.
set -eu
export GARAGE_CONFIG_FILE="$QUORATE_DIR/garage.toml" RUST_LOG=warn
members=$(echo "$QUORATE_MEMBERS" | tr , ' ')

# The Ed25519 key of a node follows from its address, so each node knows the others from the start.
seed() { printf %32s "$1"; }
public_key() {
    { printf '\60\56\2\1\0\60\5\6\3\53\145\160\4\42\4\40'; seed "$1"; } | openssl pkey -inform DER -pubout -outform DER | tail -c 32
}
node_id() { public_key "$1" | od -An -v -tx1 | tr -d ' \n'; }

start() {
    mkdir -p "$QUORATE_DIR/meta"
    public_key "$QUORATE_IP" > "$QUORATE_DIR/meta/node_key.pub"
    seed "$QUORATE_IP" | cat - "$QUORATE_DIR/meta/node_key.pub" > "$QUORATE_DIR/meta/node_key"
    cat > "$GARAGE_CONFIG_FILE" << END
metadata_dir = "$QUORATE_DIR/meta"
data_dir = "$QUORATE_DIR/data"
replication_factor = 3
consistency_mode = "$QUORATE_CONSISTENCY_MODE"
rpc_bind_addr = "$QUORATE_IP:3901"
rpc_public_addr = "$QUORATE_IP:3901"
rpc_secret = "$(printf %064d 1)"
# A read only asks a further replica after this time. The default is five minutes.
rpc_timeout_msec = 300
bootstrap_peers = [$(for ip in $members; do printf '"%s@%s:3901", ' "$(node_id "$ip")" "$ip"; done)]

[s3_api]
s3_region = "garage"
api_bind_addr = "$QUORATE_ADDRESS"
END
    exec garage server
}

# Garage itself may take a minute to dial a node again.
connect() {
    for ip in $(echo "$QUORATE_PEERS" | tr , ' '); do garage node connect "$(node_id "$ip")@$ip:3901"; done
}

init() {
    connect
    for ip in $members; do garage layout assign --zone test --capacity 1G "$(node_id "$ip")"; done
    # On a busy machine, a command can time out, and still take effect.
    until garage layout show | grep -q 'layout version: 1'; do garage layout apply --version 1 || sleep 1; done
    key="GK$(printf %024d 1)"
    until garage bucket allow --read --write test --key "$key"; do
        garage key import --yes -n test "$key" "$(printf %064d 2)" || true
        garage bucket create test || sleep 1
    done
}

repair() {
    connect
    garage repair --yes tables
    # That command only wakes the workers.
    while sleep 0.5; [ "$(garage worker list | grep -Ec 'Idle +object (sync|Merkle)')" != 2 ]; do :; done
}

"$1"
