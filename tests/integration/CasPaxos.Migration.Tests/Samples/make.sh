#!/usr/bin/env bash
# Usage: make.sh COMMIT
# Builds Writer.cs against a commit, runs it on a PostgreSQL and a MariaDB server of its own, and saves what it has
# stored in the folder COMMIT beside this script. Needs the history of the repository.
#   WORK   a folder that keeps the build between runs; default: a temporary one
#   BUILD  the command that builds a project; default: dotnet build -c Release
set -euo pipefail

commit=${1:?Name a commit, such as 5e1264c.}
here=$(cd "$(dirname "$0")" && pwd)
run=$(mktemp -d)
work=${WORK:-$run/work}
out=$run/out
programs=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -1)
as_server=()
if [ "$(id -u)" = 0 ]; then as_server=(runuser -u postgres --); fi
server() { (cd / && "${as_server[@]}" "$programs/$1" -D "$run/server/data" "${@:2}" >/dev/null); }
mariadb_id=
finish() {
    [ ! -d "$run/server" ] || server pg_ctl stop -m fast
    [ -z "$mariadb_id" ] || { kill "$mariadb_id" && wait "$mariadb_id"; }
    rm -rf "$run"
}
trap finish EXIT

mkdir -p "$work/writer" "$out"
[ -d "$work/src" ] || git -C "$(git -C "$here" rev-parse --show-toplevel)" archive "$commit" |
    tar x -C "$work" --exclude=global.json
export DOTNET_ROLL_FORWARD=Major # The commit may be for an older .NET than the machine has.
if [ "$commit" = b524865 ]; then
    symbol=FIRST clusters="postgres storage mixed" libraries="AdoNet Clustering Reminders"
else
    symbol=LATER clusters="postgres storage" libraries="AdoNet Nodes"
fi

# From 0.5 on, a projection and a mirror follow the cluster "postgres". Both have their tables in one database.
followers=
if [ -d "$work/src/CasPaxos.Orleans.Queries" ]; then
    followers=followers symbol="$symbol;FOLLOWERS" libraries="$libraries Queries"
    cp "$here/Reports.cs" "$work/writer"
fi

# From 0.7 on, a cluster has its replicas in MariaDB.
mariadb=
if [ -d "$work/sql/mysql" ]; then
    mariadb="Invariant=MySql.Data.MySqlConnector;Server=$run/mariadb.socket;User ID=root"
fi

# From 0.8 on, the replicas in databases have change logs. Each gets an entry, and the mirror stores its position.
log_changes() {
    [ -d "$work/sql/change-log" ] || return 0
    "${cli[@]}" cluster change-log on "$@"
    "${cli[@]}" put logged yes "$@"
}

cp "$here/Writer.cs" "$work/writer"
cat >"$work/writer/Writer.csproj" <<PROJECT
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <DefineConstants>$symbol</DefineConstants>
    <RunAnalyzers>false</RunAnalyzers>
    <TreatWarningsAsErrors>false</TreatWarningsAsErrors>
  </PropertyGroup>
  <ItemGroup>
    $(for one in $libraries; do echo "<ProjectReference Include=\"../src/CasPaxos.Orleans.$one/*.csproj\" />"; done)
    $([ -z "$followers" ] || echo '<PackageReference Include="Npgsql.EntityFrameworkCore.PostgreSQL" />')
    $([ -z "$mariadb" ] || echo '<PackageReference Include="MySqlConnector" />')
  </ItemGroup>
</Project>
PROJECT
${BUILD:-dotnet build -c Release -p:TreatWarningsAsErrors=false} "$work/writer"
[ "$symbol" = FIRST ] || ${BUILD:-dotnet build -c Release -p:TreatWarningsAsErrors=false} "$work/client"

chmod 755 "$run"
install -d -m 777 "$run/server"
server initdb -U postgres -A trust -E UTF8 --no-sync
export PGHOST=$run/server PGPORT=$((20000 + RANDOM % 10000)) PGUSER=postgres # If the port is taken, run again.
server pg_ctl start -w -l "$run/server/log" -o "-k $run/server -p $PGPORT -c listen_addresses=127.0.0.1"
for cluster in $clusters; do
    for slot in 0 1 2; do
        "$programs/createdb" "$cluster$slot"
        if [ "$cluster" = storage ] || [ "$cluster$slot" = mixed2 ]; then
            "$programs/psql" -q -f "$work/sql/orleans-storage/postgresql.sql" "$cluster$slot"
        fi
    done
done

if [ -n "$mariadb" ]; then
    files=(--no-defaults --datadir="$run/mariadb" --user="$(id -un)" --innodb-log-file-size=16M)
    login=(--no-defaults --socket="$run/mariadb.socket" --user=root)
    mariadb-install-db "${files[@]}" --auth-root-authentication-method=normal --skip-test-db >/dev/null
    PATH=$PATH:/usr/sbin mariadbd "${files[@]}" --skip-networking --socket="$run/mariadb.socket" 2>"$run/mariadb.log" &
    mariadb_id=$!
    until mariadb "${login[@]}" -e "$(printf 'CREATE DATABASE mariadb%s;' 0 1 2 3)" 2>/dev/null; do
        kill -0 "$mariadb_id" || { cat "$run/mariadb.log" >&2 && exit 1; }
        sleep 1
    done
fi

# Later releases store their addresses, and the socket's folder will never exist again. b524865 cannot use sockets.
connection="Host=$([ "$symbol" = FIRST ] && echo 127.0.0.1 || echo "$PGHOST");Port=$PGPORT;Username=postgres"
dotnet "$work"/writer/bin/Release/net*/Writer.dll "$connection" "$out" "$run/node" "$mariadb"
if [ "$symbol" != FIRST ]; then
    cli=(dotnet "$work"/client/bin/Release/net*/caspaxos-cli.dll)
    direct=(--allow-shared-server --timeout 60 --direct "$connection;Database=postgres0"
        --direct "$connection;Database=postgres1" --direct "$connection;Database=postgres2")
    caspaxos() { "${cli[@]}" "$@" "${direct[@]}"; }
    caspaxos cluster readdress --slot 0 --to "$connection;Database=postgres0" # Writes the configuration register.
    caspaxos export "$out/export"
    log_changes "${direct[@]}"
    tar czf "$out/node.tar.gz" -C "$run/node" .
fi

if [ -n "$mariadb" ]; then
    on_mariadb=(--allow-shared-server --timeout 60)
    for slot in 0 1 2; do on_mariadb+=(--direct "$mariadb;Database=mariadb$slot"); done
    "${cli[@]}" cluster readdress --slot 0 --to "$mariadb;Database=mariadb0" "${on_mariadb[@]}"

    # The question to the silos stays in the cluster.
    "${cli[@]}" cluster replace --slot 2 --with "$mariadb;Database=mariadb3" --dry-run "${on_mariadb[@]}"
    log_changes "${on_mariadb[@]}"
    for slot in 0 1 2; do
        # The first line and the delimiters of triggers are for MariaDB's own client.
        mariadb-dump "${login[@]}" --hex-blob --skip-comments "mariadb$slot" |
            sed -e '/^\/\*M*!999999/d' -e '/^DELIMITER /d' -e 's/;;$/;/' | gzip -9n >"$out/mariadb$slot.sql.gz"
    done
fi

if [ -n "$followers" ]; then
    "$programs/psql" -q -f "$work/bench/orleans/reminders.sql" -f "$work/sql/orleans-storage/postgresql.sql" followers
    : >"$run/mirror.log"
    timeout 120 "${cli[@]}" mirror-adonet --to "$connection;Database=followers" --service-id shop "${direct[@]}" \
        >>"$run/mirror.log" 2>&1 &
    until grep -q 'Current\..* Failed keys: 0\.' "$run/mirror.log"; do
        kill -0 $! || { cat "$run/mirror.log" >&2 && exit 1; }
        sleep 1
    done
    kill $!
    wait $! || true
fi

for database in $(for cluster in $clusters; do echo "$cluster"{0..2}; done) $followers; do
    # Lines that begin with a backslash are commands for psql.
    "$programs/pg_dump" --inserts --no-owner "$database" | grep -v '^\\' | gzip -9n >"$out/$database.sql.gz"
done

# FormatTests compares these numbers with those of today's code.
(cd "$work" && grep -rE --include='*.cs' --exclude-dir=obj 'const (int|byte) Format(Now|Version)? = ' src) |
    sed -E 's#^.*/([A-Za-z]+)\.cs:.* = ([0-9]+);.*#\1 \2#' | LC_ALL=C sort >"$out/formats.txt"
rm -rf "${here:?}/$commit"
cp -r "$out" "$here/$commit"
