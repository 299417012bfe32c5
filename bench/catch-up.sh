#!/usr/bin/env bash
# Measures how long a node needs until it is whole, after it was killed and has missed writes. A standby of PostgreSQL
# misses the same writes in the same run. Both times include the start of the process. Needs a Release build.
#
#   REGISTERS=3000000 MISSED=100000 bench/catch-up.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

registers=${REGISTERS:-100000} missed=${MISSED:-100000}
source bench/nodes.sh

echo "Filling both systems with $registers values ..."
fill "$registers"
server pg_basebackup -R -c fast -D "$work/pg/standby"
start_filled

echo "Changing $missed of them, while one node and the standby are down ..."
rows "$missed" "$(caspaxos status --json | python3 -c 'import json, sys; print(json.load(sys.stdin)["clusterId"])')"
kill -9 "${nodes[2]}"
wait "${nodes[2]}" 2>/dev/null || true
caspaxos import "$work/rows.jsonl" --overwrite >/dev/null 2>"$work/errors" || { cat "$work/errors" && exit 1; }
psql -q -c 'create temporary table changed (like state)' -c "\\copy changed from $work/rows.tsv" \
    -c 'update state set value = changed.value from changed where changed.key = state.key'

end=$(psql -Atc 'select pg_current_wal_lsn()')
began=$EPOCHREALTIME
postgres standby $((port + 51))
until [ "$(psql -p $((port + 51)) -Atc "select pg_last_wal_replay_lsn() >= '$end'")" = t ]; do sleep 0.1; done
standby=$(since "$began")

began=$EPOCHREALTIME
start 2
answers 2 ready
ready=$(since "$began")
answers 2 may-stop
whole=$(since "$began")
memory=$(memory 2)

caspaxos verify --prefix customer/ --rate 10000000 >"$work/errors" 2>&1 || { cat "$work/errors" && exit 1; }
echo "The node was ready after $ready s, and whole after $whole s, with up to $memory MiB of memory."
echo "The standby needed $standby s. The ratio is $(awk "BEGIN { printf \"%.1f\", $whole / $standby }")."
