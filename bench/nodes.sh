# shellcheck shell=bash
# What the benchmarks of nodes beside PostgreSQL have in common. They source this file.

port=${PORT_BASE:-26300}
work=$(mktemp -d)
chmod 755 "$work"
programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -1)
nodes=()
peak=

server() {
    local owner=()
    [ "$(id -u)" != 0 ] || owner=(runuser -u postgres --)
    (cd / && "${owner[@]}" "$programs/$1" "${@:2}" >/dev/null)
}

# shellcheck disable=SC2317 # Called by the trap.
clean() {
    kill -9 "${nodes[@]}" 2>/dev/null || true
    for name in primary standby; do
        server pg_ctl -D "$work/pg/$name" -m immediate stop 2>/dev/null || true
    done
    wait 2>/dev/null
    rm -rf "$work"
}
trap clean EXIT

since() { awk "BEGIN { printf \"%.1f\", $EPOCHREALTIME - $1 }"; }

# rows COUNT CLUSTER: an export and a table with values of 1 KiB. Their keys are spread over all registers.
rows() {
    python3 - "$1" "$2" "$work" <<'END'
import base64, hashlib, json, random, sys, uuid
count, cluster, work = int(sys.argv[1]), sys.argv[2], sys.argv[3]
digest = hashlib.sha256()
with open(f"{work}/rows.jsonl", "wb") as export, open(f"{work}/rows.tsv", "w") as table:
    def write(line):
        text = json.dumps(line, separators=(",", ":")).encode() + b"\n"
        digest.update(text)
        export.write(text)
    write({"format": 1, "kind": "backup", "clusterId": cluster or str(uuid.uuid4()),
           "began": "2026-01-01T00:00:00+00:00", "prefix": "", "versionFloor": 0})
    for key in sorted("customer/" + hashlib.md5(str(i).encode()).hexdigest() for i in range(count)):
        value = random.randbytes(512).hex()
        write({"key": key, "version": 1, "etag": f"1-{uuid.uuid4().hex}",
               "value": base64.b64encode(value.encode()).decode()})
        table.write(f"{key}\t{value}\n")
    write({"end": {"registers": count, "unreadable": 0, "sha256": digest.hexdigest()}})
END
}

CASPAXOS_SECRET=$(openssl rand -hex 32)
export CASPAXOS_SECRET CASPAXOS_CONTEXT=$work/context CASPAXOS_ALLOW_SHARED_SERVER=true no_proxy='*'
export CASPAXOS_DIRECT=http://127.0.0.1:$port,http://127.0.0.1:$((port + 1)),http://127.0.0.1:$((port + 2))
export PGHOST=127.0.0.1 PGPORT=$((port + 50)) PGUSER=postgres

# Runs a command of the client. If $peak names a file, GNU time notes there the most memory that the command has used.
caspaxos() { ${peak:+/usr/bin/time -f %M -o "$peak"} dotnet client/bin/Release/net11.0/caspaxos-cli.dll "$@"; }

# start NODE [NODES]: starts a silo, by default as one of the first three nodes.
start() {
    local section=--CasPaxos:Cluster settings=()
    for slot in ${2:-0 1 2}; do
        settings+=("$section:Nodes:${#settings[@]}=http://127.0.0.1:$((port + slot))")
    done
    CasPaxos__Cluster__ClusterSecrets__0=$CASPAXOS_SECRET dotnet silo/bin/Release/net11.0/caspaxos-silo.dll run \
        "${settings[@]}" "$section:Node=http://127.0.0.1:$((port + $1))" "$section:DataDirectory=$work/node$1" \
        $section:AllowSharedServer=true $section:AllowAnyFileSystem=true --Silo:SiloPort=$((port + 10 + $1)) \
        --Silo:GatewayPort=$((port + 20 + $1)) "--Silo:HttpUrl=http://127.0.0.1:$((port + 30 + $1))" \
        >>"$work/node$1.log" 2>&1 &
    nodes[$1]=$!
}

# answers SLOT CHECK: waits until a health check of a node succeeds.
answers() {
    until curl -fs -m 5 -o /dev/null "http://127.0.0.1:$((port + 30 + $1))/health/$2"; do
        kill -0 "${nodes[$1]}" || { cat "$work/node$1.log" && exit 1; }
        sleep 0.2
    done
}

postgres() { server pg_ctl -w -D "$work/pg/$1" -l "$work/pg/$1.log" -o "-p $2 -k '' -c wal_keep_size=10GB" start; }

# The most memory that a node has used, in MiB.
memory() { awk '/VmHWM/ { print int($2 / 1024) }' "/proc/${nodes[$1]}/status"; }

# fill COUNT: starts PostgreSQL with so many rows, and writes an export with the same values.
fill() {
    rows "$1" ""
    install -d -m 777 "$work/pg"
    server initdb -A trust -U postgres "$work/pg/primary"
    postgres primary "$PGPORT"
    psql -q -c 'create table state (key text primary key, value bytea)' -c "\\copy state from $work/rows.tsv"
}

# Starts three nodes, restores the export into them, and waits until they are whole.
start_filled() {
    for slot in 0 1 2; do start $slot; done
    for slot in 0 1 2; do answers $slot live; done
    caspaxos restore "$work/rows.jsonl" --init --accept-loss >/dev/null 2>"$work/errors" ||
        { cat "$work/errors" && exit 1; }
    answers 2 may-stop
}
