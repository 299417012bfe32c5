#!/usr/bin/env bash
# Measures a restore, a backup, a query, a verification and the replacement of a node, without limits on their rates. In
# the same run, the tools of PostgreSQL do the same work on one server. Needs a Release build and GNU time.
#
#   REGISTERS=3000000 bench/bulk.sh
#   SKIP='sql verify' bench/bulk.sh     leaves out these two steps, or one of them
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

registers=${REGISTERS:-300000}
source bench/nodes.sh
peak=$work/peak

# seconds COMMAND...: prints how long a command takes.
seconds() {
    local began=$EPOCHREALTIME
    "$@" >"$work/errors" 2>&1 </dev/null || { cat "$work/errors" >&2 && exit 1; }
    since "$began"
}

# report WORK OURS [PEER]
report() {
    local ratio=
    [ -z "${3:-}" ] || ratio=$(awk "BEGIN { printf \", %.1f times PostgreSQL's $3 s\", $2 / $3 }")
    echo "$1: $2 s$ratio. Node 0 has used up to $(memory 0) MiB, the last command $(($(cat "$peak") / 1024)) MiB."
}

fill "$registers"
psql -q -c 'create database restored' -c checkpoint
dumped=$(seconds "$programs/pg_dump" -f "$work/dump.sql" postgres)
loaded=$(seconds psql -q -d restored -f "$work/dump.sql")
psql -q -c 'drop database restored' -c checkpoint
cloned=$(seconds server pg_basebackup -c fast -D "$work/pg/standby")
server pg_ctl -D "$work/pg/primary" -m fast stop
rm -rf "$work/pg" "$work/dump.sql" "$work/rows.tsv"

for slot in 0 1 2; do start $slot; done
for slot in 0 1 2; do answers $slot live; done
took=$(seconds caspaxos restore "$work/rows.jsonl" --init --accept-loss)
report restore "$took" "$loaded"
rm "$work/rows.jsonl"
restored=$EPOCHREALTIME
for slot in 0 1 2; do answers $slot may-stop; done
report "from then until all nodes are in sync" "$(since "$restored")"

took=$(seconds caspaxos backup "$work/backup.jsonl" --rate 10000000)
report backup "$took" "$dumped"
if [[ ${SKIP:-} != *sql* ]]; then
    took=$(seconds caspaxos sql 'select sum(length(value)) from registers')
    report sql "$took"
fi
if [[ ${SKIP:-} != *verify* ]]; then
    took=$(seconds caspaxos verify)
    report verify "$took"
fi

kill -9 "${nodes[2]}"
wait "${nodes[2]}" 2>/dev/null || true
start 3 "0 1 3"
answers 3 live
CASPAXOS_DIRECT=http://127.0.0.1:$port,http://127.0.0.1:$((port + 1))
took=$(seconds caspaxos cluster replace --slot 2 --with "http://127.0.0.1:$((port + 3))")
report replacement "$took" "$cloned"
echo "The new node has used up to $(memory 3) MiB."
